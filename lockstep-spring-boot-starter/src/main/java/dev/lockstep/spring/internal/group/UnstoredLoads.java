package dev.lockstep.spring.internal.group;

import java.util.Arrays;
import java.util.Comparator;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the user if most recent loads of a cache were not stored because of how the application runs them. Loads that had no right to fill
 * their key, as in an outage, do not count. Thread-safe.
 */
public final class UnstoredLoads {

    private static final Logger log = LoggerFactory.getLogger(UnstoredLoads.class);

    private static final int WINDOW = 20;

    /** Why a loaded value was not stored. In the texts, {@code %s} stands for the prefix of the cache's properties. */
    public enum Reason {
        TRANSACTION(
                "they ran in a transaction that may have written, had an older snapshot, was READ UNCOMMITTED, or rolled back."
                        + " Call the method before the transaction begins, or add @Transactional(propagation = REQUIRES_NEW) to it"),
        OLD_ENTITY(
                "they may have used a JPA entity that the request or transaction had loaded before. Pass IDs instead of entities,"
                        + " and select the values that the method returns, as in \"select p.price from Product p\" or by a DTO projection"),
        OTHER_DATABASE(
                "they used another database than the cache's. If its rows are there, name that DataSource in %s.data-source"),
        UNOBSERVED(
                "Lockstep could not check their queries. Query the cache's DataSource and its default schema on the calling thread,"
                        + " by JdbcTemplate, JPA, MyBatis or in a @Transactional method"),
        REPLICA("a replica or a former primary may have answered them. Route the method to the primary"),
        NESTED_CACHE(
                "they called a method that both reads and changes another cache, and may have returned an old value."
                        + " Move its @Cacheable to a method of its own");

        private final String text;

        Reason(String text) {
            this.text = text;
        }
    }

    private final String cache;
    private final String propertyPrefix;
    /** A ring of the latest outcomes; null for a load that was stored. */
    private final @Nullable Reason[] outcomes = new Reason[WINDOW];

    private int next;
    private boolean warned;

    public UnstoredLoads(String cache, String propertyPrefix) {
        this.cache = cache;
        this.propertyPrefix = propertyPrefix;
    }

    /** @param reason null if the value was stored */
    public synchronized void record(@Nullable Reason reason) {
        outcomes[next] = reason;
        next = (next + 1) % WINDOW;
        String description = reason == null || warned ? null : describe();
        if (description != null) {
            warned = true;
            log.warn("The cache {} gets few hits: {}", cache, description);
        }
    }

    /** The most frequent reason and its remedy; null unless most recent loads were not stored. */
    public synchronized @Nullable String describe() {
        long unstored = Arrays.stream(outcomes).filter(Objects::nonNull).count();
        if (unstored <= WINDOW / 2) {
            return null;
        }
        Reason usual = Arrays.stream(Reason.values())
                .max(Comparator.comparingLong(
                        reason -> Arrays.stream(outcomes).filter(reason::equals).count()))
                .orElseThrow();
        return "most of its recent loads were not stored, since " + usual.text.formatted(propertyPrefix);
    }
}
