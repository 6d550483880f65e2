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
 * The plan of a copy drill: the kinds of deployments, their distances, and which fault strikes when. It depends only on the settings.
 * Each fault waits until the deployments have recovered from the one before in its {@linkplain #tracks track}.
 *
 * @param refusal null if the source allows PSYNC
 */
record CopyPlan(
        Kind source,
        Kind target,
        Distances distances,
        List<Strike> strikes,
        @Nullable SourceWithoutPsync refusal) {

    /** When a strike comes. */
    enum Moment {
        /** While the snapshot is being copied. */
        FULL_COPY,
        /** While the target follows. */
        LIVE
    }

    /**
     * One fault, and its moment.
     *
     * @param part how much of the full copy must be done first; unused while live
     * @param delay how long the copy must be live first; unused during a full copy
     * @param lasting how long the fault lasts, or the pause before the next copier starts
     * @param pick which of several possible victims
     * @param killsToo whether the copier is killed in the middle of it
     */
    record Strike(
            CopyFault fault, Moment moment, double part, Duration delay, Duration lasting, int pick, boolean killsToo) {

        boolean has(Trait trait) {
            return CopyFaultTable.of(fault).has(trait);
        }
    }

    private static final int MILLIS_PER_STRIKE = 10_000;
    private static final Duration ROUND = Duration.ofSeconds(20);
    private static final Duration BEYOND_THE_LEASE = Duration.ofMillis(10_500);
    private static final int BROKEN_FEEDS = 10;
    private static final List<Kind> KINDS = List.of(Kind.STANDALONE, Kind.SENTINEL, Kind.CLUSTER);
    private static final int[] DISTANCE_MILLIS = {0, 30, 150};

    /** With this number, the seeds 1 to 20 have each pair of distances at least twice. */
    private static final long SETTING_SALT = 0x507327a0000L;

    CopyPlan {
        strikes = List.copyOf(strikes);
    }

    static CopyPlan of(CopyDrillSettings settings) {
        SplittableRandom random = new SplittableRandom(settings.seed());
        // A generator of its own, because a further draw from the other would change the faults of every seed.
        SplittableRandom setting = new SplittableRandom(settings.seed() ^ SETTING_SALT);
        Distances distances = new Distances(distance(setting), distance(setting));
        if (settings.members() > 1) {
            return ofMembers(settings, random);
        }
        if (settings.changes() != null) {
            boolean renamed = settings.seed() % 2 == 0;
            SourceWithoutPsync refusal = new SourceWithoutPsync(settings.changes(), renamed, setting.nextBoolean());
            return withoutPsync(settings, distances, refusal, random);
        }
        Kind source;
        Kind target;
        do {
            source = settings.source() != null ? settings.source() : any(random);
            target = settings.target() != null ? settings.target() : any(random);
        } while (!suits(settings, source, target));
        List<Strike> strikes = new ArrayList<>();
        List<CopyFault> deck = new ArrayList<>();
        int count = (int) Math.max(1, settings.duration().toMillis() / MILLIS_PER_STRIKE);
        int kills = 0;
        for (int i = 0; i < count; i++) {
            if (deck.isEmpty()) {
                // draw without replacement, so that every fault comes soon
                deck.addAll(fitting(settings, source, target));
            }
            CopyFault fault = deck.remove(random.nextInt(deck.size()));
            boolean early = fault == CopyFault.KILL_COPIER
                    ? kills++ % 2 == 0
                    : !CopyFaultTable.of(fault).has(Trait.NEEDS_LIVE_COPY) && random.nextInt(4) == 0;
            strikes.add(strike(
                    fault,
                    early ? Moment.FULL_COPY : Moment.LIVE,
                    settings.faults().contains(CopyFault.KILL_COPIER),
                    random));
        }
        strikes.sort(Comparator.comparing(Strike::moment).thenComparing(Strike::part));
        return new CopyPlan(source, target, distances, strikes, null);
    }

    private static Duration distance(SplittableRandom random) {
        return Duration.ofMillis(DISTANCE_MILLIS[random.nextInt(DISTANCE_MILLIS.length)]);
    }

    /**
     * The seeds take turns, so that a few consecutive ones cover every kind of source: even seeds rename PSYNC away, odd ones refuse it by
     * ACL and have a failover, and every third pair of seeds has a cluster.
     */
    private static CopyPlan withoutPsync(
            CopyDrillSettings settings, Distances distances, SourceWithoutPsync refusal, SplittableRandom random) {
        boolean renamed = refusal.renamed();
        boolean sharded = Math.floorDiv(settings.seed() - 1, 2) % 3 == 0;
        List<CopyFault> deck = new ArrayList<>(Collections.nCopies(BROKEN_FEEDS, CopyFault.BREAK_FEED));
        deck.addAll(List.of(CopyFault.FLUSH_SOURCE, CopyFault.KILL_COPIER));
        deck.addAll(
                sharded
                        ? List.of(CopyFault.MOVE_SOURCE_SLOTS, CopyFault.MOVE_SOURCE_SLOTS)
                        : List.of(CopyFault.SWAP_SOURCE));
        if (!renamed) {
            deck.add(CopyFault.KILL_SOURCE);
        }
        // The pauses take half of the duration, and the faults themselves about as long.
        Duration pause = settings.duration().dividedBy(2L * deck.size());
        List<Strike> strikes = new ArrayList<>();
        while (!deck.isEmpty()) {
            strikes.add(new Strike(
                    deck.remove(random.nextInt(deck.size())),
                    Moment.LIVE,
                    0,
                    pause.multipliedBy(20L + random.nextInt(160)).dividedBy(100),
                    Duration.ofMillis(random.nextInt(800)),
                    random.nextInt(1_000),
                    false));
        }
        Kind single = renamed ? Kind.STANDALONE : Kind.SENTINEL;
        return new CopyPlan(sharded ? Kind.CLUSTER : single, Kind.STANDALONE, distances, strikes, refusal);
    }

    /**
     * The successor of a member waits 10 s for its lease. So the faults of a round overlap: three members are taken away 4 s apart, the
     * last after a freeze, while the servers have theirs. Every fourth seed has Sentinels as the target, and every third a far target.
     */
    private static CopyPlan ofMembers(CopyDrillSettings settings, SplittableRandom random) {
        List<Strike> strikes = new ArrayList<>();
        for (long round = 0; round < Math.max(1, settings.duration().dividedBy(ROUND)); round++) {
            int first = random.nextInt(settings.members());
            List<CopyFault> deck = new ArrayList<>(
                    List.of(CopyFault.KILL_MEMBER, CopyFault.REPLACE_MEMBER, CopyFault.SUPERSEDE_MEMBER));
            for (int turn = 0; !deck.isEmpty(); turn++) {
                CopyFault fault = deck.remove(random.nextInt(deck.size()));
                int member = (first + turn) % settings.members();
                long delay = 4_000L * turn + random.nextInt(1_000);
                if (deck.isEmpty()) {
                    // One freeze in three outlasts the lease, with nobody to take over.
                    Duration frozen =
                            random.nextInt(3) == 0 ? BEYOND_THE_LEASE : lasting(CopyFault.FREEZE_MEMBER, random);
                    strikes.add(new Strike(
                            CopyFault.FREEZE_MEMBER, Moment.LIVE, 0, Duration.ofMillis(200), frozen, member, false));
                    delay = Math.max(500, delay - frozen.toMillis());
                }
                Moment moment = round == 0 && turn == 0 && random.nextInt(3) == 0 ? Moment.FULL_COPY : Moment.LIVE;
                strikes.add(new Strike(
                        fault,
                        moment,
                        random.nextDouble(0.05, 0.9),
                        Duration.ofMillis(delay),
                        lasting(fault, random),
                        member,
                        false));
            }
            deck.addAll(List.of(
                    CopyFault.KILL_SOURCE,
                    CopyFault.KILL_TARGET,
                    CopyFault.MOVE_SOURCE_SLOTS,
                    CopyFault.MOVE_SOURCE_SLOTS));
            while (!deck.isEmpty()) {
                strikes.add(strike(deck.remove(random.nextInt(deck.size())), Moment.LIVE, false, random));
            }
        }
        Kind target = settings.seed() % 4 == 0 ? Kind.SENTINEL : Kind.CLUSTER;
        Duration far = Duration.ofMillis(settings.seed() % 3 == 0 ? DISTANCE_MILLIS[1] : 0);
        return new CopyPlan(Kind.CLUSTER, target, new Distances(Duration.ZERO, far), strikes, null);
    }

    private static Duration lasting(CopyFault fault, SplittableRandom random) {
        return CopyFaultTable.of(fault).lasting().draw(random);
    }

    /** The strikes of each member, and those of the servers. The tracks run side by side. */
    List<List<Strike>> tracks() {
        return List.copyOf(strikes.stream()
                .collect(Collectors.groupingBy(strike -> strike.has(Trait.STRIKES_MEMBER) ? strike.pick() : -1))
                .values());
    }

    private static Kind any(SplittableRandom random) {
        return KINDS.get(random.nextInt(KINDS.size()));
    }

    /** Whether a chosen fault applies to these kinds. If a kill is the only fault, the seed must pick a kind with failovers. */
    private static boolean suits(CopyDrillSettings settings, Kind source, Kind target) {
        boolean alone = settings.faults().size() == 1;
        boolean cannotFailOver = alone
                && ((settings.faults().contains(CopyFault.KILL_SOURCE)
                                && settings.source() == null
                                && source == Kind.STANDALONE)
                        || (settings.faults().contains(CopyFault.KILL_TARGET)
                                && settings.target() == null
                                && target == Kind.STANDALONE));
        return !cannotFailOver && !fitting(settings, source, target).isEmpty();
    }

    private static List<CopyFault> fitting(CopyDrillSettings settings, Kind source, Kind target) {
        return settings.faults().stream()
                .filter(fault -> CopyFaultFit.fits(fault, source, target))
                .sorted()
                .toList();
    }

    private static Strike strike(CopyFault fault, Moment moment, boolean mayKill, SplittableRandom random) {
        Duration lasting = lasting(fault, random);
        return new Strike(
                fault,
                moment,
                0.05 + 0.85 * random.nextDouble(),
                Duration.ofMillis(200L + random.nextInt(2_000)),
                lasting,
                random.nextInt(1_000),
                fault != CopyFault.KILL_COPIER && mayKill && random.nextInt(3) == 0);
    }

    /** The kind of the next source: any kind to which all remaining faults apply. */
    Kind sourceAfter(Strike exchange) {
        List<Strike> later = strikes.subList(strikes.indexOf(exchange) + 1, strikes.size());
        List<Kind> possible = KINDS.stream()
                .filter(kind -> later.stream().allMatch(strike -> CopyFaultFit.fits(strike.fault(), kind, target)))
                .toList();
        return possible.get(exchange.pick() % possible.size());
    }

    /** A cluster refuses commands across slots. A far cluster as the target can take only a few of them per second. */
    CopyWorkload.Slots slots(Kind ofSource) {
        if (ofSource == Kind.CLUSTER) {
            return CopyWorkload.Slots.SHARED;
        }
        return target == Kind.CLUSTER && !distances.target().isZero()
                ? CopyWorkload.Slots.MOSTLY_SHARED
                : CopyWorkload.Slots.ANY;
    }

    /** Whether the source lets the copier pause its writes. */
    boolean sourcePauses() {
        return refusal == null || refusal.pauses();
    }

    /** Whether any of the faults has this trait. */
    boolean has(Trait trait) {
        return strikes.stream().anyMatch(strike -> strike.has(trait));
    }
}
