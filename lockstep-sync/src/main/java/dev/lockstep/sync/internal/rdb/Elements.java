package dev.lockstep.sync.internal.rdb;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the elements of a list, set, sorted set or hash one by one, whatever its layout is. Not thread-safe. */
final class Elements {

    /** The time of an element that does not expire. */
    static final long NEVER = 0;

    private static final int PLAIN_NODE = 1;
    private static final int NAMES_IN_LISTPACK = 0;

    /** Receives the elements. */
    interface Receiver {
        /**
         * @param value of a field, or the score of a member as text; null in lists and sets
         * @param expireAt milliseconds since 1970, or {@link #NEVER}
         */
        void element(Piece name, @Nullable Piece value, long expireAt)
                throws IOException, InterruptedException, RetryLaterException;
    }

    private final StoredValue value;
    private final RdbWindow window;
    private final Receiver receiver;

    private Elements(StoredValue value, Receiver receiver) {
        this.value = value;
        this.window = value.open();
        this.receiver = receiver;
    }

    static void of(StoredValue value, Receiver receiver) throws IOException, InterruptedException, RetryLaterException {
        new Elements(value, receiver).reader().read();
    }

    private interface Reader {
        void read() throws IOException, InterruptedException, RetryLaterException;
    }

    /** A switch expression, so that the compiler names it when a type is missing. */
    private Reader reader() {
        return switch (value.type()) {
            case LIST, SET -> each(() -> receiver.element(piece(), null, NEVER));
            case HASH -> each(() -> receiver.element(piece(), piece(), NEVER));
            case ZSET -> each(() -> receiver.element(piece(), scoreAsText(), NEVER));
            case ZSET_2 -> each(() -> receiver.element(piece(), score(Double.longBitsToDouble(window.int64())), NEVER));
            case HASH_2 -> each(() -> receiver.element(piece(), piece(), timeOfValkey()));
            case SET_2 -> each(() -> receiver.element(piece(), null, timeOfValkey()));
            case HASH_METADATA, SET_METADATA -> this::withTimesOfRedis;
            case LIST_QUICKLIST -> each(() -> packed(Packed.ziplist(blob()), false, false));
            case LIST_QUICKLIST_2 -> each(this::quicklistNode);
            case SET_INTSET -> () -> packed(Packed.intset(blob()), false, false);
            case LIST_ZIPLIST -> () -> packed(Packed.ziplist(blob()), false, false);
            case ZSET_ZIPLIST, HASH_ZIPLIST -> () -> packed(Packed.ziplist(blob()), true, false);
            case SET_LISTPACK -> () -> packed(Packed.listpack(blob()), false, false);
            case ZSET_LISTPACK, HASH_LISTPACK -> () -> packed(Packed.listpack(blob()), true, false);
            case HASH_LISTPACK_EX, SET_LISTPACK_EX ->
                () -> {
                    window.skip(8);
                    packed(Packed.listpack(blob()), value.type() == RdbType.HASH_LISTPACK_EX, true);
                };
            case HASH_TEMPLATE_LISTPACK ->
                () -> {
                    List<Piece> names = ownNames();
                    Packed values = Packed.listpack(blob());
                    values.next(); // the number that the template had at the source
                    named(names, values);
                };
            case HASH_TEMPLATE_LISTPACK_REF ->
                () -> {
                    Packed values = Packed.listpack(blob());
                    named(value.templates().names(values.nextNumber()), values);
                };
            case HASH_TEMPLATE_ARRAY -> () -> named(ownNames());
            case HASH_TEMPLATE_ARRAY_REF -> () -> named(value.templates().names(window.count()));
            case STRING, BITMAP, HASH_ZIPMAP, MODULE_2, ARRAY, PATH_HASH, FUNCTION -> throw noElements();
            case STREAM, STREAM_2, STREAM_3, STREAM_4, STREAM_5 -> throw noElements();
        };
    }

    private OperatorNeededException noElements() {
        return new OperatorNeededException(
                "sync cannot take " + value.type() + " apart. Leave the key out with --exclude.");
    }

    /** Reads a count, and then so many parts. */
    private Reader each(Reader part) {
        return () -> {
            for (long left = window.count(); left > 0; left--) {
                part.read();
            }
        };
    }

    /** Redis writes the earliest expiry time first, and counts each element's time from it. */
    private void withTimesOfRedis() throws IOException, InterruptedException, RetryLaterException {
        long earliest = window.int64();
        for (long left = window.count(); left > 0; left--) {
            long later = window.number();
            receiver.element(
                    piece(),
                    value.type() == RdbType.HASH_METADATA ? piece() : null,
                    later == 0 ? NEVER : earliest + later - 1);
        }
    }

    private void quicklistNode() throws IOException, InterruptedException, RetryLaterException {
        if (window.number() == PLAIN_NODE) {
            receiver.element(piece(), null, NEVER);
        } else {
            packed(Packed.listpack(blob()), false, false);
        }
    }

    private void packed(Packed entries, boolean pairs, boolean timed)
            throws IOException, InterruptedException, RetryLaterException {
        while (entries.hasNext()) {
            receiver.element(
                    Piece.of(entries.next()),
                    pairs ? Piece.of(entries.next()) : null,
                    timed ? entries.nextNumber() : NEVER);
        }
    }

    private List<Piece> ownNames() throws IOException, InterruptedException {
        List<Piece> names = new ArrayList<>();
        if (window.number() == NAMES_IN_LISTPACK) {
            Packed packed = Packed.listpack(blob());
            while (packed.hasNext()) {
                names.add(Piece.of(packed.next()));
            }
        } else {
            for (long left = window.count(); left > 0; left--) {
                names.add(piece());
            }
        }
        return names;
    }

    private void named(List<Piece> names, Packed values) throws IOException, InterruptedException, RetryLaterException {
        for (Piece name : names) {
            receiver.element(name, Piece.of(values.next()), NEVER);
        }
        if (values.hasNext()) {
            throw new RdbDamageException("a hash has more values than the " + names.size() + " names of its template");
        }
    }

    private void named(List<Piece> names) throws IOException, InterruptedException, RetryLaterException {
        for (Piece name : names) {
            receiver.element(name, piece(), NEVER);
        }
    }

    /** Valkey writes -1 for never. Its time 0 would mean never here, so it becomes 1, which has passed too. */
    private long timeOfValkey() throws IOException, InterruptedException {
        long time = window.int64();
        return time < 0 ? NEVER : Math.max(1, time);
    }

    private Piece scoreAsText() throws IOException, InterruptedException {
        int digits = window.octet();
        if (digits >= 253) {
            return score(
                    digits == 253 ? Double.NaN : digits == 254 ? Double.POSITIVE_INFINITY : Double.NEGATIVE_INFINITY);
        }
        byte[] text = new byte[digits];
        for (int i = 0; i < digits; i++) {
            text[i] = (byte) window.octet();
        }
        return Piece.of(text);
    }

    private static Piece score(double score) {
        return Piece.of(Double.toString(score).replace("Infinity", "inf").getBytes(US_ASCII));
    }

    private Piece piece() throws IOException, InterruptedException {
        return Piece.read(window, value.bytes());
    }

    private byte[] blob() throws IOException, InterruptedException {
        return piece().bytes();
    }
}
