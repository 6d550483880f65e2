package dev.lockstep.readthrough.internal.cache.format;

import org.jspecify.annotations.Nullable;

/**
 * The metadata that precedes a cached value, as {@code @TIME:REFRESH_ID~FINGERPRINT.SHAPE}, with the time in base 36. Defaults are left
 * out, but the fingerprint and the shape only together: {@code @:~abc.0} has only a fingerprint. A header of only defaults is empty.
 *
 * @param refreshAtMillis when to reload the value, by the wall clock; {@link #NEVER} by default. Only a hint, since clocks differ
 * @param refreshId identifies the reader that is reloading the value; empty by default
 * @param fingerprint what a reader must expect to get the value, as {@code KEY(LABEL)_TOKEN_TOKEN}: a hash that tells apart keys with the
 *     same Redis name, an optional label that names the tokens, and the token of each parent. Empty by default
 * @param shape a hash of the fields of the value's classes, in base 36; {@code 0} by default
 */
public record PayloadHeader(long refreshAtMillis, String refreshId, String fingerprint, String shape) {

    public static final long NEVER = Long.MAX_VALUE;

    private static final PayloadHeader EMPTY = new PayloadHeader(NEVER, "", "", "0");
    private static final char TOKEN_SEPARATOR = '_';

    /** The header of a value that was just loaded. */
    static PayloadHeader of(String fingerprint, @Nullable Object value) {
        return new PayloadHeader(NEVER, "", fingerprint, shapeOf(value));
    }

    private static String shapeOf(@Nullable Object value) {
        return Long.toString(value == null ? 0 : ValueShape.of(value), Character.MAX_RADIX);
    }

    /** Reads the header at the start of a payload. A malformed one matches no reader. */
    public static PayloadHeader parse(String payload) {
        int end = lengthIn(payload);
        if (end == 0) {
            return EMPTY;
        }
        int tilde = indexOrEnd(payload, '~', 1, end);
        int colon = indexOrEnd(payload, ':', 1, tilde);
        int dot = Math.max(tilde, payload.lastIndexOf('.', end - 1));
        return new PayloadHeader(
                parseTime(payload, colon),
                after(payload, colon, tilde),
                after(payload, tilde, dot),
                tilde == end ? EMPTY.shape : after(payload, dot, end));
    }

    /** Where the body begins, whose first character is {@code =} or {@code -}. */
    static int lengthIn(String payload) {
        int length = 0;
        if (payload.startsWith("@")) {
            while (length < payload.length() && payload.charAt(length) != '=' && payload.charAt(length) != '-') {
                length++;
            }
        }
        return length;
    }

    private static int indexOrEnd(String text, char c, int from, int end) {
        int index = text.indexOf(c, from, end);
        return index < 0 ? end : index;
    }

    private static String after(String text, int separator, int end) {
        return separator < end ? text.substring(separator + 1, end) : "";
    }

    private static long parseTime(String payload, int end) {
        try {
            return end == 1 ? NEVER : Long.parseLong(payload, 1, end, Character.MAX_RADIX); // 1 skips the @
        } catch (NumberFormatException e) {
            return NEVER; // a malformed hint must not fail the read
        }
    }

    String format() {
        String time = refreshAtMillis == NEVER ? "" : Long.toString(refreshAtMillis, Character.MAX_RADIX);
        boolean hasIdentity = !fingerprint.isEmpty() || !shape.equals(EMPTY.shape);
        String rest = hasIdentity ? refreshId + "~" + fingerprint + "." + shape : refreshId;
        return equals(EMPTY) ? "" : "@" + time + (rest.isEmpty() ? "" : ":" + rest);
    }

    /**
     * Whether the value was stored for this fingerprint, and from classes with the same fields. A reader without parents ignores the stored
     * tokens, or it would keep replacing the values of readers that have parents.
     */
    boolean matches(String expected, @Nullable Object value) {
        String stored = expected.indexOf(TOKEN_SEPARATOR) < 0 ? fingerprint.substring(0, tokensStart()) : fingerprint;
        return stored.equals(expected) && shape.equals(shapeOf(value));
    }

    private int tokensStart() {
        return indexOrEnd(fingerprint, TOKEN_SEPARATOR, 0, fingerprint.length());
    }

    /** The end of the fingerprint: each token with its separator. */
    public String parentTokens() {
        return fingerprint.substring(tokensStart());
    }

    /** Null if the fingerprint has none. */
    public @Nullable String label() {
        int start = fingerprint.indexOf('(');
        int end = fingerprint.indexOf(')', start);
        return start < 0 || end < 0 ? null : fingerprint.substring(start + 1, end);
    }

    public static String appendLabel(String fingerprint, @Nullable String label) {
        return label == null ? fingerprint : fingerprint + "(" + label + ")";
    }

    /** Null if either is null, so that a missing token makes the whole fingerprint unknown. */
    public static @Nullable String appendToken(@Nullable String fingerprint, @Nullable String token) {
        return fingerprint == null || token == null ? null : fingerprint + TOKEN_SEPARATOR + token;
    }
}
