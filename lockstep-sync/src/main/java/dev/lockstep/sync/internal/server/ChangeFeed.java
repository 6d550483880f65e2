package dev.lockstep.sync.internal.server;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import io.netty.buffer.ByteBuf;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * One connection on which a node reports which of its keys have changed. It never reconnects, and it never stops reading, because unread
 * reports would fill the server's memory. Thread-safe.
 *
 * <p>Tracking does not report the database of a key, nor {@code SWAPDB}, nor changes to the groups of a stream.
 */
public final class ChangeFeed implements AutoCloseable {

    private static final int MAX_KEY = 512 << 20;
    private static final String EVENTS = "__keyevent@";
    private static final Pattern CHANNEL = Pattern.compile(EVENTS + "(\\d{1,9})__:");
    private static final CommandWords PING = CommandWords.of("PING");

    /** Receives the reports on the connection's event loop, which must not be blocked. */
    public interface Listener {

        /** A key of this name has changed, in any database. */
        void key(byte[] key);

        /** This key has changed. Only keyspace events name the database. */
        default void key(int database, byte[] key) {
            key(key);
        }

        /** Any key may have changed: a database was emptied. */
        void flushed();

        /** No more reports will come. Called once, and not for a feed that was closed or never began. */
        void broken(String why);
    }

    private final ServerLink link;
    private final Listener listener;
    private volatile boolean reportsLoss;

    // Confined to the event loop.
    private final ReplyDecoder decoder = new ReplyDecoder(MAX_KEY, true);
    private final ArrayDeque<CompletableFuture<Reply>> unanswered = new ArrayDeque<>();
    private boolean streaming;
    private @Nullable String lost;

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
        return open(access, node, listener, "HELLO 3", "CLIENT TRACKING ON BCAST");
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
        return open(access, node, listener, "PSUBSCRIBE " + EVENTS + "*__:*");
    }

    private static ChangeFeed open(ServerAccess access, NodeAddress node, Listener listener, String... commands)
            throws RetryLaterException, InterruptedException {
        CompletableFuture<String> loss = new CompletableFuture<>();
        var opening = access.link(node, "lockstep-feed", loss::complete);
        boolean begun = false;
        try {
            ServerLink link =
                    ServerAccess.await(opening, node, access.deployment().timeout());
            ChangeFeed feed = new ChangeFeed(link, listener);
            var unused = loss.thenAccept(why -> link.run(() -> feed.gone(why)));
            ServerConnection connection =
                    new ServerConnection(link, access.deployment().timeout());
            for (String text : commands) {
                CommandWords command = CommandWords.of(text.split(" "));
                if (connection.awaitOrError(feed.call(command), command) instanceof Reply.Failure failure) {
                    throw failure.retryOrStop(node + " answered " + text + " with: " + failure.text(), "");
                }
            }
            feed.reportsLoss = true;
            // The listener has not heard of a loss before this line.
            if (link.isLost()) {
                throw new RetryLaterException(node + " closed the connection on which it was to tell of changes");
            }
            begun = true;
            return feed;
        } finally {
            if (!begun) {
                var unused = opening.thenAccept(ServerLink::close);
            }
        }
    }

    /**
     * Completes, on the event loop, when the listener has received every change that the node made before this call. Fails if the
     * feed breaks or is closed first. It has no time limit.
     */
    public CompletableFuture<Void> fence() {
        // A server sends its reports at the end of a turn of its event loop, after its reply to a PING of that turn. So
        // it takes a second PING.
        return ping().thenCompose(first -> ping());
    }

    private CompletableFuture<Void> ping() {
        return call(PING).thenAccept(reply -> {
            if (reply instanceof Reply.Failure failure) {
                throw new OperatorNeededException(link.node() + " answered PING with: " + failure.text());
            }
        });
    }

    private CompletableFuture<Reply> call(CommandWords command) {
        CompletableFuture<Reply> reply = new CompletableFuture<>();
        link.run(() -> {
            if (lost != null) {
                reply.completeExceptionally(noAnswer(lost));
                return;
            }
            unanswered.add(reply);
            if (streaming) {
                ByteBuf request = link.buffer(64);
                command.writeTo(request);
                link.send(request, 0, none -> {});
            } else {
                streaming = true;
                link.stream(command, this::arrived);
            }
        });
        // An event loop that has been shut down drops the action.
        if (link.isLost()) {
            reply.completeExceptionally(noAnswer("the connection was closed"));
        }
        return reply;
    }

    private void arrived(ByteBuf bytes) {
        Reply reply;
        while ((reply = decoder.next(bytes)) != null) {
            List<Reply> parts = reply.elements();
            if (parts.size() == 2 && "invalidate".equals(parts.get(0).string())) {
                invalidated(parts.get(1));
            } else if (parts.size() == 4 && "pmessage".equals(parts.get(0).string())) {
                Matcher channel = CHANNEL.matcher(String.valueOf(parts.get(2).string()));
                if (channel.lookingAt() && parts.get(3) instanceof Reply.Bulk name) {
                    listener.key(Integer.parseInt(channel.group(1)), name.bytes());
                }
            } else if (unanswered.isEmpty()) {
                throw new IllegalStateException("it sent a reply without a request");
            } else {
                unanswered.remove().complete(reply);
            }
        }
    }

    private void invalidated(Reply keys) {
        if (keys instanceof Reply.Nil) {
            listener.flushed();
        }
        for (Reply key : keys.elements()) {
            if (key instanceof Reply.Bulk name) {
                listener.key(name.bytes());
            }
        }
    }

    private void gone(String why) {
        lost = why;
        if (reportsLoss) {
            listener.broken(why);
        }
        CompletableFuture<Reply> reply;
        while ((reply = unanswered.poll()) != null) {
            reply.completeExceptionally(noAnswer(why));
        }
    }

    private OperatorNeededException noAnswer(String why) {
        return new OperatorNeededException("No answer from " + link.node() + ": " + why);
    }

    @Override
    public void close() {
        reportsLoss = false;
        link.close();
    }
}
