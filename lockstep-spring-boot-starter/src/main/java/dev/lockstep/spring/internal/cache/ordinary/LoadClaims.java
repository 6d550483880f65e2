package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.View;
import dev.lockstep.spring.internal.cache.common.CallPath;
import dev.lockstep.topology.Topology;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.async.RedisAsyncCommands;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A best-effort distributed lock that lets one process load a missing cache key. The lock, or <em>claim</em>, is a second Redis key,
 * {@code KEY~load}, set with NX.
 *
 * <p>The holder renews the claim while it loads, for up to a minute. If the holder dies, the claim expires and another process loads. The
 * other processes poll until the value appears, they get the claim, or waiting has become pointless ({@code keepsWaitingFor}).
 */
public final class LoadClaims {
    /* Renewal and release use GET followed by PEXPIRE or DEL, and a young claim is released by DEL alone. That is not atomic, but a lost
     * claim costs only one extra load, and the Redis user needs no permission for scripts. */

    private static final byte[] SUFFIX = "~load".getBytes(StandardCharsets.UTF_8);

    /** Tells a claim from the value of a cache key that happens to end with the suffix. */
    private static final String HOLDER_PREFIX = "lockstep-load-claim:";

    private static final byte[] HOLDER_PREFIX_BYTES = HOLDER_PREFIX.getBytes(StandardCharsets.US_ASCII);

    /** The value of a claim: the prefix, then {@code PROCESS_UUID/COUNTER/CALL_PATH}. The group is the holder's {@link CallPath#id}. */
    private static final Pattern HOLDER_ID = Pattern.compile(HOLDER_PREFIX + "[0-9a-f-]{36}/\\d+/(-?\\d+)");

    private static final long CLAIM_TTL_MILLIS = 3000;
    private static final long RENEWAL_MILLIS = 1000;
    private static final int MAX_RENEWALS = 60;

    /** A claim is young up to this age, which leaves its DEL two thirds of the TTL to arrive. */
    private static final long YOUNG_NANOS = TimeUnit.MILLISECONDS.toNanos(CLAIM_TTL_MILLIS / 3);

    private static final long INITIAL_BACKOFF_MILLIS = 2;
    private static final long MAX_BACKOFF_MILLIS = 50;

    private final Lockstep lockstep;
    private final RedisAsyncCommands<byte[], byte[]> redis;
    private final String processId;
    private final LongSupplier nanoClock;
    private final AtomicLong claimCounter = new AtomicLong();

    /** @param view reads from the primary, since a replica may lack what another process has just written */
    public LoadClaims(Lockstep lockstep, View<?, ?> view, UUID processId, LongSupplier nanoClock) {
        this.lockstep = lockstep;
        this.redis = view.bytes().async();
        this.processId = processId.toString();
        this.nanoClock = nanoClock;
    }

    /** One caller's attempt to claim a key. It is settled when the caller may load, with or without the lock, or the value appears. */
    final class Claim {

        private final byte[] key;
        private final Predicate<byte[]> isValue;
        private final byte[] claimKey;
        private final byte[] holderId;
        private final String callPath;
        private final long createdAtNanos = nanoClock.getAsLong();
        private final CompletableFuture<Claim> settled = new CompletableFuture<>();
        private byte @Nullable [] existingValue;
        private byte @Nullable [] awaitedHolder;
        private volatile boolean released;

        /** The time just before the successful SET was sent; null if Redis has not confirmed one. */
        private volatile @Nullable Long claimedAtNanos;

        private Claim(byte[] key, int callPath, Predicate<byte[]> isValue) {
            this.key = key;
            this.callPath = Integer.toString(callPath);
            this.isValue = isValue;
            this.claimKey = Arrays.copyOf(key, key.length + SUFFIX.length);
            System.arraycopy(SUFFIX, 0, claimKey, key.length, SUFFIX.length);
            this.holderId = (HOLDER_PREFIX + processId + "/" + claimCounter.incrementAndGet() + "/" + callPath)
                    .getBytes(StandardCharsets.UTF_8);
        }

        /** The value that another process has stored meanwhile; null if the caller has to load. */
        byte @Nullable [] existingValue() {
            return existingValue;
        }

        /** Tries to take the lock. Each success is followed by a GET, since the previous holder may just have stored the value. */
        private void attempt(long backoffMillis) {
            long startNanos = nanoClock.getAsLong();
            CompletionStage<String> claimed =
                    redis.set(claimKey, holderId, SetArgs.Builder.nx().px(CLAIM_TTL_MILLIS));
            // The GET must run after the SET, or it could miss the previous holder's value. A single server keeps that
            // order, so the first attempt pipelines both.
            boolean isFirstAttempt = backoffMillis == INITIAL_BACKOFF_MILLIS;
            CompletionStage<byte[]> pipelined = isFirstAttempt && isSingleServer() ? redis.get(key) : null;
            claimed.whenComplete((setReply, failure) -> {
                if (failure != null) {
                    settled.complete(this); // the caller loads without the lock
                } else if (setReply != null) { // the lock is taken
                    claimedAtNanos = startNanos;
                    renewLater(MAX_RENEWALS);
                    completeIfPresent(pipelined == null ? redis.get(key) : pipelined, () -> settled.complete(this));
                } else {
                    schedule(backoffMillis, () -> completeIfPresent(redis.get(key), () -> retry(backoffMillis)));
                }
            });
        }

