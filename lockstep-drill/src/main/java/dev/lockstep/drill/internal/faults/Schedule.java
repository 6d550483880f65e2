package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.internal.faults.FaultTable.Target;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The fault schedule of a drill: which faults begin when. It is fixed, or generated deterministically from a seed. Start times are lower
 * bounds, because a fault also waits for recovery from the previous fault.
 *
 * <p>Overlaps are limited, so that the deployment can always recover:
 *
 * <ul>
 *   <li>Faults of one shard's data nodes do not overlap.
 *   <li>No two primaries of a cluster fail at once, so a majority remains for an election.
 *   <li>An <em>exclusive</em> fault, which adds or removes a node or empties a shard, overlaps no other server fault.
 *   <li>A <em>companion</em> fault, such as a slow replication link, may accompany another fault even in the same shard. It removes no copy
 *       of the data, and leaves a majority of the Sentinels.
 * </ul>
 *
 * <p>A fault's <em>selector</em> is a number that chooses its shard and server.
 *
 * @param length the length of the whole drill, from the first call to the last
 */
public record Schedule(List<Step> steps, Duration length) {

    /** One fault and the earliest time at which it begins, from the first call. */
    public record Step(Duration at, Fault fault) {}

    private static final long MIN_PAUSE_MILLIS = 1_000;

    /** The head of the list from which companion faults are drawn. Changing this order would change the schedule of every seed. */
    private static final List<FaultKind> FIRST_COMPANIONS = List.of(
            FaultKind.SLOW_PRIMARY_REPLICA,
            FaultKind.CUT_APP_REPLICA,
            FaultKind.KILL_SENTINEL,
            FaultKind.PAUSE_SENTINEL);

    public Schedule {
        steps = targetSameSentinel(
                steps.stream().sorted(Comparator.comparing(Step::at)).toList());
    }

    /**
     * A Sentinel that was frozen for two seconds enters TILT mode, and does not act for the next thirty. If another one failed meanwhile,
     * no majority would be left. So all such faults target the same Sentinel.
     */
    private static List<Step> targetSameSentinel(List<Step> steps) {
        List<Step> result = new ArrayList<>();
        int selector = -1;
        for (Step step : steps) {
            Fault fault = step.fault();
            if (fault.definition().target() == Target.SENTINEL) {
                selector = selector < 0 ? fault.selector() : selector;
                fault = new Fault(fault.kind(), fault.duration(), selector, fault.delay());
            }
            result.add(new Step(step.at(), fault));
        }
        return List.copyOf(result);
    }

    /** Returns the schedule of a client drill: the demo, the fixed default schedule ({@code isStory}), or a random schedule. */
    public static Schedule of(DrillSettings settings) {
        if (settings.isDemo()) {
            return demo();
        }
        return settings.isStory()
                ? fixed(settings.topology())
                : random(settings.topology(), settings.seed(), settings.duration(), settings.faults());
    }

    /** Returns this schedule with every fault delayed. */
    public Schedule delayedBy(Duration delay) {
        return new Schedule(
                steps.stream()
                        .map(step -> new Step(step.at().plus(delay), step.fault()))
                        .toList(),
                length.plus(delay));
    }

    public boolean pausesApplication() {
        return steps.stream().anyMatch(step -> step.fault().kind() == FaultKind.PAUSE_APP);
    }

    public static int shards(DrillSettings.Topology topology) {
        return topology == DrillSettings.Topology.CLUSTER ? 3 : 1;
    }

    /**
     * The schedule of the default drill: a replica is killed and restarted, a new replica joins, slots move (in a cluster), and a primary
     * is killed and returns as a replica.
     */
    public static Schedule fixed(DrillSettings.Topology topology) {
        if (topology == DrillSettings.Topology.CLUSTER) {
            return new Schedule(
                    List.of(
                            step(3_000, FaultKind.KILL_REPLICA, 4_000, 0),
                            step(11_000, FaultKind.ADD_REPLICA, 0, 1),
                            step(18_000, FaultKind.MOVE_SLOTS, 0, 0),
                            step(26_000, FaultKind.KILL_PRIMARY, 6_000, 1)),
                    Duration.ofSeconds(45));
        }
        return new Schedule(
                List.of(
                        step(3_000, FaultKind.KILL_REPLICA, 5_000, 0),
                        step(12_000, FaultKind.ADD_REPLICA, 0, 0),
                        step(20_000, FaultKind.KILL_PRIMARY, 6_000, 0)),
                Duration.ofSeconds(45));
    }

