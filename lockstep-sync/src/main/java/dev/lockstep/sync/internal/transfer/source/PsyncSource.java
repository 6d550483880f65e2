package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerLink;
import dev.lockstep.sync.internal.transfer.server.ServerLinkOpener;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.InfoText;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.Future;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives one source shard: connects as a replica to one of its nodes at a time, and writes all that the node sends to a {@link Spool}. It
 * reconnects with exponential backoff.
 *
 * <p>Everything runs on one event loop, which must not be shared with slow work.
 */
public final class PsyncSource implements AutoCloseable {

    /* Received bytes are written to the spool before more are read, so the server's output buffer holds only what is in transit. If the
     * spool is full, the connection is closed, since the server would otherwise buffer the stream in its own memory. */

    /** Chooses the node to connect to, and tells what the topology knows of it. Called on the event loop; must not block. */
    @FunctionalInterface
    public interface NodeSelector {
        /** The next node, preferably a replica; null if none is known just now. */
        @Nullable
        NodeAddress get();

        /** Whether a node answers other connections. */
        default boolean isReachable(NodeAddress node) {
            return true;
        }

        /** Whether a node reports to other connections that its replication stream goes beyond this offset. */
        default boolean isAhead(NodeAddress node, long offset) {
            return false;
        }

        /** Whether the shard has a primary, and the node is neither that nor its replica. */
        default boolean hasLeft(NodeAddress node) {
            return false;
        }

        /** The shard's primary; null if none is known. */
        default @Nullable Node primary() {
            return null;
        }

        /** Excludes a node from the selection, unless it is the primary. */
        default void avoid(NodeAddress node) {}

        /** Makes the avoided nodes eligible again. Called once streaming has begun. */
        default void clearAvoided() {}
    }

    private static final Logger LOG = LoggerFactory.getLogger(PsyncSource.class);

    /** Long enough to log in over a slow link, but short, since the replica's backlog advances meanwhile. */
    private static final int PRIMARY_INFO_TIMEOUT_SECONDS = 3;

    private final ServerLinkOpener opener;
    private final EventLoop loop;
    private final NodeSelector nodes;
    private final Spool spool;
    private final SourceSettings settings;
    private final SourceListener listener;

    private volatile SourceState state = new SourceState.Connecting();
    private volatile boolean suspended;

    // Confined to the event loop.
    private @Nullable PsyncConnection connection;
    private int failures;

    /** @param nodes asked before each attempt */
    public PsyncSource(
            ServerLinkOpener opener,
            EventLoop loop,
            NodeSelector nodes,
            Spool spool,
            SourceSettings settings,
            SourceListener listener) {
        this.opener = opener;
        this.loop = loop;
        this.nodes = nodes;
        this.spool = spool;
        this.settings = settings;
        this.listener = listener;
    }

    /** Resumes after the last byte in the spool, or starts with a full copy if it is empty. Call it once. */
    public void start() {
        loop.execute(this::connect);
    }

    public SourceState state() {
        return state;
    }

    /** Closes the current connection, and chooses a node again. */
    public void reconnect(Message reason) {
        loop.execute(() -> {
            if (connection != null) {
                connection.close(reason);
            }
        });
    }

    /** With true, disconnects and stays disconnected, as the promotion of a target requires; false undoes that. Asynchronous. */
    public void setSuspended(boolean suspend) {
        loop.execute(() -> {
            if (suspend && connection != null) {
                connection.close(Message.of("sync.psync.promoting"));
            }
            suspended = suspend;
        });
    }

    /** Suspends at once, which is safe while there is no connection. */
    public void suspendBeforeStart() {
        suspended = true;
    }

    /** Whether a suspension is in effect, so that the spool does not grow. */
    public boolean isSuspended() {
        return suspended;
    }

    /** Returns when nothing is written to the spool any more. */
    @Override
    public void close() {
        if (loop.inEventLoop()) {
            stop("the replication link was closed");
            return;
        }
        try {
            Future<?> done = loop.submit(() -> stop("the replication link was closed"));
            done.awaitUninterruptibly();
        } catch (RejectedExecutionException shutDown) {
            state = new SourceState.Stopped("the event loop was shut down");
        }
    }

    boolean isCurrent(PsyncConnection candidate) {
        return candidate == connection;
    }

    void setState(SourceState next) {
        state = next;
    }

    Duration keepAliveTimeout() {
        return opener.keepAliveTimeout();
    }

