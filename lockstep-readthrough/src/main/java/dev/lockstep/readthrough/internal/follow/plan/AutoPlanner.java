package dev.lockstep.readthrough.internal.follow.plan;

import dev.lockstep.readthrough.FollowRule;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.protocol.GenerationPolicy;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.LoadVerifier;
import dev.lockstep.readthrough.internal.cache.store.ParentToken;
import dev.lockstep.readthrough.internal.follow.catalog.FollowedSchema;
import dev.lockstep.readthrough.internal.follow.plan.LoadReads.Read;
import dev.lockstep.readthrough.internal.follow.plan.Plan.Term;
import dev.lockstep.readthrough.internal.follow.sql.QueryCache;
import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
import dev.lockstep.readthrough.internal.follow.tokens.Dependency;
import dev.lockstep.readthrough.internal.follow.tokens.FollowedCache;
import dev.lockstep.readthrough.internal.follow.tokens.FollowerTokens;
import dev.lockstep.readthrough.internal.follow.tokens.TableTokens;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Predicts and verifies the dependencies of one cache with {@code follow=auto}. Each method has a {@link Plan}, which learns from its own
 * loads, and from the labels of the entries that other processes have stored. Thread-safe.
 *
 * <p>An entry carries only the tokens that its own load needed. So a rare branch of a method costs its other values no hits, and processes
 * with different plans accept each other's entries.
 */
final class AutoPlanner implements Planner {

    private static final Logger log = LoggerFactory.getLogger("dev.lockstep.readthrough.CachedDatabase");

    /** A plan only gains terms, so the next load replaces one that is this old. */
    private static final long PLAN_LIFETIME_NANOS = TimeUnit.HOURS.toNanos(1);

    private static final int MAX_WARNINGS = 200;

    private final String cacheName;
    private final FollowedCache followed;
    private final QueryCache queries;
    private final GenerationPolicy generationPolicy;
    private final GenerationPolicy rowPolicy;
    private final LongSupplier nanoClock;
    private final Map<String, MethodState> statesByMethod = new ConcurrentHashMap<>();
    /** Pairs of a method and a problem. */
    private final Set<List<String>> warned = ConcurrentHashMap.newKeySet();

    AutoPlanner(
            String cacheName,
            FollowedCache followed,
            CacheConfig<?> config,
            QueryCache queries,
            LongSupplier nanoClock) {
        this.queries = queries;
        this.cacheName = cacheName;
        this.followed = followed;
        this.nanoClock = nanoClock;
        generationPolicy = GenerationPolicy.forExpiry(config.expiryMillis());
        rowPolicy = new GenerationPolicy("", config.maxLoadMillis());
    }

    /** Prefers the method, since Spring's caches of one pattern share a name here, which would tell users nothing. */
    private String subjectOf(String method) {
        return method.isEmpty() ? "cache '" + cacheName + "'" : "cached method " + method;
    }

    /** What is known about a method under one schema. */
    private final class MethodState {
        final String method;
        final TableTokens tokens;
        final int argumentCount;
        volatile Plan plan = Plan.EMPTY;
        volatile @Nullable String problem;
        private long createdAtNanos = nanoClock.getAsLong();
        private int loggedTermCount;

        MethodState(String method, TableTokens tokens, int argumentCount) {
            this.method = method;
            this.tokens = tokens;
            this.argumentCount = argumentCount;
        }

        void learn(Collection<Term> terms) {
            if (!plan.terms().containsAll(terms)) {
                widen(terms);
            }
        }

        private synchronized void widen(Collection<Term> terms) {
            plan = plan.with(terms);
        }

        synchronized void onLoad(Collection<Term> terms, @Nullable String loadProblem) {
            long nowNanos = nanoClock.getAsLong();
            if (nowNanos - createdAtNanos > PLAN_LIFETIME_NANOS) {
                createdAtNanos = nowNanos;
                plan = Plan.EMPTY;
                problem = null;
            }
            problem = loadProblem == null ? problem : loadProblem;
            widen(terms);
            if (problem == null) {
                // No load here had a problem. The term may be from an entry whose table was not yet followed.
                plan = plan.without(Term.of(Dependency.BOUND));
            }
            if (plan.terms().size() > loggedTermCount) {
                loggedTermCount = plan.terms().size();
                log.info("With follow=auto, the {} {}", subjectOf(method), describe());
            }
        }