    /**
     * The schedule of the demo: each replica lags in turn, and then the primary is killed. Both must lag, because the drill cannot know
     * from which replica Lettuce reads.
     */
    public static Schedule demo() {
        return new Schedule(
                List.of(
                        laggingReplica(3_000, 0),
                        laggingReplica(9_000, 1),
                        step(16_000, FaultKind.KILL_PRIMARY, 3_000, 0)),
                Duration.ofSeconds(30));
    }

    private static Step laggingReplica(long atMillis, int selector) {
        return new Step(
                Duration.ofMillis(atMillis),
                new Fault(FaultKind.SLOW_PRIMARY_REPLICA, Duration.ofSeconds(4), selector, Duration.ofMillis(200)));
    }

    private static Step step(long atMillis, FaultKind kind, long durationMillis, int selector) {
        return new Step(
                Duration.ofMillis(atMillis),
                new Fault(kind, Duration.ofMillis(durationMillis), selector, Duration.ZERO));
    }

    /**
     * Draws a schedule from the seed. Application pauses are added afterwards from a separate random generator, so a seed has the same
     * server faults with and without them.
     *
     * @param kinds the faults to choose from, not empty
     */
    static Schedule random(DrillSettings.Topology topology, long seed, Duration length, Set<FaultKind> kinds) {
        Set<FaultKind> serverFaults = EnumSet.copyOf(kinds);
        // Nothing is added afterwards if pauses were not selected, or are the only kind.
        if (!serverFaults.remove(FaultKind.PAUSE_APP) || serverFaults.isEmpty()) {
            return drawSchedule(topology, seed, length, kinds);
        }
        return drawSchedule(topology, seed, length, serverFaults).withApplicationPauses(new SplittableRandom(~seed));
    }

    /**
     * Adds a pause to every third fault. Half of the pauses begin just before their fault, so that the application learns of it only
     * afterwards. The others begin within a second after it, while the application is dealing with it.
     */
    private Schedule withApplicationPauses(SplittableRandom random) {
        List<Step> result = new ArrayList<>();
        int stepOffset = random.nextInt(3);
        long earliestPauseMillis = 0;
        for (int i = 0; i < steps.size(); i++) {
            Step step = steps.get(i);
            if (i % 3 == stepOffset) {
                long atMillis = step.at().toMillis() + (random.nextBoolean() ? 0 : 1 + random.nextInt(1_000));
                long availableMillis = length.toMillis() - recoveryMillis(FaultKind.PAUSE_APP) - atMillis;
                long durationMillis = Math.min(
                        drawFault(FaultKind.PAUSE_APP, random).duration().toMillis(), availableMillis);
                if (atMillis >= earliestPauseMillis && durationMillis >= MIN_PAUSE_MILLIS) {
                    result.add(step(
                            atMillis,
                            FaultKind.PAUSE_APP,
                            durationMillis,
                            step.fault().selector()));
                    earliestPauseMillis = atMillis + durationMillis + recoveryMillis(FaultKind.PAUSE_APP);
                }
            }
            result.add(step); // steps of the same time keep their order
        }
        return new Schedule(result, length);
    }

