package dev.lockstep.readthrough.internal.follow.plan;

import dev.lockstep.readthrough.FollowRule;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.LoadVerifier;
import dev.lockstep.readthrough.internal.cache.store.ParentToken;
import dev.lockstep.readthrough.internal.follow.rule.RowNamer.KeyMatch;
import dev.lockstep.readthrough.internal.follow.sql.Query;
import dev.lockstep.readthrough.internal.follow.sql.QueryCache;
import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
import dev.lockstep.readthrough.internal.follow.sql.StatementLog.Execution;
import dev.lockstep.readthrough.internal.follow.tokens.FollowedCache;
import dev.lockstep.readthrough.internal.follow.tokens.FollowerTokens;
import dev.lockstep.readthrough.internal.follow.tokens.FollowerTokens.Entry;
import dev.lockstep.readthrough.internal.follow.tokens.FollowerTokens.KeyRule;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies the hand-written rules of one cache against the statements of its loads.
 *
 * <p>The caller <em>presumes</em> which rules name the rows of a key. As long as a method's loads agree, or are not observed, its entries
 * have no label. Once a load differs, the method has a <em>correction</em>. Its entries are then labeled with the indexes of the rules that
 * their own loads confirm, such as {@code r,0,2}, and depend on all rows of the other tables.
 */
final class RulePlanner implements Planner {

    private static final Logger log = LoggerFactory.getLogger("dev.lockstep.readthrough.CachedDatabase");

    private static final String LABEL_PREFIX = "r";
    private static final int MAX_WARNINGS = 1_000;

    /**
     * What a method's statements have shown, once that differed from the presumed rules.
     *
     * @param ruleIndexes the rules of its latest entry
     * @param isContradicted whether an entry with the presumed rules could be stale
     */
    private record Correction(Set<Integer> ruleIndexes, boolean isContradicted) {}

    private final FollowedCache followed;
    private final QueryCache queries;
    private final Map<String, Correction> correctionsByMethod = new ConcurrentHashMap<>();
    private final Set<List<String>> warned = ConcurrentHashMap.newKeySet();

    RulePlanner(FollowedCache followed, QueryCache queries) {
        this.followed = followed;
        this.queries = queries;
    }

    @Override
    public Keyspace keyspaceFor(Entry entry, Call call, @Nullable List<FollowRule> presumedRules) {
        Verifier verifier = new Verifier(
                (FollowerTokens) followed.tokens(),
                entry,
                call.method(),
                presumedRules,
                correctionsByMethod.get(call.method()));
        return verifier.correction == null ? verifier.unlabeled() : verifier.labeled(verifier.correction.ruleIndexes);
    }

    @Override
    public Map<String, String> describe() {
        Map<String, String> descriptions = new TreeMap<>();
        correctionsByMethod.forEach((method, correction) -> {
            List<String> parts = new ArrayList<>();
            for (List<KeyRule> table : ((FollowerTokens) followed.tokens()).keyRulesByTable()) {
                List<String> applied = table.stream()
                        .filter(rule -> correction.ruleIndexes.contains(rule.index()))
                        .map(KeyRule::text)
                        .toList();
                parts.addAll(
                        applied.isEmpty()
                                ? List.of("any change to " + table.get(0).rule().qualifiedTable())
                                : applied);
            }
            descriptions.put(method, "based on its SQL statements, follows " + String.join(" and ", parts));
        });
        return descriptions;
    }

    /** The verification of one read. */
    private final class Verifier implements LoadVerifier {
        private final FollowerTokens tokens;
        private final Entry entry;
        private final String method;
        private final @Nullable List<FollowRule> presumedRules;

        /** Its generation policy applies to labeled entries too, since a read may find either kind. */
        private final Keyspace presumedKeyspace;

        /** As of the prediction. */
        private final @Nullable Correction correction;

        Verifier(
                FollowerTokens tokens,
                Entry entry,
                String method,
                @Nullable List<FollowRule> presumedRules,
                @Nullable Correction correction) {
            this.tokens = tokens;
            this.entry = entry;
            this.method = method;
            this.presumedRules = presumedRules;
            this.correction = correction;
            presumedKeyspace = tokens.keyspaceFor(entry, presumedRules);
        }

        Keyspace unlabeled() {
            return presumedKeyspace.withVerifier(this);
        }

        Keyspace labeled(Set<Integer> ruleIndexes) {
            String label = ruleIndexes.stream()
                    .sorted()
                    .map(index -> "," + index)
                    .collect(Collectors.joining("", LABEL_PREFIX, ""));
            return entry.keyspace()
                    .withLabeledTokens(tokensOf(ruleIndexes), presumedKeyspace.generationPolicy(), label, this);
        }

        private List<ParentToken> tokensOf(Set<Integer> ruleIndexes) {
            return tokens.tokensOf(entry, rule -> ruleIndexes.contains(rule.index()));
        }

        @Override
        public @Nullable Keyspace keyspaceOfStored(@Nullable String label) {
            if (label == null) {
                return correction != null && correction.isContradicted ? null : unlabeled();
            }
            if (!label.matches(LABEL_PREFIX + "(,[0-9]{1,9})*+")) {
                return null;
            }
            Set<Integer> ruleIndexes = new HashSet<>();
            List<String> parts = List.of(label.split(",", -1));
            parts.subList(1, parts.size()).forEach(index -> ruleIndexes.add(Integer.valueOf(index)));
            correct(ruleIndexes, /* isContradicted= */ false);
            return labeled(ruleIndexes);
        }

