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
import org.jspecify.annotations.Nullable;

/**
 * The program of a {@link Pod}. It carries out the orders on its input one by one, and writes a reply to each and, ten times a second,
 * its status. It ends when its input does, which is when the drill's process ends.
 */
public final class PodMain<P extends PodMain.Program<?>> {

    /** What runs in a pod. One thread gives it orders. */
    public interface Program<S> {
        /** The status of each connected part. Another thread calls this. */
        List<S> status() throws Exception;
    }

    /** Work for the program in a pod. */
    public interface Order<P, T> extends Serializable {
        T carryOut(P program) throws Exception;
    }

    /** An order that has no result. */
    public interface Command<P> extends Serializable {
        void carryOut(P program) throws Exception;
    }

    /** @param failure why the order failed; null if it did not */
    record Reply(@Nullable Object value, @Nullable String failure) implements Serializable {}

    record Status(List<?> parts) implements Serializable {}

    private static final long STATUS_MILLIS = 100;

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
        Constructor<?> program = Class.forName(arguments[0]).getDeclaredConstructor();
        program.setAccessible(true); // each drill hides its program in its own package
        new PodMain<>((Program<?>) program.newInstance(), output).serve();
    }

    @SuppressWarnings("unchecked")
    private void serve() {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1); // the history of a pod that has lost a thread proves nothing
        });
        new Thread(this::keepSendingStatus, "drill-status").start();
        Executor orders = Executors.newSingleThreadExecutor();
        try (ObjectInputStream input = new ObjectInputStream(new BufferedInputStream(System.in))) {
            while (true) {
                Order<P, ?> order = (Order<P, ?>) input.readObject();
                orders.execute(() -> send(reply(order)));
            }
        } catch (IOException | ClassNotFoundException e) {
            Runtime.getRuntime().halt(0);
        }
    }

    private Reply reply(Order<P, ?> order) {
        try {
            Object value = order.carryOut(program);
            sendStatus(); // so that the drill never sees one from before the order
            return new Reply(value, null);
        } catch (Exception e) {
            String why = e.getMessage() == null ? e.toString() : e.getMessage();
            Throwable cause = e.getCause();
            boolean includesCause = cause == null || why.contains(String.valueOf(cause.getMessage()));
            return new Reply(null, includesCause ? why : why + ": " + cause);
        }
    }

    private void keepSendingStatus() {
        try {
            while (true) {
                sendStatus();
                TimeUnit.MILLISECONDS.sleep(STATUS_MILLIS);
            }
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    private synchronized void sendStatus() throws Exception {
        send(new Status(program.status()));
    }

    private synchronized void send(Serializable message) {
        try {
            output.writeObject(message);
            output.reset();
            output.flush();
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
    }
}
