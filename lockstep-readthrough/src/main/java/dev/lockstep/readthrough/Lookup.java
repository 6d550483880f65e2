package dev.lockstep.readthrough;

import dev.lockstep.readthrough.internal.cache.format.Payload;
import dev.lockstep.readthrough.internal.cache.read.LookupResult;
import dev.lockstep.readthrough.internal.cache.read.LookupResult.Claim;
import dev.lockstep.readthrough.internal.cache.read.LookupResult.Hit;
import dev.lockstep.readthrough.internal.cache.read.LookupResult.Miss;
import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
import java.sql.Connection;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The result of looking up a key, for a caller that loads missing values itself.
 *
 * <pre>{@code
 * try (Lookup<Product> lookup = products.lookUp(17)) {
 *     if (lookup.isFound()) {
 *         return lookup.value();
 *     }
 *     Product loaded = load(17);
 *     lookup.fill(loaded);
 *     return loaded;
 * }
 * }</pre>
 *
 * <p>Other callers that look up the same key meanwhile wait until this is filled or closed, for as long as the cache's
 * {@link CacheSpec#waitForOthers} says. One thread uses it at a time.
 *
 * @param <V> value type
 */
public final class Lookup<V> implements AutoCloseable {

    private final LookupResult<V> result;

    /** The claim of a miss, until it is filled or closed. */
    private @Nullable Claim claim;

    Lookup(LookupResult<V> result) {
        this.result = result;
        claim = result instanceof Miss<V> miss ? miss.claim() : null;
    }

    /** Whether the cache knows the value, or that there is none. */
    public boolean isFound() {
        return result instanceof Hit<V>;
    }

    /** The value that was found; null if the key has none. */
    public @Nullable V value() {
        return result instanceof Hit<V> hit ? hit.value() : null;
    }

    /** Whether the cache would accept a value that is loaded now. If not, the caller still loads it, but it is not kept. */
    public boolean mayFill() {
        Claim currentClaim = claim;
        return currentClaim != null && currentClaim.isHeld();
    }

    /** Whether the cache follows the log, and would keep a value that is loaded now. The load should then {@link #observe}. */
    public boolean isVerified() {
        return statements() != null;
    }

    /**
     * Returns a view of the connection for the load. With {@code follow("auto")}, the value then follows what its statements read. Without
     * any observed statement, it lives at most the bound. With rules, the statements are checked against them. For other caches this returns
     * the connection itself.
     */
    public Connection observe(Connection connection) {
        StatementLog statements = statements();
        return statements == null ? connection : statements.observe(connection);
    }

    /**
     * Declares that the load has read more than was {@linkplain #observe observed}. With {@code follow("auto")}, the value then lives at
     * most the bound.
     *
     * @param reason for the warning and the plan; completes the sentence "A load …"
     */
    public void markUnobserved(String reason) {
        StatementLog statements = statements();
        if (statements != null) {
            statements.markIncomplete(reason);
        }
    }

    private @Nullable StatementLog statements() {
        Claim currentClaim = claim;
        return currentClaim == null ? null : currentClaim.statements();
    }

    /**
     * Caches a loaded value, unless a writer has changed the key since the lookup. Does not wait for Redis.
     *
     * @param loaded committed data from a load that began after the lookup; null if the key has no value
     */
    public void fill(@Nullable V loaded) {
        fill(loaded, Long.MAX_VALUE);
    }

    /**
     * As {@link #fill(Object)}, for a value that must expire sooner than the cache's {@link CacheSpec} says.
     *
     * @param maxExpiry below a millisecond, the value is not kept
     */
    public void fill(@Nullable V loaded, Duration maxExpiry) {
        fill(loaded, Math.max(0, TimeUnit.MILLISECONDS.convert(maxExpiry)));
    }

    private void fill(@Nullable V loaded, long maxTtlMillis) {
        Claim currentClaim = claim;
        if (currentClaim != null && result instanceof Miss<V> miss) {
            String payload = Payload.encode(loaded, miss.codec());
            claim = null;
            currentClaim.fill(payload, maxTtlMillis);
        }
    }

    /** Gives back the right to fill the key if it was not used, so that others may do so. */
    @Override
    public void close() {
        Claim currentClaim = claim;
        claim = null;
        if (currentClaim != null) {
            currentClaim.close();
        }
    }
}
