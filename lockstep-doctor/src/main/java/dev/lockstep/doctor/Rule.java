package dev.lockstep.doctor;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Stream;

/**
 * One check of the doctor: a pure function of the servers' answers.
 *
 * @param code names it in findings; stays the same over releases
 * @param passing whether its findings may pass by themselves, so that only lasting ones are reported. {@code status} shows such findings
 *     by their {@code seen} alone, which therefore names the server
 * @param settles whether its findings are only notes while a server of the shard has just started, and may still be catching up
 * @param needs the questions that a server must have answered to be checked. With no needs, every server is checked
 * @param look compares the facts with what is safe, and notes what is not
 */
record Rule(String code, boolean passing, boolean settles, Set<Question> needs, BiConsumer<ObservedFacts, Notes> look) {

    private static final Set<String> OF_A_FAILING_COPY = Set.of("replica-down", "replica-behind");

    /** A rule about how a deployment is set up. */
    static Rule of(String code, Set<Question> needs, BiConsumer<ObservedFacts, Notes> look) {
        return new Rule(code, false, false, needs, look);
    }

    /** A rule about what is wrong at present. */
    static Rule now(String code, Set<Question> needs, BiConsumer<ObservedFacts, Notes> look) {
        return new Rule(code, true, false, needs, look);
    }

    /** The same rule, for a state that is normal for some seconds after a start. */
    Rule settling() {
        return new Rule(code, passing, true, needs, look);
    }

    static List<Rule> all() {
        return Stream.of(
                        ServingRules.ALL,
                        ClusterRules.ALL,
                        LossRules.ALL,
                        FailoverRules.ALL,
                        SamenessRules.ALL,
                        SentinelRules.ALL,
                        ReleaseRules.ALL,
                        TlsRules.ALL)
                .flatMap(List::stream)
                .toList();
    }

    /** The rules about what is wrong at present. */
    static List<Rule> present() {
        return all().stream().filter(Rule::passing).toList();
    }

    /** All that these rules need to know. */
    static Set<Question> needs(List<Rule> rules) {
        Set<Question> needs = EnumSet.noneOf(Question.class);
        rules.forEach(rule -> needs.addAll(rule.needs));
        return needs;
    }

    /** What rules find, the worst first. */
    static List<Finding> findings(List<Rule> rules, ObservedFacts facts) {
        return ordered(rules.stream().flatMap(rule -> rule.findings(facts).stream()));
    }

    /**
     * As {@code findings}, without what passes by itself, such as an answer that comes late. The findings about a replica count as one: a
     * replica whose full copy fails again and again is silent at one moment, and without a link at the next.
     */
    static List<Finding> lasting(List<Rule> rules, ObservedFacts facts, ObservedFacts before) {
        ObservedFacts since = facts.since(before);
        List<Finding> earlier = findings(present(), before);
        return ordered(rules.stream()
                .flatMap(rule -> rule.findings(since).stream()
                        .filter(finding ->
                                !rule.passing || earlier.stream().anyMatch(other -> goesOn(other, finding)))));
    }

    private static boolean goesOn(Finding earlier, Finding now) {
        boolean ofReplica = OF_A_FAILING_COPY.contains(earlier.code()) && OF_A_FAILING_COPY.contains(now.code());
        return (ofReplica || earlier.code().equals(now.code()))
                && Objects.equals(now.server(), earlier.server())
                && now.where().equals(earlier.where());
    }

    private static List<Finding> ordered(Stream<Finding> findings) {
        return findings.sorted(Comparator.comparing(Finding::severity).reversed())
                .toList();
    }

    private List<Finding> findings(ObservedFacts facts) {
        List<Finding> findings = new ArrayList<>();
        look.accept(facts.answering(needs), new Notes(code, findings));
        if (settles) {
            findings.replaceAll(finding -> isOnItsWay(finding, facts) ? finding.asNote() : finding);
        }
        return Service.isBehind(facts) ? Service.forCustomer(findings) : findings;
    }

    private static boolean isOnItsWay(Finding finding, ObservedFacts facts) {
        return facts.shards().stream()
                .filter(shard -> shard.name().equals(finding.shard()))
                .flatMap(ShardServers::all)
                .anyMatch(Server::isNew);
    }

    /** Collects the findings of one rule. */
    record Notes(String code, List<Finding> findings) {

        void note(Place where, String seen, String matters, String cure) {
            add(Severity.NOTE, where, seen, matters, cure);
        }

        void note(Place where, String seen, String matters, Cure cure) {
            note(where, seen, matters, cure.toString());
        }

        void warn(Place where, String seen, String matters, String cure) {
            add(Severity.WARN, where, seen, matters, cure);
        }

        void warn(Place where, String seen, String matters, Cure cure) {
            warn(where, seen, matters, cure.toString());
        }

        void error(Place where, String seen, String matters, String cure) {
            add(Severity.ERROR, where, seen, matters, cure);
        }

        void error(Place where, String seen, String matters, Cure cure) {
            error(where, seen, matters, cure.toString());
        }

        void add(Severity severity, Place where, String seen, String matters, String cure) {
            findings.add(new Finding(code, severity, where.name(), where.shard(), where.server(), seen, matters, cure));
        }

        void add(Severity severity, Place where, String seen, String matters, Cure cure) {
            add(severity, where, seen, matters, cure.toString());
        }
    }
}
