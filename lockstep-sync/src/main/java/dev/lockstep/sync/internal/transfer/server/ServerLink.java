package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.OutOfMemory;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.EventLoop;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.ReferenceCountUtil;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * An asynchronous, pipelined Netty connection to one Redis server. It never reconnects.
 *
 * <p>Any thread may send, and each thread's requests keep their order. Replies and listener calls arrive on the connection's event loop,
 * which must not be blocked.
 */
public final class ServerLink {
    /* Each write is a batch of requests whose replies go to one receiver, so a batch costs one entry in the queue of expected replies.
     * stream() is for commands such as PSYNC: from their reply on, all input goes undecoded to one receiver.
     *
     * The loss of the connection is reported once, after the last reply. The server may or may not have executed the unanswered requests;
     * their sender knows which they were. */

    /** How long a string in a reply may be. Replies are small, except DUMP and values that a comparison reads. */
    private static final int MAX_BULK_BYTES = 1 << 30;

    /** A longer write goes in pieces, because Netty reports progress only when a piece has left. */
    private static final int WRITE_CHUNK_BYTES = 256 << 10;

    /** Receives the events of a connection, on its event loop. */
    public interface Listener {
        /** The outgoing buffer has drained, after {@link #isWritable} was false. */
        default void onWritable() {}

        /** The connection is closed. Called once. */
        void onClosed(Message reason);
    }

    /**
     * Rewrites outgoing requests, for example to make each write conditional on a check. It consumes the replies to the commands that it
     * adds. Called on the event loop.
     */
    public interface RequestWrapper {

        /** What to send instead, how many replies it has, and their receiver. */
        record Wrapped(ByteBuf requests, int replies, Consumer<Reply> receiver) {}

        /** Takes ownership of {@code requests}, and must release it. */
        Wrapped wrap(ByteBuf requests, Consumer<Reply> receiver);
    }

    private final Channel channel;
    private final NodeAddress node;
    private volatile ExpiryQuery expiryQuery = ExpiryQuery.ABSOLUTE;
    private final Listener listener;
    private final EventLoop loop;
    private final LongSupplier nanoClock;
    private final RoundTripEstimator roundTrips;
    private final ReadPacer pacer;

    /** Encrypting a write takes memory. Netty tells only the write's listeners if there is none. */
    private final ChannelFutureListener writeListener = write -> {
        if (!write.isSuccess() && OutOfMemory.find(write.cause()) != null) {
            abort(write.cause());
        }
    };

    // Confined to the event loop.
    private final ReplyDecoder decoder = new ReplyDecoder(MAX_BULK_BYTES);
    private final ArrayDeque<Expected> expected = new ArrayDeque<>();
    /** The futures of {@link #call}, which unlike other receivers must be failed if the connection is lost. */
    private final ArrayDeque<CompletableFuture<Reply>> pendingCalls = new ArrayDeque<>();

    private @Nullable Runnable onReady;

    private @Nullable Message closeReason;
    private @Nullable RequestWrapper wrapper;
    /** Maps the size of a socket read to the nanoseconds until the next one. */
    private LongUnaryOperator pauseAfterRead = bytes -> 0;

    private long currentReadBytes;

    // A keep-alive PING is sent only if none of these is set. It would corrupt a request that is half written, as one
    // may be after a write that expects no reply. After MULTI it would be queued.
    private boolean usedSinceIdleCheck;
    private boolean mayEndMidRequest;
    private boolean isInTransaction;

    /** The JVM error, such as a lack of memory, that has closed the connection. Nothing is decoded after it. */
    private volatile @Nullable Error error;

    private volatile State state = State.OPEN;

    // What pollProgress() compares with.
    private final AtomicBoolean received = new AtomicBoolean();
    private final AtomicLong lastUnsentBytes = new AtomicLong();

    private enum State {
        OPEN,
        /** Closed, perhaps with requests that the server has not answered. */
        LOST,
        CLOSED_WITH_NOTHING_PENDING
    }

    /** What the server owes for one write. */
    private sealed interface Expected {}

    private static final class Replies implements Expected {
        final Consumer<Reply> receiver;
        int missing;

