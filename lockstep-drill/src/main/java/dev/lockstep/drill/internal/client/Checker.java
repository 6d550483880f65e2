package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Finding;
import java.util.List;

/**
 * Checks one guarantee against a client's whole history of calls. A pure function: no clock, no server, no state.
 *
 * <p>A checker reports a violation only if every possible course of events breaks the guarantee. It never holds an undecidable case against
 * the client.
 */
interface Checker {

    List<Finding> check(ClientHistory history);

    /** All checkers for a drill with these faults. */
    static List<Checker> all(List<FaultWindow> faults) {
        return List.of(
                new SessionChecker(),
                new StalenessChecker(),
                new OlderValueChecker(),
                new LossChecker(faults),
                new SwitchoverChecker(faults),
                new AppliedTwiceChecker(),
                new UnwrittenValueChecker());
    }
}
