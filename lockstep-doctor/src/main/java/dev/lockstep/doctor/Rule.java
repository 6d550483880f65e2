package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Stream;

/**
 * One health check: a pure function from the servers' replies to findings.
 *
 * @param code identifies it in findings; stable across releases
 * @param isStateRule whether it checks the current state rather than the configuration. Such findings may be transient, so only persistent
 *     ones are reported. {@code lockstep status} prints only their observation, which must therefore name the server
 * @param toleratedAtStartup whether its findings are only notes while a server of the shard has just started
 * @param requiredQueries a server is checked only if these queries succeeded there
 * @param check evaluates the facts, and reports the problems
 */
record Rule(
        String code,
        boolean isStateRule,
        boolean toleratedAtStartup,
        Set<Query> requiredQueries,
        BiConsumer<ObservedFacts, Reporter> check) {

    private static final Set<String> FAILING_SYNC_CODES = Set.of("replica-down", "replica-behind");

    /** A rule about the configuration. */
    static Rule ofConfig(String code, Set<Query> requiredQueries, BiConsumer<ObservedFacts, Reporter> check) {
        return new Rule(code, false, false, requiredQueries, check);
    }

    /** A rule about the current state. */
    static Rule ofState(String code, Set<Query> requiredQueries, BiConsumer<ObservedFacts, Reporter> check) {
        return new Rule(code, true, false, requiredQueries, check);
    }

    /** The same rule, for a state that is normal for some seconds after a start. */
    Rule withStartupGrace() {
        return new Rule(code, isStateRule, true, requiredQueries, check);
    }

    static List<Rule> all() {
        return Stream.of(
                        AvailabilityRules.ALL,
                        ClusterRules.ALL,
                        LossRules.ALL,
                        FailoverRules.ALL,
                        ConsistencyRules.ALL,
                        SentinelRules.ALL,
                        ReleaseRules.ALL,
                        TlsRules.ALL)
                .flatMap(List::stream)
                .toList();
    }

    static List<Rule> stateRules() {
        return all().stream().filter(Rule::isStateRule).toList();
    }

    /** The queries that any of these rules needs. */
    static Set<Query> requiredQueries(List<Rule> rules) {
        Set<Query> requiredQueries = EnumSet.noneOf(Query.class);
        rules.forEach(rule -> requiredQueries.addAll(rule.requiredQueries));
        return requiredQueries;
    }

    /** The findings of these rules, the worst first. */
    static List<Finding> evaluate(List<Rule> rules, ObservedFacts facts) {
        return worstFirst(facts, rules.stream().flatMap(rule -> rule.evaluate(facts).stream()));
    }

    /**
     * As {@code evaluate}, but keeps a state finding only if the earlier facts show it too. "replica-down" and "replica-behind" count as
     * the same problem, since a replica whose full sync keeps failing alternates between them.
     */
    static List<Finding> persistentFindings(List<Rule> rules, ObservedFacts facts, ObservedFacts before) {
        // Adds what needs two samples, such as write rates.
        ObservedFacts compared = facts.comparedWith(before);
        List<Finding> earlier = evaluate(stateRules(), before);
        return worstFirst(
                facts,
                rules.stream()
                        .flatMap(rule -> rule.evaluate(compared).stream()
                                .filter(finding -> !rule.isStateRule
                                        || earlier.stream().anyMatch(other -> isSameProblem(other, finding)))));
    }

    private static boolean isSameProblem(Finding earlier, Finding current) {
        boolean ofReplica = FAILING_SYNC_CODES.contains(earlier.code()) && FAILING_SYNC_CODES.contains(current.code());
        return (ofReplica || earlier.code().equals(current.code()))
                && Objects.equals(current.server(), earlier.server())
                && current.where().equals(earlier.where());
    }

    private static List<Finding> worstFirst(ObservedFacts facts, Stream<Finding> findings) {
        return FailoverForecast.markConsequences(facts, findings)
                .map(finding -> OutageFixes.guardFailoverSettings(facts, finding))
                .sorted(Comparator.comparing(Finding::severity).reversed())
                .toList();
    }

    private List<Finding> evaluate(ObservedFacts facts) {
        List<Finding> findings = new ArrayList<>();
        check.accept(facts.onlyServersAnswering(requiredQueries), new Reporter(code, findings));
        if (toleratedAtStartup) {
            findings.replaceAll(finding -> isShardStarting(finding, facts) ? finding.asNote() : finding);
        }
        return ManagedService.isDetected(facts) ? ManagedService.adaptFindings(findings) : findings;
    }

    private static boolean isShardStarting(Finding finding, ObservedFacts facts) {
        return facts.shards().stream()
                .filter(shard -> shard.name().equals(finding.shard()))
                .flatMap(ShardServers::all)
                .anyMatch(Server::hasJustStarted);
    }

    record Reporter(String code, List<Finding> findings) {

        void note(Location where, Message problem, Message risk, Message fix) {
            add(Severity.NOTE, where, problem, risk, FixText.of(fix));
        }

        void note(Location where, Message problem, Message risk, FixText fix) {
            add(Severity.NOTE, where, problem, risk, fix);
        }

        void warn(Location where, Message problem, Message risk, Message fix) {
            add(Severity.WARN, where, problem, risk, FixText.of(fix));
        }

        void warn(Location where, Message problem, Message risk, FixText fix) {
            add(Severity.WARN, where, problem, risk, fix);
        }

        void error(Location where, Message problem, Message risk, Message fix) {
            add(Severity.ERROR, where, problem, risk, FixText.of(fix));
        }

        void error(Location where, Message problem, Message risk, FixText fix) {
            add(Severity.ERROR, where, problem, risk, fix);
        }

        void add(Severity severity, Location where, Message problem, Message risk, FixText fix) {
            Finding.Text text = new Finding.Text(where.label(), problem, risk, fix.toMessage());
            findings.add(Finding.of(code, severity, where.shard(), where.server(), text));
        }
    }
}
