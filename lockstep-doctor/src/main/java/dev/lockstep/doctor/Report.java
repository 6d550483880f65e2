package dev.lockstep.doctor;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * What was found in one deployment.
 *
 * @param deployment its URI, passwords masked
 * @param servers how many servers answered, sentinels included
 * @param findings the worst first
 * @param notChecked what could not be looked at
 */
public record Report(String deployment, int servers, List<Finding> findings, List<NotChecked> notChecked) {

    static Report of(ObservedFacts facts, List<Finding> findings) {
        // A server that is down has a finding of its own.
        List<Answers> told = Stream.concat(
                        facts.servers()
                                .filter(server -> server.node().reachable()
                                        || !server.answers().isNothing())
                                .map(Server::answers),
                        facts.sentinels().stream()
                                .filter(sentinel -> sentinel.view().reachable()
                                        || !sentinel.answers().isNothing())
                                .map(Sentinel::answers))
                .toList();
        List<NotChecked> notChecked = new ArrayList<>();
        for (Rule rule : Rule.all()) {
            for (Answers each : told) {
                each.refused().entrySet().stream()
                        .filter(refusal -> rule.needs().contains(refusal.getKey()))
                        .findFirst()
                        .ifPresent(refusal -> notChecked.add(
                                new NotChecked(rule.code(), each.where().name(), refusal.getValue())));
            }
        }
        int answered = (int) told.stream().filter(each -> !each.isNothing()).count();
        List<Finding> pastable = findings.stream()
                .map(finding -> finding.withCure(Rights.forAdmin(facts, finding.cure())))
                .toList();
        return new Report(facts.deployment().toString(), answered, pastable, List.copyOf(notChecked));
    }
}
