package dev.lockstep.readthrough.internal.follow.tokens;

import dev.lockstep.readthrough.FollowStatus;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.format.Digest;
import dev.lockstep.readthrough.internal.cache.protocol.GenerationPolicy;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.follow.catalog.FollowedSchema;
import dev.lockstep.readthrough.internal.follow.log.ChangeLog;
import dev.lockstep.readthrough.internal.follow.log.ClearCause;
import dev.lockstep.readthrough.internal.follow.rule.KeyCatalog;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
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
 * The rules, tokens and status of a cache that is invalidated from the database's change log. The tokens depend on the database's catalog,
 * and are replaced when this process or a follower has read a new one. The {@code on...} methods feed the {@link #status}. Thread-safe.
 *
 * <p>All caches with {@code follow=auto} and equal settings share one instance, whose rules select the tables.
 */
public final class FollowedCache {

    private static final Logger log = LoggerFactory.getLogger("dev.lockstep.readthrough.CachedDatabase");
    private static final int DIGEST_LENGTH = 8;
    private static final long REDIS_ERROR_RETENTION_NANOS = TimeUnit.SECONDS.toNanos(10);

    public final Keyspace keyspace;
    /** In the same order in all processes. */
    public final List<Rule> rules;
    /** The same in all processes with these rules, this bound and this namespace. */
    public final String configDigest;

    public final LongAdder deletedKeys = new LongAdder();

    private final Duration bound;
    private final LongSupplier nanoClock;
    private final CacheConfig<?> config;
    private final boolean isAuto;
    private final Map<ClearCause, Long> clearCounts = new EnumMap<>(ClearCause.class);
    private volatile Tokens tokens;

    /** What a follower has published about the catalog; null if none has a proof. */
    private volatile @Nullable String publishedCatalog;

    private @Nullable String lastClear;
    private @Nullable String lastFailure;
    private @Nullable String openTransactionFailure;
    private @Nullable String redisError;
    private long redisErrorAtNanos;
    private boolean isFollower;
    /** Whether a follower in any process had a recent proof at the last check. */
    private boolean isProven;

    private long provenAtNanos;

    /** A cache with rules of its own. */
    public FollowedCache(Keyspace keyspace, CacheConfig<?> config, LongSupplier nanoClock) {
        this(keyspace, Objects.requireNonNull(config.followSpec()).rules(), config, nanoClock);
    }

    /**
     * The state of the caches with {@code follow=auto}.
     *
     * @param schemas tells apart the applications that share a server
     * @param tables empty for the default
     */
    public static FollowedCache auto(String schemas, List<Rule> tables, CacheConfig<?> config, LongSupplier nanoClock) {
        GenerationPolicy policy = GenerationPolicy.forStalenessBound(
                Objects.requireNonNull(config.followSpec()).bound());
        return new FollowedCache(new Keyspace("with follow=auto", schemas, policy), tables, config, nanoClock);
    }

    private FollowedCache(Keyspace keyspace, List<Rule> unsortedRules, CacheConfig<?> config, LongSupplier nanoClock) {
        CacheConfig.FollowSpec followSpec = Objects.requireNonNull(config.followSpec());
        this.config = config;
        this.keyspace = keyspace;
        isAuto = followSpec.isAuto();
        this.rules = unsortedRules.stream()
                .sorted(Comparator.comparing(Rule::normalized))
                .toList();
        this.bound = followSpec.bound();
        this.nanoClock = nanoClock;
        List<String> normalizedRules = rules.stream().map(Rule::normalized).toList();
        String namespace = " " + (isAuto ? keyspace.namespace() : keyspace.prefix());
        // Stale reads retire the tokens for their own time, so caches share tokens only if that is equal.
        String staleness = isAuto ? " " + config.staleIfErrorNanos() : "";
        configDigest =
                Digest.of(normalizedRules + " " + bound + namespace + staleness).substring(0, DIGEST_LENGTH);
        provenAtNanos = nanoClock.getAsLong();
        tokens = isAuto
                ? new TableTokens(keyspace, configDigest, FollowedSchema.UNKNOWN)
                : new FollowerTokens(keyspace, config, configDigest, rules, KeyCatalog.unknown(rules));
    }

    public String name() {
        return keyspace.toString();
    }

    /** Names the cache in a log line. All caches with {@code follow=auto} share one instance. */
    public String subject() {
        return isAuto ? "the caches with follow=auto" : "the cache '" + name() + "'";
    }

    /** The TTL of the proof tokens, which is slightly less than the bound. */
    public long generationTtlMillis() {
        return keyspace.generationPolicy().ttlMillis();
    }

    public boolean isAuto() {
        return isAuto;
    }

    public RedisKey statusKey() {
        return tokens.statusKey();
    }

    public Tokens tokens() {
        return tokens;
    }

    /** Takes the catalog of a cache with {@code follow=auto}, and returns its tokens. */
    public TableTokens adopt(FollowedSchema schema) {
        TableTokens current = (TableTokens) tokens;
        // Keep the instance if nothing has changed, since a new one discards the plans.
        if (!current.schema().digest().equals(schema.digest())
                || !current.schema().server().equals(schema.server())) {
            current = new TableTokens(keyspace, configDigest, schema);
            tokens = current;
        }
        return current;
    }

    /** Whether this is a cache with {@code follow=auto} whose catalog is not the follower's, or not that of this server. */
    public boolean hasOutdatedSchema(String primaryServer) {
        String published = publishedCatalog;
        return tokens instanceof TableTokens current
                && (!current.schema().server().equals(primaryServer)
                        || (published != null && !published.equals(current.encodedCatalog())));
    }

    /** Takes the result of checking the rules against the catalog. Returns the tokens to maintain; null if the cache cannot be followed. */
    public @Nullable FollowerTokens applyResolution(ChangeLog.ResolvedRules resolved) {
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

    /** Takes the value of the {@link #statusKey}. Returns whether this process now uses the tokens of the follower that has set it. */
    public boolean onPublishedCatalog(@Nullable String encoded) {
        publishedCatalog = encoded;
        if (encoded == null || encoded.equals(tokens.encodedCatalog())) {
            return encoded != null;
        }
        KeyCatalog catalog = isAuto ? null : KeyCatalog.decode(encoded, rules);
        if (catalog != null) {
            adopt(catalog);
        }
        return !isAuto;
    }

    /** A new attempt is waiting. Its reason replaces the last failure, unless that names the open transaction that it is waiting for. */
    public synchronized void onWaiting(String reason) {
        if (lastFailure == null || !lastFailure.equals(openTransactionFailure)) {
            lastFailure = reason;
        }
    }

    public synchronized void onOpenTransaction(@Nullable String failure) {
        openTransactionFailure = failure;
    }

    public synchronized void onCleared(ClearCause cause, String detail) {
        long count = clearCounts.merge(cause, 1L, Long::sum);
        // For these causes, the detail is only a table name.
        String reason = switch (cause) {
            case TABLE -> "a row changed in " + detail;
            case CASCADE -> "a change to " + detail + " may have affected cached rows through a cascading foreign key";
            default -> detail;
        };
        lastClear = cause.label() + " (" + reason + ")";
        // Clears by a table(*) rule are routine. A missing proof and DDL are always logged, other causes once.
        if (cause != ClearCause.TABLE && (count == 1 || cause == ClearCause.NO_PROOF || cause == ClearCause.DDL)) {
            log.info("Cleared {} to prevent stale reads: {}", subject(), reason);
        }
    }

    public synchronized void onFollowing() {
        isFollower = true;
        if (lastFailure != null) {
            log.info("Resumed reading the database change log for {}", subject());
        }
        lastFailure = null;
    }

    /** @param failure null if nothing has failed */
    public synchronized void onFollowerStopped(@Nullable String failure) {
        isFollower = false;
        if (failure != null && !failure.equals(lastFailure)) {
            log.warn(
                    "This process cannot follow the database change log for {}. While no process reads the log,"
                            + " cached values expire after {} ms. Cause: {}",
                    subject(),
                    bound.toMillis(),
                    failure);
        }
        lastFailure = failure == null ? lastFailure : failure;
    }

    /** Records that Redis rejected a follower's command. The status shows it for a while. */
    public synchronized void onRedisError(String message) {
        redisError = "Redis rejected a command of the change log follower: " + message.strip();
        redisErrorAtNanos = nanoClock.getAsLong();
    }

    /** This process has lost the election, and will not retry soon. So its last failure is cleared if other followers keep up. */
    public synchronized void onNotElected() {
        lastFailure = isProven ? null : lastFailure;
    }

    /** @param millisLeft the TTL of the {@link #statusKey}; negative if it is missing, or Redis did not reply */
    public synchronized void onProofTtl(long millisLeft, long queriedAtNanos) {
        if (millisLeft >= 0) {
            // The status key expires one generation TTL after the proof, so its remaining TTL gives the proof's time.
            provenAtNanos = queriedAtNanos - TimeUnit.MILLISECONDS.toNanos(generationTtlMillis() - millisLeft);
            if (!isProven) {
                log.debug("A change log follower has caught up for {}", subject());
            }
            isProven = true;
        } else if (isProven && queriedAtNanos - provenAtNanos >= TimeUnit.MILLISECONDS.toNanos(generationTtlMillis())) {
            isProven = false;
            onCleared(ClearCause.NO_PROOF, "no process has kept up with the database change log");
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
