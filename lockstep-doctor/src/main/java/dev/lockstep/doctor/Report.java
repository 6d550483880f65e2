package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Promise;
import java.util.List;
import java.util.Map;

/**
 * What was found in one deployment.
 *
 * @param deployment its URI, passwords masked
 * @param servers how many servers answered, sentinels included
 * @param findings the worst first
 * @param notChecked what could not be looked at
 * @param unkeptPromises the client's promises that do not hold there, each with the reason. They are no findings
 */
public record Report(
        String deployment,
        int servers,
        List<Finding> findings,
        List<NotChecked> notChecked,
        Map<Promise, String> unkeptPromises) {

    /** Of a deployment where all promises hold. */
    public Report(String deployment, int servers, List<Finding> findings, List<NotChecked> notChecked) {
        this(deployment, servers, findings, notChecked, Map.of());
    }

    /** @param given the deployment as the user named it */
    static Report of(Deployment given, List<Rule> rules, ObservedFacts facts, List<Finding> findings) {
        int answered =
                (int) facts.answersOfRunning().filter(each -> !each.isNothing()).count();
        List<Finding> pastable = findings.stream()
                .map(finding -> finding.withCure(Rights.forAdmin(facts, finding.cure())))
                .toList();
        return new Report(
                given.toString(),
                answered,
                pastable,
                BlindSpots.of(rules, facts),
                facts.topology().unkeptPromises());
    }
}
