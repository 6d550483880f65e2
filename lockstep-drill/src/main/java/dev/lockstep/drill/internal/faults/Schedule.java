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
 * Which faults begin when. A schedule depends only on its seed.
 *
 * <p>The deployment can recover from every schedule. Faults of one shard's data nodes never overlap. No two primaries of a cluster are
 * struck at once, so a majority remains for an election. A fault that overlaps these removes no copy, and leaves a majority of the
 * Sentinels. Times are the earliest possible: a fault waits until the deployment has recovered from the one before.
 *
 * @param length of the whole drill, from the first call to the last
 */
public record Schedule(List<Step> steps, Duration length) {

    /** One fault and the earliest time at which it begins, from the first call. */
    public record Step(Duration at, Fault fault) {}

    private static final long SHORTEST_PAUSE_MILLIS = 1_000;

    /** The seeds draw these companions in this order. Newer ones follow them. */
    private static final List<FaultKind> FIRST_COMPANIONS = List.of(
            FaultKind.SLOW_PRIMARY_REPLICA,
            FaultKind.CUT_APP_REPLICA,
            FaultKind.KILL_SENTINEL,
            FaultKind.PAUSE_SENTINEL);

    public Schedule {
        steps = strikingOneSentinel(
                steps.stream().sorted(Comparator.comparing(Step::at)).toList());
    }

    /**
     * A Sentinel that was frozen for two seconds enters TILT mode, and does not act for the next thirty. If another one were struck
     * meanwhile, no majority would be left. So all such faults strike the same Sentinel.
     */
    private static List<Step> strikingOneSentinel(List<Step> steps) {
        List<Step> all = new ArrayList<>();
        int pick = -1;
        for (Step step : steps) {
            Fault fault = step.fault();
            if (fault.row().target() == Target.SENTINEL) {
                pick = pick < 0 ? fault.pick() : pick;
                fault = new Fault(fault.kind(), fault.lasting(), pick, fault.delay());
            }
            all.add(new Step(step.at(), fault));
        }
        return List.copyOf(all);
    }

    /** The schedule of the client's drill. */
    public static Schedule of(DrillSettings settings) {
        if (settings.isDemo()) {
            return demo();
        }
        return settings.isStory()
                ? story(settings.topology())
                : random(settings.topology(), settings.seed(), settings.duration(), settings.faults());
    }

    /** The same faults, each so much later. */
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

    /** How many shards are drilled. */
    public static int shards(DrillSettings.Topology topology) {
        return topology == DrillSettings.Topology.CLUSTER ? 3 : 1;
    }

