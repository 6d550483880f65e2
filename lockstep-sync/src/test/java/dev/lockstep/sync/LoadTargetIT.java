package dev.lockstep.sync;

import static dev.lockstep.sync.ServerFolders.commands;
import static dev.lockstep.sync.ServerFolders.load;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.junit.jupiter.api.parallel.ExecutionMode.SAME_THREAD;

import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalRedisExtension;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.target.ExpiryGrace;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.KeySlot;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.BitSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What a server has accepted comes back, and a target is not changed for a load that will fail. */
@Execution(SAME_THREAD)
@Tag("long")
class LoadTargetIT {

    @RegisterExtension
    static final LocalRedisExtension SERVER = LocalRedisExtension.standalone().flushedForEachTest();

    private static final long SOON = 4_102_444_800_000L;

    private final LocalDeployment target = SERVER.deployment();
    private final LocalServer server = target.primary();

    @TempDir
    Path folder;

    @AfterEach
    void reset() {
        server.command("CONFIG", "SET", "maxmemory", "0");
        server.command("CONFIG", "SET", "maxmemory-policy", "noeviction");
        server.command("CONFIG", "SET", "proto-max-bulk-len", "512mb");
        if (Releases.knows(target, "FUNCTION")) {
            server.command("FUNCTION", "FLUSH");
        }
    }

    private Path file(String... lines) throws IOException {
        return Files.write(folder.resolve("a.aof"), commands(lines));
    }

