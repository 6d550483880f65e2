package dev.lockstep.proxy;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One client's connection. It waits for a primary, and then copies bytes to and from that one server, so nothing is ever sent twice. */
final class Relay implements Peer.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(Relay.class);
    private static final int READ_AHEAD_BYTES = 16 << 10;
    private static final int MAX_BURST_MILLIS = 1000;
    private static final long REDIAL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final ByteBuf WRONGPASS = Unpooled.wrappedBuffer("-WRONGPASS ".getBytes(StandardCharsets.US_ASCII));

    private enum State {
        HANDSHAKING,
        WAITING,
        CONNECTING,
        RELAYING,
        CLOSED
    }

    final Peer client = new Peer(this);

    private final PrimaryRoute route;
    private final WaitLimits limits;
    private final RejectionLog rejections;
    /** The relays that are waiting or connecting, and so need calls of {@link #advance}. */
    private final Set<Relay> pending;

    private final Consumer<Relay> onClosed;
    final long acceptedAtNanos = System.nanoTime();

    private State state = State.HANDSHAKING;
    private @Nullable Peer server;
    private @Nullable PrimaryVerifier target;
    private long redialAtNanos = acceptedAtNanos;
    /** What the client has sent before it reached a primary. */
    private ByteBuf heldRequests = Unpooled.EMPTY_BUFFER;
    /** Replies that wait until the server has confirmed its role. */
    private @Nullable List<ByteBuf> heldReplies;
    /** Whether the connection has found no primary, and counts against the {@link #limits}. */
    private boolean waiting;

    private boolean requestsEnded;
    private boolean repliesEnded;
    private boolean inFirstBurst;
    private int quietMillis;

    Relay(
            PrimaryRoute route,
            WaitLimits limits,
            RejectionLog rejections,
            Set<Relay> pending,
            Consumer<Relay> onClosed) {
        this.route = route;
        this.limits = limits;
        this.rejections = rejections;
        this.pending = pending;
        this.onClosed = onClosed;
    }

    @Override
    public void onOpen(Peer peer) {
        if (peer == client && state == State.HANDSHAKING) {
            state = State.WAITING;
            pending.add(this);
            advance(System.nanoTime());
        } else if (peer == server && target != null) {
            target.confirm(confirmed -> onConnected(peer, confirmed));
        }
    }

    @Override
    public void onHandshakeFailure(Peer peer, String reason) {
        if (peer == client) {
            logRejection("TLS handshake error (" + reason + ")");
        } else {
            LOG.debug("TLS handshake with {} failed: {}", peer.remoteAddress(), reason);
        }
    }

    @Override
    public void onTimeout(Peer peer) {
        logRejection((peer == client ? "the client's host" : "the host of the primary " + peer.remoteAddress())
                + " is unreachable (no TCP acknowledgment within keepAliveTimeout)");
    }

    /** Connects, waits or gives up, by the route's present state. */
    void advance(long nowNanos) {
        PrimaryVerifier latest = route.target();
        if (state != State.WAITING && state != State.CONNECTING) {
            return;
        }
        if (waiting && nowNanos - acceptedAtNanos >= limits.maxWaitNanos) {
            refuse("the wait for one timed out (--max-wait)");
        } else if (latest == null || (state == State.CONNECTING && latest != target)) {
            awaitPrimary();
        } else if (state == State.WAITING && nowNanos - redialAtNanos >= 0) {
            redialAtNanos = nowNanos + REDIAL_NANOS;
            connect(latest);
        }
    }

    private void connect(PrimaryVerifier primary) {
        Peer peer = new Peer(this);
        state = State.CONNECTING;
        target = primary;
        server = peer;
        ChannelFuture connected = primary.connect(peer);
        if (connected.cause() != null) {
            // There may be no socket at all, as when the process is out of file descriptors.
            LOG.debug("Cannot connect to the primary", connected.cause());
            server = null;
            awaitPrimary();
            return;
        }
        connected.addListener(done -> {
            if (done.isSuccess()) {
                route.onConnectSucceeded();
            } else {
                if (peer == server) { // otherwise this relay has cancelled the connect
                    route.onConnectFailed(done.cause(), System.nanoTime());
                }
                onConnected(peer, false);
            }
        });
    }

    private void onConnected(Peer peer, boolean isPrimary) {
        if (peer != server || state != State.CONNECTING) {
            return;
        }
        if (!isPrimary || target != route.target()) {
            awaitPrimary();
            return;
        }
        state = State.RELAYING;
        if (heldRequests.readableBytes() >= READ_AHEAD_BYTES) {
            awaitEndOfBurst(MAX_BURST_MILLIS);
        }
        peer.write(takeHeldRequests());
        if (requestsEnded) {
            peer.endOutput();
        }
        updateReading();
    }

    /**
     * Defers the replies while the requests arrive that have backed up during the connect. If the client has closed meanwhile, the first
     * reply makes its kernel discard those that it has not sent yet.
     */
    private void awaitEndOfBurst(int millisLeft) {
        quietMillis = server != null && server.isCongested() ? 0 : quietMillis + 1;
        inFirstBurst = state == State.RELAYING && !requestsEnded && quietMillis <= 2 && millisLeft > 0;
        if (inFirstBurst) {
            client.eventLoop().schedule(() -> awaitEndOfBurst(millisLeft - 1), 1, TimeUnit.MILLISECONDS);
        } else {
            updateReading();
        }
    }

    private void awaitPrimary() {
        state = State.WAITING;
        resetServer();
        if (waiting) {
            return;
        }
        waiting = true;
        boolean connectionFits = limits.addConnection();
        boolean bytesFit = limits.addBytes(heldRequests.readableBytes(), heldRequests.readableBytes());
        if (requestsEnded) {
            refuse("the client closed its side of the connection");
        } else if (!connectionFits || !bytesFit) {
            refuse(
                    connectionFits
                            ? "too many request bytes are buffered"
                            : "too many connections are waiting (--max-waiting)");
        } else {
            updateReading();
        }
    }

    @Override
    public void onBytes(Peer peer, ByteBuf bytes) {
        if (peer == server) {
            if (ByteBufUtil.equals(bytes, bytes.readerIndex(), WRONGPASS, 0, WRONGPASS.readableBytes())) {
                logRejection("the primary returned WRONGPASS. Check the client's credentials. The primary's ACL LOG"
                        + " lists this connection under the address "
                        + peer.localAddress());
            }
            onReplies(bytes);
        } else if (peer != client || requestsEnded || state == State.CLOSED) {
            bytes.release();
        } else {
            quietMillis = 0;
            if (state == State.RELAYING && server != null) {
                server.write(bytes);
            } else {
                hold(bytes);
            }
        }
    }

    private void hold(ByteBuf bytes) {
        int added = bytes.readableBytes();
        // Copied, because a few bytes can occupy a large network buffer.
        if (!heldRequests.isReadable()) {
            heldRequests = Unpooled.buffer(added);
        }
        heldRequests.writeBytes(bytes);
        bytes.release();
        if (waiting && !limits.addBytes(added, heldRequests.readableBytes())) {
            refuse("too many request bytes are buffered");
        } else {
            updateReading();
        }
    }

    private void onReplies(ByteBuf bytes) {
        if (state == State.CONNECTING) {
            // A server speaks first only to reject a connection, as at maxclients.
            client.write(bytes);
            close();
        } else if (heldReplies != null) {
            heldReplies.add(bytes);
        } else if (DemotionErrors.mayBeIn(bytes)) {
            // The client would get such errors until the next poll, and then another when its connection is closed.
            heldReplies = new ArrayList<>(List.of(bytes));
            updateReading();
            route.confirm(this::onRoleChecked);
        } else {
            client.write(bytes);
        }
    }

    private void onRoleChecked(boolean isPrimary) {
        List<ByteBuf> replies = heldReplies;
        if (isPrimary && replies != null) {
            heldReplies = null;
            replies.forEach(client::write);
            updateReading();
        }
        if (!isPrimary || repliesEnded) {
            close();
        }
    }

    @Override
    public void onEndOfInput(Peer peer) {
        if (peer == client) {
            endRequests("the client closed its side of the connection");
        } else if (peer == server && state == State.CONNECTING) {
            awaitPrimary();
        } else if (peer == server) {
            repliesEnded = true;
            if (heldReplies == null) {
                close();
            }
        }
    }

    /** The server runs the requests so far, replies, and closes. Requests that wait for a primary are dropped. */
    void endRequests(String reason) {
        if (requestsEnded) {
            return;
        }
        requestsEnded = true;
        if (state == State.HANDSHAKING) {
            client.close();
            close();
        } else if (waiting) {
            refuse(reason);
        } else if (state == State.RELAYING && server != null) {
            server.endOutput();
        }
    }

    @Override
    public void onWritabilityChanged() {
        updateReading();
    }

    /** Reads from each side only while the other takes the bytes. */
    void updateReading() {
        Peer primary = server;
        if (state == State.RELAYING && primary != null) {
            client.setReading(!primary.isCongested() && !route.isPaused());
            primary.setReading(!client.isCongested() && heldReplies == null && !inFirstBurst);
        } else {
            // A waiting connection is always read, or the client's departure would go unnoticed.
            client.setReading(waiting || heldRequests.readableBytes() < READ_AHEAD_BYTES);
        }
    }

    void onPrimaryReplaced() {
        if (state == State.RELAYING) {
            close();
        }
    }

    private void refuse(String reason) {
        limits.countRefusal();
        if (!requestsEnded) {
            logRejection(("there is no usable primary, and " + reason + ". " + route.problem()).strip());
        }
        String error = "-MASTERDOWN The proxy has no primary, and " + reason + ". No command was forwarded.\r\n";
        client.write(Unpooled.copiedBuffer(error, StandardCharsets.US_ASCII));
        close();
    }

    private void logRejection(String reason) {
        rejections.add(client.remoteAddress(), reason, System.nanoTime());
    }

    private void close() {
        if (state == State.CLOSED) {
            return;
        }
        state = State.CLOSED;
        takeHeldRequests().release();
        if (heldReplies != null) {
            heldReplies.forEach(ByteBuf::release);
            heldReplies = null;
        }
        resetServer();
        client.closeGracefully();
        client.whenClosed(() -> onClosed.accept(this));
    }

    private ByteBuf takeHeldRequests() {
        ByteBuf requests = heldRequests;
        heldRequests = Unpooled.EMPTY_BUFFER;
        pending.remove(this);
        if (waiting) {
            waiting = false;
            limits.removeConnection(requests.readableBytes());
        }
        return requests;
    }

    private void resetServer() {
        Peer former = server;
        server = null;
        target = null;
        if (former != null) {
            former.reset();
        }
    }
}
