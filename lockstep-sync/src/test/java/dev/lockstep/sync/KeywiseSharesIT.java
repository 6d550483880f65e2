package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotTags;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.topology.internal.KeySlot;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A copy key by key whose slots are split between workers, or between members. */
@Tag("full")
class KeywiseSharesIT {

    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final int LAST = KeySlot.COUNT - 1;
    private static final String LIBRARY = "#!lua name=%1$s\nredis.register_function('%1$s', function() return 1 end)";

    @TempDir
    Path spool;

    private final List<String> troubles = new CopyOnWriteArrayList<>();

    private static LocalDeployment cluster(int shards) {
        return LocalRedis.cluster().shards(shards).replicas(0).start();
    }

    private SyncSettings between(LocalDeployment source, LocalDeployment target) {
        return Copies.slow(source, target, spool).way(Way.KEY_BY_KEY).listener(new SyncListener() {
            @Override
            public void hindered(String shard, String why) {
                troubles.add(why);
            }
        });
    }

    private static String key(int slot, String name) {
        return "{" + SlotTags.of(slot) + "}" + name;
    }

    private static long calls(LocalServer node, String command) {
        return CommandStats.calls(String.valueOf(node.command("INFO", "commandstats")))
                .getOrDefault(command, 0L);
    }

    private static long feeds(LocalServer node) {
        return String.valueOf(node.command("CLIENT", "LIST"))
                .lines()
                .filter(line -> line.contains("name=lockstep-feed"))
                .count();
    }

    private static void assertEqual(Sync sync, LocalDeployment source, LocalDeployment target)
            throws InterruptedException {
        Copies.awaitInStep(sync, BOUND);
        assertThat(keys(target)).isEqualTo(keys(source));
    }

    private static Map<Object, Object> keys(LocalDeployment of) {
        Map<Object, Object> values = new HashMap<>();
        for (LocalServer node : of.primaries()) {
            for (Object name : (List<?>) node.command("KEYS", "[^l]*")) {
                values.put(name, node.command("GET", String.valueOf(name)));
            }
        }
        return values;
    }

    @Test
    void aWorkerFollowsItsSlotToAnotherWorkersShardWithoutASetback() throws InterruptedException {
        assumeTrue(Runtime.getRuntime().availableProcessors() > 1);
        try (LocalDeployment source = cluster(2);
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer low = source.primary(0);
            LocalServer high = source.primary(LAST);
            Copies.fill(source, "key:", 200, 5);
            low.command("SET", key(7, "moves"), "1");
            try (Sync sync = Copies.inStep(between(source, target), BOUND)) {
                assertThat(List.of(feeds(low), feeds(high))).containsExactly(2L, 2L);

                source.moveSlots(low, high, 7, 7).run();
                high.command("SET", key(7, "new"), "1");
                assertEqual(sync, source, target);
                high.command("SET", key(7, "moves"), "2");
                assertEqual(sync, source, target);
                assertThat(List.of(feeds(low), feeds(high))).containsExactly(2L, 4L);

                source.moveSlots(high, low, 7, 7).run();
                assertEqual(sync, source, target);
                low.command("FLUSHALL"); // the round for that leaves the other shard
                assertEqual(sync, source, target);
                Awaitility.await().atMost(BOUND).until(() -> feeds(high) == 2);
                assertThat(troubles).isEmpty();
            }
        }
    }

    @Test
    void theTargetGetsTheLibrariesOfAllWorkersAndLosesAllOthers() throws InterruptedException {
        Releases.assumeRedis7("6.2 has no functions");
        try (LocalDeployment source = cluster(2);
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary(0).command("FUNCTION", "LOAD", LIBRARY.formatted("low"));
            target.primary().command("FUNCTION", "LOAD", LIBRARY.formatted("stale"));
            try (Sync sync = Copies.inStep(between(source, target), BOUND)) {
                source.primary(LAST).command("FUNCTION", "LOAD", LIBRARY.formatted("high"));
                Copies.awaitInStep(sync, BOUND);

                assertThat(String.valueOf(target.primary().command("FUNCTION", "LIST")))
                        .contains("low", "high")
                        .doesNotContain("stale");
            }
        }
    }

