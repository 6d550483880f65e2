package dev.lockstep.sync.internal.transfer.apply;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespBuffer;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.rdb.RdbString;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.target.LargeKeyFailures;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.ErrorCode;
import io.netty.buffer.ByteBuf;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A pipelined batch of commands that write snapshot keys to one target node. It remembers each command's byte position in the snapshot, to
 * report errors and progress. One thread fills it. It then receives the replies on the connection's event loop.
 *
 * <p>The unsent bytes are in three places, in this order: the network buffer, small commands that are collected on the heap because that is
 * cheaper, and the arguments of an unfinished MSET, whose header needs their number. A write that unlinks its keys first, so that their old
 * values are freed in the background, becomes {@code MULTI, UNLINK keys, write, EXEC}.
 */
final class SnapshotBatch implements Consumer<Reply> {

    /** With this limit and that of the {@link SnapshotWriter}, one MSET blocks the target for less than a millisecond. */
    private static final int MAX_MSET_BYTES = 64 << 10;

    private static final byte[] MSET = ascii("$4\r\nMSET\r\n");
    private static final byte[] UNLINK = ascii("$6\r\nUNLINK\r\n");
    private static final byte[] MULTI = ascii("*1\r\n$5\r\nMULTI\r\n");
    private static final byte[] EXEC = ascii("*1\r\n$4\r\nEXEC\r\n");

    private static final Pattern MISSING_KEY_ERROR =
            Pattern.compile("no such key|^NOGROUP|index out of range|requires the key to exist");

    private final TargetNode node;
    private final long startPosition;
    private final boolean ignoresMissingKeys;
    private long[] positions = new long[64];
    private int commandCount;
    private int sentCount;

    private @Nullable ByteBuf buffer;
    private final RespBuffer smallCommands = new RespBuffer();
    private final RespBuffer msetArgs;

    /** The keys that the next write unlinks first, in one transaction. */
    private final RespBuffer unlinkArgs = new RespBuffer();

    private final boolean mayUnlink;
    private int keysToUnlink;

    private int msetPairs;
    private int msetSlot;
    private long msetPosition;
    /** For the commands whose errors are not fatal, by their index in the batch. */
    private final Map<Integer, Consumer<Reply.Failure>> errorHandlers = new HashMap<>();

    private Runnable onDone = () -> {};
    private int replyCount; // confined to the event loop
    private volatile boolean done;

    /**
     * @param startPosition the snapshot position of the first key
     * @param capacityBytes the initial size of the buffer
     * @param msetArgs an empty buffer, which the next batch may use once this one is sent
     */
    SnapshotBatch(
            TargetNode node,
            long startPosition,
            int capacityBytes,
            boolean ignoresMissingKeys,
            boolean mayUnlink,
            RespBuffer msetArgs) {
        this.msetArgs = msetArgs;
        this.mayUnlink = mayUnlink;
        this.ignoresMissingKeys = ignoresMissingKeys;
        this.node = node;
        this.startPosition = startPosition;
        this.buffer = node.link().buffer(capacityBytes);
    }

    long startPosition() {
        return startPosition;
    }

    /** Sends everything up to the payload of the last command, which the caller then streams, and ends in a {@link #newTailBuffer}. */
    void sendHead() throws RetryLaterException, InterruptedException {
        sentCount = commandCount - 1;
        node.send(takeBuffer(), sentCount, this);
    }

    /** How many replies the unsent bytes will cause. */
    int unsentCount() {
        return commandCount - sentCount;
    }

    int sizeBytes() {
        return buffer().readableBytes() + smallCommands.length() + msetArgs.length();
    }

    /** Starts a command, and returns the buffer to encode it into. */
    ByteBuf beginCommand(long position) {
        finishMset();
        recordPosition(position);
        smallCommands.drainTo(buffer());
        return buffer();
    }

    /** As {@link #beginCommand}, for a command that is shorter than {@link RespBuffer#DIRECT_WRITE_BYTES}. */
    RespBuffer beginSmallCommand(long position) {
        finishMset();
        recordPosition(position);
        drainSmallCommandsIfFull();
        return smallCommands;
    }

    private void drainSmallCommandsIfFull() {
        if (smallCommands.length() >= RespBuffer.DIRECT_WRITE_BYTES) {
            smallCommands.drainTo(buffer());
        }
    }

    /** Routes an error reply to the last command to a handler. Transient and permission errors still fail the node. */
    void setLastCommandErrorHandler(Consumer<Reply.Failure> errorHandler) {
        errorHandlers.put(commandCount - 1, errorHandler);
    }

