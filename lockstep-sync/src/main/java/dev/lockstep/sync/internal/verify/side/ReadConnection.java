package dev.lockstep.sync.internal.verify.side;

import dev.lockstep.format.internal.command.RespBuffer;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.NoTouch;
import dev.lockstep.sync.internal.transfer.server.Primaries;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.transfer.server.ServerLink;
import dev.lockstep.sync.internal.transfer.server.ServerLinkOpener;
import dev.lockstep.sync.internal.verify.side.StreamedReply.ReplyHandler;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.OutOfMemory;
import dev.lockstep.topology.internal.ServerVersion;
import io.lettuce.core.RedisException;
import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoopGroup;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A read-only connection to one database of one server, for comparing source and target. Thread-safe.
 *
 * <p>To save memory, it builds no reply objects. Each {@code ReadCommand} has a handler, which receives the reply element by element, with
 * the array nesting depth and the index. An error reply is not thrown, but stored as the command's {@code refusal()}.
 */
public final class ReadConnection implements Primaries.Connection {

    static final String CLIENT_NAME = "lockstep-verify";

    private static final int TYPICAL_COMMAND_BYTES = 64;

    private final NodeAddress address;
    private final ServerLink link;
    private final ReplyDispatcher replies;
    private final Duration replyTimeout;
    private final LongSupplier nanoClock;
    private final AtomicBoolean closed = new AtomicBoolean();
    private volatile long minRoundTripNanos = Long.MAX_VALUE;
    private volatile long lastReplyNanos;
    private String runId = "";
    /** The server's version-dependent features; all off until {@code identify} has run. */
    private ServerTraits traits = new ServerTraits(false, false, false, false, false);

    private ReadConnection(
            NodeAddress address,
            ServerLink link,
            ReplyDispatcher replies,
            Duration replyTimeout,
            LongSupplier nanoClock) {
        this.address = address;
        this.link = link;
        this.replies = replies;
        this.replyTimeout = replyTimeout;
        this.nanoClock = nanoClock;
        this.lastReplyNanos = nanoClock.getAsLong();
    }

    /**
     * Connects, and asks for the server's run id and the commands that it supports.
     *
     * @throws RedisException if it cannot be reached, does not answer in time, or refuses
     */
    static ReadConnection open(
            EventLoopGroup loops, Deployment deployment, NodeAddress address, int database, LongSupplier nanoClock)
            throws InterruptedException {
        ReplyDispatcher replies = new ReplyDispatcher();
        ServerLink link = connect(loops, deployment, address, replies);
        link.stream(replies::read); // from here on, the dispatcher gets the raw input
        ReadConnection node = new ReadConnection(address, link, replies, replyTimeout(deployment), nanoClock);
        if (database != 0) {
            node.select(database);
        }
        node.identify();
        return node;
    }

    /** A third of the time for which failures are retried, which leaves room for two more attempts. */
    static Duration replyTimeout(Deployment deployment) {
        return deployment.timeout().dividedBy(3);
    }

