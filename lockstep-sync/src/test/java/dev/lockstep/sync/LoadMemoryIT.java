package dev.lockstep.sync;

import static dev.lockstep.sync.ServerFolders.load;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.InfoText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A load into a server with a {@code maxmemory}: what fits is loaded, and what does not fit harms nobody. */
@Tag("long")
class LoadMemoryIT {

    private static final String LATER = "4102444800000";

    private final LocalDeployment target = LocalRedis.standalone().start();
    private final LocalServer server = target.primary();

    @TempDir
    Path folder;

    @AfterEach
    void stop() {
        target.close();
    }

    /** Repeats commands that semicolons separate, with the number for # and 1,000 bytes for $. */
    private static Stream<String> repeated(int times, String lines) {
        return IntStream.range(0, times)
                .boxed()
                .flatMap(i -> Stream.of(lines.replace("#", "" + i)
                        .replace("$", "x".repeat(1_000))
                        .split("; ", -1)));
    }

    private Load loadOf(Existing existing, Stream<String> lines) throws IOException {
        Path file = Files.write(
                Files.createTempFile(folder, null, ".aof"), ServerFolders.commands(lines.toArray(String[]::new)));
        return load(target, file).with(settings -> settings.existing(existing));
    }

    private Load loadOfSnapshot(Existing existing) throws IOException {
        return load(target, Files.copy(ServerFolders.snapshot(target), folder.resolve("dump.rdb")))
                .with(settings -> settings.existing(existing));
    }

    private long info(String field) {
        return Long.parseLong(
                Objects.requireNonNull(new InfoText(String.valueOf(server.command("INFO"))).field(field)));
    }

    private long used() {
        Awaitility.await()
                .atMost(RunningBackup.BOUND)
                .until(() -> info("connected_clients") == 1 && info("lazyfree_pending_objects") == 0);
        return info("used_memory");
    }

    private void limit(long bytes) {
        server.command("CONFIG", "SET", "maxmemory", "" + bytes);
    }

