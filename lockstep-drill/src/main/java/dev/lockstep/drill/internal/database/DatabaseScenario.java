package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.CacheResult;
import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseOutage;
import dev.lockstep.drill.DatabaseResult;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.internal.database.RecoveryChecker.Span;
import dev.lockstep.drill.internal.faults.DrilledServers;
import dev.lockstep.drill.internal.faults.FaultLoop;
import dev.lockstep.drill.internal.faults.Schedule;
import dev.lockstep.drill.internal.faults.SlotMover;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * One run of a database drill, which tests that Redis caches stay consistent with their database under faults. Its steps are:
 *
 * <ol>
 *   <li>Start Redis, the database and the <em>pods</em> (child JVMs whose reader and writer threads use the caches).
 *   <li>Inject overlapping faults into all three. {@code FaultLoop} injects the Redis faults.
 *   <li>Inject <em>isolated</em> database faults, with no other fault active, and check that the writers recover.
 *   <li>Run briefly without faults to measure performance, then check the recorded reads.
 * </ol>
 *
 * <p>Caches are identified by index. The extra index {@code cachesUnderTest.size()} stands for the <em>baseline</em> writers, which use no
 * cache.
 */
public final class DatabaseScenario implements AutoCloseable {

    private static final long SAMPLE_INTERVAL_NANOS = 100_000_000;

    /** How long the drill waits for the writers without a cache, before it gives up without a verdict. */
    private static final Duration WRITER_RECOVERY_TIMEOUT = Duration.ofMinutes(3);

    private final DatabaseDrillSettings settings;
    private final List<CacheUnderTest> cachesUnderTest;
    private final DrillListener listener;
    private final DrilledServers servers;
    private final DrillDatabase database;
    private final Pods pods;
    private final Schedule schedule;
    private final DatabaseFaultInjector databaseInjector;
    private final PodFaultInjector podInjector;
    private final int[] stuckWritersByCache;

    /** Why the drill could not wait for the writers; null if it could. */
    private @Nullable String inconclusiveReason;

    private long lastSampleNanos;

    private DatabaseScenario(
            DatabaseDrillSettings settings,
            List<CacheUnderTest> cachesUnderTest,
            DrillListener listener,
            DrilledServers servers,
            DrillDatabase database) {
        this.settings = settings;
        this.cachesUnderTest = cachesUnderTest;
        this.listener = listener;
        this.servers = servers;
        this.database = database;
        pods = new Pods(cachesUnderTest);
        stuckWritersByCache = new int[cachesUnderTest.size()];
        DatabasePlan plan = DatabasePlan.of(settings);
        DatabaseFaultTable.Context context = new DatabaseFaultTable.Context(
                servers.deployment(), database, pods, settings.seed(), servers::nowNanos);
        schedule = plan.redisSchedule();
        databaseInjector = new DatabaseFaultInjector(plan, context, listener);
        podInjector = new PodFaultInjector(plan, context, listener);
    }

    /** Runs the drill on Lockstep's caches and, if the settings request it, on conventional caches for comparison. */
    public static DatabaseResult run(DatabaseDrillSettings settings, DrillListener listener)
            throws InterruptedException {
        return run(settings, CacheUnderTest.of(settings.database()), listener);
    }

    static DatabaseResult run(
            DatabaseDrillSettings settings, List<CacheUnderTest> cachesUnderTest, DrillListener listener)
            throws InterruptedException {
        listener.onPhase("starting servers");
        LoggerFactory.getILoggerFactory(); // SLF4J warns if two threads initialize it at once
        CompletableFuture<DrillDatabase> databaseStartup =
                CompletableFuture.supplyAsync(() -> DrillDatabase.start(settings.database(), cachesUnderTest));
        try (DrilledServers servers = DrilledServers.start(
                        settings.topology(), settings.faults(), settings.serverBin(), System::nanoTime, listener);
                DatabaseScenario execution = new DatabaseScenario(
                        settings, cachesUnderTest, listener, servers, Waiter.join(databaseStartup))) {
            return execution.execute();
        } finally {
            databaseStartup
                    .thenAccept(DrillDatabase::close)
                    .exceptionally(e -> null)
                    .join();
        }
    }

