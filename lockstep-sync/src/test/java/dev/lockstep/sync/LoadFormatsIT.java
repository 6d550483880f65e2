package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.parallel.ExecutionMode.SAME_THREAD;

import dev.lockstep.format.internal.rdb.MadeFiles;
import dev.lockstep.format.internal.rdb.MadeSnapshots;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedisExtension;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** RDB files in the formats of particular releases, and at Lockstep's limits. */
@Execution(SAME_THREAD)
@Tag("long")
class LoadFormatsIT {

    @RegisterExtension
    static final LocalRedisExtension SERVER = LocalRedisExtension.standalone().flushedForEachTest();

    private final LocalDeployment target = SERVER.deployment();

    @TempDir
    Path folder;

    private Load load(byte[] file) throws IOException {
        return ServerFolders.load(target, Files.write(folder.resolve("dump.rdb"), file));
    }

    private String ask(String line) {
        return String.valueOf(target.primary().command(line.split(" ", -1)));
    }

    @Test
    void listpacksOfRedis88AreReadableInBothDirections() throws Exception {
        load(MadeFiles.narrowListpacks()).run();

        String elements = List.of("a", MadeFiles.AMBIGUOUS_ELEMENT, "b", "c").toString();
        assertThat(ask("LRANGE list 0 -1")).isEqualTo(elements);
        assertThat(ask("LINDEX list -4")).isEqualTo("a");
        assertThat(ask("HGETALL hash")).isEqualTo(elements);
    }

    @Test
    void hashesOfAReleaseCandidateKeepTheirFieldExpiry() throws Exception {
        load(MadeFiles.releaseCandidateHashes())
                .with(settings -> settings.lose("field-expiry"))
                .run();

        for (String key : List.of("h22", "h23")) {
            assertThat(ask("HMGET " + key + " a b")).isEqualTo("[x, y]");
            if (Releases.knows(target, "HPEXPIRETIME")) {
                assertThat(ask("HPEXPIRETIME " + key + " FIELDS 2 a b")).isEqualTo("[" + MadeSnapshots.LATER + ", -1]");
            }
        }
    }

    @ParameterizedTest(name = "gzip {0}")
    @ValueSource(booleans = {false, true})
    void commandsBetweenTheKeysAreAppliedInOrder(boolean isCompressed) throws Exception {
        load(isCompressed ? ServerFolders.packed(MadeFiles.forklessSync()) : MadeFiles.forklessSync())
                .run();

        assertThat(ask("MGET counter again expiring gone")).isEqualTo("[3, new, ab, null]");
        assertThat(Long.parseLong(ask("PTTL expiring"))).isBetween(1L, MadeSnapshots.LATER);
        assertThat(ask("INFO keyspace")).contains("db0:keys=3,expires=1", "db1:keys=1,expires=0");
    }

    @Test
    void aFileThatEndsInsideACommandIsSalvagedUpToThere() throws Exception {
        byte[] whole = MadeFiles.forklessSync();
        byte[] truncated = Arrays.copyOf(whole, whole.length - 12);
        assertThatThrownBy(load(truncated)::run).hasMessageContaining("unexpected end");

        load(truncated).salvage(true).run();

        assertThat(ask("MGET counter gone")).isEqualTo("[3, 1]");
    }

    @Test
    void aNameBeyondTheHeapIsLockstepsLimitAndCanBeLeftOut() throws Exception {
        byte[] file =
                MadeFiles.longName((int) Math.min(1 << 30, Runtime.getRuntime().maxMemory() / 8) + 1);
        assertThatThrownBy(load(file)::run)
                .hasMessageContainingAll("begins with 'nnnn", "Lockstep's limit", "-Xmx", "--exclude")
                .satisfies(failure -> assertThat(failure.getMessage())
                        .doesNotContain("damage", "corrupt")
                        .hasSizeLessThan(1_000));
        assertThat(ask("DBSIZE")).isEqualTo("0");

        load(file).with(settings -> settings.exclude("nnn*")).run();

        assertThat(ask("MGET before after")).isEqualTo("[1, 1]");
        assertThat(ask("DBSIZE")).isEqualTo("2");
    }

    @ParameterizedTest
    @ValueSource(ints = {6, 99, 246})
    void theErrorOfAFileHasNoAdviceForSync(int code) throws Exception {
        assertThatThrownBy(load(MadeFiles.unknownType(code))::run)
                .isInstanceOf(SyncException.class)
                .satisfies(failure -> assertThat(failure.getMessage().replace(folder.toString(), ""))
                        .contains(" " + code + ",")
                        .doesNotContain("sync", "Sync", "source"));
    }
}
