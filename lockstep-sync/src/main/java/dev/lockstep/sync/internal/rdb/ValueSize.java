package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The least that a value takes in the memory of any server, in whichever encoding.
 *
 * @param elements how many a set, sorted set or hash has; each takes more unless the server packs them
 */
public record ValueSize(long bytes, long elements, Kind kind) {

    /** The types whose sizes depend on the server in different ways. */
    public enum Kind {
        LIST,
        HASH,
        SORTED_SET,
        OTHER
    }

    /** A text up to this length may be a number, which a server keeps in fewer bytes. */
    private static final int LONGEST_NUMBER = 20;

    private static final int LONGEST_HEAD = 19;

    /** For a string or an element. */
    public static long ofText(ByteBuffer text) {
        int length = text.remaining();
        boolean mayBeNumber = length > 0
                && length <= LONGEST_NUMBER
                && text.get(text.limit() - 1) >= '0'
                && text.get(text.limit() - 1) <= '9'
                && text.get(text.position()) <= '9';
        return mayBeNumber ? 0 : length;
    }

    private static long ofText(Piece piece) throws IOException, InterruptedException {
        long length = length(piece);
        return length == 0 || length > LONGEST_NUMBER ? length : ofText(ByteBuffer.wrap(piece.bytes()));
    }

    static ValueSize of(StoredValue value, RdbFormat target)
            throws IOException, InterruptedException, RetryLaterException {
        RdbType type = value.type();
        return switch (type.family) {
            case STRING ->
                new ValueSize(
                        type == RdbType.BITMAP ? 0 : ofText(new Piece.Encoded(value.bytes(), 0, value.length())),
                        0,
                        Kind.OTHER);
            case LIST -> ofList(value);
            case SET -> ofElements(value, Kind.OTHER, target);
            case SORTED_SET -> ofElements(value, Kind.SORTED_SET, target);
            case HASH -> ofElements(value, Kind.HASH, target);
            case STREAM -> new ValueSize(ofNodes(value), 0, Kind.OTHER);
            case OTHER -> new ValueSize(0, 0, Kind.OTHER);
        };
    }

    private static ValueSize ofList(StoredValue value) throws IOException, InterruptedException {
        if (value.type() == RdbType.LIST_QUICKLIST) {
            return new ValueSize(
                    ofNodes(value) / 2, 0, Kind.LIST); // a server turns ziplists into listpacks, which may be shorter
        }
        return new ValueSize(value.type() == RdbType.LIST_QUICKLIST_2 ? ofNodes(value) : 0, 0, Kind.LIST);
    }

    private static ValueSize ofElements(StoredValue value, Kind kind, RdbFormat target)
            throws IOException, InterruptedException, RetryLaterException {
        boolean isHash = kind == Kind.HASH;
        boolean sharesNames = isHash && target.knows(RdbType.HASH_TEMPLATE_LISTPACK.since());
        long[] sum = {0, 0};
        try {
            Elements.of(value, (name, fieldValue, expireAt) -> {
                sum[0] += 2 + (sharesNames ? 0 : ofText(name));
                sum[0] += isHash && fieldValue != null ? ofText(fieldValue) : 0;
                sum[1] += sharesNames ? 0 : 1;
            });
        } catch (OperatorNeededException | RdbDamageException e) {
            // What was read so far is a lower bound too, and the target judges the value itself.
        }
        return new ValueSize(sum[0], sum[1], kind);
    }

    /** A server keeps the nodes of a list or a stream as they are. */
    private static long ofNodes(StoredValue value) throws IOException, InterruptedException {
        RdbWindow window = value.open();
        long bytes = 0;
        for (long left = window.count(); left > 0; left--) {
            if (value.type().isStream()) {
                window.skipString();
            } else if (value.type() == RdbType.LIST_QUICKLIST_2) {
                window.number();
            }
            bytes += length(Piece.read(window, value.bytes()));
        }
        return bytes;
    }

    /** Reads no more than the head of a string. */
    private static long length(Piece piece) throws IOException, InterruptedException {
        if (!(piece instanceof Piece.Encoded encoded)) {
            return piece.bytes().length;
        }
        ByteBuffer head = ByteBuffer.allocate((int) Math.min(LONGEST_HEAD, encoded.to() - encoded.from()));
        encoded.source().fill(encoded.from(), head);
        return RdbString.announcedLength(head.array());
    }
}
