package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * One connection on which a node reports its changed keys, by CLIENT TRACKING or by keyspace notifications. It never reconnects. It never
 * stops reading, because unread reports would fill the server's memory. Thread-safe.
 *
 * <p>Tracking does not report the database of a key, nor {@code SWAPDB}, nor changes to the groups of a stream.
 */
public final class ChangeFeed implements AutoCloseable {

    private static final int MAX_KEY_BYTES = 512 << 20;
    private static final String EVENT_CHANNEL_PREFIX = "__keyevent@";
    private static final Pattern CHANNEL = Pattern.compile(EVENT_CHANNEL_PREFIX + "(\\d{1,9})__:");
    private static final RespCommand PING = RespCommand.of("PING");

    /** Receives the reports on the connection's event loop, which must not be blocked. */
    public interface Listener {

        /** A key of this name has changed, in any database. */
        void onKeyChanged(byte[] key);

        /** This key has changed. Only keyspace events name the database. */
        default void onKeyChanged(int database, byte[] key) {
            onKeyChanged(key);
        }

        /** Any key may have changed: a database was emptied. */
        void onFlush();

        /** No more reports will come. Called once, and not for a feed that was closed or never began. */
        void onDisconnected(String reason);
    }

    /** Opens the connection of a feed. */
    public interface Connector {
        CompletableFuture<ServerLink> open(ServerLink.Listener events);
    }

    /** Its input is read raw and decoded here, since notifications come between the replies, which the link itself cannot handle. */
    private final ServerLink link;

    private final Listener listener;
    /** False until {@code open} has succeeded, and again after {@code close}. */
    private volatile boolean notifiesDisconnect;

    // Confined to the event loop.
    private final ReplyDecoder decoder = new ReplyDecoder(MAX_KEY_BYTES, /* resp3= */ true);
    private final ArrayDeque<CompletableFuture<Reply>> unanswered = new ArrayDeque<>();
    private boolean isInputRaw;
    private @Nullable Message closeReason;

    private ChangeFeed(ServerLink link, Listener listener) {
        this.link = link;
        this.listener = listener;
    }

    /**
     * Begins a feed by {@code CLIENT TRACKING ON BCAST}. It reports every change that the node makes after this returns.
     *
     * @throws OperatorNeededException with the server's answer, if it refuses RESP3 or tracking
     * @throws RetryLaterException if the server does not answer, or refuses for a reason that may pass
     */
    public static ChangeFeed tracking(ServerAccess access, NodeAddress node, Listener listener)
            throws RetryLaterException, InterruptedException {
        return tracking(connector(access, node), node, access.deployment().timeout(), listener);
    }

    /** The same for a caller that has its own event loops. */
    public static ChangeFeed tracking(Connector connector, NodeAddress node, Duration timeout, Listener listener)
            throws RetryLaterException, InterruptedException {
        return open(connector, node, timeout, listener, "HELLO 3", "CLIENT TRACKING ON BCAST");
    }

    /**
     * Begins a feed by keyspace events. It reports only what the node's {@code notify-keyspace-events} asks for, which may be nothing,
     * and never a flush.
     *
     * @throws OperatorNeededException with the server's answer, if it refuses the subscription
     * @throws RetryLaterException if the server does not answer, or refuses for a reason that may pass
     */
    public static ChangeFeed events(ServerAccess access, NodeAddress node, Listener listener)
            throws RetryLaterException, InterruptedException {
        String subscribe = "PSUBSCRIBE " + EVENT_CHANNEL_PREFIX + "*__:*";
        return open(connector(access, node), node, access.deployment().timeout(), listener, subscribe);
    }

    private static Connector connector(ServerAccess access, NodeAddress node) {
        return events -> access.openLink(node, "lockstep-feed", events);
    }

