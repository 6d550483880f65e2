package dev.lockstep.sync;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.format.internal.rdb.MadeSnapshots;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The links that were recorded from Redis 8.8, snapshot and commands, copied to the server of {@code -Dlockstep.server-bin}. A Redis
 * 7.0 carries them, and answers all other questions.
 */
@Tag("long")
@Timeout(180)
class RecordedLinkIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    /** What Redis 8.8.0 gave for DUMP of the stream x after the same commands: two entries are released, and one is added. */
    private static final String STREAM_AT_THE_END =
            "GwEQAAAAAAAAAAEAAAAAAAAAAcMtPhE+AAAAGQAEAQABAQGBZgIAAQIgCgUAAYF2AgRgCiAVwAoAAsAKAAGgIAEB/wQCAQEBAAAEAQFnAQICAgAAAAAAAAABAAAAAAAAAAEAAAAAAAAAAAEAAAAAAAAAAQAAAAAAAAACAAAAAAAAAAAAAQJjMaSLCrWiAQAApIsKtaIBAAAAAgAAAAAAAAABAAAAAAAAAAEAAAAAAAAAAQAAAAAAAAACQGRAZAAAAA4A3NTMKdZpVOE=";

    private final LocalDeployment source = LocalRedis.standalone()
            .embeddedServer()
            .config("repl-diskless-sync", "yes")
            .config("repl-diskless-sync-delay", "0")
            .start();
    private final LocalDeployment target = LocalRedis.standalone().start();
    private final List<String> warnings = new CopyOnWriteArrayList<>();

    @TempDir
    Path spool;

    @AfterEach
    void stop() {
        source.close();
        target.close();
    }

    private SyncSettings through(Between between) {
        return Sync.from(Deployment.parse("redis://127.0.0.1:" + between.port() + Copies.SLOW))
                .to(Copying.patient(target))
                .spool(spool)
                .listener(Releases.collecting(warnings));
    }

    /** Each call of {@code exclude} replaces the patterns of the one before. */
    private static SyncSettings excluding(SyncSettings settings, List<String> excluded, String key) {
        excluded.add(key);
        return settings.exclude(excluded.toArray(String[]::new));
    }

    /** Redis 8.0 has them, and answers "Bad data format" to those of 8.8. */
    private boolean readsVectorSets() {
        return Releases.knows(target, "VADD") && Releases.knows(target, "XDELEX");
    }

    private String ask(String line) {
        return String.valueOf(target.primary().command(line.split(" ", -1)));
    }

    private static void assertStops(Sync sync, String... words) {
        assertThatThrownBy(() -> sync.await(Duration.ofMillis(20), now -> {}))
                .isInstanceOf(SyncException.class)
                .hasMessageContainingAll(words);
    }

    private void refusedBeforeTheCopy(SyncSettings settings, String... words) {
        try (Sync sync = settings.start()) {
            assertStops(sync, words);
        }
        assertThat((List<?>) target.primary().command("KEYS", "*"))
                .allMatch(key -> String.valueOf(key).startsWith("lockstep:"));
    }

    /** XNACK makes sync read the stream again, which the carrying server lacks. Its DUMP of a stand-in becomes that of 8.8. */
    private Between playing(PlayedLink link) throws Exception {
        source.primary().command("SET", "x", "stand-in");
        String payload = new String(Base64.getDecoder().decode(STREAM_AT_THE_END), ISO_8859_1);
        return new Between(source.primary().port(), () -> Between.AS_IT_IS, () -> {
            Between.Change dumped = arrived -> Between.AS_IT_IS
                    .take(arrived)
                    .replaceAll(
                            "(?s)\\$20\r\n\0\bstand-in.{10}",
                            Matcher.quoteReplacement("$" + payload.length() + "\r\n" + payload));
            return Between.both(link.change(), dumped);
        });
    }

    @Test
    void eachRefusalNamesTheOptionWithWhichTheCopyGoesOn() throws Exception {
        assumeFalse(Releases.knows(target, "XNACK"), "The target knows it all");
        boolean keepsTimes = Releases.knows(target, "HPEXPIRETIME");
        PlayedLink link = PlayedLink.recorded("/redis-8.8.psync");
        try (Between between = playing(link)) {
            SyncSettings settings = through(between);
            if (!Releases.knows(target, "FUNCTION")) {
                refusedBeforeTheCopy(settings, "function libraries", "FUNCTION DELETE");
            }
            assumeTrue(Releases.knows(target, "FUNCTION"));
            refusedBeforeTheCopy(settings, "key 'ar'", "an array (RDB type 28)", "--exclude");
            List<String> excluded = new ArrayList<>();
            settings = excluding(settings, excluded, "ar");
            if (!keepsTimes) {
                refusedBeforeTheCopy(settings, "key 'h'", "--lose field-expiry");
                settings = settings.lose("field-expiry");
            }
            if (!readsVectorSets()) {
                refusedBeforeTheCopy(settings, "key 'v'", "a vector set", "--exclude");
                settings = excluding(settings, excluded, "v");
            }
            refusedBeforeTheCopy(settings, "key 'ints'", "an array (RDB type 28)", "--exclude");
            settings = excluding(settings, excluded, "ints");
            refusedBeforeTheCopy(settings, "key 'x'", "--lose released-entries");
            settings =
                    keepsTimes ? settings.lose("released-entries") : settings.lose("field-expiry", "released-entries");

            String fullCopies;
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                assertSnapshot(keepsTimes);
                fullCopies = Copies.fullCopies(source.primaries());
                link.sendCommands(source.primary());
                assertStops(sync, "ARRING", "key 'ring'", "an array", "--exclude");
            }
            assertThat(ask("MGET after n m1 m2")).isEqualTo("[1, 15, 1, 2]");
            assertThat(ask("EXISTS t l")).isEqualTo("2");

            try (Sync sync = Copies.inStep(excluding(settings, excluded, "ring"), BOUND)) {
                await().atMost(BOUND).untilAsserted(() -> assertCommands(keepsTimes));
                Copies.awaitInStep(sync, BOUND);
            }
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo(fullCopies);
        }
        assertThat(warnings.stream().filter(text -> text.contains("--lose")).distinct())
                .hasSize(keepsTimes ? 1 : 2);
    }

    private void assertSnapshot(boolean keepsTimes) {
        assertThat(ask("MGET s n far")).isEqualTo("[plain, 10, x]");
        assertThat(ask("LRANGE l 0 -1")).isEqualTo("[a, b, c]");
        assertThat(ask("SMEMBERS t")).isEqualTo("[1, 2, 3]");
        assertThat(ask("ZRANGE z 0 -1 WITHSCORES")).isEqualTo("[a, 1, b, 2]");
        assertThat(ask("HMGET h a b c")).isEqualTo("[1, 2, 3]");
        assertThat(ask("XPENDING x g")).isEqualTo("[2, 1-1, 1-2, [[c1, 1], [lockstep-released, 1]]]");
        assertThat(ask("FCALL f 0")).isEqualTo("1");
        if (keepsTimes) {
            assertThat(ask("HPEXPIRETIME h FIELDS 2 a b")).isEqualTo("[" + MadeSnapshots.LATER + ", -1]");
        }
        if (readsVectorSets()) {
            assertThat(ask("VRANDMEMBER v")).isEqualTo("elem");
        }
    }

    private void assertCommands(boolean keepsTimes) {
        assertThat(ask("EXISTS t l ar ints ring")).isEqualTo("0");
        assertThat(ask("PEXPIRETIME n")).isEqualTo("4102464146415");
        assertThat(ask("PEXPIRETIME m2")).isEqualTo("4102465146415");
        assertThat(ask("HMGET h a b c d nothere")).isEqualTo("[1, 2, 3, 4, null]");
        assertThat(ask("XLEN x")).isEqualTo("4");
        assertThat(ask("XPENDING x g")).isEqualTo("[2, 1-1, 1-2, [[lockstep-released, 2]]]");
        if (keepsTimes) {
            assertThat(ask("HPEXPIRETIME h FIELDS 3 b c d")).isEqualTo("[4102464146419, -1, 4102463146419]");
        }
    }

    @Test
    void theValueOfAModuleThatTheTargetLacksIsNamed() throws Exception {
        PlayedLink link = PlayedLink.recorded("/redis-8.8-module.psync");
        try (Between between = playing(link)) {
            String[] words = {"key 'mod'", "the module type 'test__rdb'", "--exclude"};
            if (Releases.knows(
                    target, "XNACK")) { // no value can be too new for this target, so sync does not look ahead
                try (Sync sync = through(between).start()) {
                    assertStops(sync, words);
                }
            } else {
                refusedBeforeTheCopy(through(between), words);
            }
            try (Sync sync = Copies.inStep(through(between).exclude("mod"), BOUND)) {
                link.sendCommands(source.primary());
                await().atMost(BOUND).until(() -> ask("MGET s after last").equals("[plain, 1, 1]"));
                Copies.awaitInStep(sync, BOUND);
            }
        }
        assertThat(warnings).anyMatch(text -> text.contains("auxiliary data of module type"));
    }
}
