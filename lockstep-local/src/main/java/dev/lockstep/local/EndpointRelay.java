package dev.lockstep.local;

import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One client connection through a simulated proxy or managed service that parses the commands. This class does the non-blocking I/O on the
 * client's socket and on the upstream socket to the Redis server; {@link ProxySession} holds the protocol state.
 *
 * <p>When the server is lost, the client is normally disconnected. If the simulated service keeps connections, the client stays connected,
 * its pending requests fail, and the upstream is reconnected.
 */
final class EndpointRelay implements ProxyConnection {
    private static final long RECONNECT_DELAY_NANOS = Duration.ofMillis(100).toNanos();

    private final NodeProxy proxy;

    private final Supplier<LocalServer> nextServer;
    private final FrameChannel client;
    private final ProxySession session;
    private LocalServer server;
    /** The connection to the server; null while there is none. */
    private @Nullable FrameChannel upstream;
    /** When to reconnect a subscriber to the server; null for at once. Other clients are reconnected when they send a request. */
    private @Nullable Long reconnectAtNanos;

    /** Whether the client stays connected when the upstream connection is lost. */
    private boolean survivesServerLoss;
    /** Whether to close the client's socket as soon as its buffered replies are written. */
    private boolean closing;

    private boolean closed;

    EndpointRelay(SocketChannel socket, NodeProxy proxy, EndpointRules rules, Supplier<LocalServer> nextServer)
            throws IOException {
        this.proxy = proxy;
        this.nextServer = nextServer;
        this.survivesServerLoss = rules.keepsConnections;
        this.server = nextServer.get();
        this.client = new FrameChannel(socket, FrameReader.ofRequests(), proxy.selector(), this);
        this.session = new ProxySession(rules, client::send, this::sendUpstream);
        connectUpstream();
    }

    private void sendUpstream(Frame frame) {
        if (upstream != null) {
            upstream.send(frame);
        }
    }

    private void connectUpstream() {
        try {
            upstream = new FrameChannel(SocketChannel.open(), FrameReader.ofReplies(), proxy.selector(), this);
            upstream.connect(server.port());
            session.onServerConnected();
        } catch (IOException _) {
            handleServerLoss();
        }
    }

    /**
     * Called when the endpoint is pointed at the given servers. If the service keeps client connections and the current server is not in
     * the list, drops the upstream connection and selects a new server.
     */
    void switchServerUnlessIn(List<LocalServer> servers) {
        if (survivesServerLoss && !servers.contains(server)) {
            handleServerLoss();
            server = nextServer.get();
        }
        reconnectAtNanos = null;
    }

    /**
     * Resets the upstream connection, if any. Then fails the pending requests if the client stays connected, and otherwise starts closing
     * the client.
     */
    private void handleServerLoss() {
        if (upstream != null) {
            upstream.close(/* reset= */ true);
            upstream = null;
        }
        if (survivesServerLoss) {
            session.onServerLost();
        } else {
            closing = true;
        }
    }

    /**
     * Forwards requests and replies without blocking.
     *
     * @return the {@link System#nanoTime} of the next reconnect attempt; {@code Long.MAX_VALUE} if none is needed
     */
    @Override
    public long pump(ByteBuffer buffer, long nowNanos) {
        if (closed) {
            return Long.MAX_VALUE;
        }
        try {
            if (canReadRequests()) {
                client.read(buffer);
                forwardRequests();
            }
            if (needsReconnect() && (reconnectAtNanos == null || nowNanos - reconnectAtNanos >= 0)) {
                reconnectAtNanos = nowNanos + RECONNECT_DELAY_NANOS;
                connectUpstream();
            }
            if (upstream != null) {
                pumpUpstream(upstream, buffer);
            }
            client.flush(buffer);
        } catch (IOException _) {
            abort(); // the client is gone
            return Long.MAX_VALUE;
        }
        closing |= session.shouldClose() || (client.hasInputEnded() && upstream == null);
        if (closing && client.isFlushed()) {
            close(/* reset= */ false);
            return Long.MAX_VALUE;
        }
        client.updateInterestOps(canReadRequests());
        if (upstream != null) {
            upstream.updateInterestOps(canReadReplies());
        }
        return needsReconnect() ? Objects.requireNonNullElse(reconnectAtNanos, nowNanos) : Long.MAX_VALUE;
    }

    private boolean needsReconnect() {
        return upstream == null && !closing && session.isSubscribed();
    }

    /** A client may write a whole pipeline before it reads, so its unread replies must not block its requests. */
    private boolean canReadRequests() {
        return !closing && session.isAcceptingRequests() && (upstream == null || !upstream.isFull());
    }

    private boolean canReadReplies() {
        return !closing && !session.shouldClose() && !client.isFull();
    }

    private void forwardRequests() {
        try {
            for (Frame frame = client.next(); frame != null && session.isAcceptingRequests(); frame = client.next()) {
                Request request = Request.of(frame);
                if (request.args().isEmpty()) {
                    continue;
                }
                if (upstream == null && survivesServerLoss) {
                    connectUpstream();
                }
                boolean forwarded = session.onRequest(request);
                if (forwarded && request.nameWithSubcommand().equals("CLIENT KILL")) {
                    onClientKill(request);
                }
                // No server is connected, so the request that was just registered will get no reply. Fail it now.
                if (upstream == null) {
                    handleServerLoss();
                }
            }
        } catch (ProtocolException e) {
            session.onProtocolError(e);
            // The session sends the error in place of a server reply, to keep the order. Without a server, release it
            // now.
            if (upstream == null) {
                handleServerLoss();
            }
        }
    }

    /**
     * Marks the connection that CLIENT KILL ID names, so that its client is disconnected when the server closes the upstream. The proxy
     * would otherwise hide that close.
     */
    private void onClientKill(Request request) {
        for (int filter = 2; filter + 1 < request.args().size(); filter += 2) {
            if (request.keyword(filter).equals("ID")) {
                exposeServerLossTo(request.keyword(filter + 1));
            }
        }
    }

    private void exposeServerLossTo(String clientId) {
        for (ProxyConnection connection : proxy.connections()) {
            if (connection instanceof EndpointRelay other
                    && other.server.equals(server)
                    && other.session.clientId().equals(clientId)) {
                other.survivesServerLoss = false;
            }
        }
    }

    private void pumpUpstream(FrameChannel channel, ByteBuffer buffer) {
        try {
            // Replies come first: a server that has closed the connection fails the write, but may have answered
            // before.
            if (canReadReplies()) {
                channel.read(buffer);
                for (Frame frame = channel.next(); frame != null && !session.shouldClose(); frame = channel.next()) {
                    session.onReply(frame);
                }
            }
            channel.flush(buffer);
            if (channel.hasInputEnded()) {
                handleServerLoss();
            } else if (client.hasInputEnded()) {
                channel.shutdownOutputIfFlushed();
            }
        } catch (IOException _) {
            handleServerLoss();
        }
    }

    @Override
    public void abort() {
        close(/* reset= */ true);
    }

    private void close(boolean reset) {
        closed = true;
        client.close(reset);
        if (upstream != null) {
            upstream.close(reset);
        }
        proxy.removeConnection(this);
    }
}
