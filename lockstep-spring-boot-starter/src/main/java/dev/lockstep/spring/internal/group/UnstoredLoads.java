package dev.lockstep.spring.internal.group;

import dev.lockstep.spring.internal.BeanMethod;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the user if most recent loads of one of a group's caches were not stored because of how the application runs them. Loads that had no right to fill
 * their key, as in an outage, do not count. Thread-safe.
 */
public final class UnstoredLoads {

    private static final Logger log = LoggerFactory.getLogger(UnstoredLoads.class);

    private static final int WINDOW = 20;

    /** A pattern may cover a cache for each tenant. */
    private static final int MAX_CACHES = 100;

    /** Why a loaded value was not stored. In the texts, {@code %s} stands for the prefix of the cache's properties. */
    public enum Reason {
        TRANSACTION(
                "they were read in a transaction that may have written, had an older snapshot, was READ UNCOMMITTED,"
                        + " or rolled back. Call the method before the transaction begins. Alternatively, use"
                        + " @Transactional(propagation = REQUIRES_NEW); to avoid a deadlock, the pool then needs two"
                        + " more connections than there are concurrent transactions"),
        OLD_ENTITY(
                "they may come from a JPA entity that the request or transaction had loaded before. Pass IDs instead"
                        + " of entities,"
                        + " and select the values that the method returns, as in \"select p.price from Product p\" or by a DTO projection"),
        OTHER_DATABASE("they were read from a different database than the cache's. If the cached rows are in that"
                + " database, set that DataSource"
                + " in %s.data-source"),
        UNOBSERVED("Lockstep could not observe the queries that loaded them. Query the cache's DataSource and its"
                + " default schema"
                + " on the calling thread, using JdbcTemplate, JPA, MyBatis or in a @Transactional method"),
        REPLICA("a replica or a former primary may have served them. Route the method to the primary"),
        NESTED_CACHE(
                "they depend on a hit in another cache, which may be stale. If that cache holds database rows, make it"
                        + " a database cache too. Otherwise move its method to a bean that does not depend on the"
                        + " DataSource");

        private final String text;

        Reason(String text) {
            this.text = text;
        }
    }

    private record Outcome(Reason reason, @Nullable BeanMethod method) {}

    private final String propertyPrefix;
    private final Map<String, RecentLoads> byCache = new ConcurrentHashMap<>();

    UnstoredLoads(String propertyPrefix) {
        this.propertyPrefix = propertyPrefix;
    }

    /**
     * @param method null if the application uses the cache directly
     * @param reason null if the value was stored
     */
    public void record(String cache, @Nullable BeanMethod method, @Nullable Reason reason) {
        RecentLoads recent = reason == null || byCache.size() >= MAX_CACHES
                ? byCache.get(cache)
                : byCache.computeIfAbsent(cache, RecentLoads::new);
        if (recent != null) {
            recent.add(reason == null ? null : new Outcome(reason, method));
        }
    }

    /** The reason and its remedy, by the name of each cache that has not stored most of its recent loads. */
    public Map<String, String> describe() {
        Map<String, String> descriptions = new TreeMap<>();
        byCache.forEach((cache, recent) -> recent.describe().ifPresent(text -> descriptions.put(cache, text)));
        return descriptions;
    }

    private final class RecentLoads {

        private final String cache;
        /** A ring; null for a load that was stored. */
        private final @Nullable Outcome[] outcomes = new Outcome[WINDOW];

        private int next;
        private boolean noted;
        private boolean warned;

        RecentLoads(String cache) {
            this.cache = cache;
        }

        synchronized void add(@Nullable Outcome outcome) {
            outcomes[next] = outcome;
            next = (next + 1) % WINDOW;
            if (outcome == null || warned) {
                return;
            }
            if (!noted) {
                noted = true;
                log.info("The cache {} does not store some loaded values{}", cache, explain(outcome));
            }
            describe().ifPresent(text -> {
                warned = true;
                log.warn("The cache {} has a low hit rate: {}", cache, text);
            });
        }

        synchronized Optional<String> describe() {
            List<Outcome> unstored =
                    Arrays.stream(outcomes).filter(Objects::nonNull).toList();
            return unstored.stream()
                    .filter(any -> unstored.size() > WINDOW / 2)
                    .max(Comparator.comparingInt(outcome -> Collections.frequency(unstored, outcome)))
                    .map(usual -> "most recently loaded values were not stored" + explain(usual));
        }

        private String explain(Outcome outcome) {
            BeanMethod method = outcome.method();
            String where = method == null
                    ? ""
                    : " (" + method.method().getDeclaringClass().getSimpleName() + "."
                            + method.method().getName() + ")";
            return where + ", since " + outcome.reason().text.formatted(propertyPrefix);
        }
    }
}
