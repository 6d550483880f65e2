package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyDrillSettings.Kind;
import dev.lockstep.drill.CopyFault;
import dev.lockstep.drill.CopyResult.Distances;
import dev.lockstep.drill.internal.copy.CopyFaultTable.Trait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The plan of a copy drill, derived only from its settings: the topologies of source and target, and which fault is injected when. Faults
 * are grouped into {@linkplain #tracks tracks}, which run in parallel. Within a track, each fault waits for recovery from the previous
 * fault.
 *
 * @param distances the round-trip times between the copier process and each side
 * @param restrictions how the source refuses PSYNC; null if it allows PSYNC
 */
record CopyPlan(
        Kind source,
        Kind target,
        Distances distances,
        List<PlannedFault> faults,
        @Nullable SourceWithoutPsync restrictions) {

    enum InjectionPhase {
        /** While the snapshot is being copied. */
        FULL_COPY,
        /** While the target follows the source's writes. */
        LIVE
    }

    /**
     * One fault, and when to inject it.
     *
     * @param copiedFraction how much of the full copy must be done first; unused while live
     * @param delay how long the copy must be live first; unused during a full copy
     * @param duration how long the fault lasts, or the pause before the next copier starts
     * @param selector selects one of the possible targets; for a fault of one of several copiers, its index
     * @param alsoKillsCopier whether the copier is killed in the middle of the fault
     */
    record PlannedFault(
            CopyFault fault,
            InjectionPhase phase,
            double copiedFraction,
            Duration delay,
            Duration duration,
            int selector,
            boolean alsoKillsCopier) {

        static PlannedFault whileLive(CopyFault fault, Duration delay, Duration duration, int selector) {
            return new PlannedFault(fault, InjectionPhase.LIVE, 0, delay, duration, selector, false);
        }

        boolean has(Trait trait) {
            return CopyFaultTable.of(fault).has(trait);
        }
    }

    private static final int MILLIS_PER_FAULT = 10_000;
    private static final Duration ROUND_DURATION = Duration.ofSeconds(20);
    /** Longer than the 10 s lease by which a copier process owns its share of the copy. */
    private static final Duration LONGER_THAN_LEASE = Duration.ofMillis(10_500);

    /** How often a drill without PSYNC kills the connections on which the copier is notified of changed keys. */
    private static final int BREAK_FEED_COUNT = 10;

    private static final List<Kind> KINDS = List.of(Kind.STANDALONE, Kind.SENTINEL, Kind.CLUSTER);
    private static final int[] ROUND_TRIP_MILLIS = {0, 30, 150};

    /** Chosen so that the seeds 1 to 20 produce each pair of round-trip times at least twice. */
    private static final long ENVIRONMENT_SEED_SALT = 0x507327a0000L;

    CopyPlan {
        faults = List.copyOf(faults);
    }

    /** Plans one of three variants: several copiers, a source that refuses PSYNC, or by default one copier that uses PSYNC. */
    static CopyPlan of(CopyDrillSettings settings) {
        SplittableRandom random = new SplittableRandom(settings.seed());
        // Use a separate generator, because an extra draw from the main generator would change the faults of every
        // seed.
        SplittableRandom environmentRandom = new SplittableRandom(settings.seed() ^ ENVIRONMENT_SEED_SALT);
        Distances distances = new Distances(randomRoundTrip(environmentRandom), randomRoundTrip(environmentRandom));
        SourceWithoutPsync restrictions = settings.changes() == null
                ? null
                : new SourceWithoutPsync(settings.changes(), settings.seed() % 2 == 0, environmentRandom.nextBoolean());
        if (settings.promotes() && settings.faults().size() == 1) {
            Kind target = settings.target() != null ? settings.target() : randomKind(random);
            return new CopyPlan(
                    Kind.CLUSTER, restrictions == null ? target : Kind.STANDALONE, distances, List.of(), restrictions);
        }
        if (settings.members() > 1) {
            return withMembers(settings, random);
        }
        if (restrictions != null) {
            return withoutPsync(settings, distances, restrictions, random);
        }
        Kind source;
        Kind target;
        do {
            source = settings.source() != null ? settings.source() : randomKind(random);
            target = settings.target() != null ? settings.target() : randomKind(random);
        } while (!isSuitable(settings, source, target));
        List<PlannedFault> faults = new ArrayList<>();
        List<CopyFault> remaining = new ArrayList<>();
        int count = (int) Math.max(1, settings.duration().toMillis() / MILLIS_PER_FAULT);
        int kills = 0;
        for (int i = 0; i < count; i++) {
            if (remaining.isEmpty()) {
                // draw without replacement, so that every fault comes soon
                remaining.addAll(applicableFaults(settings, source, target));
            }
            CopyFault fault = remaining.remove(random.nextInt(remaining.size()));
            // Every second kill of the copier falls into the full copy. Any other fault that allows it does so with a
            // chance of 1 in 4.
            boolean duringFullCopy = fault == CopyFault.KILL_COPIER
                    ? kills++ % 2 == 0
                    : !CopyFaultTable.of(fault).has(Trait.NEEDS_LIVE_COPY) && random.nextInt(4) == 0;
            faults.add(planFault(
                    fault,
                    duringFullCopy ? InjectionPhase.FULL_COPY : InjectionPhase.LIVE,
                    settings.faults().contains(CopyFault.KILL_COPIER),
                    random));
        }
        faults.sort(Comparator.comparing(PlannedFault::phase).thenComparingDouble(PlannedFault::copiedFraction));
        return new CopyPlan(source, target, distances, faults, null);
    }

    private static Duration randomRoundTrip(SplittableRandom random) {
        return Duration.ofMillis(ROUND_TRIP_MILLIS[random.nextInt(ROUND_TRIP_MILLIS.length)]);
    }

    /**
     * Plans a drill whose source refuses PSYNC. A few consecutive seeds cover every kind of source: even seeds disable PSYNC with
     * rename-command, odd ones deny it by ACL and have a failover, and every third pair of seeds has a cluster.
     */
    private static CopyPlan withoutPsync(
            CopyDrillSettings settings, Distances distances, SourceWithoutPsync restrictions, SplittableRandom random) {
        boolean commandsRenamed = restrictions.commandsRenamed();
        boolean sharded = Math.floorDiv(settings.seed() - 1, 2) % 3 == 0;
        List<CopyFault> remaining = new ArrayList<>(Collections.nCopies(BREAK_FEED_COUNT, CopyFault.BREAK_FEED));
        remaining.addAll(List.of(CopyFault.FLUSH_SOURCE, CopyFault.KILL_COPIER));
        remaining.addAll(
                sharded
                        ? List.of(CopyFault.MOVE_SOURCE_SLOTS, CopyFault.MOVE_SOURCE_SLOTS)
                        : List.of(CopyFault.SWAP_SOURCE));
        if (!commandsRenamed) {
            remaining.add(CopyFault.KILL_SOURCE);
        }
        // The pauses take half of the duration, and the faults themselves about as long.
        Duration pause = settings.duration().dividedBy(2L * remaining.size());
        List<PlannedFault> faults = new ArrayList<>();
        while (!remaining.isEmpty()) {
            // Random order, a delay of 20% to 180% of the average pause, and a duration below 800 ms.
            faults.add(PlannedFault.whileLive(
                    remaining.remove(random.nextInt(remaining.size())),
                    pause.multipliedBy(20L + random.nextInt(160)).dividedBy(100),
                    Duration.ofMillis(random.nextInt(800)),
                    random.nextInt(1_000)));
        }
        Kind unshardedKind = commandsRenamed ? Kind.STANDALONE : Kind.SENTINEL;
        return new CopyPlan(sharded ? Kind.CLUSTER : unshardedKind, Kind.STANDALONE, distances, faults, restrictions);
    }

    /**
     * Plans a drill with several members, in rounds of 20 s.
     *
     * <p>In each round, three members are taken down about 4 s apart, and the last of them is frozen first. These faults overlap, because a
     * replacement waits 10 s for its predecessor's lease to expire. In parallel, a primary of each side is killed, and source slots move
     * twice. Every fourth seed has a Sentinel target, and every third adds latency to the target.
     */
    private static CopyPlan withMembers(CopyDrillSettings settings, SplittableRandom random) {
        List<PlannedFault> faults = new ArrayList<>();
        for (long round = 0; round < Math.max(1, settings.duration().dividedBy(ROUND_DURATION)); round++) {
            int firstMember = random.nextInt(settings.members());
            List<CopyFault> remaining = new ArrayList<>(
                    List.of(CopyFault.KILL_MEMBER, CopyFault.REPLACE_MEMBER, CopyFault.SUPERSEDE_MEMBER));
            for (int turn = 0; !remaining.isEmpty(); turn++) {
                CopyFault fault = remaining.remove(random.nextInt(remaining.size()));
                int member = (firstMember + turn) % settings.members();
                long delayMillis = 4_000L * turn + random.nextInt(1_000);
                if (remaining.isEmpty()) {
                    // One freeze in three outlasts the lease, with nobody to take over.
                    Duration freezeDuration = random.nextInt(3) == 0
                            ? LONGER_THAN_LEASE
                            : randomDuration(CopyFault.FREEZE_MEMBER, random);
                    faults.add(PlannedFault.whileLive(
                            CopyFault.FREEZE_MEMBER, Duration.ofMillis(200), freezeDuration, member));
                    delayMillis = Math.max(500, delayMillis - freezeDuration.toMillis());
                }
                // With a chance of 1 in 3, the very first fault happens during the full copy.
                InjectionPhase phase = round == 0 && turn == 0 && random.nextInt(3) == 0
                        ? InjectionPhase.FULL_COPY
                        : InjectionPhase.LIVE;
                faults.add(new PlannedFault(
                        fault,
                        phase,
                        random.nextDouble(0.05, 0.9),
                        Duration.ofMillis(delayMillis),
                        randomDuration(fault, random),
                        member,
                        false));
            }
            remaining.addAll(List.of(
                    CopyFault.KILL_SOURCE,
                    CopyFault.KILL_TARGET,
                    CopyFault.MOVE_SOURCE_SLOTS,
                    CopyFault.MOVE_SOURCE_SLOTS));
            while (!remaining.isEmpty()) {
                faults.add(planFault(
                        remaining.remove(random.nextInt(remaining.size())), InjectionPhase.LIVE, false, random));
            }
        }
        Kind target = settings.seed() % 4 == 0 ? Kind.SENTINEL : Kind.CLUSTER;
        Duration targetRoundTrip = Duration.ofMillis(settings.seed() % 3 == 0 ? ROUND_TRIP_MILLIS[1] : 0);
        return new CopyPlan(Kind.CLUSTER, target, new Distances(Duration.ZERO, targetRoundTrip), faults, null);
    }

    private static Duration randomDuration(CopyFault fault, SplittableRandom random) {
        return CopyFaultTable.of(fault).durationRange().draw(random);
    }

    /** Splits the faults into tracks, which run in parallel: one sequence for each member, and one (group -1) for all other faults. */
    List<List<PlannedFault>> tracks() {
        return List.copyOf(faults.stream()
                .collect(Collectors.groupingBy(planned -> planned.has(Trait.TARGETS_MEMBER) ? planned.selector() : -1))
                .values());
    }

    private static Kind randomKind(SplittableRandom random) {
        return KINDS.get(random.nextInt(KINDS.size()));
    }

    /**
     * Whether at least one configured fault applies to these topologies. If the only fault kills a primary, a randomly chosen topology for
     * that side must also support failover.
     */
    private static boolean isSuitable(CopyDrillSettings settings, Kind source, Kind target) {
        boolean singleFault = settings.faults().size() == 1;
        boolean cannotFailOver = singleFault
                && ((settings.faults().contains(CopyFault.KILL_SOURCE)
                                && settings.source() == null
                                && source == Kind.STANDALONE)
                        || (settings.faults().contains(CopyFault.KILL_TARGET)
                                && settings.target() == null
                                && target == Kind.STANDALONE));
        return !cannotFailOver
                && (source == Kind.CLUSTER || !settings.promotes())
                && !applicableFaults(settings, source, target).isEmpty();
    }

    private static List<CopyFault> applicableFaults(CopyDrillSettings settings, Kind source, Kind target) {
        return settings.faults().stream()
                .filter(fault -> fault != CopyFault.RESHARD_AND_PROMOTE)
                .filter(fault -> fault.appliesTo(source, target))
                .sorted()
                .toList();
    }

    /** Draws a fault's timing and selector. If {@code mayKillCopier} is set, one fault in three also kills the copier. */
    private static PlannedFault planFault(
            CopyFault fault, InjectionPhase phase, boolean mayKillCopier, SplittableRandom random) {
        Duration duration = randomDuration(fault, random);
        return new PlannedFault(
                fault,
                phase,
                0.05 + 0.85 * random.nextDouble(),
                Duration.ofMillis(200L + random.nextInt(2_000)),
                duration,
                random.nextInt(1_000),
                fault != CopyFault.KILL_COPIER
                        && fault != CopyFault.STOP_COPIER
                        && mayKillCopier
                        && random.nextInt(3) == 0);
    }

    /**
     * Chooses the topology of the new source for a fault that replaces the source deployment. All later faults must apply to that topology.
     */
    Kind sourceAfter(PlannedFault exchange) {
        List<PlannedFault> later = faults.subList(faults.indexOf(exchange) + 1, faults.size());
        List<Kind> possible = KINDS.stream()
                .filter(kind ->
                        later.stream().allMatch(planned -> planned.fault().appliesTo(kind, target)))
                .toList();
        return possible.get(exchange.selector() % possible.size());
    }

    /**
     * Chooses whether the workload's multi-key commands keep their keys in one slot. A cluster source requires that. For a cluster target
     * with added latency, cross-slot commands are kept rare, because the copier can apply only a few of them per second.
     */
    CopyWorkload.SlotLayout slotLayout(Kind sourceKind) {
        if (sourceKind == Kind.CLUSTER) {
            return CopyWorkload.SlotLayout.SHARED;
        }
        return target == Kind.CLUSTER && !distances.target().isZero()
                ? CopyWorkload.SlotLayout.MOSTLY_SHARED
                : CopyWorkload.SlotLayout.ANY;
    }

    /** Whether the source lets the copier pause its writes. */
    boolean sourceAllowsPause() {
        return restrictions == null || restrictions.allowsPause();
    }

    boolean has(Trait trait) {
        return faults.stream().anyMatch(planned -> planned.has(trait));
    }
}
