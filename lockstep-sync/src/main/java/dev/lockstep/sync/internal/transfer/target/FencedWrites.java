package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerLink;
import dev.lockstep.topology.Message;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.CompositeByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Wraps the writes of one connection so that the server executes them only while a key, the connection's permit, exists. Deleting the key
 * blocks even writes that are still in transit, which replaces CLIENT KILL where that is refused. Confined to the connection's event loop.
 *
 * <p>For example, {@code SET k v} is sent as a permit check, MULTI, {@code SET k v} and EXEC. The sender (the code that uses the
 * connection) sees only the reply to its SET.
 */
final class FencedWrites implements ServerLink.RequestWrapper {

    /* A permit is a sorted set whose only member has score 1. The check is: WATCH, ZADD NX with score 0, then remove score 0. That leaves
     * an existing permit unchanged. It creates and deletes a missing permit, which makes the WATCH abort the transaction. WATCH alone is
     * not enough: a delayed pipeline reaches the server after the deletion, so its WATCH sees no change.
     *
     * The wrapping is applied to the encoded requests, so that no sender can omit it. This class therefore parses them, and queues a
     * ReplyKind for each command that goes out, which tells it later what to do with the reply. */

    /** These change nothing, and are frequent or unfit for a transaction. Any other command counts as a write. */
    private static final Set<String> READ_ONLY_COMMANDS = Set.of(
            "PING INFO SELECT WAIT CLIENT CONFIG CLUSTER COMMAND SCAN TIME HGET PTTL PEXPIRETIME".split(" ", -1));

    /** A longer piece of a request is passed on without a copy. */
    private static final int MAX_COPIED_BYTES = 64 << 10;

    /** The kind of request that a reply belongs to. */
    private enum ReplyKind {
        /** A command from the sender; its reply is passed on unchanged. */
        SENDER,
        /** A command of the check, or an added MULTI. */
        CHECK,
        /** The command of the check that adds a missing permit. */
        PERMIT,
        /** A write in an added transaction. */
        QUEUED,
        /** The EXEC of a transaction that this class has put around a single write. */
        ADDED_EXEC,
        /** The EXEC or DISCARD of the sender's own transaction. */
        SENDERS_EXEC,
        /** The EXEC of a sender that watches keys itself, and so expects an abort. */
        WATCHED_EXEC
    }

    private final List<RespCommand> permitCheck;
    private final Consumer<Message> closeConnection;
    private final ArrayDeque<ReplyKind> expectedReplies = new ArrayDeque<>();

    // State of the request parser: what is left of the current command and argument, and what the sender has set up.
    private long argumentsLeft;
    private long bytesLeft;
    private ReplyKind currentKind = ReplyKind.SENDER;
    private String database = "0";
    private boolean senderWatches;
    private boolean isInTransaction;

    // Errors that are kept until the reply to their transaction's EXEC.
    private Reply.@Nullable Failure failedCheck;
    private @Nullable Reply queueError;

    private boolean closed;

    /** @param closeConnection closes the connection, for a reason */
    FencedWrites(String permit, Consumer<Message> closeConnection) {
        this.permitCheck = checkCommands(permit);
        this.closeConnection = closeConnection;
    }

    /** The commands after which a transaction is executed only if the permit exists, in database 0. */
    static List<RespCommand> checkCommands(String permit) {
        return List.of(
                RespCommand.of("WATCH", permit),
                RespCommand.of("ZADD", permit, "NX", "0", "permit"),
                RespCommand.of("ZREMRANGEBYSCORE", permit, "0", "0"));
    }

    static RespCommand grantCommand(String permit) {
        return RespCommand.of("ZADD", permit, "1", "permit");
    }

    @Override
    public Wrapped wrap(ByteBuf requests, Consumer<Reply> receiver) {
        int expectedBefore = expectedReplies.size();
        CompositeByteBuf wrapped = requests.alloc().compositeDirectBuffer(Integer.MAX_VALUE);
        ByteBuf out = requests.alloc().directBuffer();
        while (requests.isReadable()) {
            int from = requests.readerIndex();
            if (isBetweenCommands()) {
                argumentsLeft = readLength(requests);
                beginCommand(requests.duplicate(), out);
            }
            skipArguments(requests);
            int length = requests.readerIndex() - from;
            if (length <= MAX_COPIED_BYTES) {
                out.writeBytes(requests, from, length);
            } else {
                wrapped.addComponents(/* increaseWriterIndex= */ true, out, requests.retainedSlice(from, length));
                out = requests.alloc().directBuffer();
            }
            if (isBetweenCommands()) {
                expectedReplies.add(currentKind);
                if (currentKind == ReplyKind.QUEUED) {
                    add(out, RespCommand.EXEC, ReplyKind.ADDED_EXEC);
                }
            }
        }
        requests.release();
        return new Wrapped(
                wrapped.addComponent(/* increaseWriterIndex= */ true, out),
                expectedReplies.size() - expectedBefore,
                reply -> receive(reply, receiver));
    }

