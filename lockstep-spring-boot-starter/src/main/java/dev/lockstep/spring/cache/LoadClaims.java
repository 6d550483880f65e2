package dev.lockstep.spring.cache;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.View;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.async.RedisAsyncCommands;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides which process loads a key: the one that has set its name in a second Redis key beside it.
 *
 * <p>That process renews the claim while it loads, for up to a minute. If it dies, the claim expires and another
 * process loads.
 */
final class LoadClaims {
    /* A lost claim costs only one more load. So plain commands renew and remove it, though another process may come between
     * them, and the Redis user needs no permission for scripts. */

    private static final byte[] SUFFIX = "~load".getBytes(StandardCharsets.UTF_8);
    private static final long LIFE_MILLIS = 3000;
    private static final long RENEWAL_MILLIS = 1000;
    private static final int RENEWALS = 60;
    private static final long FIRST_PAUSE_MILLIS = 2;
    private static final long LONGEST_PAUSE_MILLIS = 50;

    private final Lockstep lockstep;
    private final RedisAsyncCommands<byte[], byte[]> redis;
    private final String process;
    private final AtomicLong claims = new AtomicLong();

    /** @param view of the primary: a replica may not have what another process has just written */
    LoadClaims(Lockstep lockstep, View<?, ?> view, UUID process) {
        this.lockstep = lockstep;
        this.redis = view.bytes().async();
        this.process = process.toString();
    }

    /** The outcome of a claim: the value that another process has loaded meanwhile, or the right to load it. */
    final class Claim {

        private final byte[] key;
        private final Predicate<byte[]> isValue;
        private final byte[] place;
        private final byte[] name;
        private final CompletableFuture<Claim> settled = new CompletableFuture<>();
        private byte @Nullable [] found;
        private volatile boolean ended;

        private Claim(byte[] key, Predicate<byte[]> isValue) {
            this.key = key;
            this.isValue = isValue;
            this.place = Arrays.copyOf(key, key.length + SUFFIX.length);
            System.arraycopy(SUFFIX, 0, place, key.length, SUFFIX.length);
            this.name = (process + "/" + claims.incrementAndGet()).getBytes(StandardCharsets.UTF_8);
        }

        /** Null if the value is to be loaded. */
        byte @Nullable [] found() {
            return found;
        }

        /** If Redis does not answer, the caller loads without a claim. */
        private void attempt(long pauseMillis) {
            CompletionStage<String> claimed =
                    redis.set(place, name, SetArgs.Builder.nx().px(LIFE_MILLIS));
            // The read must run after the claim, or it could miss the value of the previous holder.
            CompletionStage<byte[]> pipelined =
                    pauseMillis == FIRST_PAUSE_MILLIS && isSingleServer() ? redis.get(key) : null;
            claimed.whenComplete((done, failure) -> {
                if (failure != null) {
                    settled.complete(this);
                } else if (done != null) {
                    renewLater(RENEWALS);
                    look(pipelined == null ? redis.get(key) : pipelined, () -> settled.complete(this));
                } else {
                    long nextPause = Math.min(LONGEST_PAUSE_MILLIS, pauseMillis * 2);
                    later(pauseMillis, () -> look(redis.get(key), () -> attempt(nextPause)));
                }
            });
        }

        /** The value may have come since the caller missed it. */
        private void look(CompletionStage<byte[]> read, Runnable otherwise) {
            read.whenComplete((value, failure) -> {
                if (value == null || !isValue.test(value)) {
                    otherwise.run();
                } else {
                    found = value;
                    settled.complete(this);
                }
            });
        }

        private void renewLater(int times) {
            later(RENEWAL_MILLIS, () -> {
                if (!ended && times > 0) {
                    ifMine(() -> redis.pexpire(place, LIFE_MILLIS));
                    renewLater(times - 1);
                }
            });
        }

        void end() {
            ended = true;
            ifMine(() -> redis.del(place));
        }

        private void ifMine(Runnable then) {
            redis.get(place).thenAccept(holder -> {
                if (Arrays.equals(holder, name)) {
                    then.run();
                }
            });
        }
    }

    /** Waits until the key may be loaded, or is there. */
    CompletableFuture<Claim> claim(byte[] key, Predicate<byte[]> isValue) {
        Claim claim = new Claim(key, isValue);
        claim.attempt(FIRST_PAUSE_MILLIS);
        return claim.settled;
    }

    /** Whether commands on different keys run in order. An endpoint that limits the promises may be a proxy over shards. */
    private boolean isSingleServer() {
        return lockstep.topology().version() != 0
                && !lockstep.isCluster()
                && lockstep.topology().unkeptPromises().isEmpty();
    }

    private static void later(long millis, Runnable task) {
        CompletableFuture.delayedExecutor(millis, TimeUnit.MILLISECONDS).execute(task);
    }
}