        Replies(Consumer<Reply> receiver, int missing) {
            this.receiver = receiver;
            this.missing = missing;
        }
    }

    /** All further input, undecoded. It never leaves the queue. */
    private record RawInput(Consumer<ByteBuf> receiver) implements Expected {}

    ServerLink(Channel channel, NodeAddress node, Listener listener, LongSupplier nanoClock, ReadPacer pacer) {
        this.pacer = pacer;
        this.nanoClock = nanoClock;
        this.roundTrips = new RoundTripEstimator(nanoClock);
        this.channel = channel;
        this.node = node;
        this.listener = listener;
        this.loop = channel.eventLoop();
    }

    public NodeAddress node() {
        return node;
    }

    public RoundTripTime roundTripTime() {
        return roundTrips.estimate();
    }

    /** Only stored here, for the link's users: how this server is asked for expiry times. */
    ExpiryQuery expiryQuery() {
        return expiryQuery;
    }

    public void setExpiryQuery(ExpiryQuery query) {
        expiryQuery = query;
    }

    /** Whether the outgoing buffer has room. If not, {@link Listener#onWritable} is called when it has. */
    public boolean isWritable() {
        return channel.isWritable();
    }

    public boolean isLost() {
        return state != State.OPEN;
    }

    /** Null unless a JVM error has closed the connection. */
    public @Nullable Error error() {
        return error;
    }

    public boolean isClosedWithNothingPending() {
        return state == State.CLOSED_WITH_NOTHING_PENDING;
    }

    /** Sets the wrapper for all further requests; null for none. {@link #stream} must not be used while a wrapper is set. */
    public void setRequestWrapper(@Nullable RequestWrapper next) {
        runOnLoop(() -> wrapper = next);
    }

    /** Whether any bytes were received, or a chunk of a long write was sent, since the last call. */
    public boolean pollProgress() {
        // Watches Netty's buffer shrink, since with TLS the promises of all chunks complete only at the end.
        ChannelOutboundBuffer outbound = channel.unsafe().outboundBuffer();
        long unsent = outbound == null ? 0 : outbound.totalPendingWriteBytes();
        boolean sent = unsent < lastUnsentBytes.getAndSet(unsent);
        return received.getAndSet(false) || sent;
    }

    /** A buffer to write requests into, for {@link #send}. */
    public ByteBuf buffer(int bytes) {
        return channel.alloc().directBuffer(bytes);
    }

    /**
     * Sends one command. The future completes on the event loop with the reply, which may be an error, or fails if the connection is lost.
     */
    public CompletableFuture<Reply> call(RespCommand command) {
        CompletableFuture<Reply> result = new CompletableFuture<>();
        runOnLoop(() -> {
            if (isLost()) {
                result.completeExceptionally(noReplyError());
            } else {
                pendingCalls.add(result);
                sendCommand(command, reply -> {
                    pendingCalls.remove();
                    result.complete(reply);
                });
            }
        });
        if (loop.isShuttingDown()) {
            result.completeExceptionally(noReplyError());
        }
        return result;
    }

    /** Sends one command, and passes its reply to the receiver. The receiver is not called if the connection is lost. */
    public void sendCommand(RespCommand command, Consumer<Reply> receiver) {
        if (command.argEquals(0, "MULTI")) {
            send(encoded(command), 1, reply -> {
                isInTransaction = true;
                receiver.accept(reply);
            });
        } else {
            send(encoded(command), 1, receiver);
        }
    }

    /** From now on it sends PING when it is idle, so that a server's {@code timeout} does not close it. */
    public void keepAlive() {
        runOnLoop(() -> {
            Future<?> pings = loop.scheduleWithFixedDelay(this::pingIfIdle, 1, 1, TimeUnit.SECONDS);
            channel.closeFuture().addListener(closed -> pings.cancel(false));
        });
    }

    private void pingIfIdle() {
        if (!usedSinceIdleCheck && !isInTransaction && !mayEndMidRequest && expected.isEmpty()) {
            sendCommand(RespCommand.of("PING"), _ -> {});
        }
        usedSinceIdleCheck = false;
    }

