package dev.lockstep.readthrough.internal.follow;

import dev.lockstep.readthrough.FollowStatus;
import dev.lockstep.readthrough.internal.format.Digest;
import dev.lockstep.readthrough.internal.log.ClearCause;
import dev.lockstep.readthrough.internal.log.KeyKind;
import dev.lockstep.readthrough.internal.log.Rule;
import dev.lockstep.readthrough.internal.redis.Keyspace;
import dev.lockstep.readthrough.internal.redis.RedisKey;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import dev.lockstep.readthrough.internal.support.Warnings;
import java.math.BigInteger;
import java.time.Duration;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The rules and status of a cache that is invalidated from the database's change log. Thread-safe.
 *
 * <p>A <em>follower</em> reads the log and deletes the keys of changed rows. Each heartbeat that it reads back from the log is a
 * <em>proof</em> that it has missed nothing. Without a proof within the staleness <em>bound</em>, all cached values expire.
 */
public final class FollowedCache {

    private static final Logger log = LoggerFactory.getLogger("dev.lockstep.readthrough.CachedDatabase");
    private static final int DIGEST_LENGTH = 8;
    private static final long REDIS_ERROR_RETENTION_NANOS = TimeUnit.SECONDS.toNanos(10);

    final Keyspace keyspace;
    /** The tables that the cache depends on, each as {@code table(keyColumn)}, or as {@code table(*)} if any change clears the cache. */
    final List<Rule> rules;
    /** The same in all processes with these rules, this bound and this namespace. */
    final String configDigest;

    final LongAdder deletedKeys = new LongAdder();

    private final Duration bound;
    private final LongSupplier nanoClock;
    private final Warnings warnings = new Warnings();
    private final Map<ClearCause, Long> clearCounts = new EnumMap<>(ClearCause.class);
    /** The types of the rules' key columns; empty if no rule names a column. */
    private volatile KeyKind[] keyKinds = {};

    private @Nullable String lastClear;
    private @Nullable String lastFailure;
    private @Nullable String redisError;
    private long redisErrorAtNanos;
    private boolean isFollower;
    /** Whether a follower in any process had a recent proof at the last check. */
    private boolean isProven;

    private long provenAtNanos;

    public FollowedCache(Keyspace keyspace, CacheConfig.FollowSpec followSpec, LongSupplier nanoClock) {
        this.keyspace = keyspace;
        this.rules = followSpec.rules();
        this.bound = followSpec.bound();
        this.nanoClock = nanoClock;
        List<String> normalizedRules = rules.stream()
                .map(rule -> rule.toString().toLowerCase(Locale.ROOT))
                .sorted()
                .toList();
        String namespace = keyspace.namespace().equals(keyspace.toString()) ? "" : " " + keyspace.namespace();
        configDigest = Digest.of(normalizedRules + " " + bound + namespace).substring(0, DIGEST_LENGTH);
        provenAtNanos = nanoClock.getAsLong();
    }

    String name() {
        return keyspace.toString();
    }

    /**
     * The TTL of the generation tokens: Redis keys that each proof extends, and without which cached values are invalid. Slightly less than
     * the bound.
     */
    long generationTtlMillis() {
        return keyspace.generationPolicy().ttlMillis();
    }

    /** The Redis key whose TTL shows the age of the latest proof. Only the status depends on it. */
    String proofKey() {
        return RedisKey.of("lockstep:cache:" + name() + ":proof:" + configDigest)
                .key();
    }

    void setKeyKinds(Set<KeyKind> columnKinds) {
        keyKinds = columnKinds.toArray(KeyKind[]::new);
    }

