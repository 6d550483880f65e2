package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.View;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Waits for a primary while an application starts. Start-up work waits for a Redis that is slow or failing over. If Redis is down, the
 * application continues, and the work runs when a primary appears. Thread-safe.
 */
public final class PrimaryAwaiter implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(PrimaryAwaiter.class);

    /** A healthy deployment may look as if it were down for a moment, while the client discovers it. */
    private static final Duration PING_TIMEOUT = Duration.ofSeconds(1);

    /** Lettuce's default for a connection's handshake. A server that is silent for this long counts as down. */
    private static final Duration MAX_SILENCE = Duration.ofSeconds(60);

    private static final long RETRY_DELAY_MILLIS = 100;

    private final Lockstep lockstep;
    /** Not done while a background thread polls for a primary, that is, while Redis is known to be down. */
    private volatile CompletableFuture<Void> available = CompletableFuture.completedFuture(null);

    private volatile boolean closed;

    public PrimaryAwaiter(Lockstep lockstep) {
        this.lockstep = lockstep;
    }

    /** Waits for a primary, and returns false if Redis is down. */
    public boolean awaitUnlessDown() {
        return tryUnlessDown(() -> true);
    }

    /** Runs the work each time that a primary answers, until it returns true. Returns false if Redis is down, at once if that is known. */
    boolean tryUnlessDown(BooleanSupplier work) {
        if (!available.isDone() && lockstep.problem() != null) {
            return false;
        }
        long startNanos = System.nanoTime();
        String cause = "no connection could be opened";
        do {
            try {
                ping(lockstep.primary().within(PING_TIMEOUT));
                if (work.getAsBoolean()) {
                    return true;
                }
            } catch (NotSentException | RedisCommandTimeoutException | RedisCommandExecutionException e) {
                cause = String.valueOf(e.getMessage());
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(RETRY_DELAY_MILLIS));
        } while (!lockstep.isDown()
                && System.nanoTime() - startNanos < MAX_SILENCE.toNanos()
                && !Thread.currentThread().isInterrupted());
        log.warn(
                "Redis is down. The application keeps running and will subscribe once Redis is available. Cause: {}",
                cause);
        whenAvailable(); // starts the polling, so that further callers do not wait again
        return false;
    }

    /** Returns a future that completes when a primary answers. It is completed by a background thread, on which callbacks may block. */
    public synchronized CompletableFuture<Void> whenAvailable() {
        if (available.isDone()) {
            CompletableFuture<Void> result = new CompletableFuture<>();
            Thread.ofPlatform().name("lockstep-awaits-primary").daemon().start(() -> pollUntilAvailable(result));
            available = result;
        }
        return available;
    }

    private void pollUntilAvailable(CompletableFuture<Void> result) {
        while (!closed) {
            try {
                Thread.sleep(RETRY_DELAY_MILLIS);
                ping(lockstep.primary()); // blocks until there is a primary, or times out
                result.complete(null);
                return;
            } catch (RedisException e) {
                log.debug("No Redis primary is available yet; retrying", e);
            } catch (InterruptedException e) {
                return; // only the JVM's shutdown interrupts this thread
            }
        }
        result.cancel(false);
    }

    private static void ping(View<String, String> primary) {
        try {
            primary.sync().ping();
        } catch (RedisCommandExecutionException e) {
            // A primary that refuses this user's PING is there all the same.
            if (!String.valueOf(e.getMessage()).startsWith("NOPERM")) {
                throw e;
            }
        }
    }

    @Override
    public void close() {
        closed = true;
    }
}
