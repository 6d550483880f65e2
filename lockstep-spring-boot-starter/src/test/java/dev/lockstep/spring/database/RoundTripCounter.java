package dev.lockstep.spring.database;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * TCP relays that count consecutive round trips with a logical clock: a request is one later than the latest reply before it. Concurrent
 * requests count once. Background traffic can only raise a count.
 */
final class RoundTripCounter implements Closeable {

    /** Lets concurrent requests arrive before the first reply. */
    private static final long REPLY_DELAY_MILLIS = 5;

    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<Closeable> sockets = new CopyOnWriteArrayList<>();
    private final AtomicInteger clock = new AtomicInteger();
    private volatile boolean counting;

    /** Returns a port that leads to this one. */
    int relay(int port) throws IOException {
        ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        sockets.add(listener);
        threads.submit(() -> {
            while (true) {
                connect(listener.accept(), new Socket(listener.getInetAddress(), port));
            }
        });
        return listener.getLocalPort();
    }

    private void connect(Socket client, Socket server) {
        sockets.addAll(List.of(client, server));
        AtomicInteger request = new AtomicInteger();
        forward(client, server, () -> request.getAndSet(clock.get() + 1));
        forward(server, client, () -> {
            Thread.sleep(counting ? REPLY_DELAY_MILLIS : 0);
            return clock.accumulateAndGet(request.get(), Math::max);
        });
    }

    private void forward(Socket from, Socket to, Callable<?> beforeWrite) {
        threads.submit(() -> {
            try (to) {
                to.setTcpNoDelay(true);
                byte[] buffer = new byte[65_536];
                for (int length; (length = from.getInputStream().read(buffer)) > 0; ) {
                    beforeWrite.call();
                    to.getOutputStream().write(buffer, 0, length);
                }
                return null;
            }
        });
    }

    int count(Runnable call) {
        counting = true;
        int before = clock.get();
        call.run();
        counting = false;
        return clock.get() - before;
    }

    @Override
    public void close() throws IOException {
        threads.shutdownNow();
        for (Closeable socket : sockets) {
            socket.close();
        }
    }
}