    private void besideAWriter(Executable load) throws Throwable {
        AtomicBoolean done = new AtomicBoolean();
        server.command("SET", "application", "0");
        CompletableFuture<Void> writer = CompletableFuture.runAsync(
                () -> {
                    while (!done.get()) {
                        server.command("INCR", "application");
                        LockSupport.parkNanos(10_000_000);
                    }
                },
                task -> new Thread(task).start());
        try {
            load.execute();
        } finally {
            done.set(true);
            writer.join();
        }
        assertThat(String.valueOf(server.command("INFO", "errorstats"))).doesNotContain("OOM");
        assertThat(info("evicted_keys")).isZero();
        assertThat((List<?>) server.command("KEYS", "lockstep:*")).isEmpty();
        server.command("DEL", "application");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theGrowthOfTheBacklogCounts(boolean fromSnapshot) throws Exception {
        assumeTrue(Releases.knows(target, "PEXPIRETIME"), "before Redis 7.0 a backlog has its full size at once");
        Load ofCommands = loadOf(Existing.WIPE, repeated(10_000, "SET page:# $"));
        ofCommands.run();
        Load load = fromSnapshot ? loadOfSnapshot(Existing.WIPE) : ofCommands;
        server.command("FLUSHALL");
        server.command("CONFIG", "SET", "repl-backlog-size", "100mb", "repl-diskless-sync-delay", "0");
        try (LocalDeployment replica = LocalRedis.standalone().start()) {
            replica.primary().command("REPLICAOF", "127.0.0.1", "" + server.port());
            Awaitility.await()
                    .atMost(RunningBackup.BOUND)
                    .until(() -> String.valueOf(server.command("INFO")).contains("state=online"));
            server.command("SET", "old", "1");

            limit(18 << 20);
            assertThatThrownBy(load::run).hasMessageContainingAll("needs at least", "repl-backlog-size");
            assertThat(server.command("GET", "old")).isEqualTo("1");

            limit(32 << 20);
            assertThat(load.run().warnings()).noneMatch(warning -> warning.contains("may need"));
            assertThat(Copies.count(target, "page:")).isEqualTo(10_000);
        }
    }

    @Test
    void theBacklogGetsTheUncompressedPiecesOfAnOversizedValue() throws Exception {
        assumeTrue(Releases.knows(target, "PEXPIRETIME"), "before Redis 7.0 a backlog has its full size at once");
        server.command(
                "EVAL", "for i = 1, 40000 do redis.call('RPUSH', 'list', string.rep(redis.sha1hex(i), 10)) end", "0");
        Load load = loadOfSnapshot(Existing.WIPE).requireFit(true);
        server.command("FLUSHALL");
        server.command("CONFIG", "SET", "repl-backlog-size", "100mb", "repl-diskless-sync-delay", "0");
        server.command("CONFIG", "SET", "proto-max-bulk-len", "1mb");
        try (LocalDeployment replica = LocalRedis.standalone().start()) {
            replica.primary().command("REPLICAOF", "127.0.0.1", "" + server.port());
            Awaitility.await()
                    .atMost(RunningBackup.BOUND)
                    .until(() -> String.valueOf(server.command("INFO")).contains("state=online"));
            server.command("SET", "old", "1");

            limit(30 << 20);
            assertThatThrownBy(load::run).hasMessageContaining("repl-backlog-size");
            assertThat(server.command("GET", "old")).isEqualTo("1");

            limit(50 << 20);
            load.run();
            assertThat(server.command("LLEN", "list")).isEqualTo(40_000L);
        }
    }

    @Test
    void aDoubtIsARefusalOnRequest() throws Exception {
        Load load = loadOf(Existing.WIPE, repeated(10_000, "SET page:# $"));
        load.run();
        limit(used());
        server.command("FLUSHALL");

        assertThat(load.check().warnings()).anyMatch(warning -> warning.contains("may need"));
        assertThatThrownBy(load.requireFit(true)::run).hasMessageContainingAll("may need", "--no-require-fit");

        limit(32 << 20);
        load.requireFit(true).run();
        assertThat(Copies.count(target, "page:")).isEqualTo(10_000);
    }

    /** Loads into a new server, with the smallest limit that the check accepts. */
    private void assertFitsIfAccepted(Path file, long keys) throws InterruptedException {
        try (LocalDeployment fresh = LocalRedis.standalone().start()) {
            Load load = load(fresh, file)
                    .with(settings -> settings.existing(Existing.WIPE))
                    .ignoreTargetMemory(true);
            long refused = 2 << 20;
            long accepted = 64 << 20;
            while (accepted - refused > 64 << 10) {
                long limit = (refused + accepted) / 2;
                fresh.primary().command("CONFIG", "SET", "maxmemory", "" + limit);
                if (load.check().warnings().isEmpty()) {
                    accepted = limit;
                } else {
                    refused = limit;
                }
            }
            fresh.primary().command("CONFIG", "SET", "maxmemory", "" + accepted);

            load.run();

            assertThat(Copies.count(fresh, "page:")).isEqualTo(keys);
        }
    }

    @Test
    void theBuffersOfALargeRequestCount() throws Exception {
        server.command(
                "EVAL",
                "for i = 1, 80000 do redis.call('XADD', 'page:1', '*', 'n', i) end"
                        + " redis.call('XGROUP', 'CREATE', 'page:1', 'group', 0)"
                        + " redis.call('XREADGROUP', 'GROUP', 'group', 'reader', 'STREAMS', 'page:1', '>')",
                "0");
        assertFitsIfAccepted(ServerFolders.snapshot(target), 1);

        byte[] commands = ServerFolders.commands("SET page:1 " + "x".repeat(8 << 20), "SET page:2 x");
        assertFitsIfAccepted(Files.write(folder.resolve("large.aof"), commands), 2);
    }

    @Test
    void whatANewServerAllocatesForTheLoadCounts() throws Exception {
        limit(info("used_memory_startup") + (1 << 20));

        assertThat(loadOf(Existing.WIPE, repeated(10, "SET page:# $")).check().warnings())
                .anyMatch(warning -> warning.contains("may need"));
    }

    @Test
    void countersCount() throws Exception {
        assertBracketed(loadOf(Existing.WIPE, repeated(25_000, "HINCRBY page:# views 1")));
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({
        "25000, SET session:# value-# PXAT " + LATER,
        "2500, SET page:# $",
        "30000, INCR counter:#",
        "25000, HINCRBY page:# views 1",
        "30000, HINCRBY views page:# 1",
        "2000, HSET session:# user $ seen 1; HSET session:# seen 2",
        "20000, ZINCRBY board 1 player:#",
        "30000, SADD users user-with-the-number:#",
        "2500, RPUSH queue $ $; LPOP queue",
        "2500, XADD events 1-1# body $",
        "25, SETBIT day:# 800000 1"
    })
    void theCheckBracketsWhatTheServerNeeds(int times, String lines) throws Exception {
        Load ofCommands = loadOf(Existing.WIPE, repeated(times, lines));
        assertBracketed(ofCommands);
        assertBracketed(loadOfSnapshot(Existing.WIPE));
    }

    private void assertBracketed(Load load) throws InterruptedException {
        load.run();
        long full = used();
        server.command("FLUSHALL", "SYNC");
        long empty = used();
        long data = full - empty;

        limit(full);
        assertThat(load.check().warnings()).singleElement().asString().contains("may need");
        limit(empty + data * 2 / 5);
        assertThatThrownBy(load::run).hasMessageContainingAll("needs at least", "The target is unchanged");
        limit(full + 2 * data);
        assertThat(load.run().warnings()).isEmpty();
        limit(0);
    }

    @Test
    void thePeakOfTheSelectedKeysCountsAndTheRefusalCanBeOverridden() throws Exception {
        Load load = loadOf(
                Existing.WIPE,
                Stream.concat(repeated(8_000, "SET large:# $; INCR small:#"), repeated(8_000, "DEL large:#")));
        limit(used() + 4_000_000);

        assertThat(load.ignoreTargetMemory(true).check().warnings()).anyMatch(text -> text.contains("spare server"));
        assertThatThrownBy(load::run).hasMessageContainingAll("--ignore-target-memory", "The target is unchanged");
        assertThat(load.with(settings -> settings.include("small:*")).run().targetKeys())
                .isEqualTo(8_000);
        assertThatThrownBy(load.ignoreTargetMemory(true)::run).hasMessageContaining("OOM");
    }

    @ParameterizedTest
    @CsvSource({"90, noeviction"})
    void keepReplaysOnlyTheMissingKeys(int percent, String policy) throws Throwable {
        Load load = loadOf(
                Existing.KEEP,
                repeated(
                        8_000,
                        "HSET anonymous:# user $; RENAME anonymous:# session:#; PEXPIREAT session:# " + LATER
                                + "; SET deleted:# 1; DEL deleted:#; SET expired:# 1 PXAT 1"));
        load.run();
        server.command("CONFIG", "SET", "maxmemory-policy", policy);
        limit(used() * 100 / percent);
        server.command("DEL", "session:1", "session:2");
        server.command("CONFIG", "RESETSTAT");

        besideAWriter(() -> assertThat(load.run().expired()).isEqualTo(8_000));

        assertThat(server.command("DBSIZE")).isEqualTo(8_000L);
        assertThat(server.calls("hset")).isEqualTo(2);
        assertThat(server.calls("set")).isLessThan(20);
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({"50, noeviction", "50, allkeys-lru", "90, allkeys-lru"})
    void keepVariants(int percent, String policy) throws Throwable {
        keepReplaysOnlyTheMissingKeys(percent, policy);
    }

    @ParameterizedTest
    @CsvSource({
        "allkeys-lru, false, 45000, SET new:# v#; RENAME new:# s:#; PEXPIREAT s:# " + LATER,
        "noeviction, true, 60000, ZADD board # player:#"
    })
    void whatFilledNineTenthsFitsAgainAfterAFlush(String policy, boolean asSnapshot, int times, String lines)
            throws Throwable {
        server.command("CONFIG", "SET", "maxmemory-policy", policy);
        limit(1 << 30);
        long keys = loadOf(Existing.FAIL, repeated(times, lines)).run().targetKeys();
        Load load = asSnapshot ? loadOfSnapshot(Existing.KEEP) : loadOf(Existing.KEEP, repeated(times, lines));
        limit(used() * 10 / 9);
        server.command("FLUSHALL", "SYNC");

        besideAWriter(load::run);

        assertThat(server.command("DBSIZE")).isEqualTo(keys);
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({"noeviction, false, 80000, INCR c:#", "allkeys-lru, true, 80000, SET k:# v#"})
    void refillVariants(String policy, boolean asSnapshot, int times, String lines) throws Throwable {
        whatFilledNineTenthsFitsAgainAfterAFlush(policy, asSnapshot, times, lines);
    }

    /** The check cannot know the size of a union. */
    @ParameterizedTest
    @CsvSource({"KEEP, noeviction", "KEEP, allkeys-lru", "FAIL, allkeys-lru"})
    void aLoadStopsBeforeTheServerIsFull(Existing existing, String policy) throws Throwable {
        Load load = loadOf(
                        existing,
                        Stream.concat(repeated(100, "SADD set:all $#"), repeated(100, "SUNIONSTORE set:# set:all")))
                .with(settings -> settings.include("set:*"));
        server.command("CONFIG", "SET", "maxmemory-policy", policy);
        limit(used() + 5_000_000);

        besideAWriter(() -> assertThatThrownBy(load::run).hasMessageContaining("Stopped loading data"));

        assertThat(server.command("DBSIZE")).isEqualTo(0L);
    }

    @Test
    void aLoadStopsIfTheMemoryGoesAfterItsCheck() throws Throwable {
        loadOf(Existing.FAIL, repeated(10_000, "SET page:# $ PXAT " + LATER)).run();
        Load load = loadOfSnapshot(Existing.KEEP).listener(new LoadListener() {
            @Override
            public void progress(Phase phase, long bytes, long of) {
                if (phase == Phase.LOAD) {
                    server.command("SETRANGE", "large", "10000000", "x");
                }
            }
        });
        server.command("FLUSHALL", "SYNC");
        limit(used() + 16_000_000);

        besideAWriter(() -> assertThatThrownBy(load::run).hasMessageContaining("Stopped loading data"));
    }

    @Test
    void theKeysOfAKilledLoadAreRemovedFromAFullServer() throws Exception {
        Copies.fill(target, "lockstep:load:{06S}:session:", 8_000, 1_000);
        server.command("SET", MetadataKeys.UNNAMED.leaseOwnerKey(), "a living process");
        limit(used() - 1_000_000);
        Load load = loadOf(Existing.KEEP, repeated(4_000, "SET cart:# $"));

        assertThatThrownBy(load::check).hasMessageContainingAll("OOM", "run that command again");
        assertThatThrownBy(load::run).hasMessageContaining("a living process");
        assertThat(server.command("DBSIZE")).isEqualTo(8_001L);

        server.command("PEXPIRE", MetadataKeys.UNNAMED.leaseOwnerKey(), "1500");
        assertThat(load.run().targetKeys()).isEqualTo(4_000);
    }

    @Test
    void withoutTheNeedToFitASelectionIsRefusedOnlyIfItCannotFit() throws Exception {
        Copies.fill(target, "other:", 3_000, 1_000);
        Copies.fill(target, "cart:", 3_000, 1_000);
        limit(used() + 1_000_000);
        Load tooLarge = loadOf(Existing.REPLACE, repeated(5_500, "SET cart:# $"));
        Load fitting = loadOf(
                Existing.REPLACE,
                Stream.concat(repeated(2_500, "ZADD cart:all # $#"), Stream.of("ZRANGESTORE cart:top cart:all 0 9")));

        assertThatThrownBy(tooLarge.requireFit(false).with(settings -> settings.include("cart:*"))::run)
                .hasMessageContaining("The target is unchanged");
        assertThat(fitting.requireFit(false)
                        .with(settings -> settings.include("cart:*"))
                        .run()
                        .targetKeys())
                .isEqualTo(3_002);
    }

    /** Keys that are written after their expiry time was set are replayed, and that takes several rounds here. */
    @Test
    void aLostConnectionDoesNotRepeatTheFinishedRounds() throws Exception {
        limit(used() + 3_000_000);
        List<Object> consumed = new ArrayList<>();
        Load load = loadOf(
                        Existing.KEEP,
                        repeated(4_000, "RPUSH job:# 1; SET session:# 1 PXAT 1; SET session:# $ KEEPTTL"))
                .with(settings -> settings.keysPerSecond(3_000))
                .listener(new LoadListener() {
                    @Override
                    public void progress(Phase phase, long bytes, long of) {
                        // A session that is being built shows that the next round has begun.
                        Object job = phase != Phase.LOAD || !consumed.isEmpty()
                                ? null
                                : server.command(
                                        "EVAL",
                                        "for _, key in ipairs(redis.call('KEYS', 'lockstep:load:*session:*')) do return redis.call('KEYS', 'job:*')[1] end",
                                        "0");
                        if (job != null) {
                            consumed.add(server.command("LPOP", job.toString()));
                            server.command("CLIENT", "KILL", "TYPE", "normal");
                        }
                    }
                });

        LoadResult result = load.run();

        assertThat(result.warnings())
                .anyMatch(text -> text.contains("Restarting the load"))
                .noneMatch(text -> text.contains("--existing keep preserves keys"));
        assertThat(result.targetKeys()).isEqualTo(3_999);
        assertThat(result.expired()).isEqualTo(4_000);
    }
}