    private boolean isBetweenCommands() {
        return argumentsLeft == 0 && bytesLeft == 0;
    }

    /** Looks at a command's name, sets {@link #currentKind}, and writes the check and the MULTI that must precede it, if any. */
    private void beginCommand(ByteBuf arguments, ByteBuf out) {
        String name = readArgument(arguments).toUpperCase(Locale.ROOT);
        currentKind = ReplyKind.SENDER;
        switch (name) {
            case "SELECT" -> database = readArgument(arguments);
            case "WATCH" -> senderWatches = true;
            case "UNWATCH" -> senderWatches = false;
            case "MULTI" -> {
                addCheck(out);
                isInTransaction = true;
            }
            case "EXEC", "DISCARD" -> {
                currentKind = senderWatches ? ReplyKind.WATCHED_EXEC : ReplyKind.SENDERS_EXEC;
                isInTransaction = false;
                senderWatches = false;
            }
            default -> {
                // Between its WATCH and its MULTI a sender only reads, and an added EXEC would end its watch.
                if (!isInTransaction && !senderWatches && !READ_ONLY_COMMANDS.contains(name)) {
                    addCheck(out);
                    add(out, RespCommand.MULTI, ReplyKind.CHECK);
                    currentKind = ReplyKind.QUEUED;
                }
            }
        }
    }

    private void addCheck(ByteBuf out) {
        boolean needsSelect = !database.equals("0");
        if (needsSelect) {
            add(out, RespCommand.select(0), ReplyKind.CHECK);
        }
        add(out, permitCheck.get(0), ReplyKind.CHECK);
        add(out, permitCheck.get(1), ReplyKind.PERMIT);
        add(out, permitCheck.get(2), ReplyKind.CHECK);
        if (needsSelect) {
            add(out, RespCommand.of("SELECT", database), ReplyKind.CHECK);
        }
    }

    private void add(ByteBuf out, RespCommand command, ReplyKind kind) {
        command.writeTo(out);
        expectedReplies.add(kind);
    }

    /** Advances to the end of the command, or to the end of the buffer, since a large value may span several buffers. */
    private void skipArguments(ByteBuf in) {
        while (in.isReadable() && !isBetweenCommands()) {
            if (bytesLeft == 0) {
                bytesLeft = readLength(in) + 2; // with the CRLF
                argumentsLeft--;
            }
            int skipped = (int) Math.min(bytesLeft, in.readableBytes());
            in.skipBytes(skipped);
            bytesLeft -= skipped;
        }
    }

    /** Reads a RESP header such as {@code $3} or {@code *2}. Senders never split a header across buffers. */
    private static long readLength(ByteBuf in) {
        in.skipBytes(1);
        long number = 0;
        for (byte digit = in.readByte(); digit != '\r'; digit = in.readByte()) {
            number = 10 * number + digit - '0';
        }
        in.skipBytes(1);
        return number;
    }

    private static String readArgument(ByteBuf in) {
        String argument = in.readCharSequence((int) readLength(in), StandardCharsets.US_ASCII)
                .toString();
        in.skipBytes(2);
        return argument;
    }

    private void receive(Reply reply, Consumer<Reply> receiver) {
        ReplyKind kind = expectedReplies.remove();
        if (closed) {
            return;
        }
        switch (kind) {
            case SENDER -> receiver.accept(reply);
            case CHECK, PERMIT -> {
                if (reply instanceof Reply.Failure failure && failedCheck == null) {
                    failedCheck = failure;
                } else if (kind == ReplyKind.PERMIT && reply.number(0) > 0) {
                    // ZADD added the member, so the permit was missing.
                    closeWithoutPermit();
                }
            }
            case QUEUED -> queueError = reply.equals(Reply.Status.QUEUED) ? null : reply;
            case ADDED_EXEC, SENDERS_EXEC -> {
                Reply error = queueError;
                queueError = null;
                if (error != null) {
                    deliver(error, receiver);
                } else if (reply instanceof Reply.Nil) {
                    // WATCH aborted the transaction, so the permit was deleted.
                    closeWithoutPermit();
                } else {
                    deliver(
                            kind == ReplyKind.ADDED_EXEC && reply instanceof Reply.Many ? reply.element(0) : reply,
                            receiver);
                }
            }
            case WATCHED_EXEC -> deliver(reply, receiver);
        }
    }

    /** Passes a result on. If the write succeeded although its permit check got an error, it was unfenced, so the connection closes. */
    private void deliver(Reply result, Consumer<Reply> receiver) {
        Reply.Failure failure = failedCheck;
        failedCheck = null;
        receiver.accept(result);
        if (failure != null && !(result instanceof Reply.Failure)) {
            close(Message.of("sync.link.check-rejected", failure.text()));
        }
    }

    private void closeWithoutPermit() {
        close(Message.of("sync.link.no-permit"));
    }

    private void close(Message reason) {
        closed = true;
        closeConnection.accept(reason);
    }
}