    /**
     * Sends encoded requests. The buffer is always released.
     *
     * @param replies how many replies to expect; may be 0
     * @param receiver receives the replies in order, on the event loop. It is not notified if the connection is lost.
     */
    public void send(ByteBuf requests, int replies, Consumer<Reply> receiver) {
        write(requests, expect(replies, receiver));
    }

    private static @Nullable Replies expect(int replies, Consumer<Reply> receiver) {
        return replies == 0 ? null : new Replies(receiver, replies);
    }

    /**
     * Sends a command such as PSYNC. Once all earlier requests are answered, {@code receiver} gets all input, on the event loop.
     * Each buffer is released when the receiver returns. Commands can still be sent, but get no replies.
     */
    public void stream(RespCommand command, Consumer<ByteBuf> receiver) {
        write(encoded(command), new RawInput(receiver));
    }

    /** As {@link #stream(RespCommand, Consumer)} without a command, for a caller that decodes all further replies itself. */
    public void stream(Consumer<ByteBuf> receiver) {
        write(Unpooled.EMPTY_BUFFER, new RawInput(receiver));
    }

    /** From now on, pauses between socket reads as suits a replication stream; see {@link ReadPacer}. */
    public void paceStreamReads() {
        runOnLoop(() -> pauseAfterRead = pacer::pauseNanosAfter);
    }

    /** From now on, pauses between socket reads as suits a snapshot; see {@link SnapshotReadPacer}. */
    public void paceSnapshotReads() {
        SnapshotReadPacer snapshotPacer = new SnapshotReadPacer(
                nanoClock, () -> channel.config().getOption(ChannelOption.SO_RCVBUF), roundTripTime());
        runOnLoop(() -> pauseAfterRead = snapshotPacer::pauseNanosAfter);
    }

    private void pauseReadsIfDue() {
        long pauseNanos = currentReadBytes > 0 && channel.isActive() ? pauseAfterRead.applyAsLong(currentReadBytes) : 0;
        currentReadBytes = 0;
        if (pauseNanos > 0) {
            channel.config().setAutoRead(false);
            loop.schedule(() -> channel.config().setAutoRead(true), pauseNanos, TimeUnit.NANOSECONDS);
        }
    }

    /** Closes the connection, which also calls {@link Listener#onClosed}. */
    public void close() {
        channel.close();
    }

    void whenClosed(Runnable action) {
        channel.closeFuture().addListener(closed -> action.run());
    }

    /** Runs an action on the event loop, at once if called there. Drops it if the loop has been shut down. */
    void runOnLoop(Runnable action) {
        if (loop.inEventLoop()) {
            action.run();
            return;
        }
        try {
            loop.execute(action);
        } catch (RejectedExecutionException shutDown) {
            onLoopShutDown();
        }
    }

    private void onLoopShutDown() {
        if (state == State.OPEN) {
            state = State.LOST;
        }
    }

    private ByteBuf encoded(RespCommand command) {
        ByteBuf request = buffer(128);
        command.writeTo(request);
        return request;
    }

    private void write(ByteBuf requests, @Nullable Expected replies) {
        if (loop.inEventLoop()) {
            writeNow(requests, replies);
            return;
        }
        try {
            loop.execute(() -> writeNow(requests, replies));
        } catch (RejectedExecutionException shutDown) {
            onLoopShutDown();
            requests.release();
        }
    }

    private void writeNow(ByteBuf requests, @Nullable Expected replies) {
        if (isLost()) {
            requests.release();
            return;
        }
        usedSinceIdleCheck = true;
        mayEndMidRequest = replies == null;
        if (wrapper != null) {
            Consumer<Reply> receiver = replies instanceof Replies batch ? batch.receiver : _ -> {};
            RequestWrapper.Wrapped wrapped = wrapper.wrap(requests, receiver);
            flush(wrapped.requests(), expect(wrapped.replies(), wrapped.receiver()));
        } else {
            flush(requests, replies);
        }
    }

