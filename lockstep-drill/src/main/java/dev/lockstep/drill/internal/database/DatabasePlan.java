package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.internal.database.DatabaseFaultTable.Target;
import dev.lockstep.drill.internal.faults.Schedule;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * The fault schedule of a database drill, derived only from its settings. A <em>pod</em> is a child JVM that uses the caches. The
 * <em>gate</em> is a row in the database that a writer closes when it cannot reach Redis, so that all pods bypass the cache.
 *
 * @param redisSchedule the Redis faults, which begin after the first pod fault
 * @param databaseFaults the kinds of database faults, in the order in which they take turns
 * @param overlaps when those are injected during the Redis faults
 */
record DatabasePlan(
        Schedule redisSchedule, List<DatabaseFault> databaseFaults, List<Overlap> overlaps, List<PodStep> podSteps) {

    /** A database fault that is due {@code delayNanos} after the Redis fault with this index has begun. */
    record Overlap(int redisFaultIndex, long delayNanos) {}

    /** A fault of one pod, and the earliest time at which it begins. */
    record PodStep(DatabaseFault kind, int pod, long atNanos, long durationNanos) {}

    /** Leaves time for the first cut between a pod and Redis, and for the gate to reopen after it. */
    private static final Duration REDIS_FAULT_DELAY = Duration.ofSeconds(4);

    /** Longer than a writer waits for Redis before it closes the gate. */
    private static final Duration FIRST_CUT_DURATION = Duration.ofSeconds(2);

    /**
     * How long before one pod is cut off from Redis the other pod stops writing and reads more often. After a slow invalidation a pod polls
     * the gate every 20 ms for 3 s, and that must be over when the gate closes.
     */
    static final long READ_BURST_LEAD_NANOS = 2_300_000_000L;

    static DatabasePlan of(DatabaseDrillSettings settings) {
        Schedule redisSchedule = Schedule.losingWrites(
                        settings.topology(), settings.seed(), settings.duration(), settings.faults())
                .delayedBy(redisFaultDelay(settings));
        List<DatabaseFault> databaseFaults =
                orderDatabaseFaults(settings.database().faults(), settings.seed());
        List<Overlap> overlaps = databaseFaults.isEmpty()
                ? List.of()
                : planOverlaps(redisSchedule.steps().size(), settings.seed());
        return new DatabasePlan(redisSchedule, databaseFaults, overlaps, planPodSteps(settings));
    }

    private static List<DatabaseFault> faultsTargeting(Target target, Set<DatabaseFault> faults) {
        return faults.stream()
                .filter(fault -> DatabaseFaultTable.of(fault).target() == target)
                .sorted()
                .toList();
    }

    /** Any six consecutive seeds cover all orders of three kinds. */
    private static List<DatabaseFault> orderDatabaseFaults(Set<DatabaseFault> faults, long seed) {
        List<DatabaseFault> order = new ArrayList<>(faultsTargeting(Target.DATABASE, faults));
        Collections.rotate(order, Math.floorMod(seed, 6));
        if (Math.floorMod(seed, 6) >= 3) {
            Collections.reverse(order);
        }
        return order;
    }

    /** One during every second fault of Redis. Odd seeds take the other half, since the first fault of Redis is always of one kind. */
    private static List<Overlap> planOverlaps(int redisFaultCount, long seed) {
        DatabaseWorkload workload = new DatabaseWorkload(seed, -2);
        List<Overlap> planned = new ArrayList<>();
        for (int i = 0; i < redisFaultCount; i += 2) {
            int redisFaultIndex = Math.min(i + Math.floorMod(seed, 2), redisFaultCount - 1);
            planned.add(new Overlap(redisFaultIndex, TimeUnit.MILLISECONDS.toNanos(workload.nextFaultDelayMillis())));
        }
        return planned;
    }

    /** How long the faults of Redis wait for the first fault of a pod. */
    private static Duration redisFaultDelay(DatabaseDrillSettings settings) {
        return settings.database().faults().contains(DatabaseFault.CUT_POD_REDIS) ? REDIS_FAULT_DELAY : Duration.ZERO;
    }

    /** The kinds take turns, and so do the pods. Even the shortest drill has each kind. */
    private static List<PodStep> planPodSteps(DatabaseDrillSettings settings) {
        Set<DatabaseFault> enabled = settings.database().faults();
        List<DatabaseFault> kinds = new ArrayList<>(List.of(DatabaseFault.STOP_POD, DatabaseFault.CUT_POD_DATABASE));
        Collections.rotate(kinds, Math.floorMod(settings.seed() / 2, 2));
        kinds.add(0, DatabaseFault.CUT_POD_REDIS);
        kinds.retainAll(enabled);
        faultsTargeting(Target.POD, enabled).stream()
                .filter(kind -> !kinds.contains(kind) && kind != DatabaseFault.KILL_FOLLOWER)
                .forEach(kinds::add);
        DatabaseWorkload workload = new DatabaseWorkload(settings.seed(), -3);
        List<PodStep> steps = new ArrayList<>();
        // before another fault can cost that pod its role as log follower
        if (enabled.contains(DatabaseFault.KILL_FOLLOWER)) {
            steps.add(new PodStep(
                    DatabaseFault.KILL_FOLLOWER,
                    Pods.FOLLOWER_POD,
                    TimeUnit.MILLISECONDS.toNanos(workload.nextFaultDelayMillis()),
                    0));
        }
        long endNanos = settings.duration().plus(redisFaultDelay(settings)).toNanos();
        long atNanos =
                redisFaultDelay(settings).isZero() ? workload.nextPodFaultGap().toNanos() : READ_BURST_LEAD_NANOS;
        for (int i = 0; !kinds.isEmpty() && (i < kinds.size() || atNanos < endNanos); i++) {
            long durationNanos =
                    (atNanos == READ_BURST_LEAD_NANOS ? FIRST_CUT_DURATION : workload.nextPodFaultDuration()).toNanos();
            if (kinds.get(i % kinds.size()) == DatabaseFault.CUT_FOLLOWERS) {
                durationNanos += LogFollowingAdapter.STALENESS_BOUND.toNanos();
            }
            int pod = 1 + Math.floorMod(settings.seed() + i, DatabaseWorkload.PODS);
            steps.add(new PodStep(kinds.get(i % kinds.size()), pod, atNanos, durationNanos));
            atNanos += durationNanos + workload.nextPodFaultGap().toNanos();
        }
        return steps;
    }
}