        /** Tries again with a doubled backoff. Once that has reached its maximum, each try first checks who holds the lock. */
        private void retry(long lastBackoffMillis) {
            if (lastBackoffMillis < MAX_BACKOFF_MILLIS) {
                attempt(Math.min(MAX_BACKOFF_MILLIS, lastBackoffMillis * 2));
                return;
            }
            redis.get(claimKey).whenComplete((holder, failure) -> {
                if (holder == null || keepsWaitingFor(holder)) {
                    attempt(MAX_BACKOFF_MILLIS);
                } else {
                    settled.complete(this);
                }
            });
        }

        /**
         * Remembers the first holder seen, and waits only for that one, so that failing loads do not run one by one. Does not wait if the
         * lock's key holds a cache entry, which could stay for any time. Waits only briefly for a holder on another call path, which may
         * itself be waiting for this caller.
         */
        private boolean keepsWaitingFor(byte[] holder) {
            if (awaitedHolder == null) {
                awaitedHolder = holder;
            }
            Matcher id = HOLDER_ID.matcher(new String(holder, StandardCharsets.ISO_8859_1));
            if (!Arrays.equals(holder, awaitedHolder) || !id.matches()) {
                return false;
            }
            return id.group(1).equals(callPath)
                    || nanoClock.getAsLong() - createdAtNanos < CallPath.MAX_WAIT_FOR_OTHER.toNanos();
        }

        /** Completes the claim if the read finds a value that was stored after the caller's miss; else runs {@code otherwise}. */
        private void completeIfPresent(CompletionStage<byte[]> read, Runnable otherwise) {
            read.whenComplete((value, failure) -> {
                if (value == null || !isValue.test(value)) {
                    otherwise.run();
                } else {
                    existingValue = value;
                    settled.complete(this);
                }
            });
        }

        private void renewLater(int renewalsLeft) {
            schedule(RENEWAL_MILLIS, () -> {
                if (!released && renewalsLeft > 0) {
                    ifStillHeld(() -> redis.pexpire(claimKey, CLAIM_TTL_MILLIS));
                    renewLater(renewalsLeft - 1);
                }
            });
        }

        /**
         * Releases the claim, without checking its holder if it is too young to have expired. If a failover or a clear has removed it
         * meanwhile, this may delete another process's claim.
         */
        void release() {
            Long claimedAt = claimedAtNanos;
            if (released || claimedAt == null || nanoClock.getAsLong() - claimedAt >= YOUNG_NANOS) {
                releaseIfStillHeld();
                return;
            }
            released = true;
            redis.del(claimKey).whenComplete((deleted, failure) -> {
                if (failure != null) {
                    releaseIfStillHeld(); // the client does not repeat an unanswered DEL, which may or may not have run
                }
            });
        }

        void releaseIfStillHeld() {
            released = true;
            ifStillHeld(() -> redis.del(claimKey));
        }

        private void ifStillHeld(Runnable action) {
            redis.get(claimKey).thenAccept(holder -> {
                if (Arrays.equals(holder, holderId)) {
                    action.run();
                }
            });
        }
    }

    /**
     * Completes when the caller may load the key, or its value has appeared.
     *
     * @param isValue whether bytes found at the key are a usable cache value
     */
    CompletableFuture<Claim> claim(byte[] key, int callPath, Predicate<byte[]> isValue) {
        Claim claim = new Claim(key, callPath, isValue);
        claim.attempt(INITIAL_BACKOFF_MILLIS);
        return claim.settled;
    }

    /** Whether these bytes, found at a cache key, are the claim of another key. */
    static boolean isClaim(byte[] stored) {
        int length = HOLDER_PREFIX_BYTES.length;
        return stored.length > length && Arrays.equals(stored, 0, length, HOLDER_PREFIX_BYTES, 0, length);
    }

    /** Whether commands on different keys run in order. An endpoint with unkept promises may be a proxy over several shards. */
    private boolean isSingleServer() {
        Topology topology = lockstep.topology();
        boolean isTopologyKnown = topology.version() != 0;
        return isTopologyKnown
                && !lockstep.isCluster()
                && topology.unkeptPromises().isEmpty();
    }

    private static void schedule(long delayMillis, Runnable task) {
        CompletableFuture.delayedExecutor(delayMillis, TimeUnit.MILLISECONDS).execute(task);
    }
}