        String describe() {
            String tables = plan.describe(argumentCount, tokens);
            String bounded = "uses a short TTL"
                    + (problem == null
                            ? " because another process could not determine which tables the loader reads"
                            : " because the" + " loader " + problem);
            if (!plan.terms().contains(Term.of(Dependency.BOUND))) {
                return "follows " + tables;
            }
            return tables.isEmpty() ? bounded : "follows " + tables + ", and also " + bounded;
        }
    }

    @Override
    public Keyspace keyspaceFor(FollowerTokens.Entry entry, Call call, @Nullable List<FollowRule> presumedRules) {
        String method = call.method();
        List<@Nullable Object> inputs = new ArrayList<>(call.arguments());
        inputs.add(entry.key());
        TableTokens tokens = (TableTokens) followed.tokens();
        String name = statesByMethod.containsKey(method) || statesByMethod.size() < MAX_METHODS ? method : "";
        MethodState state = statesByMethod.get(name);
        if (state == null || state.tokens != tokens) {
            state = new MethodState(name, tokens, call.arguments().size());
            statesByMethod.put(name, state);
        }
        Verifier verifier = new Verifier(entry.keyspace(), state, inputs);
        return Objects.requireNonNull(verifier.keyspaceOf(state.plan.predict(inputs, tokens)));
    }

    @Override
    public Map<String, String> describe() {
        Map<String, String> descriptions = new TreeMap<>();
        statesByMethod.forEach((method, state) -> {
            if (!state.plan.terms().isEmpty()) {
                descriptions.put(method, state.describe());
            }
        });
        return descriptions;
    }

    /** The verification of one read. */
    private final class Verifier implements LoadVerifier {
        private final Keyspace keyspace;
        private final String method;
        private final MethodState state;
        private final TableTokens tokens;
        private final List<?> inputs;

        Verifier(Keyspace keyspace, MethodState state, List<?> inputs) {
            this.keyspace = keyspace;
            method = state.method;
            this.state = state;
            this.inputs = inputs;
            tokens = state.tokens;
        }

        @Nullable
        Keyspace keyspaceOf(Collection<String> dependencies) {
            List<ParentToken> all = tokens.tokensOf(dependencies, rowPolicy);
            return all == null
                    ? null
                    : keyspace.withLabeledTokens(all, generationPolicy, String.join(",", dependencies), this);
        }

        @Override
        public @Nullable Keyspace keyspaceOfStored(@Nullable String label) {
            if (label == null) {
                return null;
            }
            List<String> dependencies = List.of(label.split(",", -1));
            Keyspace stored = keyspaceOf(dependencies);
            if (stored != null) {
                state.learn(termsOf(dependencies));
            }
            return stored;
        }

        /** The terms that explain a stored entry's dependencies. Omits rows whose values this call lacks, as of another method's entry. */
        private List<Term> termsOf(List<String> dependencies) {
            List<Term> terms = new ArrayList<>();
            Map<String, Set<String>> rowsByColumn = new LinkedHashMap<>();
            NavigableSet<String> predicted = state.plan.predict(inputs, tokens);
            for (String dependency : dependencies) {
                String column = Dependency.columnOf(dependency);
                if (column != null) {
                    rowsByColumn.computeIfAbsent(column, any -> new HashSet<>()).add(dependency);
                } else if (!dependency.equals(Dependency.ANY_TABLE)) {
                    terms.add(Term.of(dependency));
                }
            }
            rowsByColumn.values().removeIf(predicted::containsAll);
            rowsByColumn.forEach((column, rows) -> {
                Term list = Plan.findTerm(column, rows, inputs, tokens);
                if (list == null) {
                    rows.forEach(row -> terms.add(Plan.findTerm(column, Set.of(row), inputs, tokens)));
                } else {
                    terms.add(list);
                }
            });
            terms.removeIf(Objects::isNull);
            return terms;
        }

