package dev.lockstep.drill.internal.copy;

import static dev.lockstep.drill.internal.faults.DurationRange.NO_TIME;
import static dev.lockstep.drill.internal.faults.DurationRange.millis;

import dev.lockstep.drill.CopyFault;
import dev.lockstep.drill.internal.faults.DurationRange;
import java.util.Set;

/**
 * The range of durations and the traits of each fault of the copy drill. {@code CopyFaultInjector} has its action, and
 * {@link CopyFault#appliesTo} the topologies that it needs.
 */
final class CopyFaultTable {

    /** A property of a fault that planning and verification depend on. */
    enum Trait {
        /** The source loses writes that it had acknowledged. */
        LOSES_WRITES,
        /** A source with replicas may fail over, and so lose acknowledged writes. */
        MAY_FAIL_OVER,
        /**
         * The drill's writer pauses during the fault. If the plan also kills the copier process, it does so after the source has been
         * emptied or replaced.
         */
        STOPS_WRITES,
        /** The fault is injected only once the initial copy is complete and the target follows the source's writes. */
        NEEDS_LIVE_COPY,
        /** The fault cuts connections between the source's servers, which must therefore run behind proxies. */
        CUTS_LINKS,
        /** The fault delays the copier's connections, so both sides must run behind proxies. */
        SLOWS_LINKS,
        /** The servers must support atomic slot migration. */
        ATOMIC_MIGRATION,
        /** The fault targets one member, while other faults continue. */
        TARGETS_MEMBER
    }

    record Row(DurationRange durationRange, Set<Trait> traits) {

        boolean has(Trait trait) {
            return traits.contains(trait);
        }
    }

    private static final DurationRange LONGER_THAN_TTL = millis(2_000, 4_000);

    private CopyFaultTable() {}

    static Row of(CopyFault fault) {
        return switch (fault) {
            case KILL_COPIER -> row(millis(0, 800));
            case CUT_COPIER, LOSE_TARGET, BREAK_FEED, SWAP_SOURCE, RESHARD_AND_PROMOTE -> row(NO_TIME);
            case KILL_SOURCE -> row(millis(500, 3_000), Trait.MAY_FAIL_OVER);
            case LOSE_SOURCE -> row(millis(200, 1_000), Trait.MAY_FAIL_OVER, Trait.CUTS_LINKS);
            case FREEZE_SOURCE -> row(millis(500, 4_000), Trait.MAY_FAIL_OVER);
            case KILL_TARGET -> row(millis(500, 3_000));
            case FREEZE_TARGET -> row(millis(500, 4_000));
            case MOVE_SOURCE_SLOTS, MOVE_TARGET_SLOTS -> row(NO_TIME, Trait.NEEDS_LIVE_COPY);
            case ATOMIC_SOURCE_MOVE, CANCELLED_SOURCE_MOVE, ATOMIC_TARGET_MOVE, CANCELLED_TARGET_MOVE ->
                row(millis(200, 3_000), Trait.NEEDS_LIVE_COPY, Trait.ATOMIC_MIGRATION);
            case REWIND_SOURCE, FLUSH_SOURCE -> row(NO_TIME, Trait.LOSES_WRITES);
            case EMPTY_SOURCE ->
                row(millis(1_000, 5_000), Trait.LOSES_WRITES, Trait.STOPS_WRITES, Trait.NEEDS_LIVE_COPY);
            case EXCHANGE_SOURCE -> row(NO_TIME, Trait.STOPS_WRITES);
            case PAUSE_SOURCE_REPLICAS, PAUSE_TARGET, STOP_COPIER -> row(LONGER_THAN_TTL, Trait.NEEDS_LIVE_COPY);
            case SLOW_SOURCE_LINK, SLOW_TARGET_LINK -> row(LONGER_THAN_TTL, Trait.NEEDS_LIVE_COPY, Trait.SLOWS_LINKS);
            case KILL_MEMBER, REPLACE_MEMBER -> row(millis(0, 800), Trait.TARGETS_MEMBER);
            case FREEZE_MEMBER -> row(millis(500, 4_000), Trait.TARGETS_MEMBER);
            case SUPERSEDE_MEMBER -> row(millis(0, 1_500), Trait.TARGETS_MEMBER);
        };
    }

    private static Row row(DurationRange durationRange, Trait... traits) {
        return new Row(durationRange, Set.of(traits));
    }
}
