package dev.lockstep.format.internal.rdb;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads the elements of a list, set, sorted set or hash one by one, in any RDB encoding. Not thread-safe.
 *
 * <p>A template (Redis 8.10) is a list of field names that several hashes share. A {@code _REF} encoding refers to a template by number;
 * the other template encodings contain the names.
 */
final class ElementReader {

    /** The time of an element that does not expire. */
    static final long NO_EXPIRY = 0;

    /** The kind of a list's node that is one element, and no listpack. */
    static final int PLAIN_NODE = 1;

    // In place of its length, a score that is stored as text may have one of these bytes, and then no digits.
    static final int SCORE_NAN = 253;
    static final int SCORE_INFINITY = 254;
    static final int SCORE_NEGATIVE_INFINITY = 255;

    // How a hash stores the field names of its inline template.
    static final int NAMES_IN_LISTPACK = 0;
    static final int NAMES_AS_STRINGS = 1;

    interface Receiver {
        /**
         * @param name the list element, the member or the field name
         * @param value a field's value, or a member's score as text; null in lists and sets
         * @param expireAtMillis milliseconds since 1970, or {@code NO_EXPIRY}
         */
        void onElement(LazyString name, @Nullable LazyString value, long expireAtMillis)
                throws IOException, InterruptedException, RetryLaterException;
    }

    private final StoredValue value;
    private final RdbWindow window;

    private final Receiver receiver;
    private final boolean hasValues;
    private final boolean hasExpiries;

    private ElementReader(StoredValue value, Receiver receiver) {
        this.value = value;
        this.window = value.open();
        this.receiver = receiver;
        this.hasValues = value.type().family == RdbType.Family.HASH || value.type().family == RdbType.Family.SORTED_SET;
        this.hasExpiries = value.type().hasElementExpiry();
    }

    static void forEach(StoredValue value, Receiver receiver)
            throws IOException, InterruptedException, RetryLaterException {
        new ElementReader(value, receiver).reader().read();
    }

    private interface Reader {
        void read() throws IOException, InterruptedException, RetryLaterException;
    }

    /** Returns the reader for the value's encoding. The switch has no default, so that a new type fails to compile. */
    private Reader reader() {
        return switch (value.type()) {
            case LIST, SET -> repeated(() -> receiver.onElement(readString(), null, NO_EXPIRY));
            case HASH -> repeated(() -> receiver.onElement(readString(), readString(), NO_EXPIRY));
            case ZSET -> repeated(() -> receiver.onElement(readString(), readTextScore(), NO_EXPIRY));
            case ZSET_2 ->
                repeated(() -> receiver.onElement(
                        readString(), score(Double.longBitsToDouble(window.readLongLE())), NO_EXPIRY));
            case HASH_2 -> repeated(() -> receiver.onElement(readString(), readString(), readValkeyExpiryMillis()));
            case SET_2 -> repeated(() -> receiver.onElement(readString(), null, readValkeyExpiryMillis()));
            case HASH_METADATA, SET_METADATA -> this::readWithRedisExpiries;
            case HASH_METADATA_RC ->
                repeated(() -> {
                    long expireAtMillis = window.readLength();
                    receiver.onElement(readString(), readString(), expireAtMillis);
                });
            case LIST_QUICKLIST -> repeated(this::readZiplist);
            case LIST_QUICKLIST_2 -> repeated(this::readQuicklistNode);
            case SET_INTSET -> () -> readPacked(PackedCursor.intset(readBytes()));
            case LIST_ZIPLIST, ZSET_ZIPLIST, HASH_ZIPLIST -> this::readZiplist;
            case SET_LISTPACK, ZSET_LISTPACK, HASH_LISTPACK, HASH_LISTPACK_EX_RC -> this::readListpack;
            case HASH_LISTPACK_EX, SET_LISTPACK_EX ->
                () -> {
                    window.skip(8); // the earliest expiry time
                    readListpack();
                };
            case HASH_TEMPLATE_LISTPACK ->
                () -> {
                    List<LazyString> names = readInlineNames();
                    PackedCursor values = PackedCursor.listpack(readBytes());
                    values.next(); // the number that the template had at the source
                    readValuesFor(names, values);
                };
            case HASH_TEMPLATE_LISTPACK_REF ->
                () -> {
                    PackedCursor values = PackedCursor.listpack(readBytes());
                    readValuesFor(value.templates().names(values.nextNumber()), values);
                };
            case HASH_TEMPLATE_ARRAY -> () -> readValuesFor(readInlineNames());
            case HASH_TEMPLATE_ARRAY_REF ->
                () -> readValuesFor(value.templates().names(window.readCount()));
            case STRING, BITMAP, HASH_ZIPMAP, MODULE_2, ARRAY, PATH_HASH, FUNCTION -> throw noElements();
            case STREAM, STREAM_2, STREAM_3, STREAM_4, STREAM_5 -> throw noElements();
        };
    }

