package dev.lockstep.sync;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;

/** A proxy between a server and its clients that alters the traffic. */
final class Between implements AutoCloseable {

    /** What becomes of the bytes of one connection in one direction, each a character. */
    @FunctionalInterface
    interface Change {

        /** Takes from what has arrived all that can go on, and gives it back changed; what has to wait for more stays. */
        String take(StringBuilder arrived);
    }

    static final Change AS_IT_IS = arrived -> {
        String all = arrived.toString();
        arrived.setLength(0);
        return all;
    };

    private interface Task {
        void run() throws IOException;
    }

    private final ServerSocket door = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final List<Socket> sockets = new CopyOnWriteArrayList<>();

    /** @param toServer and {@code toClient}: make a change for each connection */
    Between(int server, Supplier<Change> toServer, Supplier<Change> toClient) throws IOException {
        begin(() -> {
            while (true) {
                Socket client = door.accept();
                Socket there = new Socket(InetAddress.getLoopbackAddress(), server);
                sockets.addAll(List.of(client, there));
                begin(() -> pass(client.getInputStream(), there.getOutputStream(), toServer.get()));
                begin(() -> pass(there.getInputStream(), client.getOutputStream(), toClient.get()));
            }
        });
    }

    /** Puts one word in the place of another one that is as long. */
    static Change exchange(String word, String other) {
        return arrived -> {
            String all = arrived.toString().replace(word, other);
            int waiting = word.length() - 1;
            while (!all.endsWith(word.substring(0, waiting))) {
                waiting--;
            }
            arrived.setLength(0);
            arrived.append(all, all.length() - waiting, all.length());
            return all.substring(0, all.length() - waiting);
        };
    }

    /** Both, one after the other. */
    static Change both(Change first, Change second) {
        StringBuilder between = new StringBuilder();
        return arrived -> {
            between.append(first.take(arrived));
            return second.take(between);
        };
    }

    private static void begin(Task task) {
        Thread thread = new Thread(() -> {
            try {
                task.run();
            } catch (IOException e) {
                // closed by one side
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    private static void pass(InputStream from, OutputStream to, Change change) throws IOException {
        byte[] buffer = new byte[1 << 16];
        StringBuilder arrived = new StringBuilder();
        for (int read = from.read(buffer); read >= 0; read = from.read(buffer)) {
            arrived.append(new String(buffer, 0, read, ISO_8859_1));
            to.write(change.take(arrived).getBytes(ISO_8859_1));
        }
        to.close();
    }

    int port() {
        return door.getLocalPort();
    }

    @Override
    public void close() throws IOException {
        door.close();
        for (Socket socket : sockets) {
            socket.close();
        }
    }
}
