package dev.lockstep.drill;

import dev.lockstep.local.LocalProcess;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;

/** One process of the application that a database drill runs: a JVM with {@link PodMain}. Thread-safe. */
final class Pod implements AutoCloseable {
    private final int number;
    /** Small, because its threads mostly wait. */
    private final LocalProcess process = LocalProcess.start(
            ApplicationProcess.command(PodMain.class, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xms32m"));

    private final ObjectOutputStream orders;
    private final Queue<CompletableFuture<PodMain.Reply>> unanswered = new ConcurrentLinkedQueue<>();
    private final CompletableFuture<PodMain.Reply> ended = new CompletableFuture<>();
    private volatile List<CacheRun.Status> status = List.of();

    /** @param number from 1 */
    Pod(int number) {
        this.number = number;
        try {
            orders = new ObjectOutputStream(process.input());
        } catch (IOException e) {
            process.close();
            throw new UncheckedIOException("A pod cannot be started", e);
        }
        Thread listening = new Thread(this::listen, "drill-pod" + number);
        listening.setDaemon(true);
        listening.start();
    }

    private void listen() {
        try (ObjectInputStream input = new ObjectInputStream(process.output())) {
            while (true) {
                Object message = input.readObject();
                if (message instanceof PodMain.Status now) {
                    status = now.caches();
                } else {
                    unanswered.remove().complete((PodMain.Reply) message);
                }
            }
        } catch (IOException | ClassNotFoundException e) {
            end(e);
        }
    }

    private void end(Exception sign) {
        ended.complete(new PodMain.Reply(
                null,
                "Pod " + number + " has ended, or cannot be understood (" + sign
                        + "). See its output above. It needs lockstep-drill on the class path of this JVM"));
    }

    int number() {
        return number;
    }

    /** Does not wait, even if the pod is stopped. The result fails with an IllegalStateException if the order or the pod does. */
    @SuppressWarnings("unchecked")
    synchronized <T> CompletableFuture<T> order(PodMain.Order<T> order) {
        CompletableFuture<PodMain.Reply> reply = new CompletableFuture<>();
        unanswered.add(reply);
        try {
            orders.writeObject(order);
            orders.flush();
        } catch (IOException e) {
            end(e);
        }
        return reply.applyToEither(ended, answer -> {
            if (answer.failure() != null) {
                throw new IllegalStateException(answer.failure());
            }
            return (T) answer.value();
        });
    }

    /**
     * The last status of each cache that the pod has told.
     *
     * @throws IllegalStateException if it has ended
     */
    List<CacheRun.Status> status() {
        if (ended.isDone()) {
            throw new IllegalStateException(ended.join().failure());
        }
        return status;
    }

    /** Stops the process with SIGSTOP. Returns what lets it continue. */
    Runnable stop() {
        process.pause();
        return process::resume;
    }

    @Override
    public void close() {
        process.close();
    }
}