    private DatabaseResult execute() throws InterruptedException {
        listener.onPhase("connecting caches");
        String redisUri = servers.deployment().uri();
        // The last argument adds a pod that only reads the database's replication log, so that KILL_FOLLOWER can kill
        // it.
        pods.connect(
                database,
                redisUri,
                settings.seed(),
                settings.database().faults().contains(DatabaseFault.KILL_FOLLOWER));
        String databaseVersion = database.version();
        Set<Integer> keySlots = keySlots();
        FaultLoop faultLoop = servers.newFaultLoop(schedule, keySlots, pods::successfulCalls);
        long faultsEndNanos;
        long endNanos;
        // The deleter simulates evictions. Its thread number, -1, only gives it a separate random sequence.
        try (KeyDeleter deleter = new KeyDeleter(
                redisUri,
                cachesUnderTest.stream().map(CacheUnderTest::prefix).toList(),
                new DatabaseWorkload(settings.seed(), -1),
                servers::nowNanos)) {
            listener.onPhase("running");
            servers.startClock();
            pods.start(servers.originNanos(), probeHashTags(keySlots));
            deleter.start();
            injectAllFaults(faultLoop);
            faultsEndNanos = servers.nowNanos();
            runUntil(
                    faultLoop,
                    () -> servers.nowNanos() >= faultsEndNanos + DatabaseWorkload.STEADY_STATE_DURATION.toNanos());
            deleter.stop();
            endNanos = servers.nowNanos();
        }
        servers.recover(faultLoop);
        listener.onPhase("waiting for pending calls to finish");
        pods.finish();
        listener.onPhase("checking results");
        return judge(faultLoop, databaseVersion, faultsEndNanos, endNanos);
    }

    /**
     * Injects the scheduled, overlapping faults, and then the isolated database faults one at a time. Returns when all faults are over, and
     * the writers have recovered or count as stuck.
     */
    private void injectAllFaults(FaultLoop faultLoop) throws InterruptedException {
        runUntil(
                faultLoop,
                () -> servers.nowNanos() >= schedule.length().toNanos()
                        && podInjector.isDone()
                        && databaseInjector.isIdle());
        while (awaitWriters(faultLoop) && databaseInjector.hasIsolatedFaultsLeft()) {
            runUntil(faultLoop, databaseInjector::isCooldownOver);
            databaseInjector.injectIsolatedFault();
            runUntil(faultLoop, databaseInjector::isIdle);
        }
    }

    /**
     * Waits for the writers of Lockstep's caches, and returns whether all have recovered. The next fault must wait, since it might free a
     * stuck writer and so hide a bug.
     *
     * <p>The timeout is measured in the baseline's progress: a writer is stuck if it has not recovered once the baseline writers have
     * completed a fixed number of transactions. If the baseline stalls too, the drill is inconclusive.
     */
    private boolean awaitWriters(FaultLoop faultLoop) throws InterruptedException {
        if (faultLoop.failureReason() != null || databaseInjector.failureReason() != null) {
            return false; // a fault that was not healed may hold up any writer
        }
        int baseline = cachesUnderTest.size();
        long startNanos = servers.nowNanos();
        for (Map.Entry<Integer, WriterRecovery> entry : startRecoveryTracking().entrySet()) {
            int cache = entry.getKey();
            WriterRecovery recovery = entry.getValue();
            runUntil(
                    faultLoop,
                    () -> recovery.countUnrecovered(pods.completedTransactions(cache)) == 0
                            || recovery.hasTimedOut(pods.completedTransactions(baseline))
                            || servers.nowNanos() > startNanos + WRITER_RECOVERY_TIMEOUT.toNanos());
            int unrecovered = recovery.countUnrecovered(pods.completedTransactions(cache));
            if (recovery.hasTimedOut(pods.completedTransactions(baseline))) {
                stuckWritersByCache[cache] = unrecovered;
            } else if (unrecovered > 0) {
                inconclusiveReason =
                        "Cannot measure recovery: even the baseline writers, which use no cache, did not recover within "
                                + Formats.duration(WRITER_RECOVERY_TIMEOUT);
            }
        }
        if (databaseInjector.hasIsolatedFaultsLeft()) {
            runUntil(
                    faultLoop,
                    () -> servers.nowNanos() > startNanos + RecoveryLimit.NANOS); // keeps the next fault isolated
        }
        return inconclusiveReason == null && Arrays.stream(stuckWritersByCache).sum() == 0;
    }

    /**
     * Records the current transaction counts for each Lockstep cache and for the baseline. Recovery is measured as progress from these
     * counts.
     */
    private Map<Integer, WriterRecovery> startRecoveryTracking() {
        Map<Integer, WriterRecovery> recoveryByCache = new LinkedHashMap<>();
        pods.lockstepCaches()
                .forEach(cache -> recoveryByCache.put(
                        cache,
                        new WriterRecovery(
                                pods.completedTransactions(cache),
                                pods.completedTransactions(cachesUnderTest.size()))));
        return recoveryByCache;
    }

