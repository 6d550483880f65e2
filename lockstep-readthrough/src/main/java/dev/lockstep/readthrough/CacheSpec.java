package dev.lockstep.readthrough;

import dev.lockstep.nearcache.NearCacheSpec;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig.FollowSpec;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig.NearSpec;
import dev.lockstep.readthrough.internal.cache.protocol.NearLease;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import dev.lockstep.topology.internal.Durations;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a cache. Immutable; each setter returns a new spec. All processes that share a cache need the same settings.
 *
 * <pre>{@code
 * CacheSpec.json(Product.class).expiry(Duration.ofHours(1))
 * }</pre>
 *
 * @param <V> value type
 */
public final class CacheSpec<V> {

    private static final Duration MIN_DURATION = Duration.ofMillis(1);
    private static final Duration DEFAULT_BOUND = Duration.ofSeconds(10);
    private static final Duration MIN_BOUND = Duration.ofSeconds(1);
    private static final Duration MAX_BOUND = Duration.ofHours(1);
    private static final Duration MIN_STALE_IF_ERROR = Duration.ofSeconds(2);
    private static final Duration MAX_DURATION = Duration.ofDays(365);

    /** The settings that are durations. */
    private enum Time {
        EXPIRY,
        ABSENCE,
        LONGEST_LOAD,
        WAIT_FOR_OTHERS,
        REFRESH_AHEAD,
        STALE_IF_ERROR
    }

    private final ValueCodec<V> codec;
    private final Agreement agreement;
    private final Map<Time, Duration> times;
    private final @Nullable NearSpec near;
    private final boolean bypass;
    /** Whether the loader may run on a database replica; null if the user has not chosen. */
    private final @Nullable Boolean replicas;

    private final @Nullable FollowSpec followSpec;

    private CacheSpec(
            ValueCodec<V> codec,
            Agreement agreement,
            Map<Time, Duration> times,
            @Nullable NearSpec near,
            boolean bypass,
            @Nullable Boolean replicas,
            @Nullable FollowSpec followSpec) {
        this.codec = codec;
        this.agreement = agreement;
        this.times = times;
        this.near = near;
        this.bypass = bypass;
        this.replicas = replicas;
        this.followSpec = followSpec;
    }

    /** Values that are written by this codec. */
    public static <V> CacheSpec<V> of(ValueCodec<V> codec) {
        Map<Time, Duration> times = Map.of(
                Time.EXPIRY, Duration.ofHours(1),
                Time.ABSENCE, Duration.ofMinutes(5),
                Time.LONGEST_LOAD, Duration.ofMinutes(1),
                Time.WAIT_FOR_OTHERS, Duration.ofSeconds(2),
                Time.REFRESH_AHEAD, Duration.ZERO,
                Time.STALE_IF_ERROR, Duration.ZERO);
        // By default: no near cache, bypass allowed, replicas not set, and no change log.
        return new CacheSpec<>(codec, Agreement.NEVER_OLDER, times, null, true, null, null);
    }

    /** Values that are written as JSON. Needs {@code tools.jackson.core:jackson-databind}. */
    public static <V> CacheSpec<V> json(Class<V> type) {
        return of(ValueCodec.json(type));
    }

    /**
     * The consistency level. With {@link Agreement#NEVER_OLDER}, the default, a read that begins after a commit never gets an older value.
     * With {@link Agreement#SOON_EQUAL} it may, until the writer has deleted the key after its commit.
     */
    public CacheSpec<V> agreement(Agreement choice) {
        return new CacheSpec<>(codec, choice, times, near, bypass, replicas, followSpec);
    }

    /**
     * The time to live of a value, from 1 ms to a year; an hour if not set. It is shortened at random by up to a tenth, so that values
     * loaded together do not expire together.
     */
    public CacheSpec<V> expiry(Duration time) {
        return with(Time.EXPIRY, requireInRange("expiry", time, MIN_DURATION));
    }

    /** How long the cache remembers that a key has no value, from zero to a year; 5 minutes if not set. */
    public CacheSpec<V> absence(Duration time) {
        return with(Time.ABSENCE, requireInRange("absence", time, Duration.ZERO));
    }

    /**
     * The maximum duration of a load whose value is still cached, from 1 ms to a year; a minute if not set. If a process dies while it
     * loads a key, no other process caches that key for 5 seconds, or for this time if it is shorter.
     */
    public CacheSpec<V> longestLoad(Duration time) {
        return with(Time.LONGEST_LOAD, requireInRange("longestLoad", time, MIN_DURATION));
    }

    /**
     * How long a read waits for another caller that loads the same value, before it loads by itself: from zero to a year;
     * 2 seconds if not set.
     */
    public CacheSpec<V> waitForOthers(Duration time) {
        return with(Time.WAIT_FOR_OTHERS, requireInRange("waitForOthers", time, Duration.ZERO));
    }

