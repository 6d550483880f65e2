package dev.lockstep.readthrough.internal.follow;

import dev.lockstep.readthrough.FollowStatus;
import dev.lockstep.readthrough.internal.format.Digest;
import dev.lockstep.readthrough.internal.log.ChangeLog;
import dev.lockstep.readthrough.internal.log.ClearCause;
import dev.lockstep.readthrough.internal.log.KeyCatalog;
import dev.lockstep.readthrough.internal.log.Rule;
import dev.lockstep.readthrough.internal.redis.Keyspace;
import dev.lockstep.readthrough.internal.redis.RedisKey;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import java.time.Duration;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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
    /** In the same order in all processes. */
    final List<Rule> rules;
    /** The same in all processes with these rules, this bound and this namespace. */
    final String configDigest;

    final LongAdder deletedKeys = new LongAdder();

    private final Duration bound;
    private final LongSupplier nanoClock;
    private final CacheConfig<?> config;
    private final Map<ClearCause, Long> clearCounts = new EnumMap<>(ClearCause.class);
    private volatile FollowerTokens tokens;

    private @Nullable String lastClear;
    private @Nullable String lastFailure;
    private @Nullable String openTransactionFailure;
    private @Nullable String redisError;
    private long redisErrorAtNanos;
    private boolean isFollower;
    /** Whether a follower in any process had a recent proof at the last check. */
    private boolean isProven;

    private long provenAtNanos;

    public FollowedCache(Keyspace keyspace, CacheConfig<?> config, LongSupplier nanoClock) {
        CacheConfig.FollowSpec followSpec = Objects.requireNonNull(config.followSpec());
        this.config = config;
        this.keyspace = keyspace;
        this.rules = followSpec.rules().stream()
                .sorted(Comparator.comparing(Rule::normalized))
                .toList();
        this.bound = followSpec.bound();
        this.nanoClock = nanoClock;
        List<String> normalizedRules = rules.stream().map(Rule::normalized).toList();
        String namespace = keyspace.namespace().equals(keyspace.toString()) ? "" : " " + keyspace.namespace();
        configDigest = Digest.of(normalizedRules + " " + bound + namespace).substring(0, DIGEST_LENGTH);
        provenAtNanos = nanoClock.getAsLong();
        tokens = new FollowerTokens(keyspace, config, configDigest, rules, KeyCatalog.unknown(rules));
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

    /** The Redis key whose TTL shows the age of the latest proof, and whose value is the {@link KeyCatalog}. No entry depends on it. */
    RedisKey statusKey() {
        return RedisKey.of("lockstep:cache:" + name() + ":proof:" + configDigest);
    }

    public FollowerTokens tokens() {
        return tokens;
    }

    /** Takes the result of checking the rules against the catalog. Returns the tokens to maintain; null if the cache cannot be followed. */
    @Nullable
    FollowerTokens applyResolution(ChangeLog.ResolvedRules resolved) {
        KeyCatalog catalog = resolved.keysByCache().get(name());
        if (catalog == null) {
            onFollowerStopped(resolved.errorsByCache().get(name()));
            return null;
        }
        return adopt(catalog);
    }

    private FollowerTokens adopt(KeyCatalog catalog) {
        FollowerTokens updated = new FollowerTokens(keyspace, config, configDigest, rules, catalog);
        tokens = updated;
        return updated;
    }

    /** Takes the value of the {@link #statusKey}. */
    void onPublishedCatalog(@Nullable String encoded) {
        KeyCatalog catalog =
                encoded == null || encoded.equals(tokens.encodedCatalog()) ? null : KeyCatalog.decode(encoded, rules);
        if (catalog != null) {
            adopt(catalog);
        }
    }

    /** A new attempt has connected, so the last failure is outdated, unless it explains this wait. */
    synchronized void onWaiting(String reason) {
        if (lastFailure == null || !lastFailure.equals(openTransactionFailure)) {
            lastFailure = reason;
        }
    }

    synchronized void onOpenTransaction(@Nullable String failure) {
        openTransactionFailure = failure;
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
    public synchronized void onFollowerStopped(@Nullable String failure) {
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

    /** @param millisLeft the TTL of the {@link #statusKey}; negative if it is missing, or Redis did not reply */
    synchronized void onProofTtl(long millisLeft, long queriedAtNanos) {
        if (millisLeft >= 0) {
            // The status key expires one generation TTL after the proof, so its remaining TTL gives the proof's time.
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