    @Test
    void aTargetThatWasEmptiedIsFilledByAllWorkersAgain() throws InterruptedException {
        try (LocalDeployment source = cluster(2);
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 200, 5);
            try (Sync sync = Copies.inStep(between(source, target), BOUND)) {
                target.primary().command("FLUSHALL");
                Awaitility.await().atMost(BOUND).until(() -> !troubles.isEmpty());

                assertEqual(sync, source, target);
            }
        }
    }

    @Test
    void aMemberTouchesNothingOutsideItsShare() throws InterruptedException {
        Releases.assumeRedis7("6.2 has no functions");
        try (LocalDeployment source = cluster(2);
                LocalDeployment target = cluster(2)) {
            LocalServer low = source.primary(0);
            LocalServer high = source.primary(LAST);
            low.command("SET", key(7, "not its own"), "1");
            high.command("SET", key(LAST, "flushed"), "1");
            high.command("FUNCTION", "LOAD", LIBRARY.formatted("new"));
            target.primary(0).command("SET", key(7, "stays"), "1");
            target.primary(LAST).command("FUNCTION", "LOAD", LIBRARY.formatted("stays"));
            try (Sync sync = Copies.inStep(between(source, target).member(new Member(1, 2)), BOUND)) {
                assertThat(keys(target)).containsOnlyKeys(key(7, "stays"), key(LAST, "flushed"));
                assertThat(sync.progress().lanes()).hasSize(1);
                long scans = calls(low, "scan") + calls(target.primary(0), "scan");

                high.command("FLUSHALL");
                high.command("SET", key(LAST, "moves"), "1");
                Copies.awaitInStep(sync, BOUND);
                assertThat(keys(target)).containsOnlyKeys(key(7, "stays"), key(LAST, "moves"));
                assertThat(feeds(low)).isZero();
                assertThat(calls(low, "scan") + calls(target.primary(0), "scan"))
                        .isEqualTo(scans);

                source.moveSlots(high, low, LAST, LAST).run();
                low.command("SET", key(LAST, "moves"), "2");
                low.command("SET", key(7, "not its own"), "2");
                Copies.awaitInStep(sync, BOUND);
                assertThat(keys(target)).isEqualTo(Map.of(key(7, "stays"), "1", key(LAST, "moves"), "2"));
                assertThat(String.valueOf(target.primary(LAST).command("FUNCTION", "LIST")))
                        .contains("stays")
                        .doesNotContain("new");
                assertThat(numbers(target)).containsExactlyInAnyOrder(2, 4);
            }
        }
    }

    @Test
    void membersGoOnWithTheCopyOfOneProcessAndKeepTheirRecordsApart() throws InterruptedException {
        try (LocalDeployment source = cluster(3);
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 200, 5);
            Copies.inStep(between(source, target), BOUND).close();
            Copies.fill(source, "more:", 200, 5);
            try (Sync first = Copies.inStep(between(source, target).member(new Member(0, 2)), BOUND);
                    Sync second = Copies.inStep(between(source, target).member(new Member(1, 2)), BOUND)) {
                Copies.fill(source, "key:", 200, 6);
                Copies.awaitInStep(first, BOUND);

                assertEqual(second, source, target);
                assertThat(numbers(target)).hasSize(5).contains(1, 2, 3, 4).doesNotContain(0);
                assertThat(troubles).isEmpty();
            }
        }
    }

    private static List<Integer> numbers(LocalDeployment target) {
        return ((List<?>) target.primary(0).command("HKEYS", MetadataKeys.UNNAMED.recordsKey()))
                .stream()
                        .map(String::valueOf)
                        .filter(field -> field.matches("\\d+"))
                        .map(Integer::valueOf)
                        .toList();
    }
}
