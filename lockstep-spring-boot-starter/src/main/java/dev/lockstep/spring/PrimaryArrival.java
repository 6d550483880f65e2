package dev.lockstep.spring;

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
final class PrimaryArrival implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(PrimaryArrival.class);

    /** Finding the primary of a deployment that runs takes less, also when the JVM has just started. */
    private static final Duration MOMENT = Duration.ofSeconds(1);

    private static final long PAUSE_MILLIS = 100;

    private final View<String, String> view;

    private CompletableFuture<Void> coming = CompletableFuture.completedFuture(null);

    private volatile boolean closed;

    PrimaryArrival(View<String, String> view) {
        this.view = view;
    }

    /** Whether there is a primary, now or in a moment. Does not wait while an earlier wait is still running. */
    synchronized boolean isSoon() {
        if (!coming.isDone()) {
            return false;
        }
        try {
            ping(view.within(MOMENT));
            return true;
        } catch (RedisException e) {
            log.warn(
                    "Redis does not answer yet. The application continues, and listens for messages once"
                            + " it does: {}",
                    e.getMessage());
            whenThere();
            return false;
        }
    }

    /** Completes when a primary answers; after a wait, on a thread that may block. */
    synchronized CompletableFuture<Void> whenThere() {
        if (coming.isDone()) {
            CompletableFuture<Void> next = new CompletableFuture<>();
            Thread waiting = new Thread(() -> await(next), "lockstep-awaits-primary");
            waiting.setDaemon(true);
            waiting.start();
            coming = next;
        }
        return coming;
    }

    private void await(CompletableFuture<Void> next) {
        while (!closed) {
            try {
                Thread.sleep(PAUSE_MILLIS);
                ping(view); // held until there is one, or its time is up
                next.complete(null);
                return;
            } catch (RedisException e) {
                log.debug("There is no primary yet", e);
            } catch (InterruptedException e) {
                return; // only the JVM's shutdown interrupts this thread
            }
        }
        next.cancel(false);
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
