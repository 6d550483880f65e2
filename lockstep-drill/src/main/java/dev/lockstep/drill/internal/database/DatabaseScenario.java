package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseResult;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.DrilledServers;
import dev.lockstep.drill.internal.faults.SlotMover;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.cluster.SlotHash;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/** The database drill: pods read and write through caches, while Redis, the database and the pods themselves have faults. */
public final class DatabaseScenario implements DrillRunner.Scenario<DatabaseResult> {

    /** The readers and writers of the pods, and the deleter, which simulates evictions. */
    private record Calls(DrillRunner runner, Pods pods, KeyDeleter deleter, List<String> probeHashTags)
            implements DrillRunner.Workload {
        @Override
        public void start() throws InterruptedException {
            runner.listener().onPhase("running");
            pods.start(runner.clock().originNanos(), probeHashTags);
            deleter.start();
        }

        @Override
        public void stop() throws InterruptedException {
            deleter.stop();
        }

        @Override
        public void drain() throws InterruptedException {
            runner.listener().onPhase("waiting for pending calls to finish");
            pods.finish();
        }
    }

    private final DatabaseDrillSettings settings;
    private final List<CacheUnderTest> caches;

    /** Tests Lockstep's caches and, if the settings request it, the controls. */
    public DatabaseScenario(DatabaseDrillSettings settings) {
        this(settings, CacheUnderTest.of(settings.database()));
    }

    DatabaseScenario(DatabaseDrillSettings settings, List<CacheUnderTest> caches) {
        this.settings = settings;
        this.caches = caches;
    }

    @Override
    public DrillRunner.Parts<DatabaseResult> setUp(DrillRunner runner) throws InterruptedException {
        DrillListener listener = runner.listener();
        listener.onPhase("starting servers");
        LoggerFactory.getILoggerFactory(); // SLF4J warns if two threads initialize it at once
        Supplier<DrillDatabase> startingDatabase =
                runner.startInBackground(() -> DrillDatabase.start(settings.database(), caches));
        DrilledServers servers = runner.own(DrilledServers.start(
                settings.topology(), settings.faults(), settings.serverBin(), runner.clock(), listener));
        DrillDatabase database = startingDatabase.get();

        listener.onPhase("connecting caches");
        String redisUri = servers.deployment().uri();
        Pods pods = runner.own(new Pods(caches));
        boolean hasFollowerToKill = settings.database().faults().contains(DatabaseFault.KILL_FOLLOWER);
        pods.connect(database, redisUri, settings.seed(), hasFollowerToKill);
        Set<Integer> keySlots = keySlots(servers);
        DatabaseFaults faults =
                runner.own(new DatabaseFaults(settings, caches.size(), servers, database, pods, keySlots, listener));
        // The deleter's thread number, -1, only gives it a separate random sequence.
        KeyDeleter deleter = runner.own(new KeyDeleter(
                redisUri,
                caches.stream().map(CacheUnderTest::prefix).toList(),
                new DatabaseWorkload(settings.seed(), -1),
                servers::nowNanos));
        return new DrillRunner.Parts<>(
                new Calls(runner, pods, deleter, probeHashTags(servers, keySlots)),
                faults,
                new DatabaseCheckers(settings, caches, servers, database, database.version(), pods, faults, listener));
    }

    /** Returns the slots of all keys in Redis, including the caches' internal keys. Faults choose the slots to move from this set. */
    private static Set<Integer> keySlots(DrilledServers servers) {
        Set<Integer> slots = new TreeSet<>();
        for (LocalServer primary : servers.deployment().primaries()) {
            if (primary.command("KEYS", "*") instanceof List<?> keys) {
                keys.forEach(key -> slots.add(SlotHash.getSlot(String.valueOf(key))));
            }
        }
        return slots;
    }

    /**
     * Finds one hash tag per shard. The pods write heartbeats under these tags, to detect which writes a failover has lost. A tag's slot
     * must never move, so it lies more than {@code SLOT_RADIUS} from every key slot, beyond the reach of slot moves.
     */
    private static List<String> probeHashTags(DrilledServers servers, Set<Integer> keySlots) {
        return IntStream.range(0, servers.observed().shardCount())
                .mapToObj(servers.placement()::ownedBy)
                .map(owned -> Stream.iterate(0, i -> i + 1)
                        .map(i -> "probe" + i)
                        .filter(tag -> owned.get(SlotHash.getSlot(tag)))
                        .filter(tag -> keySlots.stream()
                                .allMatch(slot -> Math.abs(slot - SlotHash.getSlot(tag)) > SlotMover.SLOT_RADIUS))
                        .findFirst()
                        .orElseThrow())
                .toList();
    }
}
