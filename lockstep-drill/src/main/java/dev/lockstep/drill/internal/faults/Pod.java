package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.local.LocalProcess;
import java.io.EOFException;
import java.io.File;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Supervises a child JVM, so that a fault can freeze or kill the program in it. Tasks are sent to its stdin as serialized lambdas, and
 * replies, status and events come back on its stdout. The drill's own JVM cannot be frozen: it hosts the proxies between the servers, and
 * may be a shell's foreground job, or somebody else's program. Thread-safe.
 *
 * @param <P> the program
 * @param <S> the status that it reports for each of its clients or caches
 */
public final class Pod<P extends PodMain.Program<S>, S> implements AutoCloseable {
    private static final Duration TASK_TIMEOUT = Duration.ofMinutes(5);

    private final int number;
    private final LocalProcess process;
    private final ObjectOutputStream taskStream;
    private final Queue<CompletableFuture<PodMain.Reply>> pendingReplies = new ConcurrentLinkedQueue<>();
    private final CompletableFuture<PodMain.Reply> terminated = new CompletableFuture<>();
    private volatile List<S> status = List.of();
    private volatile Consumer<Serializable> eventHandler = _ -> {};

    /**
     * Starts the process.
     *
     * @param number the pod's number, from 1
     * @param program a class with a no-argument constructor
     * @param options JVM options
     */
    public Pod(int number, Class<P> program, String... options) {
        this(number, program, List.of(), options);
    }

    /** @param jars appended to the class path of this process */
    public Pod(int number, Class<P> program, List<Path> jars, String... options) {
        this(number, LocalProcess.start(folder -> commandLine(program, jars, folder, options)));
    }

    /** @param process runs {@link PodMain}; closing the pod ends it */
    public Pod(int number, LocalProcess process) {
        this.number = number;
        this.process = process;
        try {
            taskStream = new ObjectOutputStream(process.input());
        } catch (IOException e) {
            process.close();
            throw new UncheckedIOException(
                    "Cannot start application process " + number + " of the drill: writing to its standard input"
                            + " failed (" + e.getMessage() + "). See its output above",
                    e);
        }
        Daemons.start("drill-pod" + number, this::readMessages);
    }

    /**
     * Builds the pod's command line. JVM messages go to stderr, because stdout carries the serialized replies. The Lockstep, Lettuce and
     * Netty system properties are passed on.
     */
    private static List<String> commandLine(Class<?> program, List<Path> jars, Path folder, String... options) {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:+ExitOnOutOfMemoryError",
                "-XX:-UsePerfData", // a killed JVM would leave its hsperfdata file behind
                "-XX:+DisplayVMOutputToStderr",
                "-Xlog:disable",
                "-Xlog:all=error:stderr"));
        System.getProperties().stringPropertyNames().stream()
                .filter(name ->
                        Stream.of("lockstep.", "io.lettuce.", "io.netty.").anyMatch(name::startsWith))
                .forEach(name -> command.add("-D" + name + "=" + System.getProperty(name)));
        command.addAll(List.of(options));
        String classPath = ChildClassPath.of(program.getClassLoader(), folder)
                + jars.stream().map(jar -> File.pathSeparator + jar).collect(Collectors.joining());
        command.addAll(List.of(
                "--enable-native-access=ALL-UNNAMED", "-cp", classPath, PodMain.class.getName(), program.getName()));
        return command;
    }

    @SuppressWarnings("unchecked")
    private void readMessages() {
        try (ObjectInputStream input = new ObjectInputStream(process.output())) {
            while (true) {
                switch ((PodMain.Message) input.readObject()) {
                    case PodMain.Status(List<?> parts) -> status = (List<S>) parts;
                    case PodMain.Event(Serializable event) -> eventHandler.accept(event);
                    case PodMain.Reply reply -> pendingReplies.remove().complete(reply);
                }
            }
        } catch (IOException | ClassNotFoundException | RuntimeException | OutOfMemoryError e) {
            onTerminated(e);
        }
    }

    private void onTerminated(Throwable cause) {
        terminated.complete(new PodMain.Reply(
                null,
                "Application process " + number + " exited or sent an invalid reply"
                        + (cause instanceof EOFException ? "" : " (" + cause + ")") + ". See its output above"));
    }

    /** Sets the receiver of the program's events. It runs on the thread that completes the replies, in the order of sending. */
    public void onEvent(Consumer<Serializable> handler) {
        eventHandler = handler;
    }

    public int number() {
        return number;
    }

    /**
     * Sends a task to the pod. Does not wait, even if the pod is frozen. The result fails with an IllegalStateException if the task or the
     * pod does.
     */
    @SuppressWarnings("unchecked")
    public synchronized <T> CompletableFuture<T> submit(PodMain.RemoteTask<P, T> task) {
        CompletableFuture<PodMain.Reply> reply = new CompletableFuture<>();
        pendingReplies.add(reply);
        try {
            taskStream.writeObject(task);
            taskStream.flush();
        } catch (IOException e) {
            onTerminated(e);
        }
        return reply.applyToEither(terminated, result -> {
            if (result.failure() != null) {
                throw new IllegalStateException(result.failure());
            }
            return (T) result.value();
        });
    }

    /** As {@link #submit}, for a task without a result. */
    public CompletableFuture<Boolean> execute(PodMain.Command<P> command) {
        return submit(program -> {
            command.run(program);
            return true;
        });
    }

    /** Waits for the result of a task. */
    public static <T> T await(CompletableFuture<T> reply) throws InterruptedException {
        try {
            return reply.get(TASK_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IllegalStateException cause ? cause : new IllegalStateException(e);
        } catch (TimeoutException e) {
            throw new IllegalStateException(
                    "Timed out after " + Formats.duration(TASK_TIMEOUT) + " waiting for an application process to"
                            + " respond to the drill. The process may be hung, or the machine overloaded",
                    e);
        }
    }

    /**
     * The last status that the pod has reported for each of its clients or caches.
     *
     * @throws IllegalStateException if the pod has ended
     */
    public List<S> status() {
        if (terminated.isDone()) {
            throw new IllegalStateException(terminated.join().failure());
        }
        return status;
    }

    public LocalProcess process() {
        return process;
    }

    /** Stops the process with SIGSTOP. Returns the action that resumes it. */
    public Runnable freeze() {
        process.pause();
        return process::resume;
    }

    /** Kills the process with SIGKILL, and waits until it is dead. */
    @Override
    public void close() {
        process.close();
    }
}
