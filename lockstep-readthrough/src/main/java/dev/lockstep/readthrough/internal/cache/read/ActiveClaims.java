package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks and renews this process's claims. A claim has a short TTL, so that a dead process does not block a key for long. It is renewed
 * while its load runs, up to the cache's maximum load time.
 */
final class ActiveClaims {

    private static final Executor RENEWAL_EXECUTOR =
            CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, Runnable::run);

    private record Claim(String text, long claimedAtNanos, CompletableFuture<Void> ended) {}

    private final CacheConfig<?> spec;
    private final RedisEntries entries;
    private final LongSupplier nanoClock;
    private final ConcurrentMap<String, Claim> claimsByKey = new ConcurrentHashMap<>();
    private final AtomicBoolean scheduled = new AtomicBoolean();

    ActiveClaims(CacheConfig<?> spec, RedisEntries entries, LongSupplier nanoClock) {
        this.spec = spec;
        this.entries = entries;
        this.nanoClock = nanoClock;
    }

    void register(String key, String text, long nowNanos) {
        Claim replaced = claimsByKey.put(key, new Claim(text, nowNanos, new CompletableFuture<>()));
        if (replaced != null) {
            replaced.ended.complete(null);
        }
        scheduleRenewal();
    }

    /** Stops renewing a claim and wakes its waiters, because the loaded value was sent to Redis or the load was abandoned. */
    void end(String key, String text) {
        Claim claim = claimsByKey.get(key);
        if (claim != null && claim.text.equals(text) && claimsByKey.remove(key, claim)) {
            claim.ended.complete(null);
        }
    }

    /** Completes when this process' claim of a key ends; null if it has none. */
    @Nullable
    CompletableFuture<Void> completionOf(String key) {
        Claim claim = claimsByKey.get(key);
        return claim == null ? null : claim.ended;
    }

    private void scheduleRenewal() {
        if (!claimsByKey.isEmpty() && scheduled.compareAndSet(false, true)) {
            RENEWAL_EXECUTOR.execute(this::renew);
        }
    }

    private void renew() {
        scheduled.set(false);
        long nowNanos = nanoClock.getAsLong();
        long claimTtlMillis = spec.claimTtlMillis();
        claimsByKey.forEach((key, claim) -> {
            long ageMillis = TimeUnit.NANOSECONDS.toMillis(nowNanos - claim.claimedAtNanos);
            long remainingMillis = spec.maxLoadMillis() - ageMillis;
            if (remainingMillis <= 0) {
                end(key, claim.text);
            } else if (ageMillis > claimTtlMillis / 3) {
                entries.compareAndSet(key, claim.text, claim.text, Math.min(remainingMillis, claimTtlMillis));
            }
        });
        scheduleRenewal();
    }
}