    private OperatorNeededException noElements() {
        return new OperatorNeededException("the value cannot be restored as is, and Lockstep cannot split "
                + value.type() + " into elements. Leave the key out with --exclude.");
    }

    /** Returns a reader that reads a count, and then runs {@code part} that many times. */
    private Reader repeated(Reader part) {
        return () -> {
            for (long left = window.readCount(); left > 0; left--) {
                part.read();
            }
        };
    }

    /** Redis writes the earliest expiry time first. Each element then has 1 plus its difference to that time, or 0 for no expiry. */
    private void readWithRedisExpiries() throws IOException, InterruptedException, RetryLaterException {
        long minExpiryMillis = window.readLongLE();
        for (long left = window.readCount(); left > 0; left--) {
            long deltaMillis = window.readLength();
            receiver.onElement(
                    readString(),
                    hasValues ? readString() : null,
                    deltaMillis == 0 ? NO_EXPIRY : minExpiryMillis + deltaMillis - 1);
        }
    }

    private void readQuicklistNode() throws IOException, InterruptedException, RetryLaterException {
        if (window.readLength() == PLAIN_NODE) {
            receiver.onElement(readString(), null, NO_EXPIRY);
        } else {
            readListpack();
        }
    }

    private void readZiplist() throws IOException, InterruptedException, RetryLaterException {
        readPacked(PackedCursor.ziplist(readBytes()));
    }

    private void readListpack() throws IOException, InterruptedException, RetryLaterException {
        readPacked(PackedCursor.listpack(readBytes()));
    }

    private void readPacked(PackedCursor entries) throws IOException, InterruptedException, RetryLaterException {
        while (entries.hasNext()) {
            receiver.onElement(
                    LazyString.of(entries.next()),
                    hasValues ? LazyString.of(entries.next()) : null,
                    hasExpiries ? entries.nextNumber() : NO_EXPIRY);
        }
    }

    /** Reads the field names of a template hash that stores them itself, instead of referring to a shared template. */
    private List<LazyString> readInlineNames() throws IOException, InterruptedException {
        List<LazyString> names = new ArrayList<>();
        if (window.readLength() == NAMES_IN_LISTPACK) {
            PackedCursor packed = PackedCursor.listpack(readBytes());
            while (packed.hasNext()) {
                names.add(LazyString.of(packed.next()));
            }
        } else {
            for (long left = window.readCount(); left > 0; left--) {
                names.add(readString());
            }
        }
        return names;
    }

    private void readValuesFor(List<LazyString> names, PackedCursor values)
            throws IOException, InterruptedException, RetryLaterException {
        for (LazyString name : names) {
            receiver.onElement(name, LazyString.of(values.next()), NO_EXPIRY);
        }
        if (values.hasNext()) {
            throw new RdbDamageException(
                    "a hash has more values than its template has field names (" + names.size() + ")");
        }
    }

    private void readValuesFor(List<LazyString> names) throws IOException, InterruptedException, RetryLaterException {
        for (LazyString name : names) {
            receiver.onElement(name, readString(), NO_EXPIRY);
        }
    }

    /** Valkey writes -1 for no expiry. Its time 0 would equal {@link #NO_EXPIRY}, so it becomes 1, which is also in the past. */
    private long readValkeyExpiryMillis() throws IOException, InterruptedException {
        long expireAtMillis = window.readLongLE();
        return expireAtMillis < 0 ? NO_EXPIRY : Math.max(1, expireAtMillis);
    }

    private LazyString readTextScore() throws IOException, InterruptedException {
        int digits = window.readUnsignedByte();
        return switch (digits) {
            case SCORE_NAN -> score(Double.NaN);
            case SCORE_INFINITY -> score(Double.POSITIVE_INFINITY);
            case SCORE_NEGATIVE_INFINITY -> score(Double.NEGATIVE_INFINITY);
            default -> {
                byte[] text = new byte[digits];
                for (int i = 0; i < digits; i++) {
                    text[i] = (byte) window.readUnsignedByte();
                }
                yield LazyString.of(text);
            }
        };
    }

    private static LazyString score(double score) {
        return LazyString.of(Double.toString(score).replace("Infinity", "inf").getBytes(US_ASCII));
    }

    private LazyString readString() throws IOException, InterruptedException {
        return LazyString.read(window, value.bytes());
    }

    private byte[] readBytes() throws IOException, InterruptedException {
        return readString().bytes();
    }
}
