package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerLink;
import dev.lockstep.sync.internal.server.ServerLinkOpener;
import dev.lockstep.sync.internal.spool.Spool;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.InfoText;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.Future;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives one source shard: connects as a replica to one of its nodes at a time, and writes all that the node sends to a
 * {@link Spool}. {@link SourceState} lists the transitions.
 *
 * <p>Everything runs on one event loop, which must not be shared with slow work.
 */
public final class PsyncSource implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(PsyncSource.class);

    /* Received bytes are written to the spool before more are read, so the server's output buffer holds only what is in transit. If
     * the spool is full, the connection is closed: see Spool. A snapshot that does not fit stops the source for good, because each
     * attempt costs the server a fork. */

    /** Chooses the node to connect to. Called on the event loop; must not block. */
    @FunctionalInterface
    public interface Nodes {
        /** The next node, preferably a replica; null if none is known just now. */
        @Nullable
        NodeAddress get();

        /** Whether a node answers other connections. */
        default boolean answers(NodeAddress node) {
            return true;
        }

        /** Whether the shard has a primary, and the node is neither that nor its replica. */
        default boolean hasLeft(NodeAddress node) {
            return false;
        }

        /** The shard's primary; null if none is known. */
        default @Nullable Node primary() {
            return null;
        }

        /** Has {@link #get} leave out a node unless it is the primary. */
        default void avoid(NodeAddress node) {}

        /** A stream has begun. When it ends, the avoided nodes may be fit again. */
        default void avoidNone() {}
    }

    /** Enough to log in at a far site. Meanwhile the replica's backlog moves on. */
    private static final int PRIMARY_SECONDS = 3;

    private final ServerLinkOpener opener;
    private final EventLoop loop;
    private final Nodes nodes;
    private final Spool spool;
    private final SourceSettings settings;
    private final SourceListener listener;

    private volatile SourceState state = new SourceState.Connecting();

    // Confined to the event loop.
    private @Nullable PsyncConnection connection;
    private int failures;

    /** @param nodes asked before each attempt */
    public PsyncSource(
            ServerLinkOpener opener,
            EventLoop loop,
            Nodes nodes,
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

    /** Starts at the end of the spool's current generation, or with a full copy if there is none. Call it once. */
    public void start() {
        loop.execute(this::connect);
    }

    public SourceState state() {
        return state;
    }

    /** Closes the current connection, and chooses a node again. */
    public void reconnect(String why) {
        loop.execute(() -> {
            PsyncConnection current = connection;
            if (current != null) {
                current.lost(why);
            }
        });
    }

    /** Returns when nothing is written to the spool any more. */
    @Override
    public void close() {
        if (loop.inEventLoop()) {
            stop("it was closed");
            return;
        }
        try {
            Future<?> done = loop.submit(() -> stop("it was closed"));
            done.awaitUninterruptibly();
        } catch (RejectedExecutionException shutDown) {
            state = new SourceState.Stopped("its event loop was shut down");
        }
    }

    boolean isCurrent(PsyncConnection candidate) {
        return candidate == connection;
    }

    void setState(SourceState next) {
        state = next;
    }

    Nodes nodes() {
        return nodes;
    }

    /** Passes on the primary's INFO, on the event loop. It is empty if the primary does not answer soon. */
    void askPrimary(Consumer<InfoText> receiver) {
        InfoText none = new InfoText("");
        Node primary = nodes.primary();
        if (primary == null || !primary.reachable()) {
            receiver.accept(none);
            return;
        }
        CompletableFuture<ServerLink> link = opener.open(loop, primary.address(), ServerAccess.PROBE, why -> {});
        CompletableFuture<Reply> reply = link.thenCompose(open -> open.call(CommandWords.of("INFO")));
        loop.schedule(() -> reply.cancel(false), PRIMARY_SECONDS, TimeUnit.SECONDS);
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

    /** No node accepted the connection; another attempt follows. */
    void refused(String why) {
        LOG.debug("No replication link, retrying: {}", why);
        disconnect(why);
        connectLater();
        listener.refused(why);
    }

    /** Ends a connection that has received nothing, without telling the listener. */
    void tryAnotherNode() {
        disconnect("");
        connectLater();
    }

    /** The connection ended after it was accepted; another attempt follows. */
    void lost(String why) {
        LOG.debug("Replication link lost, reconnecting: {}", why);
        disconnect(why);
        connectLater();
        listener.disconnected(why);
    }

    /** Ends the connection for good. */
    void stop(String why) {
        if (state instanceof SourceState.Stopped) {
            return;
        }
        disconnect(why);
        state = new SourceState.Stopped(why);
        LOG.debug("Replication stopped: {}", why);
        listener.stopped(why);
    }

    /** Closes the connection, if there is one, and discards its incomplete snapshot. */
    private void disconnect(String why) {
        PsyncConnection current = connection;
        connection = null;
        if (current != null) {
            current.end(why);
        }
    }

    private void connect() {
        if (state instanceof SourceState.Stopped) {
            return;
        }
        state = new SourceState.Connecting();
        NodeAddress node;
        try {
            node = nodes.get();
        } catch (RuntimeException e) {
            refused(RetryLaterException.causes(e));
            return;
        }
        if (node == null) {
            refused("no node of the shard is known to be reachable");
            return;
        }
        LOG.debug("Opening a replication link to {}", node);
        PsyncConnection next = new PsyncConnection(node, loop, spool, settings, listener, this);
        connection = next;
        opener.open(loop, node, settings.name(), next).whenComplete((link, failure) -> {
            if (failure != null) {
                next.notOpened(failure);
            } else {
                next.opened(link);
            }
        });
    }

    private void connectLater() {
        state = new SourceState.Connecting();
        long delay = settings.lastDelay().toNanos();
        if (failures < 20) {
            delay = Math.min(delay, settings.firstDelay().toNanos() << failures);
        }
        failures++;
        loop.schedule(this::connect, delay, TimeUnit.NANOSECONDS);
    }

    /** Ends the connection, and receives nothing for a while. */
    void pause(String why, boolean full) {
        disconnect(why);
        state = new SourceState.Waiting();
        LOG.debug("Replication paused: {}", why);
        if (full) {
            loop.schedule(this::connectIfRoom, settings.acknowledge().toNanos(), TimeUnit.NANOSECONDS);
        } else {
            loop.schedule(this::connect, settings.lastDelay().toNanos(), TimeUnit.NANOSECONDS);
        }
        listener.waiting(why);
    }

    private void connectIfRoom() {
        if (spool.hasRoom() || state instanceof SourceState.Stopped) {
            connect();
        } else {
            loop.schedule(this::connectIfRoom, settings.acknowledge().toNanos(), TimeUnit.NANOSECONDS);
        }
    }
}
