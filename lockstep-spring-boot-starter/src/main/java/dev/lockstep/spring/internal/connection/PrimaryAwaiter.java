package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.View;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Waits for a primary while an application starts. Start-up work on Redis waits a moment for one. If there is none, the application
 * continues, and the work runs when a primary appears. Thread-safe.
 */
public final class PrimaryAwaiter implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(PrimaryAwaiter.class);

    /** Long enough to discover the primary of a healthy deployment, even in a cold JVM. */
    private static final Duration BRIEF_WAIT = Duration.ofSeconds(1);

    private static final long RETRY_DELAY_MILLIS = 100;

    private final View<String, String> view;

    private CompletableFuture<Void> available = CompletableFuture.completedFuture(null);

    private volatile boolean closed;

    public PrimaryAwaiter(View<String, String> view) {
        this.view = view;
    }

    /** Waits briefly for a primary, and returns whether there is one. Returns false at once while a background wait is running. */
    public synchronized boolean awaitBriefly() {
        if (!available.isDone()) {
            return false;
        }
        try {
            ping(view.within(BRIEF_WAIT));
            return true;
        } catch (RedisException e) {
            log.warn(
                    "Redis is not responding yet. The application keeps running and will subscribe once Redis is"
                            + " available. Cause: {}",
                    e.getMessage());
            whenAvailable();
            return false;
        }
    }

    /** Returns a future that completes when a primary answers. It is completed by a background thread, on which callbacks may block. */
    public synchronized CompletableFuture<Void> whenAvailable() {
        if (available.isDone()) {
            CompletableFuture<Void> result = new CompletableFuture<>();
            Thread poller = new Thread(() -> pollUntilAvailable(result), "lockstep-awaits-primary");
            poller.setDaemon(true);
            poller.start();
            available = result;
        }
        return available;
    }

    private void pollUntilAvailable(CompletableFuture<Void> result) {
        while (!closed) {
            try {
                Thread.sleep(RETRY_DELAY_MILLIS);
                ping(view); // blocks until there is a primary, or times out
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
