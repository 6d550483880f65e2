package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.DrilledServers;
import dev.lockstep.drill.internal.faults.FaultLoop;
import dev.lockstep.drill.internal.faults.Schedule;
import dev.lockstep.drill.internal.report.Formats;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * All faults of a database drill. First those of Redis, the database and the pods overlap. Then <em>isolated</em> database faults follow,
 * with no other fault active, and the writers must recover from each. At the end the workload runs briefly without faults, which shows its
 * performance.
 */
final class DatabaseFaults implements DrillRunner.Faults, DrillRunner.Resource {

    private static final long SAMPLE_INTERVAL_NANOS = 100_000_000;

    /** How long the drill waits for the writers without a cache, before it gives up without a verdict. */
    private static final Duration WRITER_RECOVERY_TIMEOUT = Duration.ofMinutes(3);

    private final DrilledServers servers;
    private final DrillDatabase database;
    private final Pods pods;
    private final Schedule schedule;
    private final FaultLoop faultLoop;
    private final DatabaseFaultInjector databaseInjector;
    private final PodFaultInjector podInjector;
    private final int[] stuckWritersByCache;

    /** The index of the writers that use no cache. */
    private final int baseline;

    /** Why the drill could not wait for the writers; null if it could. */
    private @Nullable String inconclusiveReason;

    private long lastSampleNanos;
    private long endNanos;

    /** @param keySlots the slots from which faults choose those to move */
    DatabaseFaults(
            DatabaseDrillSettings settings,
            int cacheCount,
            DrilledServers servers,
            DrillDatabase database,
            Pods pods,
            Set<Integer> keySlots,
            DrillListener listener) {
        this.servers = servers;
        this.database = database;
        this.pods = pods;
        baseline = cacheCount;
        stuckWritersByCache = new int[cacheCount];
        DatabasePlan plan = DatabasePlan.of(settings);
        DatabaseFaultTable.Context context = new DatabaseFaultTable.Context(
                servers.deployment(), database, pods, settings.seed(), servers::nowNanos);
        schedule = plan.redisSchedule();
        faultLoop = servers.newFaultLoop(schedule, keySlots, pods::successfulCalls);
        databaseInjector = new DatabaseFaultInjector(plan, context, listener);
        podInjector = new PodFaultInjector(plan, context, listener);
    }

    @Override
    public void inject() throws InterruptedException {
        runUntil(() ->
                servers.nowNanos() >= schedule.length().toNanos() && podInjector.isDone() && databaseInjector.isIdle());
        while (awaitWriters() && databaseInjector.hasIsolatedFaultsLeft()) {
            runUntil(databaseInjector::isCooldownOver);
            databaseInjector.injectIsolatedFault();
            runUntil(databaseInjector::isIdle);
        }
        endNanos = servers.nowNanos();
        runUntil(() -> servers.nowNanos() >= endNanos + DatabaseWorkload.STEADY_STATE_DURATION.toNanos());
    }

    @Override
    public void heal() throws InterruptedException {
        servers.recover(faultLoop);
    }

    /**
     * Waits for the writers of Lockstep's caches, and returns whether all have recovered. The next fault must wait, since it might free a
     * stuck writer and so hide a bug.
     *
     * <p>The timeout is measured in the baseline's progress: a writer is stuck if it has not recovered once the baseline writers have
     * completed a fixed number of transactions. If the baseline stalls too, the drill is inconclusive.
     */
    private boolean awaitWriters() throws InterruptedException {
        if (faultLoop.failureReason() != null || databaseInjector.failureReason() != null) {
            return false; // a fault that was not healed may hold up any writer
        }

        long startNanos = servers.nowNanos();
        for (Map.Entry<Integer, WriterRecovery> entry : startRecoveryTracking().entrySet()) {
            int cache = entry.getKey();
            WriterRecovery recovery = entry.getValue();
            runUntil(() -> recovery.countUnrecovered(pods.completedTransactions(cache)) == 0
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
            runUntil(() -> servers.nowNanos() > startNanos + RecoveryLimit.NANOS); // keeps the next fault isolated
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
                        new WriterRecovery(pods.completedTransactions(cache), pods.completedTransactions(baseline))));
        return recoveryByCache;
    }

    /** Keeps injecting the faults that are due, until the condition holds and the Redis faults are over. */
    private void runUntil(BooleanSupplier condition) throws InterruptedException {
        while (!faultLoop.isDone() || !condition.getAsBoolean()) {
            servers.runFaults(faultLoop, Duration.ofNanos(servers.nowNanos() + SAMPLE_INTERVAL_NANOS), this::tick);
        }
    }

    private void tick() {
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

    /** When the last fault was over, and the writers had recovered or counted as stuck. */
    long endNanos() {
        return endNanos;
    }

    List<FaultWindow> redisFaults(long nowNanos) {
        return faultLoop.windows(nowNanos);
    }

    List<RecoveryChecker.InjectedFault> databaseFaults() {
        return databaseInjector.injectedFaults();
    }

    /** Includes the periods in which a pod's database address still led to a former primary. */
    List<PodFault> podFaults() {
        return Stream.concat(podInjector.faults().stream(), database.staleAddresses().stream())
                .sorted(Comparator.comparingLong(PodFault::fromNanos))
                .toList();
    }

    int stuckWriters(int cache) {
        return stuckWritersByCache[cache];
    }

    /** Why no cache can be judged; empty if the faults went as planned. */
    Optional<String> inconclusiveReason() {
        String unhealthyReason = servers.isHealthy()
                ? null
                : "Cannot run the final check of the caches, because the servers had not recovered by the end of the"
                        + " drill";
        return Stream.of(
                        faultLoop.failureReason(),
                        unhealthyReason,
                        databaseInjector.failureReason(),
                        inconclusiveReason)
                .filter(Objects::nonNull)
                .findFirst();
    }

    @Override
    public void close() {
        try (databaseInjector) {
            podInjector.close();
        }
    }
}
