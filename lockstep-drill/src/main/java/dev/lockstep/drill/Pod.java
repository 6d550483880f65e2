package dev.lockstep.drill;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.UncheckedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One process of the application that a database drill runs: a JVM with {@link PodMain}. Thread-safe. */
final class Pod implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Pod.class);

    /**
     * Stops a process until the input ends, which it also does if this JVM is killed. A pod that stayed stopped would never notice that
     * its own input has ended.
     */
    private static final String STOP =
            "trap '' INT TERM HUP PIPE; kill -s STOP $1; echo; read -r line; kill -s CONT $1";

    private final int number;
    private final Process process;
    private final ObjectOutputStream orders;
    private final Queue<CompletableFuture<PodMain.Reply>> unanswered = new ConcurrentLinkedQueue<>();
    private final CompletableFuture<PodMain.Reply> ended = new CompletableFuture<>();
    private volatile List<CacheRun.Status> status = List.of();
    private volatile String lastWords = "it said nothing";

    /** @param number from 1 */
    Pod(int number) {
        this.number = number;
        List<String> command = new ArrayList<>(Copier.program(PodMain.class));
        // The JVM's warnings would get between the replies, and a killed JVM would leave the file of its counters
        // behind.
        command.addAll(1, List.of("-Xlog:disable", "-XX:-UsePerfData"));
        command.add(0, "setsid"); // so that Ctrl-C reaches only the drill
        try {
            process = new ProcessBuilder(command).start();
            orders = new ObjectOutputStream(process.getOutputStream());
        } catch (IOException e) {
            throw new UncheckedIOException("A pod cannot be started", e);
        }
        inBackground(this::readReplies);
        inBackground(this::readLog);
    }

    private void inBackground(Runnable work) {
        Thread thread = new Thread(work, "drill-pod" + number);
        thread.setDaemon(true);
        thread.start();
    }

    private void readReplies() {
        try (ObjectInputStream input = new ObjectInputStream(process.getInputStream())) {
            while (true) {
                Object message = input.readObject();
                if (message instanceof PodMain.Status now) {
                    status = now.caches();
                } else {
                    unanswered.remove().complete((PodMain.Reply) message);
                }
            }
        } catch (IOException | ClassNotFoundException e) {
            log.debug("Pod {} sends no more replies", number, e);
            process.toHandle().destroyForcibly(); // in case it lives on, and wrote something else than a reply
        }
    }

    private void readLog() {
        try (BufferedReader lines = process.errorReader()) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                log.info("Pod {}: {}", number, line);
                lastWords = line.startsWith("\t") ? lastWords : line;
            }
        } catch (IOException e) {
            // expected when the pod is killed
        }
        ended.complete(new PodMain.Reply(
                null,
                "Pod " + number + " has ended with " + process.onExit().join().exitValue() + ": " + lastWords));
    }

    int number() {
        return number;
    }

    long pid() {
        return process.pid();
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
            log.debug("Pod {} takes no more orders", number, e);
            process.toHandle().destroyForcibly();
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
        try {
            Process shell = new ProcessBuilder("setsid", "sh", "-c", STOP, "lockstep-stop", Long.toString(pid()))
                    .redirectError(Redirect.DISCARD)
                    .start();
            shell.getInputStream().read();
            return () -> {
                try {
                    shell.getOutputStream().close();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
                shell.onExit().join();
            };
        } catch (IOException e) {
            throw new UncheckedIOException("Pod " + number + " cannot be stopped", e);
        }
    }

    /** Kills the process, and waits until it is dead. */
    @Override
    public void close() {
        process.destroyForcibly();
        process.onExit().join();
    }
}
