package dev.lockstep.readthrough.internal.follow.follower;

import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.StaleIfError;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.follow.tokens.FollowedCache;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Retires the tokens of a followed cache during an outage of the database, when no follower can extend them. It also remembers which it has
 * seen alive, since stale reads accept only those. Each process does this for itself, whether or not it is a follower.
 */
public final class TokenKeeper {

    /** The unretired tokens that were found after the read of the gate at this time. */
    private record Sightings(long gateQueriedAtNanos, Map<String, String> tokensByKey) {}

    private final FollowedCache cache;
    private final StaleIfError policy;
    private final FollowerScripts scripts;
    private final LongSupplier nanoClock;
    private volatile @Nullable Sightings sightings;
    private long checkedAtNanos;

    TokenKeeper(FollowedCache cache, StaleIfError policy, FollowerScripts scripts, LongSupplier nanoClock) {
        this.cache = cache;
        this.policy = policy;
        this.scripts = scripts;
        this.nanoClock = nanoClock;
    }

    /** Checks the tokens if that is due. Called by one thread, while the gate cannot be read. */
    public void check(GateSnapshot last) {
        long nowNanos = nanoClock.getAsLong();
        long ttlMillis = cache.generationTtlMillis();
        Sightings known = sightingsAfter(last);
        boolean isDue = known == null
                || TimeUnit.NANOSECONDS.toMillis(nowNanos - checkedAtNanos)
                        >= StaleIfError.checkIntervalMillis(ttlMillis);
        if (!isDue || !policy.covers(last, nowNanos)) {
            return;
        }
        Sightings current = known == null ? new Sightings(last.queriedAtNanos(), new ConcurrentHashMap<>()) : known;
        sightings = current;
        checkedAtNanos = nowNanos;
        scripts.retire(
                cache.tokens().expiringKeys(),
                StaleIfError.retireBelowMillis(ttlMillis),
                TimeUnit.NANOSECONDS.toMillis(policy.limitNanos()),
                (key, token) -> current.tokensByKey.put(key.key(), token));
    }

    /** The last unretired token at this key during the outage that followed this snapshot; null if none was seen. */
    public @Nullable String seenAlive(RedisKey key, GateSnapshot last) {
        Sightings known = sightingsAfter(last);
        return known == null ? null : known.tokensByKey.get(key.key());
    }

    private @Nullable Sightings sightingsAfter(GateSnapshot last) {
        Sightings known = sightings;
        return known != null && known.gateQueriedAtNanos == last.queriedAtNanos() ? known : null;
    }
}
