package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.contentOf;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Values beyond the target's proto-max-bulk-len. The target is of {@code -Dlockstep.other-server-bin}, else Redis 7.0. */
@Tag("long")
class LargeValuesIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final Pattern RENAME = Pattern.compile("RENAME\r\n\\$\\d+\r\n" + MetadataKeys.PREFIX);
    /** Lua for 3,500 elements {@code e} of 400 bytes, or a number in every tenth place. */
    private static final String EACH =
            "for i = 1, 3500 do local e = '' for j = 1, 10 do e = e .. redis.sha1hex(i .. '.' .. j) end"
                    + " if i %% 10 == 0 then e = tostring((i - 999) * i * i) end %s end";

    @TempDir
    Path folder;

    /** Compressed, the values might fit. */
    private static LocalDeployment plain() {
        return LocalRedis.standalone().config("rdbcompression", "no").start();
    }

    private static int renames(LocalServer server) {
        return Pattern.compile("cmdstat_rename:calls=(\\d+)")
                .matcher(String.valueOf(server.command("INFO", "commandstats")))
                .results()
                .mapToInt(found -> Integer.parseInt(found.group(1)))
                .sum();
    }

    private static LocalDeployment narrow(LocalRedis plan) {
        String given = System.getProperty("lockstep.other-server-bin", "");
        return (given.isBlank() ? plan.embeddedServer() : plan.serverBin(Path.of(given)))
                .config("proto-max-bulk-len", "1mb")
                .start();
    }

    private static void fill(LocalDeployment source, int database, String call) {
        source.primary()
                .command(
                        "EVAL",
                        "redis.call('SELECT', " + database + ") " + EACH.formatted("redis.call(" + call + ")"),
                        "0");
    }

    private static void run(LocalDeployment at, String... lines) {
        for (String line : lines) {
            at.primary().command(line.split(" ", -1));
        }
    }

    private static void assertEqual(LocalDeployment source, LocalDeployment target, int databases) throws Exception {
        try (Comparison comparison = new Comparison(source, target)) {
            for (int database = 0; database < databases; database++) {
                assertThat(comparison.differences(database)).isEmpty();
            }
        }
    }

    private static List<?> parts(LocalServer server, int database) {
        return (List<?>) server.command(
                "EVAL", "redis.call('SELECT', " + database + ") return redis.call('KEYS', '*:part*')", "0");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theyAreBuiltByCommands(boolean cluster) throws Exception {
        try (LocalDeployment source = plain();
                LocalDeployment target =
                        narrow(cluster ? LocalRedis.cluster().shards(3).replicas(0) : LocalRedis.standalone())) {
            fill(source, 0, "'RPUSH', 'list', e");
            fill(source, cluster ? 0 : 1, "'SADD', 'set', e");
            fill(source, 0, "'ZADD', 'zset', i == 1 and '-inf' or tostring(i / 7), e");
            fill(source, 0, "'HSET', 'hash', i, e");
            fill(source, 0, "'XADD', 'stream', i .. '-' .. i % 3, i % 5 == 0 and 'other' or 'usual', e");
            run(
                    source,
                    "XGROUP CREATE stream g 0",
                    "XREADGROUP GROUP g c COUNT 5 STREAMS stream >",
                    "XDEL stream 2-2 3500-2",
                    "PEXPIREAT list 4102444800123",
                    "SET small 1");
            if (Releases.knows(source, "HPEXPIREAT") && Releases.knows(target, "HPEXPIREAT")) {
                run(source, "HPEXPIREAT hash 4102444800123 FIELDS 2 1 3000");
            }
            try (Sync sync = Copies.slow(source, target, folder).start()) {
                Copies.awaitInStep(sync, BOUND);
                assertEqual(source, target, cluster ? 1 : 2);
            }
            assertThat(target.primaries().stream()
                            .mapToInt(LargeValuesIT::renames)
                            .sum())
                    .isEqualTo(5);
            assertThat(target.primaries())
                    .allSatisfy(server -> assertThat(parts(server, 0)).isEmpty());
        }
    }

    @Test
    void aPrefixMayTakeThemToAnotherShard() throws Exception {
        try (LocalDeployment source = plain();
                LocalDeployment target = narrow(LocalRedis.cluster().shards(3).replicas(0))) {
            fill(source, 0, "'RPUSH', 'list', e");
            Copies.inStep(Copies.slow(source, target, folder).mapPrefix("", "{b}"), BOUND)
                    .close();
            assertThat(target.primary(3300).command("LRANGE", "{b}list", "0", "-1"))
                    .isEqualTo(source.primary().command("LRANGE", "list", "0", "-1"));
            assertThat(target.primaries())
                    .allSatisfy(server -> assertThat(parts(server, 0)).isEmpty());
        }
    }

    @Test
    void aKeyThatIsCopiedAgainIsBuiltByCommands() throws Exception {
        try (LocalDeployment source = plain();
                LocalDeployment target = narrow(LocalRedis.standalone().config("rename-command", "LINSERT GONE"));
                Sync sync = Copies.inStep(Copies.slow(source, target, folder), BOUND)) {
            fill(source, 0, "'RPUSH', 'list', e");
            run(
                    source,
                    "LPUSH list second",
                    "LINSERT list BEFORE second first"); // the target lacks it, so sync reads the key instead
            await().atMost(BOUND).until(() -> "first".equals(target.primary().command("LINDEX", "list", "0")));
            Copies.awaitInStep(sync, BOUND);
            assertEqual(source, target, 1);
            assertThat(renames(target.primary())).isPositive();
        }
    }

    @Test
    @Tag("long")
    void aValueBeyondTheQueryBufferIsBuiltByCommands() throws Exception {
        try (LocalDeployment source = plain();
                LocalDeployment target = LocalRedis.standalone()
                        .config("client-query-buffer-limit", "1mb")
                        .start()) {
            fill(source, 0, "'HSET', 'hash', i, e .. e");
            Copies.inStep(Copies.slow(source, target, folder), BOUND).close();
            assertEqual(source, target, 1);
        }
    }

    @ParameterizedTest
    @Tag("long")
    @CsvSource({"client-query-buffer-limit, false", "proto-max-bulk-len, true"})
    void aValueBeyondAHiddenLimitEndsTheCopyByName(String setting, boolean live) throws InterruptedException {
        try (LocalDeployment source = plain();
                LocalDeployment target =
                        LocalRedis.standalone().config(setting, "1mb").start()) {
            Releases.setRight(target, "-config|get");
            String write = "SET large " + "x".repeat(3 << 20);
            run(source, live ? "SET small 1" : write);
            try (Sync sync = Copies.slow(source, target, folder).start()) {
                if (live) {
                    Copies.awaitInStep(sync, BOUND);
                    run(source, write);
                }
                await().atMost(BOUND)
                        .untilAsserted(() -> assertThatThrownBy(() -> sync.awaitInStep(Duration.ofSeconds(1)))
                                .hasMessageContainingAll("key 'large'", setting));
            }
        }
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({"client-query-buffer-limit, true", "proto-max-bulk-len, false"})
    void hiddenLimitVariants(String setting, boolean live) throws InterruptedException {
        aValueBeyondAHiddenLimitEndsTheCopyByName(setting, live);
    }

    @Test
    void aStringBeyondTheLimitIsRefusedByName() {
        try (LocalDeployment source = plain();
                LocalDeployment target = narrow(LocalRedis.standalone())) {
            fill(source, 0, "'APPEND', 'text', e");
            try (Sync sync = Copies.slow(source, target, folder).start()) {
                assertThatThrownBy(() -> sync.awaitInStep(BOUND))
                        .hasMessageContainingAll("key 'text'", "proto-max-bulk-len", "--exclude");
            }
            assertThat(parts(target.primary(), 0)).isEmpty();
        }
    }

    @Test
    void whatAKilledCopyLeftIsRemovedEvenIfTheValueIsGone() throws Exception {
        try (LocalDeployment source = plain();
                LocalDeployment target = narrow(LocalRedis.standalone());
                Between between =
                        new Between(target.primary().port(), LargeValuesIT::stallingAtRename, () -> Between.AS_IT_IS)) {
            fill(source, 1, "'RPUSH', 'list', e");
            run(source, "SET small 1");
            Process copying = Copying.start(source.uri(), "redis://127.0.0.1:" + between.port(), folder);
            try {
                await().atMost(BOUND.multipliedBy(3))
                        .untilAsserted(() -> assertThat(parts(target.primary(), 1))
                                .as(() -> contentOf(folder.resolve("log").toFile()))
                                .isNotEmpty());
            } finally {
                copying.destroyForcibly().waitFor();
            }
            run(source, "FLUSHALL", "SET small 2");
            run(target, "DEL " + MetadataKeys.UNNAMED.leaseOwnerKey()); // instead of waiting for the lease to end
            try (Sync sync =
                    Copies.slow(source, target, folder.resolve("another")).start()) {
                Copies.awaitInStep(sync, BOUND);
                assertEqual(source, target, 2);
            }
            assertThat(parts(target.primary(), 0)).isEmpty();
            assertThat(parts(target.primary(), 1)).isEmpty();
        }
    }

    private static Between.Change stallingAtRename() {
        return arrived -> RENAME.matcher(arrived).find() ? "" : Between.AS_IT_IS.take(arrived);
    }
}