    /** The server's snapshot, and these commands after it. */
    private Path saved(String... lines) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.write(Files.readAllBytes(ServerFolders.snapshot(target)));
        bytes.write(commands(lines));
        server.command("FLUSHALL", "SYNC"); // Valkey would free the memory later
        return Files.write(folder.resolve("a.aof"), bytes.toByteArray());
    }

    private static Load with(Existing existing, Load load) {
        return load.with(settings -> settings.existing(existing));
    }

    private List<String> keys() {
        return ((List<?>) server.command("KEYS", "*"))
                .stream().map(String::valueOf).sorted().toList();
    }

    private void assertRefused(Load load, String... words) {
        server.command("SET", "living", "1");
        List<String> before = keys();
        assertThatThrownBy(load::check).hasMessageContainingAll(words);
        assertThatThrownBy(load::run).hasMessageContainingAll(words).hasMessageContaining("The target is unchanged");
        assertThat(keys()).filteredOn(key -> !key.endsWith(":epoch")).isEqualTo(before);
    }

    private Load asUser(Path file, String... rules) {
        List<String> words = new ArrayList<>(List.of("ACL", "SETUSER", "loader", "reset", "on", ">secret", "+@all"));
        words.addAll(List.of(rules));
        server.command(words.toArray(String[]::new));
        return Load.from(file)
                .to(Deployment.parse(Copies.slow("redis://loader:secret@" + server.host() + ":" + server.port())));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void everyExpiryTimeComesBack(boolean asThen) throws Exception {
        assumeTrue(Releases.knows(target, "HPEXPIREAT"));
        List<Long> ofKeys = List.of(SOON, SOON * 1000, SOON + (3L << 49), (1L << 62) - 5, Long.MAX_VALUE);
        List<Long> ofFields = List.of(SOON, SOON + (1L << 43), SOON + (1L << 45), (1L << 46) - 2, (1L << 46) - 1);
        List<String> lines = new ArrayList<>();
        for (int i = 0; i < ofKeys.size(); i++) {
            server.command("SET", "saved" + i, "1", "PXAT", "" + ofKeys.get(i));
            server.command("HSET", "hash", "saved" + i, "1");
            server.command("HPEXPIREAT", "hash", "" + ofFields.get(i), "FIELDS", "1", "saved" + i);
            lines.add("SET written" + i + " 1 PXAT " + ofKeys.get(i));
            lines.add("HSET hash written" + i + " 1");
            lines.add("HPEXPIREAT hash " + (SOON - 1) + " FIELDS 1 written" + i);
            lines.add("HPEXPIREAT hash " + ofFields.get(i) + " GT FIELDS 1 written" + i);
        }
        ServerFiles files = files(saved(lines.toArray(String[]::new)), null, new BitSet());
        long then = System.currentTimeMillis() - 1_000_000;

        Load.of(
                        warnings -> List.of(files),
                        Deployment.parse(Copies.slow(target.uri())),
                        asThen ? OptionalLong.of(then) : OptionalLong.empty())
                .run();

        long later = (Long) server.command("PEXPIRETIME", "saved0") - SOON;
        assertThat(later).isBetween(asThen ? 1_000_000L : 0, asThen ? System.currentTimeMillis() - then : 0);
        for (int i = 0; i < ofKeys.size(); i++) {
            for (String name : List.of("saved" + i, "written" + i)) {
                assertThat(server.command("PEXPIRETIME", name))
                        .isEqualTo(
                                ofKeys.get(i) == Long.MAX_VALUE
                                        ? Long.MAX_VALUE
                                        : Math.min(1L << 62, ofKeys.get(i) + later));
                assertThat(server.command("HPEXPIRETIME", "hash", "FIELDS", "1", name))
                        .isEqualTo(List.of(Math.min((1L << 46) - 1, ofFields.get(i) + later)));
            }
        }
    }

    @Test
    void theFilesOfALaggingStandbyGiveTrueExpiryTimes() throws Exception {
        assumeTrue(Releases.knows(target, "PEXPIRETIME"));
        long withGrace = SOON + ExpiryGrace.GRACE_MILLIS;
        server.command("SET", "saved", "1", "PXAT", "" + withGrace);

        Load.from(saved("SET written 1 PXAT " + withGrace))
                .to(Deployment.parse(Copies.slow(target.uri())))
                .run();

        assertThat(server.command("PEXPIRETIME", "saved")).isEqualTo(SOON);
        assertThat(server.command("PEXPIRETIME", "written")).isEqualTo(SOON);
    }

    private static ServerFiles files(Path file, @Nullable BitSet slots, BitSet importing) {
        return new ServerFiles(
                file, List.of(new ServerFiles.Part(file, ServerFiles.Part.WHOLE, null)), slots, importing, Set.of());
    }

    @Test
    void theWritesOfAnEarlierCopyOrLoadAreLoaded() throws Exception {
        String own = MetadataKeys.UNNAMED.checkpointKey(0);
        server.command("RPUSH", own + ":part", "a");
        server.command("SET", own + ":owner", "another");
        Path file = saved(
                "INCR " + own + ":epoch",
                "RPUSH " + own + ":part b",
                "RENAME " + own + ":part cart:large",
                "SADD " + own + ":copy:2 x",
                "SUNIONSTORE cart:sum " + own + ":copy:2",
                "SET lockstep:load:{06S}:cart:kept 1",
                "RENAMENX lockstep:load:{06S}:cart:kept cart:kept",
                "SET other 1",
                "RENAME other another",
                "DEL " + own + ":owner " + own + ":epoch");

        load(target, file).run();
        assertThat(keys()).containsExactly("another", "cart:kept", "cart:large", "cart:sum");
        assertThat(server.command("LRANGE", "cart:large", "0", "-1")).isEqualTo(List.of("a", "b"));

        target.flushAll();
        load(target, file)
                .with(settings -> settings.include("cart:*").mapPrefix("cart:", "old:"))
                .run();
        assertThat(keys()).containsExactly("old:kept", "old:large", "old:sum");
    }

    private void library(String name, String function) {
        server.command(
                "FUNCTION",
                "LOAD",
                "#!lua name=" + name + "\nredis.register_function('" + function + "', function() return '" + name
                        + "' end)");
    }

    @Test
    void aLibraryThatIsLargerThanTheReadBufferComesBack() throws Exception {
        assumeTrue(Releases.knows(target, "FUNCTION"));
        byte[] incompressible = new byte[3 << 20];
        new Random(1).nextBytes(incompressible);
        server.command(
                "FUNCTION",
                "LOAD",
                "#!lua name=large\nredis.register_function('f', function() return 1 end) -- "
                        + Base64.getEncoder().encodeToString(incompressible));
        Load load = load(target, saved());
        server.command("FUNCTION", "FLUSH");

        load.run();

        assertThat(server.command("FCALL", "f", "0")).isEqualTo(1L);
    }

    @Test
    void aFunctionThatHasMovedComesBackInItsLibrary() throws Exception {
        assumeTrue(Releases.knows(target, "FUNCTION"));
        library("v1", "checkout");
        library("lost", "other");
        library("deleted", "old");
        Load load = load(target, saved("FUNCTION DELETE deleted"));
        server.command("FUNCTION", "FLUSH");
        library("v2", "checkout");

        assertThatThrownBy(load::check).hasMessageContainingAll("checkout already exists", "--existing replace");

        assertThat(with(Existing.KEEP, load).run().warnings())
                .singleElement()
                .asString()
                .contains("Skipping the function library v1");
        assertThat(server.command("FCALL", "other", "0")).isEqualTo("lost");
        with(Existing.WIPE, load).check();
        assertThat(server.command("FCALL", "checkout", "0")).isEqualTo("v2");

        assertThat(with(Existing.REPLACE, load).run().warnings())
                .singleElement()
                .asString()
                .contains("'v2'");
        assertThat(server.command("FCALL", "checkout", "0")).isEqualTo("v1");
        assertThat((List<?>) server.command("FUNCTION", "LIST")).hasSize(2);

        assertRefused(
                with(Existing.WIPE, load(target, file("FUNCTION LOAD #!lua\tname=bad\n("))), "'bad'", "compiling");
    }

    @Test
    void memoryIsCheckedForWhatWillBeThere() throws Exception {
        Copies.fill(target, "key:", 12_000, 1_000);
        Load load = with(Existing.WIPE, load(target, saved("SET later 1")));
        server.command("CONFIG", "SET", "maxmemory", "8mb");

        assertRefused(load, "needs at least", "maxmemory");
        assertRefused(load.allowEviction(true), "needs at least");
        assertThat(load.with(settings -> settings.include("key:2*")).run().targetKeys())
                .isEqualTo(1_111);

        server.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
        assertRefused(load, "--allow-eviction");
        assertThat(load.allowEviction(true).run().warnings()).anyMatch(warning -> warning.contains("has evicted"));
    }

    @Test
    void sizesAreChecked() throws Exception {
        byte[] noise = new byte[1 << 20];
        new Random(1).nextBytes(noise);
        String large = Base64.getEncoder().encodeToString(noise);
        server.command("SET", "large", large);
        Path snapshot = saved();
        server.command("CONFIG", "SET", "proto-max-bulk-len", "1mb");
        Load load = with(Existing.WIPE, load(target, snapshot));

        assertRefused(load, "'large'", "proto-max-bulk-len");
        String half = large.substring(0, 600_000);
        for (String[] lines : new String[][] {
            {"RPUSH large " + large}, {"SETBIT large 9000000 1"}, {"SET large " + half, "APPEND large " + half}
        }) {
            file(lines);
            assertRefused(load, "'large'", "proto-max-bulk-len");
        }
        file("SET large " + half, "DEL large", "APPEND large " + half);
        assertThat(load.run().targetKeys()).isEqualTo(1);
    }

    @Test
    void permissionsAreCheckedForEachCommandAndKey() throws Exception {
        Path file = file("SET a 1 PXAT " + SOON, "RPUSH b secret", "SET c 1");

        assertRefused(with(Existing.WIPE, asUser(file, "~*", "-rpush")), "requires RPUSH");
        assertRefused(with(Existing.WIPE, asUser(file, "~*", "-pexpireat")), "requires PEXPIREAT");
        assertRefused(with(Existing.WIPE, asUser(file, "~lockstep:*", "~a", "~b")), "requires RENAMENX");

        with(Existing.WIPE, asUser(file, "~*", "-flushall", "-restore", "-acl", "-discard"))
                .run();
        assertThat(keys()).containsExactly("a", "b", "c");
    }

    @Test
    void wipeIsNotSuggestedBesideASelectionAndSaysWhatElseItRemoves() throws Exception {
        server.command("MSET", "cart:1", "1", "order:1", "1", "order:2", "1");
        Load load = load(target, file("SET cart:1 2")).with(settings -> settings.include("cart:*"));

        assertThatThrownBy(load::run).hasMessageContaining("--existing keep").hasMessageNotContaining("wipe");
        assertThat(with(Existing.WIPE, load).check().warnings())
                .singleElement()
                .asString()
                .contains("also deletes target keys outside the selection (2 in total)");
        assertThat(with(Existing.REPLACE, load).check().warnings())
                .singleElement()
                .asString()
                .contains("first deletes", "'cart:1'");
    }

    @Test
    void renamedCommandsAreKnownByTheirTrueNames() throws Exception {
        Load load = load(target, file("SET a 1", "flushdb-7f3a", "SET b 1", "FLUSHDB", "SET c 1", "push-7f3a list x"));
        assertRefused(with(Existing.WIPE, load), "'flushdb-7f3a'", "rename-command");

        try (LocalDeployment same = LocalRedis.standalone()
                .config("rename-command", "FLUSHDB flushdb-7f3a")
                .config("rename-command", "RPUSH push-7f3a")
                .config("rename-command", "FLUSHALL flushall-7f3a")
                .start()) {
            same.primary().command("SET", "old", "1");

            assertThat(with(Existing.WIPE, load(same, folder)).run().targetKeys())
                    .isEqualTo(2);
            assertThat(same.primary().command("EXISTS", "c", "list")).isEqualTo(2L);

            assertThatThrownBy(with(Existing.WIPE, load(same, file("RPUSH list x")))::run)
                    .hasMessageContainingAll("RPUSH", "The target is unchanged");
        }
    }

    @Test
    void keepFollowsFlushesAndSwapsWithoutTouchingTheTarget() throws Exception {
        server.command("SET", "mine", "1");
        server.command("SET", "lockstep:load:{06S}:leftover", "1");
        Path file =
                file("SET flushed 1", "FLUSHALL", "SET away 1", "SELECT 1", "SET mine 2", "SET here 1", "SWAPDB 0 1");

        LoadResult result = with(Existing.KEEP, load(target, file)).run();

        assertThat(keys()).containsExactly("here", "mine");
        assertThat(server.command("GET", "mine")).isEqualTo("1");
        assertThat(result.targetKeys()).isEqualTo(3);
    }

    @Test
    void aFailedKeepLeavesNothingBehind() throws Exception {
        server.command("SET", "mine", "1");

        assertThatThrownBy(with(Existing.KEEP, load(target, file("SET a x", "INCR a")))::run)
                .hasMessageContaining("--existing keep");

        assertThat(keys()).containsExactly("mine");
    }

    @ParameterizedTest
    @CsvSource({"KEEP, FLUSHALL, 0", "WIPE, FLUSHDB, 0", "REPLACE, FLUSHDB, 1"})
    void aFlushDuringTheLoadIsNoSuccess(Existing existing, String flush, int database) throws Exception {
        Path file = file(
                IntStream.range(0, 150).mapToObj(i -> "SET key:" + i + " 1").toArray(String[]::new));
        Load load = with(existing, load(target, file))
                .with(settings -> settings.keysPerSecond(100))
                .listener(new LoadListener() {
                    @Override
                    public void progress(Phase phase, long bytes, long of) {
                        if (phase == Phase.LOAD && bytes > 0) {
                            server.command(
                                    "EVAL",
                                    "redis.call('SELECT', ARGV[1]) redis.call(ARGV[2])",
                                    "0",
                                    "" + database,
                                    flush);
                        }
                    }
                });

        if (database == 0) {
            assertThatThrownBy(load::run).hasMessageContaining("was flushed during the load");
        } else {
            assertThat(load.run().warnings()).singleElement().asString().contains("FLUSHDB was run on");
        }
    }

    @Test
    void aLiveCopyRefusesKeep() {
        Deployment any = Deployment.parse(target.uri());

        assertThatThrownBy(Sync.from(any).to(any).existing(Existing.KEEP)::start)
                .hasMessageContaining("'--existing keep' applies only to");
    }

    @Test
    void keepLetsTheApplicationWriteToACluster() throws Exception {
        server.command("MSET", "had", "old", "written", "old", "lost", "old", "from", "old");
        List<String> lines =
                new ArrayList<>(List.of("RENAME from to", "RPUSH jobs done waiting", "PEXPIREAT lost " + SOON));
        IntStream.range(0, 3_000).forEach(i -> lines.add("APPEND filler" + i % 50 + " " + "x".repeat(200)));
        lines.add("LPOP jobs");
        Path file = saved(lines.toArray(String[]::new));
        try (LocalDeployment cluster =
                LocalRedis.cluster().shards(2).replicas(0).start()) {
            at(cluster, "SET", "had", "new", "EX", "5000");
            at(cluster, "SET", "from", "new");
            List<Object> seen = new ArrayList<>();
            LoadResult result = with(Existing.KEEP, load(cluster, file))
                    .with(settings -> settings.keysPerSecond(2_000))
                    .listener(new LoadListener() {
                        @Override
                        public void progress(Phase phase, long bytes, long of) {
                            if (phase == Phase.LOAD && bytes > 0 && bytes < of) {
                                seen.add(at(cluster, "LLEN", "jobs"));
                                at(cluster, "SET", "written", "new");
                            }
                        }
                    })
                    .run();

            assertThat(seen).containsOnly(0L);
            assertThat(List.of("had", "written", "from", "lost", "to"))
                    .map(key -> at(cluster, "GET", key))
                    .containsExactly("new", "new", "new", "old", "old");
            assertThat((Long) at(cluster, "TTL", "had")).isBetween(1L, 5_000L);
            assertThat((Long) at(cluster, "PTTL", "lost")).isBetween(1L, SOON);
            assertThat(at(cluster, "LRANGE", "jobs", "0", "-1")).isEqualTo(List.of("waiting"));
            assertThat(result.targetKeys()).isEqualTo(56);
            assertThat(result.warnings())
                    .singleElement()
                    .asString()
                    .startsWith("2 keys")
                    .contains("'had', 'written'");
        }
    }

    private static Object at(LocalDeployment cluster, String... command) {
        return cluster.primary(slot(command[1])).command(command);
    }

    private static int slot(String key) {
        return KeySlot.of(key.getBytes(StandardCharsets.UTF_8));
    }

    private static BitSet slots(String... keys) {
        BitSet slots = new BitSet();
        Arrays.stream(keys).forEach(key -> slots.set(slot(key)));
        return slots;
    }

    @ParameterizedTest
    @ValueSource(strings = {"FAIL", "KEEP"})
    void shardsThatShareMovingSlotsGiveTheUnionOfTheirKeys(Existing existing) throws Exception {
        Path one = Files.write(
                folder.resolve("1.aof"),
                commands(
                        "SET a 1",
                        "SET {x}both owner",
                        "SET {y}both importer",
                        "RPUSH {x}moved old",
                        "DEL {x}moved",
                        "SET {x}back 1",
                        "INCR {x}back",
                        "SET {x}stays 1 PXAT " + SOON,
                        "RPUSH {y}popped 1"));
        Path two = Files.write(
                folder.resolve("2.aof"),
                commands(
                        "SET {x}stays flushed",
                        "FLUSHALL",
                        "SET b 1",
                        "SET {x}both importer",
                        "SET {y}both owner",
                        "RPUSH {x}moved new",
                        "SET {x}back 7",
                        "RENAME {x}back {x}renamed",
                        "RPUSH {y}popped 2",
                        "LPOP {y}popped"));
        List<ServerFiles> shards =
                List.of(files(one, slots("a", "x", "y"), slots("y")), files(two, slots("b", "x", "y"), slots("x")));

        with(existing, Load.of(warnings -> shards, Deployment.parse(Copies.slow(target.uri())), OptionalLong.empty()))
                .run();

        assertThat(keys())
                .containsExactly(
                        "a", "b", "{x}back", "{x}both", "{x}moved", "{x}renamed", "{x}stays", "{y}both", "{y}popped");
        assertThat(server.command("MGET", "{x}both", "{y}both", "{x}back", "{x}renamed", "{x}stays"))
                .isEqualTo(List.of("owner", "owner", "2", "7", "1"));
        assertThat(server.command("LRANGE", "{x}moved", "0", "-1")).isEqualTo(List.of("new"));
        assertThat(server.command("LRANGE", "{y}popped", "0", "-1")).isEqualTo(List.of("1"));
        assertThat((Long) server.command("PTTL", "{x}stays")).isBetween(1L, SOON);
    }
}
