package dev.lockstep.sync.internal.transfer.apply;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.Resp;
import dev.lockstep.format.internal.command.RespBuffer;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.format.internal.rdb.RawValue;
import dev.lockstep.format.internal.rdb.RdbString;
import dev.lockstep.format.internal.rdb.RdbType;
import dev.lockstep.format.internal.rdb.RestoreEncoding;
import dev.lockstep.format.internal.rdb.RestorePayload;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends snapshot keys or AOF commands to one target node in pipelined batches, and tracks the replies. A {@code position} is the byte
 * position of a value or command in its file. Confined to one thread.
 */
public final class SnapshotWriter {
    /* Consecutive plain strings of one slot go into one MSET, which costs a non-cluster server half as much as RESTORE. Other values are
     * sent with RESTORE. A very large payload is streamed: the command's head, the payload's chunks and the command's tail are separate
     * writes, of which only the tail expects a reply. */

    private static final int MAX_BATCH_BYTES = 256 << 10;
    private static final int CHUNK_BYTES = 256 << 10;
    public static final int MAX_MSET_VALUE_BYTES = 16 << 10;
    private static final int MAX_MSET_PAIRS = 512;

    /** Lower, because an MSET blocks the target while it frees the old values, which may be collections. */
    private static final int MAX_OVERWRITING_MSET_PAIRS = 64;

    private static final byte[] RESTORE = ascii("RESTORE");
    private static final byte[] REPLACE = ascii("REPLACE");
    private static final byte[] RESTORE_HEAD = ascii("*5\r\n$7\r\nRESTORE\r\n");
    private static final byte[] RESTORE_HEAD_WITH_TIME = ascii("*6\r\n$7\r\nRESTORE\r\n");
    private static final byte[] NO_PREFIX = {};
    private static final byte[] RESTORE_TAIL = ascii("\r\n$7\r\nREPLACE\r\n");
    private static final byte[] RESTORE_TAIL_WITH_TIME = ascii("\r\n$7\r\nREPLACE\r\n$6\r\nABSTTL\r\n");

    private final TargetNode primary;
    private final boolean ignoresMissingKeys;
    private final boolean unlinksFirst;
    private final int maxMsetPairs;
    private final UnlinkBudget unlinkBudget = new UnlinkBudget();
    private final ValueProgress progress;
    private final ArrayDeque<SnapshotBatch> inFlight = new ArrayDeque<>();
    /** Shared by the batches, so that those in flight hold no heap for it. */
    private final RespBuffer msetArgs = new RespBuffer();

    private @Nullable SnapshotBatch openBatch;
    private int openBatchKeys;
    private int selectedDatabase;
    private int flushThresholdBytes;

    /** For AOF commands. If the target may evict keys, the caller can have the errors about missing keys ignored. */
    public SnapshotWriter(TargetNode primary, boolean ignoresMissingKeys) {
        this(primary, ignoresMissingKeys, /* mayOverwrite= */ true, /* unlinksFirst= */ false, ValueProgress.NONE);
    }

    /**
     * @param mayOverwrite whether the target may have the keys already
     * @param unlinksFirst whether a key's old value may be unlinked in one transaction with the write of the new one
     */
    SnapshotWriter(
            TargetNode primary,
            boolean ignoresMissingKeys,
            boolean mayOverwrite,
            boolean unlinksFirst,
            ValueProgress progress) {
        this.maxMsetPairs = mayOverwrite ? MAX_OVERWRITING_MSET_PAIRS : MAX_MSET_PAIRS;
        this.unlinksFirst = unlinksFirst;
        this.progress = progress;
        this.ignoresMissingKeys = ignoresMissingKeys;
        this.primary = primary;
    }

    TargetNode primary() {
        return primary;
    }

    /**
     * Writes a key, replacing any existing value. The target must accept the value's RDB bytes without conversion.
     *
     * @param slot the key's slot; 0 if the target is not a cluster
     * @param expireAtMillis milliseconds since 1970; negative if the key does not expire
     */
    void writeKey(int database, int slot, RdbString key, RawValue value, RestoreEncoding encoding, long expireAtMillis)
            throws IOException, InterruptedException, RetryLaterException {
        primary.throttleKeys(1);
        select(value.startPosition(), database);
        // Three cases: a short string without expiry joins an MSET, a small RESTORE is staged in a heap buffer, and a
        // larger RESTORE is written directly to the network buffer.
        RdbString plain = expireAtMillis < 0 ? value.decodeString(MAX_MSET_VALUE_BYTES) : null;
        if (plain != null) {
            currentBatch(value.startPosition())
                    .addString(value.startPosition(), slot, key, plain, tryAcquireUnlink(value), maxMsetPairs);
        } else if (value.isInMemory() && value.payloadLength() < RespBuffer.DIRECT_WRITE_BYTES) {
            SnapshotBatch batch = currentBatch(value.startPosition());
            batch.beginOverwrite(value.startPosition(), key, tryAcquireUnlink(value));
            RespBuffer out = batch.beginSmallCommand(value.startPosition());
            writeRestoreHead(out, key, expireAtMillis, value.payloadLength());
            int payloadOffset = out.claim((int) value.payloadLength());
            value.writePayload(out.array(), payloadOffset, encoding);
            out.writeBytes(restoreTail(expireAtMillis));
            batch.endOverwrite(value.startPosition());
        } else {
            writeLargeRestore(key, value, encoding, expireAtMillis);
        }
        countAndFlushIfFull();
    }