    private static ChangeFeed open(
            Connector connector, NodeAddress node, Duration timeout, Listener listener, String... commands)
            throws RetryLaterException, InterruptedException {
        CompletableFuture<Message> disconnect = new CompletableFuture<>();
        CompletableFuture<ServerLink> opening = connector.open(disconnect::complete);
        try {
            ServerLink link = ServerAccess.await(opening, node, timeout);
            ChangeFeed feed = new ChangeFeed(link, listener);
            var _ = disconnect.thenAccept(reason -> link.runOnLoop(() -> feed.onLinkClosed(reason)));
            ServerConnection connection = new ServerConnection(link, timeout);
            for (String text : commands) {
                RespCommand command = RespCommand.of(text.split(" "));
                if (connection.awaitOrError(feed.call(command), command) instanceof Reply.Failure failure) {
                    throw failure.toRetryOrThrow(Message.of("sync.server.rejected", node, text, failure.text()), "");
                }
            }
            feed.notifiesDisconnect = true;
            // A loss before this point has not reached the listener, so the caller must learn of it.
            if (link.isLost()) {
                throw new RetryLaterException(Message.of("sync.server.feed-closed", node));
            }
            return feed;
        } catch (Throwable e) {
            var _ = opening.thenAccept(ServerLink::close);
            throw e;
        }
    }

    /**
     * Completes, on the event loop, when the listener has received every change that the node made before this call. Fails if the feed
     * breaks or is closed first. It has no time limit.
     */
    public CompletableFuture<Void> fence() {
        // A server sends notifications at the end of an event loop iteration, after its reply to a PING of the same
        // iteration. So a second PING is needed.
        return ping().thenCompose(first -> ping());
    }

    /** Completes when the {@link #fence} of each feed has. */
    public static CompletableFuture<Void> fenceAll(Collection<ChangeFeed> feeds) {
        return CompletableFuture.allOf(feeds.stream().map(ChangeFeed::fence).toArray(CompletableFuture<?>[]::new));
    }

    private CompletableFuture<Void> ping() {
        return call(PING).thenAccept(reply -> {
            if (reply instanceof Reply.Failure failure) {
                throw new OperatorNeededException(link.node() + " rejected PING: " + failure.text());
            }
        });
    }

    private CompletableFuture<Reply> call(RespCommand command) {
        CompletableFuture<Reply> reply = new CompletableFuture<>();
        link.runOnLoop(() -> {
            if (closeReason != null) {
                reply.completeExceptionally(noAnswer(closeReason));
                return;
            }
            unanswered.add(reply);
            // The first command switches the link to raw input. From then on onBytes() decodes all replies.
            if (isInputRaw) {
                ByteBuf request = link.buffer(64);
                command.writeTo(request);
                link.send(request, /* replies= */ 0, _ -> {});
            } else {
                isInputRaw = true;
                link.stream(command, this::onBytes);
            }
        });
        // An event loop that has been shut down drops the action.
        if (link.isLost()) {
            reply.completeExceptionally(noAnswer(Message.of("sync.link.closed")));
        }
        return reply;
    }

    private void onBytes(ByteBuf bytes) {
        Reply reply;
        while ((reply = decoder.next(bytes)) != null) {
            List<Reply> parts = reply.elements();
            // Tracking pushes [invalidate, keys]. An event is [pmessage, pattern, channel, key]. The rest are replies.
            if (parts.size() == 2 && "invalidate".equals(parts.get(0).string())) {
                onInvalidate(parts.get(1));
            } else if (parts.size() == 4 && "pmessage".equals(parts.get(0).string())) {
                Matcher channel = CHANNEL.matcher(String.valueOf(parts.get(2).string()));
                if (channel.lookingAt() && parts.get(3) instanceof Reply.Bulk name) {
                    listener.onKeyChanged(Integer.parseInt(channel.group(1)), name.bytes());
                }
            } else if (unanswered.isEmpty()) {
                throw new IllegalStateException("the server sent an unsolicited reply");
            } else {
                unanswered.remove().complete(reply);
            }
        }
    }

    private void onInvalidate(Reply keys) {
        if (keys instanceof Reply.Nil) {
            listener.onFlush();
        }
        for (Reply key : keys.elements()) {
            if (key instanceof Reply.Bulk name) {
                listener.onKeyChanged(name.bytes());
            }
        }
    }

    private void onLinkClosed(Message reason) {
        closeReason = reason;
        if (notifiesDisconnect) {
            listener.onDisconnected(reason.toString());
        }
        CompletableFuture<Reply> reply;
        while ((reply = unanswered.poll()) != null) {
            reply.completeExceptionally(noAnswer(reason));
        }
    }

    private OperatorNeededException noAnswer(Message reason) {
        return new OperatorNeededException(Message.of("sync.server.no-response", link.node(), reason), link.error());
    }

    @Override
    public void close() {
        notifiesDisconnect = false;
        link.close();
    }
}
