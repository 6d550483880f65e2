package dev.lockstep.drill;

import dev.lockstep.topology.Promise;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The result of a drill for one client.
 *
 * @param name the client's name, such as {@code Lockstep}
 * @param settings the client's non-default settings, one line each
 * @param findings one for each {@link Anomaly} that was checked, in declaration order
 * @param notJudged the guarantees that the client declared unsupported on this deployment at startup, each with its reason
 */
public record ClientResult(
        String name,
        List<String> settings,
        Verdict verdict,
        List<Finding> findings,
        Figures figures,
        Throughput throughput,
        Map<Promise, String> notJudged) {

    public ClientResult {
        settings = List.copyOf(settings);
        findings = List.copyOf(findings);
        notJudged = Collections.unmodifiableMap(new TreeMap<>(notJudged));
    }

    /** The total number of violations. */
    public long violations() {
        return findings.stream()
                .mapToLong(finding -> finding.violations().size())
                .sum();
    }
}