    /** Spends from the unlink budget. A module's value is excluded: the module may refuse it, and the old value must then remain. */
    private boolean tryAcquireUnlink(RawValue value) {
        return unlinksFirst && value.type() != RdbType.MODULE_2 && unlinkBudget.tryAcquire(value.payloadLength());
    }

    /** As {@link #writeKey}, for a value that was converted for the target, and begins at {@code position} in the snapshot. */
    void writeConvertedKey(int database, long position, RdbString key, ConvertedValue value, long expireAtMillis)
            throws IOException, InterruptedException, RetryLaterException {
        primary.throttleKeys(1);
        select(position, database);
        boolean isStreamed = value.length() > CHUNK_BYTES;
        if (isStreamed) {
            flush(); // so that no other command shares the batch of this one
        }
        SnapshotBatch batch = currentBatch(position);
        batch.trackIfLarge(database, key, value.length());
        batch.beginOverwrite(
                position, key, unlinksFirst && !value.mayNeedModule() && unlinkBudget.tryAcquire(value.length()));
        ByteBuf out = writeRestoreHead(batch.beginCommand(position), key, expireAtMillis, value.length());
        if (!isStreamed) {
            value.writeTo((data, length) -> out.writeBytes(data, 0, length));
            out.writeBytes(restoreTail(expireAtMillis));
            batch.endOverwrite(position);
            countAndFlushIfFull();
        } else {
            batch.sendHead();
            long[] sentBytes = {0};
            value.writeTo((data, length) -> {
                primary.send(primary.link().buffer(length).writeBytes(data, 0, length), /* replies= */ 0, _ -> {});
                sentBytes[0] += length;
                progress.onSent((double) sentBytes[0] / value.length());
            });
            batch.newTailBuffer(RESTORE_TAIL_WITH_TIME.length).writeBytes(restoreTail(expireAtMillis));
            batch.endOverwrite(position);
            flush();
        }
    }

    /** Adds a command to the open batch, and sends the batch if it is full. */
    public void writeCommand(long position, int database, RespCommand command)
            throws RetryLaterException, InterruptedException {
        bufferCommand(position, database, command);
        countAndFlushIfFull();
    }

    /** As {@link #writeCommand}, for a script. Script errors are not fatal, and go to {@code errorHandler} on the event loop. */
    public void writeScript(long position, int database, RespCommand command, Consumer<Reply.Failure> errorHandler)
            throws RetryLaterException, InterruptedException {
        bufferCommand(position, database, command);
        currentBatch(position).setLastCommandErrorHandler(errorHandler);
        countAndFlushIfFull();
    }

    private void bufferCommand(long position, int database, RespCommand command) throws InterruptedException {
        primary.throttleKeys(1);
        select(position, database);
        command.writeTo(currentBatch(position).beginCommand(position));
    }

    /** Counts the key or command that was just added, and sends the open batch if it has reached its size or the rate limit. */
    private void countAndFlushIfFull() throws RetryLaterException, InterruptedException {
        if (openBatch != null) {
            int bytes = openBatch.sizeBytes();
            if (bytes >= flushThresholdBytes || primary.reachesRateLimit(++openBatchKeys, bytes)) {
                flush();
            }
        }
    }

    /** Writes RESTORE up to the first byte of its payload. */
    private static void writeRestoreHead(RespBuffer out, RdbString key, long expireAtMillis, long payloadLength) {
        out.writeBytes(expireAtMillis < 0 ? RESTORE_HEAD : RESTORE_HEAD_WITH_TIME);
        out.writeBulk(key.data(), key.from(), key.length());
        out.writeBulk(NO_PREFIX, Math.max(0, expireAtMillis)); // the TTL argument, where 0 means no expiry
        out.writeHeader('$', payloadLength);
    }

