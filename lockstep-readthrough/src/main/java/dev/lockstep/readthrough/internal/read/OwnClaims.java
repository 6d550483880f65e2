package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The claims that this process has in Redis while it loads. A claim is short, so that a process that dies keeps no key from being filled
 * for long; it is renewed while its load goes on, up to the cache's longest load.
 */
final class OwnClaims {

    private static final Executor LATER = CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, Runnable::run);

    private record Claim(String text, long since, CompletableFuture<Void> ended) {}

    private final CacheConfig<?> spec;
    private final RedisEntries entries;
    private final LongSupplier clock;
    private final ConcurrentMap<String, Claim> claims = new ConcurrentHashMap<>();
    private final AtomicBoolean scheduled = new AtomicBoolean();

    OwnClaims(CacheConfig<?> spec, RedisEntries entries, LongSupplier clock) {
        this.spec = spec;
        this.entries = entries;
        this.clock = clock;
    }

    void laid(String key, String text, long now) {
        Claim lost = claims.put(key, new Claim(text, now, new CompletableFuture<>()));
        if (lost != null) {
            lost.ended.complete(null);
        }
        schedule();
    }

    /** Ends a claim: its value is on the way to Redis, or will not come. */
    void end(String key, String text) {
        Claim claim = claims.get(key);
        if (claim != null && claim.text.equals(text) && claims.remove(key, claim)) {
            claim.ended.complete(null);
        }
    }

    /** Completes when this process' claim of a key ends; null if it has none. */
    @Nullable
    CompletableFuture<Void> endOf(String key) {
        Claim claim = claims.get(key);
        return claim == null ? null : claim.ended;
    }

    private void schedule() {
        if (!claims.isEmpty() && scheduled.compareAndSet(false, true)) {
            LATER.execute(this::renew);
        }
    }

    private void renew() {
        scheduled.set(false);
        long now = clock.getAsLong();
        long claimMillis = spec.claimMillis();
        claims.forEach((key, claim) -> {
            long age = TimeUnit.NANOSECONDS.toMillis(now - claim.since);
            long left = spec.longestLoadMillis() - age;
            if (left <= 0) {
                end(key, claim.text);
            } else if (age > claimMillis / 3) {
                entries.replace(key, claim.text, claim.text, Math.min(left, claimMillis));
            }
        });
        schedule();
    }
}