        @Override
        public List<ParentToken> fallbackTokens() {
            return tokens.fallbackTokens();
        }

        @Override
        public StatementLog newLog() {
            return new StatementLog(queries, tokens.schema()::needsSearchPath);
        }

        @Override
        public Keyspace verify(StatementLog statements, Predicate<ParentToken> isFetched) {
            Predicate<Collection<String>> isCovered =
                    dependencies -> Objects.requireNonNull(tokens.tokensOf(dependencies, rowPolicy)).stream()
                            .allMatch(isFetched);
            LoadReads load = new LoadReads(statements, tokens);
            Map<Read, Term> termsByRead = new LinkedHashMap<>();
            load.reads().forEach(read -> termsByRead.put(read, termFor(read)));
            // What the plan learns. A term for rows is needless beside one for their whole table.
            Set<Term> terms = new HashSet<>(termsByRead.values());
            terms.removeIf(
                    term -> term.input() >= 0 && termsByRead.containsValue(Term.of(Dependency.tableOf(term.name()))));

            // What this entry depends on: for each read, the narrowest choice whose tokens precede the load.
            NavigableSet<String> dependencies = new TreeSet<>();
            for (Read read : load.reads()) {
                List<Collection<String>> choices = new ArrayList<>(read.lookups());
                choices.add(List.of(read.table()));
                dependencies.addAll(
                        choices.stream().filter(isCovered).findFirst().orElse(List.of(Dependency.ANY_TABLE)));
            }
            Set<String> chosen = Set.copyOf(dependencies);
            dependencies.removeIf(
                    rows -> Dependency.columnOf(rows) != null && chosen.contains(Dependency.tableOf(rows)));

            String problem = load.problems().isEmpty() ? null : join(load.problems());
            if (problem != null) {
                dependencies.add(Dependency.BOUND);
                terms.add(Term.of(Dependency.BOUND));
                warn(load.problems());
            }
            state.onLoad(terms, problem);
            return Objects.requireNonNull(keyspaceOf(dependencies));
        }

        /** Prefers a term of the plan, since an argument may equal a column's value by chance. */
        private Term termFor(Read read) {
            for (NavigableSet<String> rows : read.lookups()) {
                Term term = state.plan.terms().stream()
                        .filter(known -> known.input() >= 0
                                && new Plan(Set.of(known))
                                        .predict(inputs, tokens)
                                        .equals(rows))
                        .min(Comparator.comparingInt(Term::input))
                        .orElseGet(() -> Plan.findTerm(
                                Objects.requireNonNull(Dependency.columnOf(rows.first())), rows, inputs, tokens));
                if (term != null) {
                    return term;
                }
            }
            return Term.of(read.table());
        }

        private void warn(Collection<String> problems) {
            if (tokens.schema() == FollowedSchema.UNKNOWN || warned.size() >= MAX_WARNINGS) {
                return;
            }
            List<String> unreported = problems.stream()
                    .filter(problem -> warned.add(List.of(method, problem)))
                    .toList();
            if (!unreported.isEmpty()) {
                log.warn(
                        "The {} falls back to a short TTL instead of invalidation, because its loader {}",
                        subjectOf(method),
                        join(unreported));
            }
        }
    }

    /** A problem may end with SQL to paste. */
    private static String join(Collection<String> problems) {
        return problems.stream().reduce(AutoPlanner::append).orElseThrow();
    }

    /** Adds a problem as a new sentence, without repeating advice that the text already gives. */
    private static String append(String text, String problem) {
        return text + (text.matches("(?s).*[.;]\\s*") ? "" : ".") + " The loader also "
                + (text.contains(LoadReads.SEE_RULES) ? problem.replace(LoadReads.SEE_RULES, "") : problem);
    }
}
