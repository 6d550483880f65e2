package dev.lockstep.readthrough.internal.format;

import dev.lockstep.readthrough.ValueCodec;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Encodes a cached value with its metadata. The body is {@code =} followed by the value's bytes, or {@code -} if the key has no value.
 *
 * <p>An optional prefix, {@code @TIME:REFRESH_ID~KEY.SHAPE}, precedes the body. Each part may be empty:
 *
 * <ul>
 *   <li>TIME: when to refresh the value, in milliseconds since 1970, base 36. Only a hint, since clocks differ.
 *   <li>REFRESH_ID: identifies the reader that is refreshing the value.
 *   <li>{@code ~KEY.SHAPE}: the <em>fingerprint</em>. KEY distinguishes keys with the same Redis name, and SHAPE is a hash of the fields of
 *       the value's classes. Lockstep's first release skips it as part of the refresh ID.
 * </ul>
 */
public final class Payload {

    static final String ABSENT = "-";

    /**
     * Separates the parent tokens that are appended to the KEY of a fingerprint. A cache's namespace may have parent namespaces, each with
     * a random token that changes when that parent is cleared. The fingerprint then no longer matches, which invalidates the value.
     */
    public static final char PARENT_SEPARATOR = '_';

    private Payload() {}

    public static <V> String encode(@Nullable V value, ValueCodec<V> codec) {
        return value == null ? ABSENT : "=" + new String(codec.encode(value), StandardCharsets.ISO_8859_1);
    }

    /** Adds the fingerprint to a payload that was just loaded. */
    public static String withFingerprint(String payload, String keyFingerprint, @Nullable Object decoded) {
        String fingerprint = fingerprint(keyFingerprint, decoded);
        return fingerprint.isEmpty() ? payload : "@:" + fingerprint + payload;
    }

    /**
     * Decodes a payload from Redis, and verifies its fingerprint.
     *
     * @throws RuntimeException if it was written for another key, from other classes or by another codec
     */
    public static <V> @Nullable V decodeVerified(String payload, String keyFingerprint, ValueCodec<V> codec) {
        V value = decode(payload, codec);
        // If this process has no parent namespaces configured, ignore stored parent tokens. Otherwise it would keep
        // rejecting and replacing the values of processes that have parents configured.
        String fingerprint = keyFingerprint.indexOf(PARENT_SEPARATOR) < 0
                ? withoutParents(fingerprintIn(payload))
                : fingerprintIn(payload);
        if (fingerprint.equals(fingerprint(keyFingerprint, value))) {
            return value;
        }
        // Lockstep's first release writes no fingerprint. Accept such a value if encoding it again gives the same
        // bytes, which shows that its classes had the same fields.
        if (fingerprint.isEmpty()
                && keyFingerprint.isEmpty()
                && payload.substring(bodyStart(payload)).equals(encode(value, codec))) {
            return value;
        }
        throw new IllegalArgumentException(
                "Cannot use the cached value: it was stored for a different key or for" + " different Java classes");
    }

    private static String fingerprint(String keyFingerprint, @Nullable Object value) {
        long shape = value == null ? 0 : ValueShape.of(value);
        return keyFingerprint.isEmpty() && shape == 0
                ? ""
                : "~" + keyFingerprint + "." + Long.toString(shape, Character.MAX_RADIX);
    }

    /** The parent tokens in a stored value's fingerprint, each with its separator. */
    public static String parentTokensIn(String payload) {
        String fingerprint = fingerprintIn(payload);
        int start = fingerprint.indexOf(PARENT_SEPARATOR);
        return start < 0 ? "" : fingerprint.substring(start, fingerprint.lastIndexOf('.'));
    }

    /** The label in a stored value's fingerprint, which names its tokens; null if it has none. */
    public static @Nullable String labelIn(String payload) {
        String fingerprint = fingerprintIn(payload);
        int start = fingerprint.indexOf('(');
        int end = fingerprint.indexOf(')', start);
        return start < 0 || end < 0 ? null : fingerprint.substring(start + 1, end);
    }

    /** The part of a fingerprint that holds a label. It precedes the parent tokens. */
    public static String encodeLabel(String label) {
        return "(" + label + ")";
    }

    private static String withoutParents(String fingerprint) {
        int parentsStart = fingerprint.indexOf(PARENT_SEPARATOR);
        if (parentsStart < 0) {
            return fingerprint;
        }
        String stripped = fingerprint.substring(0, parentsStart) + fingerprint.substring(fingerprint.lastIndexOf('.'));
        // "~.0" has neither a KEY nor a SHAPE, so treat it as an empty fingerprint.
        return stripped.equals("~.0") ? "" : stripped;
    }

    private static String fingerprintIn(String payload) {
        int bodyStart = bodyStart(payload);
        int fingerprintStart = payload.lastIndexOf('~', bodyStart);
        return fingerprintStart < 0 ? "" : payload.substring(fingerprintStart, bodyStart);
    }

    public static boolean isAbsent(String payload) {
        return payload.startsWith(ABSENT, bodyStart(payload));
    }

    /** Decodes the value. Throws whatever the codec throws for bytes that it did not write. */
    public static <V> @Nullable V decode(String payload, ValueCodec<V> codec) {
        int bodyStart = bodyStart(payload);
        if (payload.startsWith(ABSENT, bodyStart)) {
            return null;
        }
        if (!payload.startsWith("=", bodyStart)) {
            throw new IllegalArgumentException("Corrupt cache entry: expected a value or a null marker");
        }
        return codec.decode(payload.substring(bodyStart + 1).getBytes(StandardCharsets.ISO_8859_1));
    }

    public static String withRefreshTime(String payload, long refreshAtMillis) {
        return withRefreshId(payload, refreshAtMillis, "");
    }

    /**
     * Marks a value as being refreshed by one reader. If that reader does not finish, other readers may refresh it from
     * {@code refreshAtMillis} on.
     */
    public static String withRefreshId(String payload, long refreshAtMillis, String refreshId) {
        String metadata = refreshId + fingerprintIn(payload);
        return "@" + Long.toString(refreshAtMillis, Character.MAX_RADIX) + (metadata.isEmpty() ? "" : ":" + metadata)
                + payload.substring(bodyStart(payload));
    }

    /** When the value is due for a background reload; {@code Long.MAX_VALUE} if never. */
    public static long refreshAtMillis(String payload) {
        int bodyStart = bodyStart(payload);
        if (bodyStart == 0 || payload.startsWith("@:")) {
            return Long.MAX_VALUE;
        }
        int colon = payload.indexOf(':');
        int end = colon < 0 || colon > bodyStart ? bodyStart : colon;
        try {
            return Long.parseLong(payload, 1, end, Character.MAX_RADIX);
        } catch (NumberFormatException e) {
            return Long.MAX_VALUE; // a malformed hint must not fail the read
        }
    }

    private static int bodyStart(String payload) {
        int bodyStart = 0;
        if (payload.startsWith("@")) {
            while (bodyStart < payload.length()
                    && payload.charAt(bodyStart) != '='
                    && payload.charAt(bodyStart) != '-') {
                bodyStart++;
            }
        }
        return bodyStart;
    }
}
