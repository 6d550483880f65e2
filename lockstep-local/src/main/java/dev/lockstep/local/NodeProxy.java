package dev.lockstep.local;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The single-threaded NIO event loop of a TCP proxy in front of a test Redis server. It accepts clients on one port, and calls {@code pump}
 * on each connection that has work. That call forwards the available bytes, subject to injected faults such as latency, and returns when it
 * must next be called, as a {@code System.nanoTime} value.
 *
 * <p>To clients, the port behaves like the server's own. While the server is dead, it refuses connections. While the server is frozen, it
 * accepts connections and its buffers fill up. A close by either side is passed on.
 *
 * <p>Other threads only change the fault settings and submit tasks.
 */
final class NodeProxy implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NodeProxy.class);
    private static final int BACKLOG = 511; // as redis-server
    private static final Duration SHUTDOWN_TIMEOUT = Duration.ofSeconds(5);

    private final int port;
    private final ConnectionFactory connectionFactory;
    private final Thread thread;
    private final Selector selector = Selector.open();
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private final CompletableFuture<@Nullable Void> terminated = new CompletableFuture<>();

    // Only the proxy's own thread touches these.
    private final ByteBuffer buffer = ByteBuffer.allocateDirect(64 * 1024);
    private final Set<ProxyConnection> connections = new LinkedHashSet<>();
    private final Map<ProxyConnection, Long> dueNanosByConnection = new HashMap<>();
    private @Nullable ServerSocketChannel listener;
    private boolean pumpAllRequested;
    private boolean closed;

    /** Connects a newly accepted client to its server. Runs on the proxy's thread. */
    interface ConnectionFactory {
        ProxyConnection open(SocketChannel client, NodeProxy proxy) throws IOException;
    }

    NodeProxy(String server, int port, ConnectionFactory connectionFactory) throws IOException {
        this.port = port;
        this.connectionFactory = connectionFactory;
        thread = Thread.ofPlatform().name("lockstep-proxy-" + server).daemon().start(this::run);
    }

    void open() throws IOException {
        ServerSocketChannel opened = ServerSocketChannel.open();
        opened.bind(PortLease.loopback(port), BACKLOG);
        opened.configureBlocking(false);
        runInLoop(() -> {
            opened.register(selector, SelectionKey.OP_ACCEPT);
            listener = opened;
        });
        if (terminated.isDone()) {
            opened.close(); // the deployment was closed meanwhile
        }
    }

    /** Stops listening, so new callers are refused. Open connections end when their server or caller does. */
    void stopListening() {
        try {
            runInLoop(this::closeListener);
        } catch (IOException e) {
            throw new LocalRedisException("Cannot stop listening on port " + port, e);
        }
        // A child process that is just being forked may have inherited the listening socket, so wait until the port
        // really refuses connections.
        if (!Deadline.after(SHUTDOWN_TIMEOUT).await(this::refusesConnections)) {
            throw new LocalRedisException("Port " + port + " still accepts connections "
                    + Deadline.format(SHUTDOWN_TIMEOUT) + " after it was closed");
        }
    }

    private boolean refusesConnections() {
        try (SocketChannel client = SocketChannel.open(PortLease.loopback(port))) {
            return !client.isConnected();
        } catch (IOException _) {
            return true;
        }
    }

    private void closeListener() throws IOException {
        if (listener != null) {
            listener.close();
            selector.selectNow(); // a registered socket is only closed by the next selection
            listener = null;
        }
    }

    @Override
    public void close() {
        try {
            runInLoop(() -> {
                closeListener();
                connections().forEach(ProxyConnection::abort);
                closed = true;
            });
            thread.join(SHUTDOWN_TIMEOUT.toMillis());
        } catch (IOException e) {
            LOG.warn("Cannot close the proxy on port {}", port, e);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt(); // the thread ends without being waited for
        }
    }

    /** Only for the proxy's own thread, as are {@link #connections} and {@link #removeConnection}. */
    Selector selector() {
        return selector;
    }

    List<ProxyConnection> connections() {
        return List.copyOf(connections);
    }

    void removeConnection(ProxyConnection connection) {
        connections.remove(connection);
        dueNanosByConnection.remove(connection);
    }

    /** Makes the proxy re-read the fault settings. They apply to all bytes that are forwarded after this returns. */
    void onFaultsChanged() {
        runAndRefresh(() -> {});
    }

    /** Runs a task on the proxy's thread and waits for it. The proxy then services every connection again. */
    void runAndRefresh(Runnable task) {
        try {
            runInLoop(() -> {
                task.run();
                pumpAllRequested = true;
            });
        } catch (IOException e) {
            throw new AssertionError(e); // a Runnable throws none
        }
    }

    private interface Task {
        void run() throws IOException;
    }

    /** Runs the task on the proxy's thread, and waits until the task has run or that thread has ended. */
    private void runInLoop(Task task) throws IOException {
        CompletableFuture<@Nullable IOException> done = new CompletableFuture<>();
        tasks.add(() -> {
            try {
                task.run();
                done.complete(null);
            } catch (IOException e) {
                done.complete(e);
            }
        });
        selector.wakeup();
        CompletableFuture.anyOf(done, terminated).join();
        IOException failure = done.getNow(null);
        if (failure != null) {
            throw failure;
        }
    }

    private void run() {
        try (selector) {
            long nextDueNanos = Long.MAX_VALUE;
            while (!closed) {
                select(nextDueNanos);
                for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
                    task.run();
                }
                boolean pumpAll = pumpAllRequested;
                pumpAllRequested = false;
                if (!closed) {
                    nextDueNanos = pumpConnections(pumpAll);
                }
            }
        } catch (IOException | RuntimeException e) {
            LOG.error("The proxy on port {} failed", port, e);
        } finally {
            terminated.complete(null);
        }
    }

    private void select(long nextDueNanos) throws IOException {
        if (nextDueNanos == Long.MAX_VALUE) {
            selector.select();
            return;
        }
        long waitNanos = nextDueNanos - System.nanoTime();
        if (waitNanos < 1_000_000) {
            LockSupport.parkNanos(Math.min(waitNanos, 250_000)); // a selector cannot wait for less than a millisecond
            selector.selectNow();
        } else {
            selector.select(waitNanos / 1_000_000);
        }
    }

    /**
     * Pumps the connections that are ready or due. Returns the time at which the next connection is due, or {@code Long.MAX_VALUE} if none
     * is.
     */
    private long pumpConnections(boolean pumpAll) {
        Set<ProxyConnection> ready = new LinkedHashSet<>();
        for (SelectionKey key : selector.selectedKeys()) {
            if (key.attachment() instanceof ProxyConnection connection) {
                ready.add(connection);
            } else if (key.isValid()) {
                accept(ready);
            }
        }
        selector.selectedKeys().clear();
        if (pumpAll) {
            ready.addAll(connections);
        }
        long nowNanos = System.nanoTime();
        dueNanosByConnection.forEach((connection, dueAtNanos) -> {
            if (nowNanos - dueAtNanos >= 0) {
                ready.add(connection);
            }
        });
        for (ProxyConnection connection : ready) {
            long dueAtNanos = connection.pump(buffer, nowNanos);
            if (dueAtNanos == Long.MAX_VALUE) {
                dueNanosByConnection.remove(connection);
            } else {
                dueNanosByConnection.put(connection, dueAtNanos);
            }
        }
        return dueNanosByConnection.values().stream()
                .mapToLong(Long::longValue)
                .min()
                .orElse(Long.MAX_VALUE);
    }

    private void accept(Set<ProxyConnection> ready) {
        try {
            SocketChannel client = listener == null ? null : listener.accept();
            if (client != null) {
                ProxyConnection connection = connectionFactory.open(client, this);
                connections.add(connection);
                ready.add(connection);
            }
        } catch (IOException e) {
            LOG.debug("Cannot accept a connection on port {}", port, e);
        }
    }
}