    NodeSelector nodes() {
        return nodes;
    }

    /** Reads the primary's INFO on a new connection, to compare a replica with it. The receiver gets an empty one after a timeout. */
    void fetchPrimaryInfo(Consumer<InfoText> receiver) {
        InfoText none = new InfoText("");
        Node primary = nodes.primary();
        if (primary == null || !primary.reachable()) {
            receiver.accept(none);
            return;
        }
        CompletableFuture<ServerLink> link =
                opener.open(loop, primary.address(), ServerAccess.PROBE_CLIENT_NAME, _ -> {});
        CompletableFuture<Reply> reply = link.thenCompose(open -> open.call(RespCommand.INFO));
        loop.schedule(() -> reply.cancel(false), PRIMARY_INFO_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        reply.whenCompleteAsync(
                (info, failure) -> {
                    link.thenAccept(ServerLink::close);
                    receiver.accept(failure == null ? info.info() : none);
                },
                loop);
    }

    /** The connection works, so the next attempt need not wait long. */
    void resetBackoff() {
        failures = 0;
    }

    /** Handles an attempt that failed before replication began, and schedules the next attempt. */
    void onRefused(Message reason) {
        LOG.debug("No replication link, retrying: {}", reason);
        disconnect(reason.toString());
        connectLater();
        listener.onRefused(reason);
    }

    /** Ends a connection that has received nothing, without telling the listener. */
    void tryAnotherNode() {
        disconnect("");
        connectLater();
    }

    /** The connection ended after it was accepted; another attempt follows. */
    void onConnectionLost(Message reason) {
        LOG.debug("Replication link lost, reconnecting: {}", reason);
        disconnect(reason.toString());
        connectLater();
        listener.onDisconnected(reason);
    }

    /** Ends the connection for good. */
    void stop(String reason) {
        if (state instanceof SourceState.Stopped) {
            return;
        }
        disconnect(reason);
        state = new SourceState.Stopped(reason);
        LOG.debug("Replication stopped: {}", reason);
        listener.onStopped(reason);
    }

    /** Closes the connection, if there is one, and discards its incomplete snapshot. */
    private void disconnect(String reason) {
        PsyncConnection current = connection;
        connection = null;
        if (current != null) {
            current.end(reason);
        }
    }

    private void connect() {
        if (state instanceof SourceState.Stopped) {
            return;
        }
        if (suspended) {
            connectLater();
            return;
        }
        state = new SourceState.Connecting();
        NodeAddress node;
        try {
            node = nodes.get();
        } catch (RuntimeException e) {
            onRefused(RetryLaterException.causesMessage(e));
            return;
        }
        if (node == null) {
            onRefused(Message.of("sync.psync.no-node"));
            return;
        }
        LOG.debug("Opening a replication link to {}", node);
        PsyncConnection next = new PsyncConnection(node, loop, spool, settings, listener, this);
        connection = next;
        opener.open(loop, node, settings.clientName(), next).whenComplete((link, failure) -> {
            if (failure != null) {
                next.onOpenFailed(failure);
            } else {
                next.onOpened(link);
            }
        });
    }

    private void connectLater() {
        state = new SourceState.Connecting();
        long delayNanos = settings.maxBackoff().toNanos();
        if (failures < 20) { // a longer shift could overflow
            delayNanos = Math.min(delayNanos, settings.initialBackoff().toNanos() << failures);
        }
        failures++;
        loop.schedule(this::connect, delayNanos, TimeUnit.NANOSECONDS);
    }

    /** Disconnects because the spool cannot be written. Reconnects when a full spool has room, or else after the maximum backoff. */
    void pause(Message reason, boolean isSpoolFull) {
        disconnect(reason.toString());
        state = new SourceState.Waiting();
        LOG.debug("Replication paused: {}", reason);
        if (isSpoolFull) {
            loop.schedule(this::connectIfRoom, settings.ackInterval().toNanos(), TimeUnit.NANOSECONDS);
        } else {
            loop.schedule(this::connect, settings.maxBackoff().toNanos(), TimeUnit.NANOSECONDS);
        }
        listener.onPaused(reason);
    }

    private void connectIfRoom() {
        if (spool.hasRoom() || state instanceof SourceState.Stopped) {
            connect();
        } else {
            loop.schedule(this::connectIfRoom, settings.ackInterval().toNanos(), TimeUnit.NANOSECONDS);
        }
    }
}