    /**
     * The default drill: write and read everywhere; a replica dies and returns; a new
     * replica joins; in a cluster slots move; a primary is killed; the old primary returns as a replica.
     */
    public static Schedule story(DrillSettings.Topology topology) {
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

    /** The replicas lag in turn, because Lettuce keeps reading from one of them, and the drill cannot know which. */
    public static Schedule demo() {
        return new Schedule(
                List.of(
                        laggingReplica(3_000, 0),
                        laggingReplica(9_000, 1),
                        step(16_000, FaultKind.KILL_PRIMARY, 3_000, 0)),
                Duration.ofSeconds(30));
    }

    private static Step laggingReplica(long atMillis, int pick) {
        return new Step(
                Duration.ofMillis(atMillis),
                new Fault(FaultKind.SLOW_PRIMARY_REPLICA, Duration.ofSeconds(4), pick, Duration.ofMillis(200)));
    }

    private static Step step(long at, FaultKind kind, long lasting, int pick) {
        return new Step(Duration.ofMillis(at), new Fault(kind, Duration.ofMillis(lasting), pick, Duration.ZERO));
    }

    /**
     * A different schedule for each seed. Pauses of the application are laid over the other faults, and have random numbers of their
     * own, so a seed has the same faults of its servers with them and without.
     *
     * @param kinds the faults to choose from, not empty
     */
    static Schedule random(DrillSettings.Topology topology, long seed, Duration length, Set<FaultKind> kinds) {
        Set<FaultKind> ofServers = EnumSet.copyOf(kinds);
        if (!ofServers.remove(FaultKind.PAUSE_APP) || ofServers.isEmpty()) {
            return drawn(topology, seed, length, kinds);
        }
        return drawn(topology, seed, length, ofServers).withPauses(new SplittableRandom(~seed));
    }

    /**
     * Adds a pause to every third fault. Half of the pauses begin just before their fault, so that the application learns of it only
     * afterwards. The others begin within a second after it, while the application is dealing with it.
     */
    private Schedule withPauses(SplittableRandom random) {
        List<Step> all = new ArrayList<>();
        int chosen = random.nextInt(3);
        long free = 0;
        for (int i = 0; i < steps.size(); i++) {
            Step step = steps.get(i);
            if (i % 3 == chosen) {
                long at = step.at().toMillis() + (random.nextBoolean() ? 0 : 1 + random.nextInt(1_000));
                long room = length.toMillis() - recoveryMillis(FaultKind.PAUSE_APP) - at;
                long lasting =
                        Math.min(fault(FaultKind.PAUSE_APP, random).lasting().toMillis(), room);
                if (at >= free && lasting >= SHORTEST_PAUSE_MILLIS) {
                    all.add(step(at, FaultKind.PAUSE_APP, lasting, step.fault().pick()));
                    free = at + lasting + recoveryMillis(FaultKind.PAUSE_APP);
                }
            }
            all.add(step); // steps of the same time keep their order
        }
        return new Schedule(all, length);
    }

    private static Schedule drawn(DrillSettings.Topology topology, long seed, Duration length, Set<FaultKind> kinds) {
        SplittableRandom random = new SplittableRandom(seed);
        List<FaultKind> choice = kinds.stream().sorted().toList();
        List<FaultKind> companions = companions(choice);
        List<Step> steps = new ArrayList<>();
        List<FaultKind> deck = new ArrayList<>();
        long at = 2_000L + random.nextInt(1_000);
        while (true) {
            if (deck.isEmpty()) {
                deck.addAll(choice); // draw without replacement, so that a short drill does not repeat one kind
            }
            Fault fault = fault(deck.remove(random.nextInt(deck.size())), random);
            long ends = at + fault.lasting().toMillis();
            if (ends + recoveryMillis(fault.kind()) > length.toMillis()) {
                break;
            }
            if (!companions.isEmpty() && random.nextInt(3) == 0) {
                FaultKind companion = companions.get(random.nextInt(companions.size()));
                if (allowsOverlap(fault)
                        && !(fault.has(Trait.PARTITION)
                                && FaultTable.of(companion).has(Trait.SLOWS_LINK))) {
                    Fault beside = fault(companion, random);
                    Duration lasting = fault.lasting().plusMillis(500 + random.nextInt(1_000));
                    steps.add(new Step(
                            Duration.ofMillis(at - random.nextInt(500)),
                            new Fault(companion, lasting, beside.pick(), beside.delay())));
                }
            }
            steps.add(new Step(Duration.ofMillis(at), fault));
            if (shards(topology) > 1 && random.nextInt(2) == 0) {
                Step other = beside(fault, at, choice, random, shards(topology));
                if (other != null && end(other) + recoveryMillis(other.fault().kind()) <= length.toMillis()) {
                    steps.add(other);
                    ends = Math.max(ends, end(other));
                }
            }
            at = ends + recoveryMillis(fault.kind()) + random.nextInt(1_500);
        }
        return new Schedule(steps, length);
    }

    /**
     * A schedule for caches, which must not serve what a failover brings back. The first fault and every second one after it lose
     * writes, if that is among the kinds. 20 s have at least two faults.
     */
    public static Schedule losingWrites(
            DrillSettings.Topology topology, long seed, Duration length, Set<FaultKind> kinds) {
        SplittableRandom random = new SplittableRandom(seed);
        List<FaultKind> choice = kinds.stream().sorted().toList();
        List<Step> steps = new ArrayList<>();
        List<FaultKind> deck = new ArrayList<>();
        long at = 2_000L + random.nextInt(1_000);
        for (int i = 0; ; i++) {
            if (deck.isEmpty()) {
                deck.addAll(choice);
            }
            FaultKind next = i % 2 == 0 && kinds.contains(FaultKind.LOSE_WRITES)
                    ? FaultKind.LOSE_WRITES
                    : deck.remove(random.nextInt(deck.size()));
            Step step = new Step(Duration.ofMillis(at), fault(next, random));
            if (i > 0 && end(step) > length.toMillis()) {
                return new Schedule(steps, length);
            }
            steps.add(step);
            long ends = end(step);
            Step other = shards(topology) > 1 && random.nextInt(2) == 0
                    ? beside(step.fault(), at, choice, random, shards(topology))
                    : null;
            if (other != null) {
                steps.add(other);
                ends = Math.max(ends, end(other));
            }
            at = ends + 3_000 + random.nextInt(1_500);
        }
    }

    /** The companions that strike a server. */
    private static List<FaultKind> companions(List<FaultKind> choice) {
        return Stream.concat(FIRST_COMPANIONS.stream().filter(choice::contains), choice.stream())
                .filter(kind -> FaultTable.of(kind).has(Trait.COMPANION) && kind != FaultKind.PAUSE_APP)
                .distinct()
                .toList();
    }

    private static long end(Step step) {
        return step.at().plus(step.fault().lasting()).toMillis();
    }

    /** Another fault at about the same time; null if the random draws find none. */
    private static @Nullable Step beside(
            Fault fault, long at, List<FaultKind> choice, SplittableRandom random, int shards) {
        Fault other = second(fault, choice, random, shards);
        // Slots should already be moving when the other fault strikes.
        long begins = at + random.nextInt(600) - (other != null && movesSlots(other) ? 600 : 0);
        return other == null ? null : new Step(Duration.ofMillis(begins), other);
    }

    /** A fault that strikes a cluster while another one is there; null if the random draws find none. */
    private static @Nullable Fault second(Fault first, List<FaultKind> choice, SplittableRandom random, int shards) {
        // The hardest case for a move is a failover of one of its two shards.
        if (first.has(Trait.TAKES_PRIMARY) && choice.contains(FaultKind.MOVE_SLOTS) && random.nextInt(3) > 0) {
            Fault move = new Fault(FaultKind.MOVE_SLOTS, Duration.ZERO, first.pick(), Duration.ZERO);
            if (mayOverlap(first, move, shards)) {
                return move;
            }
        }
        for (int tries = 0; tries < 8; tries++) {
            Fault other = fault(choice.get(random.nextInt(choice.size())), random);
            if (mayOverlap(first, other, shards)) {
                return other;
            }
        }
        return null;
    }

    /**
     * Whether two faults, neither of them a companion, may overlap. They must strike different shards of a cluster, at most one may
     * strike a primary, and neither may add or remove nodes. Slots may move meanwhile, as long as their keys can.
     */
    static boolean mayOverlap(Fault one, Fault other, int shards) {
        if (shards == 1 || !allowsOverlap(one) || !allowsOverlap(other)) {
            return false;
        }
        if (movesSlots(one) || movesSlots(other)) {
            return movesSlots(one) ? mayOverlapMove(one, other, shards) : mayOverlapMove(other, one, shards);
        }
        boolean primaries = strikesPrimary(one) && strikesPrimary(other);
        return one.shard(shards) != other.shard(shards) && !primaries;
    }

    /**
     * A primary that imports slots takes a new epoch for each one without a vote. If it is replaced but still alive, it may take the
     * very epoch in which its replica was elected, and keep the slots. Redis then leaves the shard split in two.
     */
    private static boolean mayOverlapMove(Fault move, Fault other, int shards) {
        return !movesSlots(other)
                && !other.has(Trait.PARTITION)
                && !other.has(Trait.BLOCKS_MOVES)
                && !(other.has(Trait.OLD_PRIMARY_LIVES) && other.shard(shards) == move.destination(shards));
    }

    private static boolean movesSlots(Fault fault) {
        return fault.kind() == FaultKind.MOVE_SLOTS;
    }

    private static boolean strikesPrimary(Fault fault) {
        return fault.has(Trait.TAKES_PRIMARY) || fault.row().target() == Target.PRIMARY;
    }

    /** Whether the schedule may lay another fault over this one. */
    private static boolean allowsOverlap(Fault fault) {
        return !fault.has(Trait.COMPANION) && !fault.has(Trait.ALONE);
    }

    private static Fault fault(FaultKind kind, SplittableRandom random) {
        FaultTable.Row row = FaultTable.of(kind);
        return new Fault(
                kind,
                row.lasting().draw(random),
                random.nextInt(1_000),
                row.has(Trait.SLOWS_LINK) ? Duration.ofMillis(10L + random.nextInt(90)) : Duration.ZERO);
    }

    /** How long the deployment usually needs to recover after the fault is healed, in milliseconds. */
    private static long recoveryMillis(FaultKind kind) {
        return FaultTable.of(kind).has(Trait.TAKES_PRIMARY) ? 5_000 : 2_000;
    }
}