    private void flush(ByteBuf requests, @Nullable Expected replies) {
        if (replies != null) {
            if (expected.isEmpty()) {
                roundTrips.onSent();
            }
            expected.add(replies);
        }
        while (requests.readableBytes() > WRITE_CHUNK_BYTES) {
            channel.write(requests.readRetainedSlice(WRITE_CHUNK_BYTES));
        }
        channel.writeAndFlush(requests).addListener(writeListener);
    }

    /** Runs {@code then} once the connection and its TLS handshake are complete. Must be called before that. */
    void whenReady(Runnable then) {
        onReady = then;
    }

    private void runOnReady() {
        Runnable then = onReady;
        onReady = null;
        if (then != null) {
            then.run();
        }
    }

    private void onBytes(ByteBuf bytes) {
        received.set(true);
        currentReadBytes += bytes.readableBytes();
        try {
            while (bytes.isReadable() && !isLost() && error == null) {
                Expected first = expected.peek();
                if (first instanceof RawInput raw) {
                    raw.receiver().accept(bytes);
                    bytes.skipBytes(bytes.readableBytes());
                } else if (!dispatchReply(bytes, (Replies) first)) {
                    return;
                }
            }
        } catch (RuntimeException e) {
            abort(Message.from(e));
        }
    }

    /** Decodes one reply, and passes it to its receiver. Returns false if it is incomplete or was not expected. */
    private boolean dispatchReply(ByteBuf bytes, @Nullable Replies first) {
        Reply reply = decoder.next(bytes);
        if (reply == null) {
            return false;
        }
        if (first == null) {
            abort(Message.of("sync.link.unsolicited-reply"));
            return false;
        }
        roundTrips.onReply();
        if (--first.missing == 0) {
            expected.remove();
        }
        // Any reply but QUEUED ends a transaction. The receiver of a MULTI's reply sets the flag again.
        isInTransaction = reply instanceof Reply.Status status && status.text().equals("QUEUED");
        first.receiver.accept(reply);
        return true;
    }

    /** Closes the connection, and keeps the reason for the listener. */
    public void abort(Message reason) {
        if (closeReason == null) {
            closeReason = reason;
        }
        channel.close();
    }

    private void abort(Throwable cause) {
        if (closeReason == null) {
            error = Causes.find(cause, Error.class);
        }
        OutOfMemoryError outOfMemory = OutOfMemory.find(error);
        abort(outOfMemory != null ? OutOfMemory.describe(outOfMemory) : RetryLaterException.causesMessage(cause));
    }

    private void onChannelClosed() {
        if (isLost()) {
            return;
        }
        state = expected.isEmpty() ? State.CLOSED_WITH_NOTHING_PENDING : State.LOST;
        expected.clear();
        CompletableFuture<Reply> call;
        while ((call = pendingCalls.poll()) != null) {
            call.completeExceptionally(noReplyError());
        }
        listener.onClosed(reason());
    }

    private Message reason() {
        return closeReason == null ? Message.of("sync.link.closed") : closeReason;
    }

    private OperatorNeededException noReplyError() {
        return new OperatorNeededException(Message.of("sync.server.no-response", node, reason()), error);
    }

    ChannelHandler handler() {
        return new Handler();
    }

    private final class Handler extends ChannelInboundHandlerAdapter {

        @Override
        public void channelActive(ChannelHandlerContext context) {
            if (context.pipeline().get(SslHandler.class) == null) {
                runOnReady();
            }
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (event instanceof SslHandshakeCompletionEvent handshake) {
                if (handshake.isSuccess()) {
                    runOnReady();
                } else {
                    abort(Message.of("sync.link.tls-failed", RetryLaterException.causesMessage(handshake.cause())));
                }
            }
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            try {
                onBytes((ByteBuf) message);
            } finally {
                ReferenceCountUtil.release(message);
            }
        }

        @Override
        public void channelReadComplete(ChannelHandlerContext context) {
            pauseReadsIfDue();
        }

        @Override
        public void channelWritabilityChanged(ChannelHandlerContext context) {
            if (channel.isWritable()) {
                listener.onWritable();
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            abort(cause);
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            onChannelClosed();
        }
    }
}
