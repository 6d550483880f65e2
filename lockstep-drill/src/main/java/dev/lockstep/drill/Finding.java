package dev.lockstep.drill;

import java.util.List;

/**
 * The result of checking a client's recorded calls for one kind of anomaly.
 *
 * @param judged the number of calls that could be checked; with 0, nothing is proven
 * @param violations every occurrence, in no particular order
 */
public record Finding(Anomaly anomaly, long judged, List<Violation> violations) {

    public Finding {
        violations = List.copyOf(violations);
    }
}
