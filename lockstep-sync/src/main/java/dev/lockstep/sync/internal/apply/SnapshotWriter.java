package dev.lockstep.sync.internal.apply;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Resp;
import dev.lockstep.sync.internal.command.RespBytes;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.rdb.CutValue;
import dev.lockstep.sync.internal.rdb.RdbString;
import dev.lockstep.sync.internal.rdb.RestorePayload;
import dev.lockstep.sync.internal.rdb.RestoreStamp;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Batches and sends a snapshot's keys or a file's commands to one node, and tracks the replies. Confined to one thread. */
public final class SnapshotWriter {
    /* Consecutive plain strings of one slot go into one MSET. Without slots that costs a server half as much as RESTORE. A value
     * that does not fit into memory is streamed into one RESTORE as it is read. */

    private static final int BATCH_BYTES = 256 << 10;
    private static final int CHUNK_BYTES = 256 << 10;
    static final int PLAIN_BYTES = 16 << 10;

    private static final byte[] RESTORE = ascii("RESTORE");
    private static final byte[] REPLACE = ascii("REPLACE");
    private static final byte[] RESTORE_HEAD = ascii("*5\r\n$7\r\nRESTORE\r\n");
    private static final byte[] RESTORE_HEAD_WITH_TIME = ascii("*6\r\n$7\r\nRESTORE\r\n");
    private static final byte[] NOTHING = {};
    private static final byte[] RESTORE_TAIL = ascii("\r\n$7\r\nREPLACE\r\n");
    private static final byte[] RESTORE_TAIL_WITH_TIME = ascii("\r\n$7\r\nREPLACE\r\n$6\r\nABSTTL\r\n");

    private final TargetNode primary;
    private final boolean mayLackKeys;
    private final ArrayDeque<SnapshotBatch> sent = new ArrayDeque<>();
    private @Nullable SnapshotBatch gathering;
    private int selected;
    private int batchBytes;

    public SnapshotWriter(TargetNode primary) {
        this(primary, false);
    }

    /** @param mayLackKeys whether it is no failure if a command does not find its key */
    public SnapshotWriter(TargetNode primary, boolean mayLackKeys) {
        this.mayLackKeys = mayLackKeys;
        this.primary = primary;
    }

    TargetNode primary() {
        return primary;
    }

    /**
     * Sets a key, whatever it was before, to a value that {@link CutValue#fits}.
     *
     * @param slot of the key; 0 if the target has none
     * @param expireAt milliseconds since 1970; negative if it does not expire
     */
    void key(int database, int slot, RdbString key, CutValue value, RestoreStamp stamp, long expireAt)
            throws IOException, InterruptedException, RetryLaterException {
        primary.take(1);
        select(value.from(), database);
        RdbString plain = expireAt < 0 ? value.plain(PLAIN_BYTES) : null;
        if (plain != null) {
            gathered(value.from()).string(value.from(), slot, key, plain);
        } else if (value.isInMemory() && value.payloadLength() < RespBytes.PIECE) {
            RespBytes out = gathered(value.from()).smallCommand(value.from());
            head(out, key, expireAt, value.payloadLength());
            int at = out.claim((int) value.payloadLength());
            value.writePayload(out.array(), at, stamp);
            out.add(tail(expireAt));
        } else {
            restore(key, value, stamp, expireAt);
        }
        flushIfFull();
    }

    /**
     * As {@link #key}, for a value in another form than the snapshot's.
     *
     * @param place where the value begins in the snapshot
     */
    void converted(int database, long place, RdbString key, Conversion value, long expireAt)
            throws IOException, InterruptedException, RetryLaterException {
        primary.take(1);
        select(place, database);
        boolean small = value.length() <= CHUNK_BYTES;
        if (!small) {
            flush(); // so that no other command shares the batch of this one
        }
        SnapshotBatch batch = gathered(place);
        batch.carry(database, key, value.length());
        ByteBuf out = head(batch.command(place), key, expireAt, value.length());
        if (small) {
            value.writeTo((data, length) -> out.writeBytes(data, 0, length));
            tail(out, expireAt);
            flushIfFull();
        } else {
            primary.send(batch.part(), 0, none -> {});
            value.writeTo((data, length) ->
                    primary.send(primary.link().buffer(length).writeBytes(data, 0, length), 0, none -> {}));
            tail(batch.remainder(RESTORE_TAIL_WITH_TIME.length), expireAt);
            flush();
        }
    }

    /** Sends a command, now or with later ones. */
    public void command(long place, int database, CommandWords words) throws RetryLaterException, InterruptedException {
        primary.take(1);
        gather(place, database, words);
        flushIfFull();
    }

    /** As {@link #command}, for a script. Its own errors end nothing, and go to {@code failed} on the event loop. */
    public void script(long place, int database, CommandWords words, Consumer<Reply.Failure> failed)
            throws RetryLaterException, InterruptedException {
        primary.take(1);
        gather(place, database, words);
        gathered(place).mayFail(failed);
        flushIfFull();
    }

