package dev.lockstep.readthrough;

import dev.lockstep.nearcache.NearCacheSpec;
import dev.lockstep.readthrough.internal.log.Rule;
import dev.lockstep.readthrough.internal.protocol.Lease;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import dev.lockstep.readthrough.internal.support.CacheConfig.Following;
import dev.lockstep.readthrough.internal.support.CacheConfig.NearSpec;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How a cache keeps its values. Immutable; each setter returns a new spec. All processes that share a cache need the same.
 *
 * <pre>{@code
 * CacheSpec.json(Product.class).expiry(Duration.ofHours(1))
 * }</pre>
 *
 * @param <V> value type
 */
public final class CacheSpec<V> {

    private static final Duration MOMENT = Duration.ofMillis(1);
    private static final Duration USUAL_BOUND = Duration.ofSeconds(10);
    private static final Duration SHORTEST_BOUND = Duration.ofSeconds(1);
    private static final Duration LONGEST_BOUND = Duration.ofHours(1);
    private static final Duration YEAR = Duration.ofDays(365);

    private record Times(Duration expiry, Duration absence, Duration load, Duration patience, Duration ahead) {}

    private final ValueCodec<V> codec;
    private final Agreement agreement;
    private final Times times;
    private final @Nullable NearSpec near;
    private final boolean bypass;
    private final @Nullable Boolean replicas;
    private final @Nullable Following following;

    private CacheSpec(
            ValueCodec<V> codec,
            Agreement agreement,
            Times times,
            @Nullable NearSpec near,
            boolean bypass,
            @Nullable Boolean replicas,
            @Nullable Following following) {
        this.codec = codec;
        this.agreement = agreement;
        this.times = times;
        this.near = near;
        this.bypass = bypass;
        this.replicas = replicas;
        this.following = following;
    }

    /** Values that are written by this codec. */
    public static <V> CacheSpec<V> of(ValueCodec<V> codec) {
        Times times = new Times(
                Duration.ofHours(1),
                Duration.ofMinutes(5),
                Duration.ofMinutes(1),
                Duration.ofSeconds(2),
                Duration.ZERO);
        return new CacheSpec<>(codec, Agreement.NEVER_OLDER, times, null, true, null, null);
    }

    /** Values that are written as JSON. */
    public static <V> CacheSpec<V> json(Class<V> type) {
        return of(ValueCodec.json(type));
    }

    /** How far the cache agrees with the database; {@link Agreement#NEVER_OLDER} if not set. */
    public CacheSpec<V> agreement(Agreement choice) {
        return new CacheSpec<>(codec, choice, times, near, bypass, replicas, following);
    }

    /**
     * How long a value stays, from 1 ms to a year; an hour if not set. Each one stays for up to a tenth less, so that what was
     * loaded together does not expire together.
     */
    public CacheSpec<V> expiry(Duration time) {
        return with(new Times(within("expiry", time, MOMENT), times.absence, times.load, times.patience, times.ahead));
    }

    /** How long the cache remembers that a key has no value, from zero to a year; 5 minutes if not set. */
    public CacheSpec<V> absence(Duration time) {
        return with(new Times(
                times.expiry, within("absence", time, Duration.ZERO), times.load, times.patience, times.ahead));
    }

    /**
     * How long a load may take for its value to be kept, from 1 ms to a year; a minute if not set. If a process dies while it
     * loads, nobody else fills the key for 5 seconds, or for this time if it is shorter.
     */
    public CacheSpec<V> longestLoad(Duration time) {
        return with(new Times(
                times.expiry, times.absence, within("longestLoad", time, MOMENT), times.patience, times.ahead));
    }

    /**
     * How long a read waits for another caller that loads the same value, before it loads by itself: from zero to a year;
     * 2 seconds if not set.
     */
    public CacheSpec<V> waitForOthers(Duration time) {
        return with(new Times(
                times.expiry, times.absence, times.load, within("waitForOthers", time, Duration.ZERO), times.ahead));
    }

    /**
     * Reloads a value that is read within this time before its expiry. Readers still get the present value, so none waits for the
     * database. Only one process reloads it, in the background. Off if not set, or zero.
     *
     * @param before less than nine tenths of the {@link #expiry}. A value that stays no longer than this is not refreshed
     */
    public CacheSpec<V> refreshAhead(Duration before) {
        return with(new Times(
                times.expiry,
                times.absence,
                times.load,
                times.patience,
                within("refreshAhead", before, Duration.ZERO)));
    }

    /**
     * Keeps values in this JVM, too, in front of Redis: for values that are read often and changed seldom. A hit contacts no server
     * and {@linkplain ValueCodec#isShareable by default} returns the same object, so callers must not change it.
     *
     * <p>With {@link Agreement#NEVER_OLDER} every transaction that changes this cache waits for {@code lease} before its commit, in
     * whatever process, and hits begin about a second after the cache was made. With {@link Agreement#SOON_EQUAL} other processes may
     * show an older value for so long after {@link ReadThrough#changed} has returned.
     *
     * @param entries the most entries; the cache prefers those that are read often
     * @param lease from 20 to 50 ms, or to a minute with {@link Agreement#SOON_EQUAL}. The client probes Redis twice in that time;
     *     without a reply, reads go to Redis again
     */
    public CacheSpec<V> near(long entries, Duration lease) {
        NearCacheSpec.entries(entries).lease(lease); // refuses what no near cache can do
        return new CacheSpec<>(codec, agreement, times, new NearSpec(entries, lease), bypass, replicas, following);
    }

