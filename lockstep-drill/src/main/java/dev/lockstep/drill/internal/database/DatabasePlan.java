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
 * The fault schedule of a database drill, derived only from its settings. Faults hit Redis, the database, or a pod.
 *
 * <p>The first cut between a pod and Redis tests the gate.
 *
 * @param redisSchedule the Redis faults, which begin after that cut
 * @param databaseFaults the kinds of database faults, used round-robin
 * @param overlaps when the database faults are injected, relative to the Redis faults
 * @param podSteps the pod faults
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
     * How long before one pod is cut off from Redis the other pod begins its read burst, in which it stops writing and reads more often to
     * expose stale values.
     *
     * <p>After a slow invalidation, a pod polls the gate every 20 ms for 3 s. The other pod must stop writing early, so that this fast
     * polling has ended when the gate closes.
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

    /** Orders the kinds of database faults by the seed. With three kinds, six consecutive seeds cover all permutations. */
    private static List<DatabaseFault> orderDatabaseFaults(Set<DatabaseFault> faults, long seed) {
        List<DatabaseFault> order = new ArrayList<>(faultsTargeting(Target.DATABASE, faults));
        Collections.rotate(order, Math.floorMod(seed, 6));
        if (Math.floorMod(seed, 6) >= 3) {
            Collections.reverse(order);
        }
        return order;
    }

    /**
     * Plans a database fault during every second Redis fault. The seed's parity selects the even or the odd indexes. Otherwise the overlap
     * would always hit the first Redis fault, whose kind never varies.
     */
    private static List<Overlap> planOverlaps(int redisFaultCount, long seed) {
        // The workload serves only as a random generator; -2 selects a sequence that no thread uses.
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

    /**
     * Plans the pod faults, round-robin over the kinds and over the pods. The cut from Redis comes first if it is enabled, and the seed
     * orders the next two kinds. Even the shortest drill has each kind.
     */
    private static List<PodStep> planPodSteps(DatabaseDrillSettings settings) {
        Set<DatabaseFault> enabled = settings.database().faults();
        List<DatabaseFault> kinds = new ArrayList<>(List.of(DatabaseFault.STOP_POD, DatabaseFault.CUT_POD_DATABASE));
        Collections.rotate(kinds, Math.floorMod(settings.seed() / 2, 2));
        kinds.add(0, DatabaseFault.CUT_POD_REDIS);
        kinds.retainAll(enabled);
        faultsTargeting(Target.POD, enabled).stream()
                .filter(kind -> !kinds.contains(kind) && kind != DatabaseFault.KILL_FOLLOWER)
                .forEach(kinds::add);
        // Again only a random generator, with its own sequence.
        DatabaseWorkload workload = new DatabaseWorkload(settings.seed(), -3);
        List<PodStep> steps = new ArrayList<>();
        // Kill the pod that reads the replication log first, before another fault can take that role from it.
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
            // Only the initial cut from Redis starts at READ_BURST_LEAD_NANOS, and it has a fixed duration.
            long durationNanos =
                    (atNanos == READ_BURST_LEAD_NANOS ? FIRST_CUT_DURATION : workload.nextPodFaultDuration()).toNanos();
            // This fault cuts the pods off from the replication log. It must outlast the staleness that the cache is
            // allowed.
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