    /** Draws faults one after another, each followed by its recovery time, until the next fault no longer fits. */
    private static Schedule drawSchedule(
            DrillSettings.Topology topology, long seed, Duration length, Set<FaultKind> kinds) {
        SplittableRandom random = new SplittableRandom(seed);
        List<FaultKind> candidates = kinds.stream().sorted().toList();
        List<FaultKind> companions = companions(candidates);
        List<Step> steps = new ArrayList<>();
        List<FaultKind> undrawnKinds = new ArrayList<>();
        long atMillis = 2_000L + random.nextInt(1_000);
        while (true) {
            if (undrawnKinds.isEmpty()) {
                // Draw without replacement, so that a short drill does not repeat one kind.
                undrawnKinds.addAll(candidates);
            }
            Fault fault = drawFault(undrawnKinds.remove(random.nextInt(undrawnKinds.size())), random);
            long endMillis = atMillis + fault.duration().toMillis();
            if (endMillis + recoveryMillis(fault.kind()) > length.toMillis()) {
                break;
            }
            // With a chance of 1 in 3, add a companion that starts slightly earlier and ends slightly later.
            if (!companions.isEmpty() && random.nextInt(3) == 0) {
                FaultKind companion = companions.get(random.nextInt(companions.size()));
                if (allowsOverlap(fault)
                        && !(fault.has(Trait.PARTITION)
                                && FaultTable.of(companion).has(Trait.SLOWS_LINK))) {
                    Fault companionFault = drawFault(companion, random);
                    Duration duration = fault.duration().plusMillis(500 + random.nextInt(1_000));
                    steps.add(new Step(
                            Duration.ofMillis(atMillis - random.nextInt(500)),
                            new Fault(companion, duration, companionFault.selector(), companionFault.delay())));
                }
            }
            steps.add(new Step(Duration.ofMillis(atMillis), fault));
            // In a cluster, with a chance of 1 in 2, try to add a second, overlapping fault.
            if (shards(topology) > 1 && random.nextInt(2) == 0) {
                Step other = drawOverlappingStep(fault, atMillis, candidates, random, shards(topology));
                if (other != null
                        && endMillis(other) + recoveryMillis(other.fault().kind()) <= length.toMillis()) {
                    steps.add(other);
                    endMillis = Math.max(endMillis, endMillis(other));
                }
            }
            atMillis = endMillis + recoveryMillis(fault.kind()) + random.nextInt(1_500);
        }
        return new Schedule(steps, length);
    }

    /**
     * Draws a schedule for testing caches, where a failover that loses an invalidation brings a stale value back. The first, third, fifth
     * fault and so on are therefore {@code LOSE_WRITES}, if that kind is enabled. A schedule of 20 s has at least two faults.
     */
    public static Schedule losingWrites(
            DrillSettings.Topology topology, long seed, Duration length, Set<FaultKind> kinds) {
        SplittableRandom random = new SplittableRandom(seed);
        List<FaultKind> candidates = kinds.stream().sorted().toList();
        List<Step> steps = new ArrayList<>();
        List<FaultKind> undrawnKinds = new ArrayList<>();
        long atMillis = 2_000L + random.nextInt(1_000);
        for (int i = 0; ; i++) {
            if (undrawnKinds.isEmpty()) {
                undrawnKinds.addAll(candidates);
            }
            FaultKind next = i % 2 == 0 && kinds.contains(FaultKind.LOSE_WRITES)
                    ? FaultKind.LOSE_WRITES
                    : undrawnKinds.remove(random.nextInt(undrawnKinds.size()));
            Step step = new Step(Duration.ofMillis(atMillis), drawFault(next, random));
            if (i > 0 && endMillis(step) > length.toMillis()) {
                return new Schedule(steps, length);
            }
            steps.add(step);
            long endMillis = endMillis(step);
            Step other = shards(topology) > 1 && random.nextInt(2) == 0
                    ? drawOverlappingStep(step.fault(), atMillis, candidates, random, shards(topology))
                    : null;
            if (other != null) {
                steps.add(other);
                endMillis = Math.max(endMillis, endMillis(other));
            }
            atMillis = endMillis + 3_000 + random.nextInt(1_500);
        }
    }

    /** The companion faults that target a server. */
    private static List<FaultKind> companions(List<FaultKind> candidates) {
        return Stream.concat(FIRST_COMPANIONS.stream().filter(candidates::contains), candidates.stream())
                .filter(kind -> FaultTable.of(kind).has(Trait.COMPANION) && kind != FaultKind.PAUSE_APP)
                .distinct()
                .toList();
    }

    private static long endMillis(Step step) {
        return step.at().plus(step.fault().duration()).toMillis();
    }

