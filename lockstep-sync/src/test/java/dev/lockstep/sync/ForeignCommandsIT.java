package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Commands that this program or the target does not know, as modules and later releases bring them. Here they are commands
 * whose names are changed on their way to the copy, or that the target calls otherwise.
 */
@Tag("long")
class ForeignCommandsIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path folder;

    /**
     * A way to a source that seems to have another command in the place of one; its name is as long.
     *
     * @param command begins with no hexadecimal digit: a snapshot ends with one, which must not wait for more of a name
     */
    private static Between lateCommand(LocalDeployment source, String command, String late) throws IOException {
        return new Between(
                source.primary().port(),
                () -> Between.exchange(late, command),
                () -> Between.both(
                        Between.exchange(command, late),
                        Between.exchange(command.toLowerCase(Locale.ROOT), late.toLowerCase(Locale.ROOT))));
    }

    private SyncSettings copy(Between source, LocalDeployment target) {
        return Sync.from(Deployment.parse("redis://127.0.0.1:" + source.port() + Copies.SLOW))
                .to(Deployment.parse(target.uri()))
                .spool(folder);
    }

    @Test
    void theKeysOfAnUnknownCommandAreCopiedByThemselves() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target =
                        LocalRedis.cluster().shards(2).replicas(0).start();
                Between between = lateCommand(source, "INCRBY", "LATER1");
                Writer writer = new Writer(source)) {
            writer.send("INCRBY", "before", "1");
            writer.send("SET", "other", "1");
            writer.flush();
            try (Sync sync = copy(between, target).start()) {
                Copies.awaitInStep(sync, BOUND);
                writer.send("INCRBY", "k", "5");
                writer.send("SETEX", "timed", "1000", "7");
                writer.send("INCRBY", "timed", "4");
                writer.flush();
                assertThat(source.primary().command("MGET", "k", "timed")).isEqualTo(List.of("5", "11"));
                SyncIT.assertEqual(source, target);
                Copies.awaitInStep(sync, BOUND);
                assertThat(source.primary().calls("DUMP")).isPositive();
            }
        }
    }

    @Test
    void theSourceIsAskedForEachCommandWhereKeysDependOnOtherWords() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between between = lateCommand(source, "ZUNIONSTORE", "LATER.UNION");
                Writer writer = new Writer(source);
                Sync sync = copy(between, target).start()) {
            Copies.awaitInStep(sync, BOUND);
            writer.send("ZADD", "one", "1", "m");
            writer.send("ZUNIONSTORE", "sum", "2", "one", "two");
            writer.send("RENAME", "sum", "renamed");
            writer.flush();
            assertThat(source.primary().command("ZCARD", "renamed")).isEqualTo(1L);
            SyncIT.assertEqual(source, target);
        }
    }

    @Test
    void theKeysOfACommandThatTheTargetDoesNotKnowAreCopiedByThemselves() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone()
                        .config("rename-command", "APPEND LATER.APPEND")
                        .start()) {
            try (Sync sync = Copies.slow(source, target, folder).start()) {
                Copies.awaitInStep(sync, BOUND);
                source.primary().command("SET", "k", "v");
                source.primary().command("APPEND", "k", "w");
                SyncIT.assertEqual(source, target);
            }
        }
    }

    /** The writer changes more keys than the target could take with a round trip for each. */
    @Test
    void theCopyIsInStepWhileSuchCommandsGoOn() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().links(true).start();
                Between between = lateCommand(source, "INCRBY", "LATER1")) {
            target.clientLink(target.primary()).slow(Duration.ofMillis(3));
            AtomicBoolean done = new AtomicBoolean();
            Thread load = new Thread(() -> {
                try (Writer writer = new Writer(source)) {
                    for (int i = 0; !done.get(); i++) {
                        writer.send("INCRBY", "key:" + i % 1_000, "3");
                        if (i % 10 == 9) {
                            writer.flush();
                            Thread.sleep(25);
                        }
                    }
                    writer.flush();
                } catch (InterruptedException e) {
                    throw new IllegalStateException(e);
                }
            });
            load.start();
            try (Sync sync = copy(between, target).start()) {
                Copies.awaitInStep(sync, BOUND);
                await().atMost(BOUND).until(() -> (Long) source.primary().command("DBSIZE") > 400);
                Copies.awaitInStep(sync, BOUND);
                done.set(true);
                load.join();
                SyncIT.assertEqual(source, target);
            } finally {
                done.set(true);
                load.join();
            }
        }
    }

    @Test
    void aCommandThatNamesNoKeyStopsTheCopyInFrontOfIt() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between between = lateCommand(source, "SWAPDB", "LATER2")) {
            source.primary().command("SET", "k", "v");
            try (Sync sync = copy(between, target).start()) {
                Copies.awaitInStep(sync, BOUND);
                source.primary().command("SWAPDB", "0", "1");
                assertThatThrownBy(() -> sync.await(Duration.ofMillis(20), now -> {}))
                        .isInstanceOf(SyncException.class)
                        .hasMessageContainingAll("LATER2", "delete sync's progress keys", "--way key-by-key");
                assertThat(target.primary().command("GET", "k")).isEqualTo("v");
            }

            for (Object key : (List<?>) target.primary().command("KEYS", "lockstep:ck:*")) {
                target.primary().command("DEL", (String) key);
            }
            try (Sync sync = copy(between, target)
                    .way(Way.KEY_BY_KEY)
                    .existing(Existing.REPLACE)
                    .start()) {
                Copies.awaitInStep(sync, BOUND);
                SyncIT.assertEqual(source, target);
            }
        }
    }

    @Test
    void commandsThatTheSourceHasRenamedAreCarriedOutAsWhatTheyAre() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("rename-command", "FLUSHALL 8c1f.empty")
                        .config("rename-command", "MOVE 8c1f.move")
                        .config("rename-command", "COPY 8c1f.copy")
                        .config("rename-command", "XGROUP 8c1f.group")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start();
                Writer writer = new Writer(source)) {
            writer.send("SET", "old", "1");
            writer.flush();
            try (Sync sync = Copies.slow(source, target, folder).start()) {
                Copies.awaitInStep(sync, BOUND);
                writer.send("8c1f.empty");
                writer.send("SET", "moved", "1");
                writer.send("8c1f.move", "moved", "3");
                writer.send("SET", "copied", "2");
                writer.send("8c1f.copy", "copied", "there", "DB", "5");
                writer.send("8c1f.group", "CREATE", "stream", "group", "0", "MKSTREAM");
                writer.flush();
                assertThat(source.primary().command("DBSIZE")).isEqualTo(2L);
                SyncIT.assertEqual(source, target);
                assertThat(String.valueOf(target.primary().command("INFO", "keyspace")))
                        .contains("db3:keys=1", "db5:keys=1");
                assertThat(source.primary().calls("DUMP")).isZero();
            }
        }
    }
}