    /**
     * Reloads a value that is read within this time before its expiry. Readers still get the current value, so they do not wait for the
     * database. Only one process reloads it, in the background. Off if not set, or zero.
     *
     * @param before less than nine tenths of the {@link #expiry}. A value whose TTL is at most this time is not refreshed
     */
    public CacheSpec<V> refreshAhead(Duration before) {
        return with(Time.REFRESH_AHEAD, requireInRange("refreshAhead", before, Duration.ZERO));
    }

    /**
     * Keeps returning cached values for this long while the database cannot be reached: from 2 s to a year; off if not set, or zero. A key
     * that is not cached still waits for the database. An exhausted pool is no outage.
     *
     * <p>This weakens {@link Agreement#NEVER_OLDER}. A value that was evicted in Redis, or by this process, never returns. But if others
     * still reach the database, a read may miss their commits for this time, plus the bound of a {@linkplain #follow followed} cache. It
     * has no effect on {@link Agreement#SOON_EQUAL}, whose hits never need the database.
     */
    public CacheSpec<V> staleIfError(Duration time) {
        // Any cache bridges a second of an outage, so a shorter time would do nothing, and probably lacks its unit.
        Duration min = time.isZero() ? Duration.ZERO : MIN_STALE_IF_ERROR;
        return with(Time.STALE_IF_ERROR, requireInRange("staleIfError", time, min));
    }

    /**
     * Adds a near cache, which keeps values in this JVM, in front of Redis. Use it for values that are read often and changed seldom. A hit
     * contacts no server and {@linkplain ValueCodec#isShareable by default} returns the same object, so callers must not change it.
     *
     * <p>The <em>lease</em> is how long a near cache may still serve a key after its deletion in Redis. With {@link Agreement#NEVER_OLDER},
     * every transaction that changes this cache, in any process, therefore waits for the lease before its commit. Hits then begin about a
     * second after the cache was created. With {@link Agreement#SOON_EQUAL}, other processes may return an older value for one lease after
     * {@link ReadThrough#changed} has returned.
     *
     * @param maxEntries the maximum number of entries; the cache prefers entries that are read often
     * @param lease from 20 to 50 ms, or to a minute with {@link Agreement#SOON_EQUAL}. The client probes Redis twice in that time; without
     *     a reply, reads go to Redis again
     */
    public CacheSpec<V> near(long maxEntries, Duration lease) {
        NearCacheSpec.entries(maxEntries).lease(lease); // called only to validate the arguments
        return new CacheSpec<>(codec, agreement, times, new NearSpec(maxEntries, lease), bypass, replicas, followSpec);
    }

    /**
     * Whether a key bypasses the cache for 2 to 8 s when the cache only delays its readers: when it changes all the time, or loads for
     * longer than the {@link #longestLoad}. True if not set. Pass false if fewer queries matter more than quick reads.
     */
    public CacheSpec<V> bypass(boolean allowed) {
        return new CacheSpec<>(codec, agreement, times, near, allowed, replicas, followSpec);
    }

    /**
     * Whether the loader may run on a replica of the database, whose values may be stale. With true, {@link Agreement#NEVER_OLDER} returns
     * such a value without caching it, and {@link Agreement#SOON_EQUAL} caches it. With false, a load looks for a connection to the
     * primary. If there is none, a never-older cache throws, and a soon-equal cache returns the replica's value without caching it.
     *
     * <p>If not set: true for a soon-equal cache whose DataSource has never led to a primary, and else false.
     */
    public CacheSpec<V> replicas(boolean allowed) {
        return new CacheSpec<>(codec, agreement, times, near, bypass, allowed, followSpec);
    }

    /** As {@link #follow(String, Duration)}, with a bound of 10 seconds. */
    public CacheSpec<V> follow(String rules) {
        return follow(rules, DEFAULT_BOUND);
    }

    /**
     * Invalidates entries from the database's change log (WAL or binlog), so that writers need not report their changes. A stale value is
     * then usually deleted within milliseconds. A read that begins more than {@code bound} after a commit never gets an older value, even
     * if no process can read the log. The cache must be {@link Agreement#NEVER_OLDER}, and changes that writers do report keep that
     * guarantee.
     *
     * @param rules {@code auto} to follow whatever each load reads, among the {@linkplain CachedDatabase#followTables followed tables}.
     *     Otherwise every table that the loader reads, such as {@code offer(product_id), currency(*)}. With a column, its old and new values
     *     are the changed keys. With {@code *}, any change clears the cache. {@code stock(shop_id, sku)} names keys that are lists or
     *     records, and {@code product('sku:' + sku)} keys with fixed text. Any change of a table evicts the keys that fit none of its rules
     * @param bound the maximum staleness, from a second to an hour
     * @throws IllegalArgumentException if the rules cannot be parsed, or the bound is out of range
     * @see CachedDatabase#followAs
     */
    public CacheSpec<V> follow(String rules, Duration bound) {
        if (bound.compareTo(MIN_BOUND) < 0 || bound.compareTo(MAX_BOUND) > 0) {
            throw new IllegalArgumentException(
                    "The maximum staleness (bound) of a cache that follows the change log must be between 1 s and 1 h,"
                            + " but was " + bound.toMillis()
                            + " ms");
        }
        List<Rule> parsed = rules.strip().equalsIgnoreCase("auto") ? List.of() : Rule.parse(rules);
        return new CacheSpec<>(codec, agreement, times, near, bypass, replicas, new FollowSpec(parsed, bound));
    }

