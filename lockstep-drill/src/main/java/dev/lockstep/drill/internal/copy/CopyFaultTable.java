package dev.lockstep.drill.internal.copy;

import static dev.lockstep.drill.internal.faults.Lasting.NO_TIME;
import static dev.lockstep.drill.internal.faults.Lasting.millis;

import dev.lockstep.drill.CopyFault;
import dev.lockstep.drill.internal.copy.CopyPlan.Strike;
import dev.lockstep.drill.internal.faults.Lasting;
import java.util.Set;

/**
 * One row for each {@link CopyFault}: how long it lasts, what injects and heals it, and its traits. A fault that needs a certain kind of
 * deployment also has a case in {@link CopyFaultFit}.
 */
final class CopyFaultTable {

    /** What the plan and the judges must know of a fault. */
    enum Trait {
        /** The source loses writes that it had acknowledged. */
        LOSES_WRITES,
        /** A source with replicas may fail over, and lose such writes. */
        MAY_FAIL_OVER,
        /** The writer pauses during the fault. If the copier is also killed, that happens after the change, not during it. */
        STOPS_WRITES,
        /** The fault makes sense only once the copy is live. */
        NEEDS_LIVE_COPY,
        /** The source needs proxies between its servers. */
        CUTS_LINKS,
        /** It strikes the member whose number is the strike's pick, while other faults go on. */
        STRIKES_MEMBER
    }

    /** Injects the fault and heals it. Returns what it has struck, in words. */
    interface Action {
        String strike(CopyStriker striker, Strike strike) throws InterruptedException;
    }

    record Row(Lasting lasting, Action action, Set<Trait> traits) {

        private Row with(Trait... all) {
            return new Row(lasting, action, Set.of(all));
        }

        boolean has(Trait trait) {
            return traits.contains(trait);
        }
    }

    private CopyFaultTable() {}

    static Row of(CopyFault fault) {
        return switch (fault) {
            case KILL_COPIER -> row(millis(0, 800), CopyStriker::restartCopier);
            case CUT_COPIER -> row(NO_TIME, CopyStriker::cut);
            case KILL_SOURCE ->
                row(millis(500, 3_000), (it, strike) -> it.kill(it.source(), strike))
                        .with(Trait.MAY_FAIL_OVER);
            case LOSE_SOURCE -> row(millis(200, 1_000), CopyStriker::lose).with(Trait.MAY_FAIL_OVER, Trait.CUTS_LINKS);
            case FREEZE_SOURCE ->
                row(millis(500, 4_000), (it, strike) -> it.freeze(it.source(), strike))
                        .with(Trait.MAY_FAIL_OVER);
            case KILL_TARGET -> row(millis(500, 3_000), (it, strike) -> it.kill(it.target(), strike));
            case LOSE_TARGET -> row(NO_TIME, (it, strike) -> it.rewind(it.target(), strike.pick()));
            case FREEZE_TARGET -> row(millis(500, 4_000), (it, strike) -> it.freeze(it.target(), strike));
            case MOVE_TARGET_SLOTS ->
                row(NO_TIME, (it, strike) -> it.move(it.target(), strike.pick()))
                        .with(Trait.NEEDS_LIVE_COPY);
            case MOVE_SOURCE_SLOTS ->
                row(NO_TIME, (it, strike) -> it.move(it.source(), strike.pick()))
                        .with(Trait.NEEDS_LIVE_COPY);
            case REWIND_SOURCE -> row(NO_TIME, CopyStriker::rewindSource).with(Trait.LOSES_WRITES);
            case EMPTY_SOURCE ->
                row(millis(1_000, 5_000), CopyStriker::empty)
                        .with(Trait.LOSES_WRITES, Trait.STOPS_WRITES, Trait.NEEDS_LIVE_COPY);
            case EXCHANGE_SOURCE -> row(NO_TIME, CopyStriker::exchange).with(Trait.STOPS_WRITES);
            case BREAK_FEED -> row(NO_TIME, (it, strike) -> it.keywise().breakFeed(strike.pick()));
            case FLUSH_SOURCE ->
                row(NO_TIME, (it, strike) -> it.keywise().flush(strike.pick())).with(Trait.LOSES_WRITES);
            case SWAP_SOURCE -> row(NO_TIME, (it, strike) -> it.keywise().swap(strike.pick()));
            case KILL_MEMBER ->
                row(millis(0, 800), (it, strike) -> it.members().kill(strike)).with(Trait.STRIKES_MEMBER);
            case REPLACE_MEMBER ->
                row(millis(0, 800), (it, strike) -> it.members().replace(strike))
                        .with(Trait.STRIKES_MEMBER);
            case FREEZE_MEMBER ->
                row(millis(500, 4_000), (it, strike) -> it.members().freeze(strike))
                        .with(Trait.STRIKES_MEMBER);
            case SUPERSEDE_MEMBER ->
                row(millis(0, 1_500), (it, strike) -> it.members().supersede(strike))
                        .with(Trait.STRIKES_MEMBER);
        };
    }

    private static Row row(Lasting lasting, Action action) {
        return new Row(lasting, action, Set.of());
    }
}
