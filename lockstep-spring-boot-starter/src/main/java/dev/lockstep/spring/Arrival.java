package dev.lockstep.spring;

import dev.lockstep.client.View;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The arrival of a primary. What an application does with its servers while it starts waits a moment for one; if there is none, the
 * application goes on, and that is done when one has come. Thread-safe.
 */
final class Arrival implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(Arrival.class);

    /** Finding the primary of a deployment that runs takes less, also when the JVM has just started. */
    private static final Duration MOMENT = Duration.ofSeconds(1);

    private static final long PAUSE_MILLIS = 100;

    private final View<String, String> view;

    private CompletableFuture<Void> coming = CompletableFuture.completedFuture(null);

    private volatile boolean closed;

    Arrival(View<String, String> view) {
        this.view = view;
    }

    /** Whether there is a primary, now or in a moment. Who has missed it once does not wait for it again. */
    synchronized boolean isSoon() {
        if (!coming.isDone()) {
            return false;
        }
        try {
            view.within(MOMENT).sync().ping();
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

    /** Done once a primary answers; on a thread that may be blocked, if that takes a while. */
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
                view.sync().ping(); // held until there is one, or its time is up
                next.complete(null);
                return;
            } catch (RedisException e) {
                log.debug("There is no primary yet", e);
            } catch (InterruptedException e) {
                return; // nobody but a JVM that ends interrupts it
            }
        }
        next.cancel(false);
    }

    /** Nothing is waited for any more. */
    @Override
    public void close() {
        closed = true;
    }
}
