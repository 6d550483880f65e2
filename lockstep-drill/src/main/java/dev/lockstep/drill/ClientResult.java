package dev.lockstep.drill;

import dev.lockstep.topology.Promise;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * What a drill found out about one client.
 *
 * @param name such as {@code Lockstep}
 * @param settings the client's settings that are not defaults, one line each
 * @param findings one for each {@link Anomaly} that was judged, in their order
 * @param notJudged the promises that the client declined at its start, because they do not hold there, each with its reason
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

    /** For a client that is held to every promise. */
    public ClientResult(
            String name,
            List<String> settings,
            Verdict verdict,
            List<Finding> findings,
            Figures figures,
            Throughput throughput) {
        this(name, settings, verdict, findings, figures, throughput, Map.of());
    }

    /** All broken promises. */
    public long violations() {
        return findings.stream()
                .mapToLong(finding -> finding.violations().size())
                .sum();
    }
}