    private static ByteBuf writeRestoreHead(ByteBuf out, RdbString key, long expireAtMillis, long payloadLength) {
        RespBuffer head = new RespBuffer();
        writeRestoreHead(head, key, expireAtMillis, payloadLength);
        head.drainTo(out);
        return out;
    }

    private static byte[] restoreTail(long expireAtMillis) {
        return expireAtMillis < 0 ? RESTORE_TAIL : RESTORE_TAIL_WITH_TIME;
    }

    private void writeLargeRestore(RdbString key, RawValue value, RestoreEncoding encoding, long expireAtMillis)
            throws IOException, InterruptedException, RetryLaterException {
        boolean isInMemory = value.isInMemory();
        if (!isInMemory) {
            flush(); // so that no other command shares the batch of this one
        }
        SnapshotBatch batch = currentBatch(value.startPosition());
        batch.trackIfLarge(selectedDatabase, key, value.payloadLength());
        batch.beginOverwrite(value.startPosition(), key, tryAcquireUnlink(value));
        ByteBuf out =
                writeRestoreHead(batch.beginCommand(value.startPosition()), key, expireAtMillis, value.payloadLength());
        if (isInMemory) {
            value.writePayload(out, encoding);
        } else {
            batch.sendHead();
            streamPayload(value.payload(encoding));
            out = batch.newTailBuffer(RESTORE_TAIL_WITH_TIME.length);
        }
        out.writeBytes(restoreTail(expireAtMillis));
        batch.endOverwrite(value.startPosition());
        if (!isInMemory) {
            flush(); // other commands may use this connection as soon as the next key has been read
        }
    }

    private void streamPayload(RestorePayload payload) throws IOException, InterruptedException, RetryLaterException {
        boolean more = true;
        while (more) {
            ByteBuf chunk = primary.link().buffer(CHUNK_BYTES + RestorePayload.FOOTER_BYTES + 1);
            try {
                more = payload.writeChunk(chunk, CHUNK_BYTES);
            } catch (Throwable e) {
                chunk.release();
                throw e;
            }
            primary.send(chunk, /* replies= */ 0, _ -> {});
            progress.onSent(payload.writtenFraction());
        }
    }

    void writeFunctions(RawValue value, RestoreEncoding encoding) throws IOException, InterruptedException {
        ByteBuf out = currentBatch(value.startPosition()).beginCommand(value.startPosition());
        Resp.writeHeader(out, '*', 4);
        Resp.writeBulk(out, ascii("FUNCTION"));
        Resp.writeBulk(out, RESTORE);
        Resp.writeHeader(out, '$', value.payloadLength());
        value.payload(encoding).writeRest(out); // it may be larger than the read buffer
        Resp.writeCrlf(out);
        Resp.writeBulk(out, REPLACE);
    }

    private SnapshotBatch currentBatch(long position) {
        SnapshotBatch batch = openBatch;
        if (batch == null) {
            // Several batches fit into the node's in-flight budget, so the target need not wait for the next one.
            flushThresholdBytes = Math.min(MAX_BATCH_BYTES, primary.maxInFlightBytes() / 4);
            int capacityBytes = flushThresholdBytes + flushThresholdBytes / 4; // the last command exceeds the threshold
            batch = new SnapshotBatch(primary, position, capacityBytes, ignoresMissingKeys, unlinksFirst, msetArgs);
            openBatch = batch;
            openBatchKeys = 0;
        }
        return batch;
    }

    private void select(long position, int database) {
        if (selectedDatabase != database) {
            selectedDatabase = database;
            RespCommand.select(database).writeTo(currentBatch(position).beginCommand(position));
        }
    }

    private void flush() throws RetryLaterException, InterruptedException {
        SnapshotBatch batch = openBatch;
        if (batch != null) {
            openBatch = null;
            ByteBuf part = batch.takeBuffer();
            removeCompletedBatches();
            inFlight.add(batch);
            primary.send(part, batch.unsentCount(), batch);
        }
    }

    /** Selects database 0 again, sends the open batch, and waits for all replies. */
    public void flushAndAwait(long position) throws RetryLaterException, InterruptedException {
        select(position, 0);
        flush();
        primary.drain();
    }

    /** Releases the unsent bytes. */
    public void discard() {
        if (openBatch != null) {
            openBatch.discard();
        }
    }

    /** The position before which all commands are acknowledged; {@code position} if none is outstanding. */
    long acknowledgedPosition(long position) {
        removeCompletedBatches();
        SnapshotBatch first = inFlight.isEmpty() ? openBatch : inFlight.peek();
        return first == null ? position : Math.min(position, first.startPosition());
    }

    private void removeCompletedBatches() {
        while (!inFlight.isEmpty() && inFlight.peek().isDone()) {
            inFlight.remove();
        }
    }
}