    /**
     * Whether a follower would delete this key when its row changes. For example, a query for "017" finds row 17, but the log reports only
     * "17". The key "017" would stay stale, and so must bypass the cache.
     *
     * @param text the key as it appears in Redis
     * @throws IllegalArgumentException if the key's Java type cannot represent a column value
     */
    public boolean canInvalidate(Object key, String text) {
        boolean isInteger = key instanceof Integer
                || key instanceof Long
                || key instanceof Short
                || key instanceof Byte
                || key instanceof BigInteger;
        for (KeyKind kind : keyKinds) {
            if (!(isInteger || key instanceof String || key instanceof UUID || key instanceof Enum)) {
                throw new IllegalArgumentException(
                        "The cache " + name() + " follows " + rules + ", and has got the key " + text
                                + ". Expected the column's value, as an integer, a UUID or a String. For other keys, follow table(*)");
            }
            if (!(isInteger ? kind.acceptsIntegerKeys() : kind.isCanonical(text))) {
                warnings.warnOnce(
                        "Some keys of the cache {} bypass it, since no change in {} would name them. Expected the column's value: {}",
                        name(),
                        rules,
                        kind.expectedFormat());
                return false;
            }
        }
        return true;
    }

    synchronized void onCleared(ClearCause cause, String detail) {
        long count = clearCounts.merge(cause, 1L, Long::sum);
        lastClear = cause.label() + " (" + detail + ")";
        // Clears by a table(*) rule are routine, and are not logged. A missing proof and DDL are always logged, other
        // causes once.
        if (cause != ClearCause.TABLE && (count == 1 || cause == ClearCause.NO_PROOF || cause == ClearCause.DDL)) {
            log.info("The cache {} was emptied by {}", name(), lastClear);
        }
    }

    synchronized void onFollowing() {
        isFollower = true;
        if (lastFailure != null) {
            log.info("This process follows the log for the cache {} again", name());
        }
        lastFailure = null;
    }

    /** @param failure null if nothing has failed */
    synchronized void onFollowerStopped(@Nullable String failure) {
        isFollower = false;
        if (failure != null && !failure.equals(lastFailure)) {
            log.warn(
                    "This process cannot follow the log for the cache {}. Unless another one does, its values expire after {} ms. {}",
                    name(),
                    bound.toMillis(),
                    failure);
        }
        lastFailure = failure == null ? lastFailure : failure;
    }

    /** Records that Redis rejected a follower's command. The status shows it for a while. */
    synchronized void onRedisError(String message) {
        redisError = "Redis says: " + message;
        redisErrorAtNanos = nanoClock.getAsLong();
    }

    /**
     * Called when this process loses the follower election. It will not retry soon, so its last failure is cleared if other followers keep
     * up.
     */
    synchronized void onNotElected() {
        lastFailure = isProven ? null : lastFailure;
    }

    /** @param millisLeft the TTL of the {@link #proofKey}; negative if it is missing, or Redis did not reply */
    synchronized void onProofTtl(long millisLeft, long queriedAtNanos) {
        if (millisLeft >= 0) {
            // The proof key expires one generation TTL after the proof, so its remaining TTL gives the proof's time.
            provenAtNanos = queriedAtNanos - TimeUnit.MILLISECONDS.toNanos(generationTtlMillis() - millisLeft);
            if (!isProven) {
                log.debug("A log follower has caught up for the cache {}", name());
            }
            isProven = true;
        } else if (isProven && queriedAtNanos - provenAtNanos >= TimeUnit.MILLISECONDS.toNanos(generationTtlMillis())) {
            isProven = false;
            onCleared(ClearCause.NO_PROOF, "no follower has kept up");
        }
    }

    public synchronized FollowStatus status() {
        Map<String, Long> counts = new LinkedHashMap<>();
        for (ClearCause cause : ClearCause.values()) {
            counts.put(cause.label(), clearCounts.getOrDefault(cause, 0L));
        }
        Duration age = Duration.ofNanos(nanoClock.getAsLong() - provenAtNanos);
        boolean hasRecentRedisError = nanoClock.getAsLong() - redisErrorAtNanos < REDIS_ERROR_RETENTION_NANOS;
        return new FollowStatus(
                bound,
                isFollower,
                age,
                isProven && age.toMillis() < generationTtlMillis(),
                deletedKeys.sum(),
                counts,
                lastClear,
                lastFailure == null && hasRecentRedisError ? redisError : lastFailure);
    }
}