    /**
     * Whether a key bypasses the cache for a while when the cache only delays its readers: when it changes all the time, or loads for
     * longer than the {@link #longestLoad}. True if not set. Pass false if fewer queries matter more than quick reads.
     */
    public CacheSpec<V> bypass(boolean allowed) {
        return new CacheSpec<>(codec, agreement, times, near, allowed, replicas, following);
    }

    /**
     * Whether the loader may run on a replica of the database, whose values may be old. With true, {@link Agreement#NEVER_OLDER} returns
     * such a value without caching it, and {@link Agreement#SOON_EQUAL} caches it. With false, a load looks for a connection to the
     * primary. If there is none, the first level throws, and the second returns the replica's value without caching it.
     *
     * <p>If not set: true for a soon-equal cache whose DataSource has never led to a primary, and else false.
     */
    public CacheSpec<V> replicas(boolean allowed) {
        return new CacheSpec<>(codec, agreement, times, near, bypass, allowed, following);
    }

    /** As {@link #follow(String, Duration)}, with a bound of 10 seconds. */
    public CacheSpec<V> follow(String rules) {
        return follow(rules, USUAL_BOUND);
    }

    /**
     * Learns of changes from the database's log, so that writers need not tell the cache. An old value then usually goes within
     * milliseconds. A read that begins more than {@code bound} after a commit never gets an older value, even if no process can read the
     * log. Writers that tell the cache keep {@link Agreement#NEVER_OLDER}, which the cache must be.
     *
     * @param rules every table that the loader reads, such as {@code offer(product_id), currency(*)}. With a column, its old and new
     *     values are the changed keys. With {@code *}, any change empties the cache
     * @param bound from a second to an hour
     * @throws IllegalArgumentException if the rules cannot be read, or the bound is out of range
     * @see CachedDatabase#followAs
     */
    public CacheSpec<V> follow(String rules, Duration bound) {
        if (bound.compareTo(SHORTEST_BOUND) < 0 || bound.compareTo(LONGEST_BOUND) > 0) {
            throw new IllegalArgumentException(
                    "The bound of a followed cache is " + bound.toMillis() + " ms; expected from 1 s to 1 h");
        }
        return new CacheSpec<>(
                codec, agreement, times, near, bypass, replicas, new Following(Rule.parse(rules), bound));
    }

    private CacheSpec<V> with(Times other) {
        return new CacheSpec<>(codec, agreement, other, near, bypass, replicas, following);
    }

    private static Duration within(String what, Duration time, Duration least) {
        if (time.compareTo(least) < 0 || time.compareTo(YEAR) > 0) {
            throw new IllegalArgumentException(
                    what + " is " + time + "; expected from " + least + " to " + YEAR + ", both included");
        }
        return time;
    }

    /** Checks the settings that depend on each other. */
    void mustFit() {
        if (following != null && agreement != Agreement.NEVER_OLDER) {
            throw new IllegalArgumentException("A cache that follows " + following.rules() + " is " + agreement.id()
                    + ". Expected never-older, since only that notices a deletion which a failover has lost");
        }
        if (times.ahead.compareTo(times.expiry.multipliedBy(9).dividedBy(10)) >= 0) {
            throw new IllegalArgumentException("refreshAhead is " + times.ahead + ", and expiry " + times.expiry
                    + ": values would be loaded again and again. Expected less than nine tenths of the expiry");
        }
        if (near != null && agreement == Agreement.NEVER_OLDER && near.lease().compareTo(Lease.LONGEST) > 0) {
            throw new IllegalArgumentException("The lease of the near cache is " + near.lease()
                    + ", and every transaction that changes the cache would wait that long. Expected at most "
                    + Lease.LONGEST + ", or a cache that is " + Agreement.SOON_EQUAL.id());
        }
    }

    CacheConfig<V> toConfig() {
        return new CacheConfig<>(
                codec,
                agreement,
                times.expiry.toMillis(),
                times.absence.toMillis(),
                times.load.toMillis(),
                times.patience.toNanos(),
                times.ahead.toMillis(),
                bypass,
                replicas,
                following,
                near);
    }

    @Override
    public String toString() {
        return "CacheSpec[" + agreement.id() + ", expiry " + times.expiry + ", absence " + times.absence
                + ", longest load " + times.load + ", waits for others " + times.patience
                + (times.ahead.toMillis() == 0 ? "" : ", refreshes " + times.ahead + " ahead")
                + (following == null ? "" : ", follows " + following.rules() + " within " + following.bound())
                + (bypass ? "" : ", no bypass")
                + (replicas == null ? "" : replicas ? ", replicas" : ", no replicas")
                + (near == null ? "" : ", near " + near.entries() + " entries, lease " + near.lease()) + "]";
    }
}