    private void recordPosition(long position) {
        if (commandCount == positions.length) {
            positions = Arrays.copyOf(positions, 2 * commandCount);
        }
        positions[commandCount++] = position;
    }

    /** Tells the node of a large value until the batch is answered, so that a timeout can name its key. Such a value ends its batch. */
    void trackIfLarge(int database, RdbString key, long length) {
        if (length >= LargeKeyFailures.LARGE_BYTES) {
            onDone = node.trackLargeWrite(DatabaseKey.of(database, key.copy()), length);
        }
    }

    /** Adds a string to the MSET of its slot, which ends after {@code maxPairs} keys. */
    void addString(long position, int slot, RdbString key, RdbString value, boolean unlinksFirst, int maxPairs) {
        if (slot != msetSlot) {
            finishMset();
        }
        if (msetPairs == 0) {
            msetPosition = position;
            msetSlot = slot;
        }
        if (unlinksFirst) {
            keysToUnlink++;
            unlinkArgs.writeBulk(key.data(), key.from(), key.length());
        }
        msetArgs.writeBulk(key.data(), key.from(), key.length());
        msetArgs.writeBulk(value.data(), value.from(), value.length());
        if (++msetPairs == maxPairs || msetArgs.length() >= MAX_MSET_BYTES) {
            finishMset();
        }
    }

    private void finishMset() {
        if (msetPairs > 0) {
            beginUnlinkTransaction(msetPosition);
            recordPosition(msetPosition);
            smallCommands.writeHeader('*', 1 + 2L * msetPairs);
            smallCommands.writeBytes(MSET);
            if (msetArgs.length() < RespBuffer.DIRECT_WRITE_BYTES) {
                smallCommands.drainFrom(msetArgs);
            } else {
                smallCommands.drainTo(buffer());
                msetArgs.drainTo(buffer());
            }
            endOverwrite(msetPosition);
            msetPairs = 0;
            drainSmallCommandsIfFull();
        }
    }

    /** Precedes the command that overwrites a key. {@link #endOverwrite} follows it. */
    void beginOverwrite(long position, RdbString key, boolean unlinksFirst) {
        finishMset();
        if (unlinksFirst) {
            keysToUnlink++;
            unlinkArgs.writeBulk(key.data(), key.from(), key.length());
            beginUnlinkTransaction(position);
        }
    }

    private void beginUnlinkTransaction(long position) {
        if (keysToUnlink > 0) {
            recordPosition(position);
            smallCommands.writeBytes(MULTI);
            recordPosition(position);
            smallCommands.writeHeader('*', 1L + keysToUnlink);
            smallCommands.writeBytes(UNLINK);
            smallCommands.drainFrom(unlinkArgs);
        }
    }

    void endOverwrite(long position) {
        if (keysToUnlink > 0) {
            recordPosition(position);
            smallCommands.writeBytes(EXEC);
            keysToUnlink = 0;
        }
    }

    /** Hands over the bytes written since the last call. The caller sends them. */
    ByteBuf takeBuffer() {
        finishMset();
        ByteBuf taken = buffer();
        smallCommands.drainTo(taken);
        buffer = null;
        return taken;
    }

    /** Allocates a buffer for the rest of a command whose beginning was already taken. */
    ByteBuf newTailBuffer(int capacityBytes) {
        buffer = node.link().buffer(capacityBytes);
        return buffer;
    }

    private ByteBuf buffer() {
        return Objects.requireNonNull(buffer, "This batch has already been sent");
    }

    /** Releases the unsent bytes. Nothing may be written afterwards. */
    void discard() {
        if (buffer != null) {
            buffer.release();
            buffer = null;
        }
    }

    @Override
    public void accept(Reply reply) {
        // An array is the reply to EXEC, whose elements answer the UNLINK and the write.
        Reply result = mayUnlink && reply instanceof Reply.Many ? reply.element(1) : reply;
        if (result instanceof Reply.Failure failure && !isIgnored(failure)) {
            Consumer<Reply.Failure> errorHandler = errorHandlers.get(replyCount);
            if (errorHandler != null && !failure.isTransient() && !failure.is(ErrorCode.NOPERM)) {
                errorHandler.accept(failure);
            } else {
                node.fail(new TargetNode.WriteFailure(
                        Message.of("sync.server.error", node.link().node(), failure.text()),
                        failure,
                        positions[replyCount]));
            }
        }
        if (++replyCount == commandCount) {
            done = true;
            onDone.run();
        }
    }

    private boolean isIgnored(Reply.Failure failure) {
        return ignoresMissingKeys && MISSING_KEY_ERROR.matcher(failure.text()).find();
    }

    boolean isDone() {
        return done;
    }
}
