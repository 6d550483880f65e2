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
 * A port that carries bytes between its callers and a server: that of one server, or of a {@link LocalEndpoint}.
 *
 * <p>It behaves like the server's own address: while the server is dead it does not listen, and the end of a connection
 * passes through; while the server is frozen it accepts and fills up. One thread does all the work; other threads only
 * set {@link LinkFaults} and give it tasks.
 */
final class NodeProxy implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NodeProxy.class);
    private static final int BACKLOG = 511; // as redis-server
    private static final Duration SHUT_BOUND = Duration.ofSeconds(5);

    private final int port;
    private final Opener opener;
    private final Thread thread;
    private final Selector selector = Selector.open();
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private final CompletableFuture<@Nullable Void> ended = new CompletableFuture<>();

    // Only the proxy's own thread touches these.
    private final ByteBuffer buffer = ByteBuffer.allocateDirect(64 * 1024);
    private final Set<Passage> relays = new LinkedHashSet<>();
    private final Map<Passage, Long> dueNanos = new HashMap<>();
    private @Nullable ServerSocketChannel listener;
    private boolean changed;
    private boolean closed;

    /** Decides where a new caller goes. Runs on the proxy's thread. */
    interface Opener {
        Passage open(SocketChannel caller, NodeProxy proxy) throws IOException;
    }

    NodeProxy(String server, int port, Opener opener) throws IOException {
        this.port = port;
        this.opener = opener;
        thread = new Thread(this::run, "lockstep-proxy-" + server);
        thread.setDaemon(true);
        thread.start();
    }

    void open() throws IOException {
        ServerSocketChannel opened = ServerSocketChannel.open();
        opened.bind(PortLease.loopback(port), BACKLOG);
        opened.configureBlocking(false);
        inLoop(() -> {
            opened.register(selector, SelectionKey.OP_ACCEPT);
            listener = opened;
        });
        if (ended.isDone()) {
            opened.close(); // the deployment was closed meanwhile
        }
    }

    /** Stops listening, so new callers are refused. Open connections end when their server or caller does. */
    void shut() {
        try {
            inLoop(this::closeListener);
        } catch (IOException e) {
            throw new LocalRedisException("Cannot stop listening on port " + port, e);
        }
        // A process that is being started has inherited the socket, and listens too until it closes it.
        if (!Deadline.in(SHUT_BOUND).await(this::refuses)) {
            throw new LocalRedisException(
                    "Port " + port + " still accepts callers " + SHUT_BOUND + " after it was closed");
        }
    }

    private boolean refuses() {
        try (SocketChannel caller = SocketChannel.open(PortLease.loopback(port))) {
            return !caller.isConnected();
        } catch (IOException e) {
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
            inLoop(() -> {
                closeListener();
                passages().forEach(Passage::abort);
                closed = true;
            });
            thread.join(SHUT_BOUND.toMillis());
        } catch (IOException e) {
            LOG.warn("Cannot close the proxy on port {}", port, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // the thread ends without being waited for
        }
    }

    /** Only for the proxy's own thread, as are {@link #passages} and {@link #forget}. */
    Selector selector() {
        return selector;
    }

    List<Passage> passages() {
        return List.copyOf(relays);
    }

    void forget(Passage passage) {
        relays.remove(passage);
        dueNanos.remove(passage);
    }

    /** Makes the proxy look at the faults again; when this returns, no byte passes that should not. */
    void faultsChanged() {
        change(() -> {});
    }

    /** Runs a task on the proxy's thread and waits for it. Then the proxy looks at every connection again. */
    void change(Runnable task) {
        try {
            inLoop(() -> {
                task.run();
                changed = true;
            });
        } catch (IOException e) {
            throw new AssertionError(e); // a Runnable throws none
        }
    }

    private interface Task {
        void run() throws IOException;
    }

    private void inLoop(Task task) throws IOException {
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
        CompletableFuture.anyOf(done, ended).join();
        IOException failure = done.getNow(null);
        if (failure != null) {
            throw failure;
        }
    }

    private void run() {
        try (selector) {
            long nextDue = Long.MAX_VALUE;
            while (!closed) {
                select(nextDue);
                for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
                    task.run();
                }
                boolean all = changed;
                changed = false;
                if (!closed) {
                    nextDue = step(all);
                }
            }
        } catch (IOException | RuntimeException e) {
            LOG.error("The proxy on port {} failed", port, e);
        } finally {
            ended.complete(null);
        }
    }

    private void select(long nextDue) throws IOException {
        if (nextDue == Long.MAX_VALUE) {
            selector.select();
            return;
        }
        long nanos = nextDue - System.nanoTime();
        if (nanos < 1_000_000) {
            LockSupport.parkNanos(Math.min(nanos, 250_000)); // a selector cannot wait for less than a millisecond
            selector.selectNow();
        } else {
            selector.select(nanos / 1_000_000);
        }
    }

    /** Moves what can be moved; returns when the next delayed bytes are due. */
    private long step(boolean all) {
        Set<Passage> ready = new LinkedHashSet<>();
        for (SelectionKey key : selector.selectedKeys()) {
            if (key.attachment() instanceof Passage relay) {
                ready.add(relay);
            } else if (key.isValid()) {
                accept(ready);
            }
        }
        selector.selectedKeys().clear();
        if (all) {
            ready.addAll(relays);
        }
        long now = System.nanoTime();
        dueNanos.forEach((relay, due) -> {
            if (now - due >= 0) {
                ready.add(relay);
            }
        });
        for (Passage relay : ready) {
            long due = relay.move(buffer, now);
            if (due == Long.MAX_VALUE) {
                dueNanos.remove(relay);
            } else {
                dueNanos.put(relay, due);
            }
        }
        return dueNanos.values().stream().mapToLong(Long::longValue).min().orElse(Long.MAX_VALUE);
    }

    private void accept(Set<Passage> ready) {
        try {
            SocketChannel caller = listener == null ? null : listener.accept();
            if (caller != null) {
                Passage relay = opener.open(caller, this);
                relays.add(relay);
                ready.add(relay);
            }
        } catch (IOException e) {
            LOG.debug("A caller of port {} was lost", port, e);
        }
    }
}