        private void correct(Set<Integer> ruleIndexes, boolean isContradicted) {
            if (correctionsByMethod.size() < MAX_METHODS || correctionsByMethod.containsKey(method)) {
                correctionsByMethod.merge(
                        method,
                        new Correction(ruleIndexes, isContradicted),
                        (before, now) -> new Correction(ruleIndexes, before.isContradicted || isContradicted));
            }
        }

        @Override
        public List<ParentToken> fallbackTokens() {
            return correction == null ? List.of() : tokensOf(Set.of());
        }

        @Override
        public StatementLog newLog() {
            return new StatementLog(queries, any -> false);
        }

        @Override
        public @Nullable Keyspace verify(StatementLog statements, Predicate<ParentToken> isFetched) {
            // Only statements that are known in full can confirm a rule, but any can contradict one.
            boolean isComplete = checkTables(statements.executions())
                    && statements.incompleteReason() == null
                    && !statements.isOfBatch();
            // A batch reads the rows of its other keys too.
            List<Execution> executions = statements.isOfBatch() ? List.of() : statements.executions();
            Set<Integer> presumed = new HashSet<>();
            Set<Integer> verified = new TreeSet<>();
            boolean isContradicted = false;
            for (List<KeyRule> table : tokens.keyRulesByTable()) {
                // Keep the presumed rules unless they are contradicted. Without any, take those that are confirmed.
                List<KeyRule> fitting = table.stream().filter(this::fitsKey).toList();
                List<KeyRule> assumed = fitting.stream()
                        .filter(rule -> FollowerTokens.applies(rule, presumedRules))
                        .toList();
                List<KeyRule> chosen = assumed;
                if (!assumed.isEmpty() && matchOf(assumed, table.get(0), executions) == KeyMatch.CONTRADICTS) {
                    chosen = List.of();
                    isContradicted = true;
                    warn(
                            assumed.get(0).text(),
                            "reads rows not covered by the follow rule "
                                    + assumed.get(0).text()
                                    + ". Any change to the rule's table therefore evicts all values that this query"
                                    + " loaded, which lowers the hit rate. Use follow=auto, or filter the query by the"
                                    + " rule's columns");
                }
                if (chosen.isEmpty() && isComplete && matchOf(fitting, table.get(0), executions) == KeyMatch.CONFIRMS) {
                    chosen = fitting;
                }
                assumed.forEach(rule -> presumed.add(rule.index()));
                chosen.forEach(rule -> verified.add(rule.index()));
            }
            if (correction == null) {
                if (!verified.equals(presumed)) {
                    correct(verified, isContradicted);
                }
                return isContradicted ? null : unlabeled();
            }
            // Once a method was contradicted, an incomplete load depends on whole tables, which the empty set means.
            Set<Integer> safe = isComplete || !correction.isContradicted ? verified : Set.of();
            correct(safe, isContradicted);
            return labeled(tokensOf(safe).stream().allMatch(isFetched) ? safe : Set.of());
        }

        private boolean fitsKey(KeyRule rule) {
            List<String> names = rule.namer().namesOfKey(entry.prefix(), entry.columnValues());
            return names != null && !names.isEmpty();
        }

        /** Warns of tables without a rule. Returns whether the statements show all that the load has read of the rules' tables. */
        private boolean checkTables(List<Execution> executions) {
            boolean isComplete = !executions.isEmpty();
            for (Execution execution : executions) {
                isComplete &= execution.query().problem() == null;
                for (Query.TableRead read : execution.query().reads()) {
                    if (followed.rules.stream().noneMatch(rule -> rule.namesTable(read.table()))) {
                        isComplete = false; // it may be a view
                        warn(
                                read.table(),
                                "reads " + read.table()
                                        + ", which no follow rule covers. Changes to that table may leave stale values"
                                        + " in the cache. Add the rule "
                                        + read.table() + "(*), or use follow=auto");
                    }
                }
            }
            return isComplete;
        }

        /** How far each read of a table agrees with one of these rules; unknown if there is no read. */
        private KeyMatch matchOf(List<KeyRule> rules, KeyRule ofTable, List<Execution> executions) {
            List<KeyMatch> byRead = new ArrayList<>();
            for (Execution execution : executions) {
                for (Query.TableRead read : execution.query().reads()) {
                    if (ofTable.rule().namesTable(read.table())) {
                        byRead.add(rules.stream()
                                .map(rule -> rule.namer()
                                        .compare(
                                                entry.columnValues(), column -> comparisonsOf(column, read, execution)))
                                .max(Comparator.naturalOrder())
                                .orElse(KeyMatch.CONTRADICTS));
                    }
                }
            }
            return byRead.stream().min(Comparator.naturalOrder()).orElse(KeyMatch.UNKNOWN);
        }

        private static List<List<Object>> comparisonsOf(String column, Query.TableRead read, Execution execution) {
            return read.allFilters().stream()
                    .filter(filter -> filter.column().equalsIgnoreCase(column))
                    .map(filter -> Objects.requireNonNullElse(execution.valuesOf(filter), List.of()))
                    .toList();
        }

        private void warn(String subject, String text) {
            if (warned.size() < MAX_WARNINGS && warned.add(List.of(method, subject))) {
                log.warn(
                        "{} of the cache '{}' {}",
                        method.isEmpty() ? "The loader" : "The method " + method,
                        followed.name(),
                        text);
            }
        }
    }
}
