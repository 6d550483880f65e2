package dev.lockstep.drill.internal.copy;

import static dev.lockstep.drill.internal.faults.DurationRange.NO_TIME;
import static dev.lockstep.drill.internal.faults.DurationRange.millis;

import dev.lockstep.drill.CopyFault;
import dev.lockstep.drill.internal.copy.CopyPlan.PlannedFault;
import dev.lockstep.drill.internal.faults.DurationRange;
import dev.lockstep.local.AtomicMigration;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Defines each fault of the copy drill: its range of durations, the action that injects and heals it, and its traits. That drill is a
 * fault-injection test in which a <em>copier</em> process copies a source Redis deployment to a target.
 *
 * <p>{@code planned.selector()} is a random number that chooses the affected node. {@code NO_TIME} marks a fault without a duration. A
 * fault that needs a certain topology also has a case in {@code CopyFaultRequirements}.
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
        /** The fault targets one member (one of several copier processes), while other faults continue. */
        TARGETS_MEMBER
    }

    /** Injects the fault and heals it. Returns a description of its target. */
    interface Action {
        String inject(CopyFaultInjector injector, PlannedFault planned) throws InterruptedException;
    }

    record Row(DurationRange durationRange, Action action, Set<Trait> traits) {

        private Row with(Trait... newTraits) {
            return new Row(durationRange, action, Set.of(newTraits));
        }

        boolean has(Trait trait) {
            return traits.contains(trait);
        }
    }

    private static final DurationRange LONGER_THAN_TTL = millis(2_000, 4_000);

    private CopyFaultTable() {}

    static Row of(CopyFault fault) {
        return switch (fault) {
            case KILL_COPIER -> row(millis(0, 800), CopyFaultInjector::restartCopier);
            case CUT_COPIER -> row(NO_TIME, CopyFaultInjector::killConnections);
            case KILL_SOURCE ->
                row(millis(500, 3_000), (injector, planned) -> injector.killPrimary(injector.source(), planned))
                        .with(Trait.MAY_FAIL_OVER);
            case LOSE_SOURCE ->
                row(millis(200, 1_000), CopyFaultInjector::failOverToStaleReplica)
                        .with(Trait.MAY_FAIL_OVER, Trait.CUTS_LINKS);
            case FREEZE_SOURCE ->
                row(millis(500, 4_000), (injector, planned) -> injector.freezeNode(injector.source(), planned))
                        .with(Trait.MAY_FAIL_OVER);
            case KILL_TARGET ->
                row(millis(500, 3_000), (injector, planned) -> injector.killPrimary(injector.target(), planned));
            case LOSE_TARGET ->
                row(
                        NO_TIME,
                        (injector, planned) -> injector.restartWithTruncatedAof(injector.target(), planned.selector()));
            case FREEZE_TARGET ->
                row(millis(500, 4_000), (injector, planned) -> injector.freezeNode(injector.target(), planned));
            case MOVE_TARGET_SLOTS ->
                row(NO_TIME, (injector, planned) -> injector.moveSlots(injector.target(), planned.selector()))
                        .with(Trait.NEEDS_LIVE_COPY);
            case MOVE_SOURCE_SLOTS ->
                row(NO_TIME, (injector, planned) -> injector.moveSlots(injector.source(), planned.selector()))
                        .with(Trait.NEEDS_LIVE_COPY);
            case ATOMIC_SOURCE_MOVE -> migration(CopyFaultInjector::source, AtomicMigration::complete);
            case CANCELLED_SOURCE_MOVE -> migration(CopyFaultInjector::source, AtomicMigration::cancel);
            case ATOMIC_TARGET_MOVE -> migration(CopyFaultInjector::target, AtomicMigration::complete);
            case CANCELLED_TARGET_MOVE -> migration(CopyFaultInjector::target, AtomicMigration::cancel);
            case REWIND_SOURCE -> row(NO_TIME, CopyFaultInjector::rewindSource).with(Trait.LOSES_WRITES);
            case EMPTY_SOURCE ->
                row(millis(1_000, 5_000), CopyFaultInjector::emptySourcePrimary)
                        .with(Trait.LOSES_WRITES, Trait.STOPS_WRITES, Trait.NEEDS_LIVE_COPY);
            case EXCHANGE_SOURCE ->
                row(NO_TIME, CopyFaultInjector::exchangeSource).with(Trait.STOPS_WRITES);
            case PAUSE_SOURCE_REPLICAS ->
                row(LONGER_THAN_TTL, (injector, planned) -> injector.lagFaults().pauseSourceReplicas(planned))
                        .with(Trait.NEEDS_LIVE_COPY);
            case SLOW_SOURCE_LINK -> slowLinks(CopyFaultInjector::source);
            case PAUSE_TARGET ->
                row(LONGER_THAN_TTL, (injector, planned) -> injector.lagFaults().pauseTarget(planned))
                        .with(Trait.NEEDS_LIVE_COPY);
            case SLOW_TARGET_LINK -> slowLinks(CopyFaultInjector::target);
            case STOP_COPIER ->
                row(LONGER_THAN_TTL, CopyFaultInjector::stopCopier).with(Trait.NEEDS_LIVE_COPY);
            // The next three faults are for a source that refuses PSYNC: they kill the copier's change notification
            // connections (its feeds), run FLUSHDB, or run SWAPDB.
            case BREAK_FEED ->
                row(NO_TIME, (injector, planned) -> injector.keyByKeyFaults().breakFeed(planned.selector()));
            case FLUSH_SOURCE ->
                row(NO_TIME, (injector, planned) -> injector.keyByKeyFaults().flush(planned.selector()))
                        .with(Trait.LOSES_WRITES);
            case SWAP_SOURCE ->
                row(NO_TIME, (injector, planned) -> injector.keyByKeyFaults().swap(planned.selector()));
            case KILL_MEMBER ->
                row(
                                millis(0, 800),
                                (injector, planned) -> injector.memberFaults().kill(planned))
                        .with(Trait.TARGETS_MEMBER);
            // Kills the member, and discards its on-disk buffer.
            case REPLACE_MEMBER ->
                row(
                                millis(0, 800),
                                (injector, planned) -> injector.memberFaults().replace(planned))
                        .with(Trait.TARGETS_MEMBER);
            case FREEZE_MEMBER ->
                row(
                                millis(500, 4_000),
                                (injector, planned) -> injector.memberFaults().freeze(planned))
                        .with(Trait.TARGETS_MEMBER);
            // Freezes the member until a successor has taken over, then resumes it.
            case SUPERSEDE_MEMBER ->
                row(
                                millis(0, 1_500),
                                (injector, planned) -> injector.memberFaults().supersede(planned))
                        .with(Trait.TARGETS_MEMBER);
        };
    }

    private static Row migration(Function<CopyFaultInjector, CopySide> side, Consumer<AtomicMigration> end) {
        return row(
                        millis(200, 3_000),
                        (injector, planned) -> CopyFaultInjector.migrateSlots(side.apply(injector), planned, end))
                .with(Trait.NEEDS_LIVE_COPY, Trait.ATOMIC_MIGRATION);
    }

    private static Row slowLinks(Function<CopyFaultInjector, CopySide> side) {
        return row(
                        LONGER_THAN_TTL,
                        (injector, planned) -> injector.lagFaults().slowLinks(side.apply(injector), planned))
                .with(Trait.NEEDS_LIVE_COPY, Trait.SLOWS_LINKS);
    }

    private static Row row(DurationRange durationRange, Action action) {
        return new Row(durationRange, action, Set.of());
    }
}
