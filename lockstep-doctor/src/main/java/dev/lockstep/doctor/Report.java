package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Promise;
import java.util.List;
import java.util.Map;

/**
 * The result of the doctor's health check of one deployment.
 *
 * @param deployment its URI, passwords masked
 * @param servers how many servers replied, sentinels included
 * @param findings the problems, the worst first
 * @param notChecked the rules that could not be evaluated
 * @param unkeptPromises the client guarantees that do not hold there, each with the reason. They are not findings
 */
public record Report(
        String deployment,
        int servers,
        List<Finding> findings,
        List<NotChecked> notChecked,
        Map<Promise, Message> unkeptPromises) {

    /** @param given the deployment as the user named it */
    static Report of(Deployment given, List<Rule> rules, ObservedFacts facts, List<Finding> findings) {
        int answered = (int) facts.queryStatusesOfRunning()
                .filter(each -> !each.hasAllFailed())
                .count();
        List<Finding> withAdminCommands = findings.stream()
                .map(finding -> finding.withFix(
                        AccessLevel.withAdminUser(facts, finding.text().fix())))
                .toList();
        return new Report(
                given.toString(),
                answered,
                withAdminCommands,
                UncheckedRules.of(rules, facts),
                facts.topology().unkeptPromiseMessages());
    }
}
