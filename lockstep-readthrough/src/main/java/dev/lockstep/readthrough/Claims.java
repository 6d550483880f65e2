package dev.lockstep.readthrough;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * The claims that this process has in Redis while it loads. A claim is short, so that a process that dies keeps no key from being filled
 * for long; it is renewed while its load goes on, up to the cache's longest load.
 */
final class Claims {

    private static final Executor LATER = CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, Runnable::run);

    private record Claim(String text, long since, CompletableFuture<Void> ended) {}

    private final Parts<?, ?> parts;
    private final ConcurrentMap<String, Claim> claims = new ConcurrentHashMap<>();
    private final AtomicBoolean scheduled = new AtomicBoolean();

    Claims(Parts<?, ?> parts) {
        this.parts = parts;
    }

    void laid(String key, String text, long now) {
        Claim lost = claims.put(key, new Claim(text, now, new CompletableFuture<>()));
        if (lost != null) {
            lost.ended.complete(null);
        }
        schedule();
    }

    /** The value is on its way to Redis, or will not come. */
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
        long now = parts.sources().clock().getAsLong();
        long claimMillis = parts.spec().claimMillis();
        claims.forEach((key, claim) -> {
            long age = TimeUnit.NANOSECONDS.toMillis(now - claim.since);
            long left = parts.spec().longestLoadMillis() - age;
            if (left <= 0) {
                end(key, claim.text);
            } else if (age > claimMillis / 3) {
                parts.texts().replace(key, claim.text, claim.text, Math.min(left, claimMillis));
            }
        });
        schedule();
    }
}