    /** As {@link #command}, but never sends at once. */
    public void gather(long place, int database, CommandWords words) {
        select(place, database);
        words.writeTo(gathered(place).command(place));
    }

    private void flushIfFull() throws RetryLaterException, InterruptedException {
        if (gathering != null && gathering.size() >= batchBytes) {
            flush();
        }
    }

    /** Writes RESTORE up to the first byte of its payload. */
    private static void head(RespBytes out, RdbString key, long expireAt, long payloadLength) {
        out.add(expireAt < 0 ? RESTORE_HEAD : RESTORE_HEAD_WITH_TIME);
        out.bulk(key.data(), key.from(), key.length());
        out.bulk(NOTHING, Math.max(0, expireAt));
        out.header('$', payloadLength);
    }

    private static ByteBuf head(ByteBuf out, RdbString key, long expireAt, long payloadLength) {
        RespBytes head = new RespBytes();
        head(head, key, expireAt, payloadLength);
        head.moveTo(out);
        return out;
    }

    private static byte[] tail(long expireAt) {
        return expireAt < 0 ? RESTORE_TAIL : RESTORE_TAIL_WITH_TIME;
    }

    private static void tail(ByteBuf out, long expireAt) {
        out.writeBytes(tail(expireAt));
    }

    private void restore(RdbString key, CutValue value, RestoreStamp stamp, long expireAt)
            throws IOException, InterruptedException, RetryLaterException {
        boolean isInMemory = value.isInMemory();
        if (!isInMemory) {
            flush(); // so that no other command shares the batch of this one
        }
        SnapshotBatch batch = gathered(value.from());
        batch.carry(selected, key, value.payloadLength());
        ByteBuf out = head(batch.command(value.from()), key, expireAt, value.payloadLength());
        if (isInMemory) {
            value.writePayload(out, stamp);
        } else {
            primary.send(batch.part(), 0, none -> {});
            stream(value.payload(stamp));
            out = batch.remainder(RESTORE_TAIL_WITH_TIME.length);
        }
        tail(out, expireAt);
        if (!isInMemory) {
            flush(); // other commands may use this connection as soon as the next key has been read
        }
    }

    private void stream(RestorePayload payload) throws IOException, InterruptedException, RetryLaterException {
        boolean more = true;
        while (more) {
            ByteBuf chunk = primary.link().buffer(CHUNK_BYTES + RestorePayload.FOOTER + 1);
            boolean read = false;
            try {
                more = payload.writeChunk(chunk, CHUNK_BYTES);
                read = true;
            } finally {
                if (!read) {
                    chunk.release();
                }
            }
            primary.send(chunk, 0, none -> {});
        }
    }

    /** Restores function libraries. */
    void functions(CutValue value, RestoreStamp stamp) throws IOException {
        ByteBuf out = gathered(value.from()).command(value.from());
        Resp.header(out, '*', 4);
        Resp.bulk(out, ascii("FUNCTION"));
        Resp.bulk(out, RESTORE);
        Resp.header(out, '$', value.payloadLength());
        value.writePayload(out, stamp);
        Resp.end(out);
        Resp.bulk(out, REPLACE);
    }

    private SnapshotBatch gathered(long place) {
        SnapshotBatch batch = gathering;
        if (batch == null) {
            // Several batches fit into the room, so that the target need not wait for the next one.
            batchBytes = Math.min(BATCH_BYTES, primary.room() / 4);
            batch = new SnapshotBatch(primary, place, batchBytes + batchBytes / 4, mayLackKeys);
            gathering = batch;
        }
        return batch;
    }

    private void select(long place, int database) {
        if (selected != database) {
            selected = database;
            CommandWords.select(database).writeTo(gathered(place).command(place));
        }
    }

    private void flush() throws RetryLaterException, InterruptedException {
        SnapshotBatch batch = gathering;
        if (batch != null) {
            gathering = null;
            ByteBuf part = batch.part();
            batch.discard();
            forgetAnswered();
            sent.add(batch);
            primary.send(part, batch.count(), batch);
        }
    }

    /** Sends all, selects database 0 again, and waits until everything has been answered. */
    public void end(long place) throws RetryLaterException, InterruptedException {
        select(place, 0);
        flush();
        primary.drain();
    }

    /** Releases the unsent bytes. */
    public void discard() {
        if (gathering != null) {
            gathering.discard();
        }
    }

    /** The position in the snapshot before which all commands are answered; {@code place} if none is outstanding. */
    long answered(long place) {
        forgetAnswered();
        SnapshotBatch first = sent.isEmpty() ? gathering : sent.peek();
        return first == null ? place : Math.min(place, first.from());
    }

    private void forgetAnswered() {
        while (!sent.isEmpty() && sent.peek().isDone()) {
            sent.remove();
        }
    }
}