    private CacheSpec<V> with(Time setting, Duration value) {
        Map<Time, Duration> changed = new EnumMap<>(times);
        changed.put(setting, value);
        return new CacheSpec<>(codec, agreement, changed, near, bypass, replicas, followSpec);
    }

    private Duration get(Time setting) {
        return Objects.requireNonNull(times.get(setting));
    }

    private static Duration requireInRange(String setting, Duration time, Duration min) {
        if (time.compareTo(min) < 0 || time.compareTo(MAX_DURATION) > 0) {
            throw new IllegalArgumentException(setting + " must be between " + Durations.format(min) + " and "
                    + MAX_DURATION.toDays() + " days, but was " + Durations.format(time));
        }
        return time;
    }

    /** Checks the settings that depend on each other. */
    void validate() {
        if (followSpec != null && agreement != Agreement.NEVER_OLDER) {
            throw new IllegalArgumentException(
                    "Invalidation from the database change log (follow=" + followSpec.describeRules()
                            + ") requires the consistency level 'never-older', but this cache uses '" + agreement.id()
                            + "', which cannot detect evictions lost in a Redis failover. Switch to 'never-older', or"
                            + " remove the follow setting");
        }
        if (get(Time.REFRESH_AHEAD).compareTo(get(Time.EXPIRY).multipliedBy(9).dividedBy(10)) >= 0) {
            throw new IllegalArgumentException("refreshAhead (" + Durations.format(get(Time.REFRESH_AHEAD))
                    + ") must be less than 90% of the expiry (" + Durations.format(get(Time.EXPIRY))
                    + "); otherwise values would be reloaded constantly");
        }
        if (near != null && agreement == Agreement.NEVER_OLDER && near.lease().compareTo(NearLease.MAX_DURATION) > 0) {
            throw new IllegalArgumentException("The near cache lease is " + Durations.format(near.lease())
                    + ", but must be at most "
                    + Durations.format(NearLease.MAX_DURATION)
                    + ". Every transaction that evicts from this cache waits for the lease to expire, so that no near"
                    + " cache serves the old value. Shorten the lease, or allow briefly stale reads with the"
                    + " consistency level "
                    + Agreement.SOON_EQUAL.id());
        }
    }

    CacheConfig<V> toConfig() {
        return new CacheConfig<>(
                codec,
                agreement,
                get(Time.EXPIRY).toMillis(),
                get(Time.ABSENCE).toMillis(),
                get(Time.LONGEST_LOAD).toMillis(),
                get(Time.WAIT_FOR_OTHERS).toNanos(),
                get(Time.REFRESH_AHEAD).toMillis(),
                get(Time.STALE_IF_ERROR).toNanos(),
                bypass,
                replicas,
                followSpec,
                near);
    }

    @Override
    public String toString() {
        Duration refreshAhead = get(Time.REFRESH_AHEAD);
        Duration staleIfError = get(Time.STALE_IF_ERROR);
        return "CacheSpec[" + agreement.id() + ", expiry " + Durations.format(get(Time.EXPIRY))
                + ", absence " + Durations.format(get(Time.ABSENCE))
                + ", longestLoad " + Durations.format(get(Time.LONGEST_LOAD))
                + ", waitForOthers " + Durations.format(get(Time.WAIT_FOR_OTHERS))
                + (refreshAhead.toMillis() == 0 ? "" : ", refreshAhead " + Durations.format(refreshAhead))
                + (followSpec == null
                        ? ""
                        : ", follows " + followSpec.describeRules() + " within " + Durations.format(followSpec.bound()))
                + (staleIfError.isZero() ? "" : ", staleIfError " + Durations.format(staleIfError))
                + (bypass ? "" : ", no bypass")
                + (replicas == null ? "" : replicas ? ", replicas" : ", no replicas")
                + (near == null
                        ? ""
                        : ", near " + near.maxEntries() + " entries, lease " + Durations.format(near.lease()))
                + "]";
    }
}
