package dev.lockstep.drill;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The program of a {@link Pod}. It carries out the orders on its input one by one, and writes a reply to each and, ten times a second,
 * its status. It ends when its input does, which is when the drill's process ends.
 */
final class PodMain {

    /** Work for the application in a pod. */
    interface Order<T> extends Serializable {
        T carryOut(Application application) throws Exception;
    }

    /** @param failure why the order failed; null if it did not */
    record Reply(@Nullable Object value, @Nullable String failure) implements Serializable {}

    record Status(List<CacheRun.Status> caches) implements Serializable {}

    private static final long STATUS_MILLIS = 100;

    private final Application application = new Application(System::nanoTime);
    private final ObjectOutputStream output;

    private PodMain(ObjectOutputStream output) {
        this.output = output;
    }

    public static void main(String... none) throws IOException {
        PodMain pod = new PodMain(new ObjectOutputStream(new BufferedOutputStream(System.out)));
        System.setOut(System.err); // logs must not get between the replies
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1); // the history of a pod that has lost a thread proves nothing
        });
        new Thread(pod::tellStatus, "drill-status").start();
        Executor orders = Executors.newSingleThreadExecutor();
        try (ObjectInputStream input = new ObjectInputStream(new BufferedInputStream(System.in))) {
            while (true) {
                Order<?> order = (Order<?>) input.readObject();
                orders.execute(() -> pod.send(pod.reply(order)));
            }
        } catch (IOException | ClassNotFoundException e) {
            Runtime.getRuntime().halt(0);
        }
    }

    private Reply reply(Order<?> order) {
        try {
            Object value = order.carryOut(application);
            sendStatus(); // so that the drill never sees one from before the order
            return new Reply(value, null);
        } catch (Exception e) {
            return new Reply(null, e.getMessage() == null ? e.toString() : e.getMessage());
        }
    }

    private void tellStatus() {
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
        send(new Status(application.status()));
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
