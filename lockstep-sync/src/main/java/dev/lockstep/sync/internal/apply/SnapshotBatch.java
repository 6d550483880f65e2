package dev.lockstep.sync.internal.apply;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.RespBytes;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.StuckKeys;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.rdb.RdbString;
import dev.lockstep.sync.internal.server.Reply;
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
 * Commands of a snapshot's keys that go to one node together, and where in the snapshot each came from.
 *
 * <p>One thread fills it. It then receives the replies on the connection's event loop.
 */
final class SnapshotBatch implements Consumer<Reply> {

    private static final int MSET_PAIRS = 64;

    private static final byte[] MSET = ascii("$4\r\nMSET\r\n");
    private static final Pattern LACKS_KEY =
            Pattern.compile("no such key|^NOGROUP|index out of range|requires the key to exist");

    private final TargetNode to;
    private final long from;
    private final boolean mayLackKeys;
    private long[] places = new long[64];
    private int count;
    private @Nullable ByteBuf bytes;

    /** Whole commands, which come after {@link #bytes}. */
    private final RespBytes small = new RespBytes();

    /** The arguments of an MSET, which comes after them. */
    private final RespBytes strings = new RespBytes();

    private int pairs;
    private int slot;
    private long firstGathered;
    /** By the number of the command. */
    private final Map<Integer, Consumer<Reply.Failure>> mayFail = new HashMap<>();

    private Runnable whenDone = () -> {};
    private int answered; // confined to the event loop
    private volatile boolean done;

    /**
     * @param from the place of the first key
     * @param room the initial size of the buffer in bytes
     */
    SnapshotBatch(TargetNode to, long from, int room, boolean mayLackKeys) {
        this.mayLackKeys = mayLackKeys;
        this.to = to;

        this.from = from;
        this.bytes = to.link().buffer(room);
    }

    long from() {
        return from;
    }

    /** How many replies there will be. */
    int count() {
        return count;
    }

    int size() {
        return bytes().readableBytes() + small.length() + strings.length();
    }

    /** Where the next command is to be written. */
    ByteBuf command(long place) {
        endStrings();
        begin(place);
        small.moveTo(bytes());
        return bytes();
    }

    /** As {@link #command}, for one that is shorter than {@link RespBytes#PIECE}. */
    RespBytes smallCommand(long place) {
        endStrings();
        begin(place);
        moveIfPiece();
        return small;
    }

    private void moveIfPiece() {
        if (small.length() >= RespBytes.PIECE) {
            small.moveTo(bytes());
        }
    }

    /** Passes an error of the last command on, unless the target has refused to run it. */
    void mayFail(Consumer<Reply.Failure> failed) {
        mayFail.put(count - 1, failed);
    }

    private void begin(long place) {
        if (count == places.length) {
            places = Arrays.copyOf(places, 2 * count);
        }
        places[count++] = place;
    }

    /** Notes the value that is written next, if it is large. Such a value ends its batch. */
    void carry(int database, RdbString key, long length) {
        if (length >= StuckKeys.LARGE_BYTES) {
            whenDone = to.carry(DatabaseKey.of(database, SnapshotKeys.copy(key)), length);
        }
    }

    /** Adds a string to the MSET of its slot. */
    void string(long place, int itsSlot, RdbString key, RdbString value) {
        if (itsSlot != slot) {
            endStrings();
        }
        if (pairs == 0) {
            firstGathered = place;
            slot = itsSlot;
        }
        strings.bulk(key.data(), key.from(), key.length());
        strings.bulk(value.data(), value.from(), value.length());
        if (++pairs == MSET_PAIRS || strings.length() >= RespBytes.PIECE) {
            endStrings();
        }
    }

    private void endStrings() {
        if (pairs > 0) {
            begin(firstGathered);
            small.header('*', 1 + 2L * pairs);
            small.add(MSET);
            small.take(strings);
            pairs = 0;
            moveIfPiece();
        }
    }

    /** Hands over the bytes written since the last call. The caller sends them. */
    ByteBuf part() {
        endStrings();
        ByteBuf part = bytes();
        small.moveTo(part);
        bytes = null;
        return part;
    }

    /** A buffer for the rest of a command of which parts were handed over. */
    ByteBuf remainder(int room) {
        bytes = to.link().buffer(room);
        return bytes;
    }

    private ByteBuf bytes() {
        return Objects.requireNonNull(bytes, "This batch has been handed over");
    }

    /** Releases the unsent bytes. Nothing may be written afterwards. */
    void discard() {
        if (bytes != null) {
            bytes.release();
            bytes = null;
        }
    }

    @Override
    public void accept(Reply reply) {
        if (reply instanceof Reply.Failure failure
                && !(mayLackKeys && LACKS_KEY.matcher(failure.text()).find())) {
            Consumer<Reply.Failure> failed = mayFail.get(answered);
            if (failed != null && !failure.isPassing() && !failure.is(ErrorCode.NOPERM)) {
                failed.accept(failure);
            } else {
                to.fail(new TargetNode.Trouble(
                        to.link().node() + " answered: " + failure.text(), failure, places[answered]));
            }
        }
        if (++answered == count) {
            done = true;
            whenDone.run();
        }
    }

    boolean isDone() {
        return done;
    }
}
