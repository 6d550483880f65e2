package dev.lockstep.readthrough.internal.format;

import dev.lockstep.readthrough.ValueCodec;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The part of a value's text after its number and name: {@code =} and the value's bytes, or {@code -} for no value.
 *
 * <p>A prefix may say when to refresh the value, {@code @TIME}, and which reader is doing so, {@code @TIME:MARK}. The time is in
 * milliseconds since 1970, in base 36. It is only a hint, since the clocks of processes differ.
 *
 * <p>A stamp may follow the mark, {@code @TIME:MARK~KEY.SHAPE}, in which each part may be empty: for which {@linkplain KeyText key}
 * the value was loaded, and its {@link ValueShape}. The first release skips it as a part of the mark.
 */
public final class Payload {

    static final String ABSENT = "-";

    /** In the KEY of a stamp, precedes the name of each parent ({@code ParentNames}). */
    public static final char PARENT = '_';

    private Payload() {}

    public static <V> String of(@Nullable V value, ValueCodec<V> codec) {
        return value == null ? ABSENT : "=" + new String(codec.encode(value), StandardCharsets.ISO_8859_1);
    }

    /** Adds the stamp to a payload that was just loaded. */
    public static String stamped(String payload, String key, @Nullable Object decoded) {
        String stamp = stamp(key, decoded);
        return stamp.isEmpty() ? payload : "@:" + stamp + payload;
    }

    /**
     * The value of a payload from Redis.
     *
     * @param key the stamp of the reader's key
     * @throws RuntimeException if it was written for another key, from other classes or by another codec
     */
    public static <V> @Nullable V checked(String payload, String key, ValueCodec<V> codec) {
        V value = value(payload, codec);
        // A process that knows no parents of this namespace must not keep replacing the values of one that does.
        String stamp = key.indexOf(PARENT) < 0 ? withoutParents(stampIn(payload)) : stampIn(payload);
        if (stamp.equals(stamp(key, value))) {
            return value;
        }
        // The first release stamps nothing. Its value has today's fields if it is written in the same way today.
        if (stamp.isEmpty()
                && key.isEmpty()
                && payload.substring(start(payload)).equals(of(value, codec))) {
            return value;
        }
        throw new IllegalArgumentException("The value of another key, or of other classes");
    }

    private static String stamp(String key, @Nullable Object value) {
        long shape = value == null ? 0 : ValueShape.of(value);
        return key.isEmpty() && shape == 0 ? "" : "~" + key + "." + Long.toString(shape, Character.MAX_RADIX);
    }

    private static String withoutParents(String stamp) {
        int parents = stamp.indexOf(PARENT);
        if (parents < 0) {
            return stamp;
        }
        String own = stamp.substring(0, parents) + stamp.substring(stamp.lastIndexOf('.'));
        return own.equals("~.0") ? "" : own;
    }

    private static String stampIn(String payload) {
        int start = start(payload);
        int stamp = payload.lastIndexOf('~', start);
        return stamp < 0 ? "" : payload.substring(stamp, start);
    }

    public static boolean isAbsent(String payload) {
        return payload.startsWith(ABSENT, start(payload));
    }

    /** Decodes the value. Throws whatever the codec throws for bytes that it did not write. */
    public static <V> @Nullable V value(String payload, ValueCodec<V> codec) {
        int start = start(payload);
        if (payload.startsWith(ABSENT, start)) {
            return null;
        }
        if (!payload.startsWith("=", start)) {
            throw new IllegalArgumentException("Neither a value nor the absence of one");
        }
        return codec.decode(payload.substring(start + 1).getBytes(StandardCharsets.ISO_8859_1));
    }

    /** The same value, to be refreshed from then on. */
    public static String due(String payload, long time) {
        return marked(payload, time, "");
    }

    /** The same value with the mark of the reader that refreshes it. If that one does not finish, others may from then on. */
    public static String marked(String payload, long time, String mark) {
        String more = mark + stampIn(payload);
        return "@" + Long.toString(time, Character.MAX_RADIX) + (more.isEmpty() ? "" : ":" + more)
                + payload.substring(start(payload));
    }

    /** When it is to be refreshed; {@link Long#MAX_VALUE} if never. */
    public static long dueAt(String payload) {
        int start = start(payload);
        if (start == 0 || payload.startsWith("@:")) {
            return Long.MAX_VALUE;
        }
        int colon = payload.indexOf(':');
        int end = colon < 0 || colon > start ? start : colon;
        try {
            return Long.parseLong(payload, 1, end, Character.MAX_RADIX);
        } catch (NumberFormatException e) {
            return Long.MAX_VALUE; // only we write there, but a hint is worth no failure
        }
    }

    private static int start(String payload) {
        int start = 0;
        if (payload.startsWith("@")) {
            while (start < payload.length() && payload.charAt(start) != '=' && payload.charAt(start) != '-') {
                start++;
            }
        }
        return start;
    }
}