    private static ServerLink connect(
            EventLoopGroup loops, Deployment deployment, NodeAddress address, ReplyDispatcher replies)
            throws InterruptedException {
        String name = Objects.requireNonNullElse(deployment.dataNode(address).getClientName(), CLIENT_NAME);
        CompletableFuture<ServerLink> opening;
        try {
            opening = new ServerLinkOpener(deployment).open(loops, address, name, replies);
        } catch (OperatorNeededException e) { // the certificates may be in the middle of a renewal
            throw new RedisException(e.getMessage(), e);
        }
        try {
            return opening.get(2 * deployment.connectTimeout().toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw new RedisException(Causes.rootMessage(e), e);
        } catch (TimeoutException e) {
            throw new RedisException("cannot connect to " + address + ": " + Causes.rootMessage(e), e);
        } finally {
            opening.cancel(false); // the opener closes a link that comes too late
        }
    }

    private void select(int database) throws InterruptedException {
        ReadCommand select = ReadCommand.of(ReplyHandler.IGNORE_TEXT, "SELECT", database);
        execute(List.of(select));
        if (select.refusal() != null) {
            close();
            throw new RedisException("cannot connect to " + address + ": " + select.refusal());
        }
    }

    private void identify() throws InterruptedException {
        StringBuilder info = new StringBuilder();
        ReadCommand server = ReadCommand.of((bytes, _, _) -> info.append(text(bytes)), "INFO", "server");
        KnownCommands known = new KnownCommands();
        ReadCommand commands = ReadCommand.of(known, "COMMAND", "INFO", "PEXPIRETIME", "HPEXPIRETIME", "FUNCTION");
        execute(List.of(server, commands));
        requireAccepted(server);
        requireAccepted(commands);
        InfoText fields = new InfoText(info.toString());
        // NO-TOUCH keeps these reads from affecting eviction, but crashes some server versions.
        if (NoTouch.isSafe(fields)) {
            execute(List.of(ReadCommand.ifAllowed(ReplyHandler.IGNORE_TEXT, "CLIENT", "NO-TOUCH", "ON")));
        }
        runId = Objects.requireNonNullElse(fields.field("run_id"), "");
        ServerVersion version = ServerVersion.asRedis(fields);
        traits = new ServerTraits(
                /* absoluteExpiry= */ known.indexes.get(0),
                /* fieldExpiry= */ known.indexes.get(1),
                /* streamCounters= */ version.atLeast(7, 0),
                /* readCounts= */ version.atLeast(7, 2),
                /* functions= */ known.indexes.get(2));
    }

    /** Handles the reply to COMMAND INFO, which has an array for each known command, and a null for each other. */
    private static final class KnownCommands implements ReplyHandler {
        /** The positions of the known commands in the request. */
        final BitSet indexes = new BitSet();

        @Override
        public void onText(@Nullable ByteBuffer bytes, int depth, int index) {}

        @Override
        public void number(long number, int depth, int index) {}

        @Override
        public void onArrayEnd(int depth, int index) {
            if (depth == 1) {
                indexes.set(index);
            }
        }
    }

    private void requireAccepted(ReadCommand command) {
        String refusal = command.refusal();
        if (refusal != null) {
            close();
            String reason = address + " rejected " + command.commandName() + ": " + refusal;
            String advice = ". Grant the permissions listed for the user 'reader' in docs/reference/permissions.md";
            // Waiting does not help against NOPERM, and writes may be paused.
            throw ErrorCode.of(refusal) == ErrorCode.NOPERM
                    ? new SyncException(reason + advice)
                    : new RedisException(reason);
        }
    }

    public static String text(@Nullable ByteBuffer bytes) {
        return bytes == null ? "" : new String(copy(bytes), StandardCharsets.UTF_8);
    }

    public static byte[] copy(ByteBuffer bytes) {
        byte[] copy = new byte[bytes.remaining()];
        bytes.get(bytes.position(), copy);
        return copy;
    }

    public NodeAddress address() {
        return address;
    }

    /** The id of the process, new at each start. */
    public String runId() {
        return runId;
    }

    public ServerTraits traits() {
        return traits;
    }

    /** The shortest reply time so far, since longer ones show load and not latency. */
    @Override
    public RoundTripTime roundTripTime() {
        return new RoundTripTime(TimeUnit.NANOSECONDS.toMillis(minRoundTripNanos));
    }

    public boolean isOpen() {
        return !closed.get() && !link.isLost();
    }

    /**
     * Sends commands together, and waits until each has ended.
     *
     * @throws RedisException as {@link PendingBatch#await} does
     */
    public void execute(List<ReadCommand> commands) throws InterruptedException {
        if (!commands.isEmpty()) {
            send(commands).await();
        }
    }

    /** Sends commands together, at least one. */
    PendingBatch send(List<ReadCommand> commands) {
        RespBuffer encoded = new RespBuffer(commands.size() * TYPICAL_COMMAND_BYTES);
        for (ReadCommand command : commands) {
            command.writeTo(encoded);
        }
        ByteBuf requests = link.buffer(encoded.length());
        encoded.drainTo(requests);
        PendingBatch sent = new PendingBatch(commands);
        synchronized (replies) { // the queue must have the order of the writes
            replies.expect(sent);
            // Pass 0 expected replies: the ReplyDispatcher decodes them, not the link.
            link.send(requests, 0, _ -> {});
        }
        return sent;
    }

    /** Passes the link's input to the commands that wait for it. Apart from {@link #expect}, it runs on the link's event loop. */
    private static final class ReplyDispatcher implements ServerLink.Listener {
        private final StreamedReply reply = new StreamedReply();
        private final Queue<PendingBatch> unanswered = new ConcurrentLinkedQueue<>();
        private @Nullable String closeReason;

        synchronized void expect(PendingBatch sent) {
            if (closeReason == null) {
                unanswered.add(sent);
            } else {
                sent.fail(closeReason);
            }
        }

        void read(ByteBuf in) {
            try {
                while (in.isReadable() || reply.hasInput()) {
                    PendingBatch first = unanswered.peek();
                    if (first == null) {
                        throw new IllegalStateException("the server sent a reply without a request");
                    }
                    if (!first.read(in, reply)) {
                        return;
                    }
                    unanswered.remove();
                }
            } catch (RuntimeException e) {
                // The exception closes the link, but more input can arrive before that. So fail the commands now.
                onClosed(Message.verbatim(Causes.rootMessage(e)));
                throw e;
            }
        }

        @Override
        public synchronized void onClosed(Message reason) {
            closeReason = reason.toString();
            reply.release();
            unanswered.forEach(sent -> sent.fail(reason.toString()));
            unanswered.clear();
        }
    }

    /** Commands that were sent together, and await their replies. */
    final class PendingBatch {
        private final List<ReadCommand> commands;
        private final CountDownLatch done = new CountDownLatch(1);
        private final long sentAtNanos = nanoClock.getAsLong();
        private int answered;
        private @Nullable String closeReason;

        private PendingBatch(List<ReadCommand> commands) {
            this.commands = commands;
        }

        /** Returns whether all are answered now. */
        private boolean read(ByteBuf in, StreamedReply reply) {
            for (; answered < commands.size(); answered++) {
                ReadCommand command = commands.get(answered);
                if (!reply.read(in, command)) {
                    return false;
                }
                String refusal = command.refusal();
                if (refusal != null && ErrorCode.of(refusal) == ErrorCode.NOAUTH) {
                    throw new IllegalStateException("the credentials have expired"); // a new connection logs in again
                }
            }
            long nowNanos = nanoClock.getAsLong();
            lastReplyNanos = nowNanos;
            minRoundTripNanos = Math.min(minRoundTripNanos, nowNanos - sentAtNanos);
            done.countDown();
            return true;
        }

        private void fail(String reason) {
            closeReason = reason;
            done.countDown();
        }

        /** Waits until the batch is answered or has failed, but at most until {@code millis} after it was sent. */
        void awaitAtMost(long millis) throws InterruptedException {
            var _ = done.await(
                    sentAtNanos + TimeUnit.MILLISECONDS.toNanos(millis) - nanoClock.getAsLong(), TimeUnit.NANOSECONDS);
        }

        /**
         * Waits for all replies. The timeout restarts whenever an earlier batch is answered, so a slow network does not trigger it.
         *
         * @throws RedisException if the connection is lost or times out
         */
        void await() throws InterruptedException {
            while (!done.await(remainingNanos(), TimeUnit.NANOSECONDS)) {
                if (remainingNanos() <= 0) {
                    close();
                    throw new RedisException(address + " did not respond within " + replyTimeout.toMillis() + " ms");
                }
            }
            if (closeReason != null) {
                close();
                if (OutOfMemory.find(link.error()) != null) { // a retry would get the same reply
                    throw BackgroundTasks.wrapFailure(link.error());
                }
                throw new RedisException("the connection to " + address + " was lost: " + closeReason);
            }
        }

        private long remainingNanos() {
            long nowNanos = nanoClock.getAsLong();
            return replyTimeout.toNanos() - Math.min(nowNanos - sentAtNanos, nowNanos - lastReplyNanos);
        }
    }

    /** Closes the connection, which fails the unanswered commands. */
    @Override
    public void close() {
        if (closed.compareAndSet(false, true)) {
            link.close();
        }
    }
}
