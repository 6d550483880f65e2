package dev.lockstep.drill.internal.faults;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.lang.reflect.Constructor;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The main class of a {@link Pod}. It runs the serialized tasks from stdin one by one, and writes to stdout a reply to
 * each and, ten times a second, its status. It exits when stdin closes, which happens when the drill's process ends.
 */
public final class PodMain<P extends PodMain.Program<?>> {

    /** The application that runs in a pod. All tasks run on one thread. */
    public interface Program<S> {
        /** The status of each connected client or cache. Called from another thread. */
        List<S> status() throws Exception;

        /** Receives, before the first task, the channel for events that the drill must see at once. Any thread may use it. */
        default void attach(Consumer<Serializable> events) {}
    }

    /** Work for the program in a pod. */
    public interface RemoteTask<P, T> extends Serializable {
        T run(P program) throws Exception;
    }

    /** A task that has no result. */
    public interface Command<P> extends Serializable {
        void run(P program) throws Exception;
    }

    /** What a pod writes to its stdout. */
    sealed interface Message extends Serializable {}

    /** @param failure why the task failed; null if it did not */
    record Reply(@Nullable Object value, @Nullable String failure) implements Message {}

    record Status(List<?> parts) implements Message {}

    record Event(Serializable value) implements Message {}

    private static final long STATUS_INTERVAL_MILLIS = 100;

    private final P program;
    private final ObjectOutputStream output;

    private PodMain(P program, ObjectOutputStream output) {
        this.program = program;
        this.output = output;
    }

    /** @param arguments the name of the program's class */
    public static void main(String... arguments) throws IOException, ReflectiveOperationException {
        ObjectOutputStream output = new ObjectOutputStream(new BufferedOutputStream(System.out));
        System.setOut(System.err); // logs must not get between the replies
        Constructor<?> constructor = Class.forName(arguments[0]).getDeclaredConstructor();
        constructor.setAccessible(true); // each drill hides its program in its own package
        new PodMain<>((Program<?>) constructor.newInstance(), output).serve();
    }

    @SuppressWarnings("unchecked")
    private void serve() {
        Thread.setDefaultUncaughtExceptionHandler((_, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1); // the history of a pod that has lost a thread proves nothing
        });
        program.attach(event -> send(new Event(event)));
        Thread.ofPlatform().name("drill-status").start(this::keepSendingStatus);
        Executor taskExecutor = Executors.newSingleThreadExecutor();
        try (ObjectInputStream input = new ObjectInputStream(new BufferedInputStream(System.in))) {
            while (true) {
                RemoteTask<P, ?> task = (RemoteTask<P, ?>) input.readObject();
                taskExecutor.execute(() -> send(runTask(task)));
            }
        } catch (IOException | ClassNotFoundException _) {
            Runtime.getRuntime().halt(0);
        }
    }

    private Reply runTask(RemoteTask<P, ?> task) {
        try {
            Object value = task.run(program);
            sendStatus(); // so that the drill never sees a status from before the task
            return new Reply(value, null);
        } catch (Exception e) {
            String message = e.getMessage() == null ? e.toString() : e.getMessage();
            Throwable cause = e.getCause();
            boolean includesCause = cause == null || message.contains(String.valueOf(cause.getMessage()));
            return new Reply(null, includesCause ? message : message + ": " + cause);
        }
    }

    private void keepSendingStatus() {
        try {
            while (true) {
                sendStatus();
                TimeUnit.MILLISECONDS.sleep(STATUS_INTERVAL_MILLIS);
            }
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    private synchronized void sendStatus() throws Exception {
        send(new Status(program.status()));
    }

    private synchronized void send(Message message) {
        try {
            output.writeObject(message);
            output.reset();
            output.flush();
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
    }
}