    /** Another fault at about the same time; null if the random draws find none. */
    private static @Nullable Step drawOverlappingStep(
            Fault fault, long atMillis, List<FaultKind> candidates, SplittableRandom random, int shards) {
        Fault other = drawOverlappingFault(fault, candidates, random, shards);
        // Slots should already be moving when the other fault begins.
        long startMillis = atMillis + random.nextInt(600) - (other != null && movesSlots(other) ? 600 : 0);
        return other == null ? null : new Step(Duration.ofMillis(startMillis), other);
    }

    /** A cluster fault that may overlap the given one; null if the random draws find none. */
    private static @Nullable Fault drawOverlappingFault(
            Fault first, List<FaultKind> candidates, SplittableRandom random, int shards) {
        // The hardest case for a move is a failover of one of its two shards.
        if (first.has(Trait.DISRUPTS_PRIMARY) && candidates.contains(FaultKind.MOVE_SLOTS) && random.nextInt(3) > 0) {
            Fault move = new Fault(FaultKind.MOVE_SLOTS, Duration.ZERO, first.selector(), Duration.ZERO);
            if (mayOverlap(first, move, shards)) {
                return move;
            }
        }
        for (int tries = 0; tries < 8; tries++) {
            Fault other = drawFault(candidates.get(random.nextInt(candidates.size())), random);
            if (mayOverlap(first, other, shards)) {
                return other;
            }
        }
        return null;
    }

    /**
     * Whether two faults, neither of them a companion, may overlap. They must target different shards of a cluster, at most one may target
     * a primary, and neither may be exclusive. Slot moves follow the rules of {@link #mayOverlapMove}.
     */
    static boolean mayOverlap(Fault one, Fault other, int shards) {
        if (shards == 1 || !allowsOverlap(one) || !allowsOverlap(other)) {
            return false;
        }
        if (movesSlots(one) || movesSlots(other)) {
            return movesSlots(one) ? mayOverlapMove(one, other, shards) : mayOverlapMove(other, one, shards);
        }
        boolean bothTargetPrimaries = targetsPrimary(one) && targetsPrimary(other);
        return one.shard(shards) != other.shard(shards) && !bothTargetPrimaries;
    }

    /**
     * Whether a fault may overlap a slot move. The fault must not be another move, block the move, or replace the destination's primary
     * while that node stays alive.
     *
     * <p>The reason for the last rule: an importing primary bumps its config epoch for each slot without a vote. After being replaced, it
     * may reach the very epoch in which its replica was elected, and keep the slots. Redis then leaves the shard split in two.
     */
    private static boolean mayOverlapMove(Fault move, Fault other, int shards) {
        return !movesSlots(other)
                && !other.has(Trait.PARTITION)
                && !other.has(Trait.BLOCKS_MOVES)
                && !(other.has(Trait.OLD_PRIMARY_LIVES) && other.shard(shards) == move.destinationShard(shards));
    }

    private static boolean movesSlots(Fault fault) {
        return fault.definition().target() == Target.SLOTS;
    }

    private static boolean targetsPrimary(Fault fault) {
        return fault.has(Trait.DISRUPTS_PRIMARY) || fault.definition().target() == Target.PRIMARY;
    }

    /** Whether the schedule may lay another fault over this one. */
    private static boolean allowsOverlap(Fault fault) {
        return !fault.has(Trait.COMPANION) && !fault.has(Trait.EXCLUSIVE);
    }

    private static Fault drawFault(FaultKind kind, SplittableRandom random) {
        FaultTable.Row row = FaultTable.of(kind);
        return new Fault(
                kind,
                row.durationRange().draw(random),
                random.nextInt(1_000),
                row.has(Trait.SLOWS_LINK) ? Duration.ofMillis(10L + random.nextInt(90)) : Duration.ZERO);
    }

    /** How long the deployment usually needs to recover after the fault is healed, in milliseconds. */
    private static long recoveryMillis(FaultKind kind) {
        return FaultTable.of(kind).has(Trait.DISRUPTS_PRIMARY) ? 5_000 : 2_000;
    }
}
