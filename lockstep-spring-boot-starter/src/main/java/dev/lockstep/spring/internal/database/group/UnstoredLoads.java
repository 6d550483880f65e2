package dev.lockstep.spring.internal.database.group;

import dev.lockstep.spring.internal.cache.common.BeanMethod;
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
 * Explains a low hit rate that the application causes. It keeps the outcomes of each cache's last {@link #WINDOW} loads, and warns if more
 * than half were not stored. Loads that had no claim anyway, as in an outage, do not count. Thread-safe.
 */
public final class UnstoredLoads {

    private static final Logger log = LoggerFactory.getLogger(UnstoredLoads.class);

    private static final int WINDOW = 20;

    /** Bounds the memory, since a pattern may cover a cache for each tenant. */
    private static final int MAX_CACHES = 100;

    /** Why a loaded value was not stored. In the texts, {@code %s} stands for the prefix of the cache's properties. */
    public enum Reason {
        TRANSACTION("they were read in a transaction that may have seen uncommitted or outdated rows (for example,"
                + " its own writes or an older snapshot). Call the cached method before the transaction begins, or"
                + " annotate it with @Transactional(propagation = REQUIRES_NEW). To avoid deadlock, the latter"
                + " needs one pooled connection per concurrent transaction, plus 2"),
        OLD_ENTITY("they may come from a JPA entity that the request or transaction had already loaded. Pass IDs"
                + " instead of entities, and query the method's return values directly, using a DTO projection or"
                + " a query such as \"select p.price from Product p\""),
        OTHER_DATABASE("they were read from a different database than the one configured for the cache. If that is"
                + " intended, set %s.data-source to the DataSource that the method queries"),
        UNOBSERVED("Lockstep could not observe the queries that loaded them. Run the queries on the calling thread,"
                + " against the cache's DataSource and its default schema. Use JdbcTemplate, JPA, MyBatis or a"
                + " @Transactional method"),
        REPLICA("they may have been read from a database replica or a former primary. Route the method's queries to"
                + " the primary"),
        NESTED_CACHE("they were computed from a value in another cache, which may be stale. If the other cache holds"
                + " database rows, set lockstep.cache.NAME.database for it too. If not, move its @Cacheable method"
                + " to a bean that does not depend on the DataSource");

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

    /** Records a load; a null reason means that its value was stored. A cache is tracked from its first unstored load on. */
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
        private boolean loggedFirstUnstored;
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
            if (!loggedFirstUnstored) {
                loggedFirstUnstored = true;
                log.info("The cache '{}' does not store some loaded values{}", cache, explain(outcome));
            }
            describe().ifPresent(text -> {
                warned = true;
                log.warn("The cache '{}' has a low hit rate: {}", cache, text);
            });
        }

        synchronized Optional<String> describe() {
            List<Outcome> unstored =
                    Arrays.stream(outcomes).filter(Objects::nonNull).toList();
            if (unstored.size() <= WINDOW / 2) {
                return Optional.empty();
            }
            return unstored.stream()
                    .max(Comparator.comparingInt(outcome -> Collections.frequency(unstored, outcome)))
                    .map(mostFrequent -> "most of the recently loaded values were not stored" + explain(mostFrequent));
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