    /** Keeps injecting the faults that are due, until the condition holds and the Redis faults are over. */
    private void runUntil(FaultLoop faultLoop, BooleanSupplier condition) throws InterruptedException {
        while (!faultLoop.isDone() || !condition.getAsBoolean()) {
            servers.runFaults(
                    faultLoop, Duration.ofNanos(servers.nowNanos() + SAMPLE_INTERVAL_NANOS), () -> tick(faultLoop));
        }
    }

    private void tick(FaultLoop faultLoop) {
        podInjector.tick();
        databaseInjector.tick(faultLoop.windows(servers.nowNanos()), faultLoop.isDone());
        long nowNanos = servers.nowNanos();
        if (nowNanos - lastSampleNanos >= SAMPLE_INTERVAL_NANOS) {
            lastSampleNanos = nowNanos;
            pods.sample(nowNanos);
        }
        long lengthNanos =
                Math.max(nowNanos, schedule.length().toNanos()) + DatabaseWorkload.STEADY_STATE_DURATION.toNanos();
        servers.reportProgress(lengthNanos, pods::calls);
    }

    /** Returns the slots of all keys in Redis, including the caches' internal keys. Faults choose the slots to move from this set. */
    private Set<Integer> keySlots() {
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
    private List<String> probeHashTags(Set<Integer> keySlots) {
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

    /** Collects the records of the drill, and derives the verdict of each cache. */
    private DatabaseResult judge(FaultLoop faultLoop, String databaseVersion, long faultsEndNanos, long endNanos) {

        List<FaultWindow> windows = faultLoop.windows(endNanos);
        // staleAddresses() lists the periods in which a pod's database address still led to a former primary.
        List<PodFault> podFaults = Stream.concat(podInjector.faults().stream(), database.staleAddresses().stream())
                .sorted(Comparator.comparingLong(PodFault::fromNanos))
                .toList();
        List<DatabaseOutage> outages = outages(windows, podFaults, endNanos);
        String unhealthyReason = servers.isHealthy()
                ? null
                : "Cannot run the final check of the caches, because the servers had not recovered by the end of the"
                        + " drill";
        List<CacheResult> caches = new ArrayList<>();
        for (int cache = 0; cache < cachesUnderTest.size(); cache++) {
            CacheUnderTest definition = cachesUnderTest.get(cache);
            String firstReason = Stream.of(
                            faultLoop.failureReason(),
                            unhealthyReason,
                            databaseInjector.failureReason(),
                            inconclusiveReason,
                            pods.inconclusiveReason(cache))
                    .filter(Objects::nonNull)
                    .findFirst()
                    .orElse(null);
            caches.add(CacheJudge.judge(
                    definition,
                    pods.history(cache, database.readRows(cache)),
                    new CacheJudge.Conditions(
                            windows,
                            faultsEndNanos,
                            endNanos,
                            servers.failovers(),
                            firstReason,
                            outages,
                            podFaults,
                            stuckWritersByCache[cache])));
        }
        List<String> serverDescription = new ArrayList<>(servers.description());
        serverDescription.add(1, databaseVersion);
        serverDescription.add("the database has a replica with 2 s of replication lag");
        return new DatabaseResult(
                settings,
                endNanos,
                serverDescription,
                DatabaseWorkload.description(),
                servers.failovers(),
                windows,
                servers.observed().lanes(endNanos),
                caches,
                outages,
                podFaults);
    }

    /** Computes, for each database fault, when the baseline writers and each Lockstep cache's writers had recovered. */
    private List<DatabaseOutage> outages(List<FaultWindow> redisFaults, List<PodFault> podFaults, long endNanos) {
        List<Span> otherFaults = Stream.concat(
                        redisFaults.stream().map(fault -> new Span(fault.fromNanos(), fault.settledNanos())),
                        podFaults.stream().map(fault -> new Span(fault.fromNanos(), fault.healedNanos())))
                .toList();
        Map<String, List<RecoveryChecker.WriterTimeline>> timelinesByCache = new LinkedHashMap<>();
        pods.lockstepCaches()
                .forEach(
                        cache -> timelinesByCache.put(cachesUnderTest.get(cache).name(), pods.writerTimelines(cache)));
        return RecoveryChecker.check(
                databaseInjector.injectedFaults(),
                otherFaults,
                pods.writerTimelines(cachesUnderTest.size()),
                timelinesByCache,
                endNanos);
    }

    @Override
    public void close() {
        try (pods;
                databaseInjector) {
            podInjector.close();
        }
    }
}
