package dev.lockstep.format.internal.key;

import dev.lockstep.topology.internal.KeyNames;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.HexFormat;

/** Prints a key as text, with {@code \xHH} for each byte that is not printable. */
public final class KeyText {

    /** How many bytes an excerpt has at most. */
    private static final int MAX_SHOWN_BYTES = 100;

    /** A report shows a key whole up to this length. */
    private static final int MAX_REPORTED_BYTES = 1_024;

    private KeyText() {}

    public static String of(byte[] key) {
        String text;
        try {
            text = StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(key))
                    .toString();
        } catch (CharacterCodingException notText) {
            text = new String(key, StandardCharsets.ISO_8859_1);
            return escaped(text, 0x7e);
        }
        return escaped(text, Character.MAX_CODE_POINT);
    }

    /**
     * A key for use between single quotes in a message. If it is shortened, the beginning of its SHA-1 follows, by which the user can find
     * it among the keys with that prefix.
     */
    public static String abbreviate(byte[] key) {
        String name = beginningOf(key);
        String shown = KeyNames.shortenUnlessPlain(name);
        return shown.equals(name)
                ? quotable(key, 0, key.length)
                : excerpt(shown.getBytes(StandardCharsets.UTF_8)) + " (SHA-1 " + fingerprint(key) + ")";
    }

    /** A key for a report that lists keys: whole, or if it is very long, its beginning, its length and the beginning of its SHA-1. */
    public static String forReport(byte[] key) {
        return key.length <= MAX_REPORTED_BYTES ? of(key) : excerpt(key) + " (SHA-1 " + fingerprint(key) + ")";
    }

    /** As {@link #abbreviate(byte[])}, for a key within an array. */
    public static String abbreviate(byte[] data, int from, int length) {
        return abbreviate(Arrays.copyOfRange(data, from, from + length));
    }

    /** For a key of which only the beginning is known, and so no SHA-1. */
    public static String abbreviatePrefix(byte[] prefix) {
        return excerpt(KeyNames.shortenUnlessPlain(beginningOf(prefix)).getBytes(StandardCharsets.UTF_8));
    }

    private static String beginningOf(byte[] key) {
        return new String(key, 0, Math.min(key.length, MAX_SHOWN_BYTES), StandardCharsets.UTF_8);
    }

    private static String fingerprint(byte[] key) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-1").digest(key), 0, 4);
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("Every JVM has SHA-1", e);
        }
    }

    /** Text that is no key, for use between single quotes in a message: its beginning, and its length if it was cut. */
    public static String excerpt(byte[] text) {
        return excerpt(text, 0, text.length);
    }

    /** The same for text within an array. */
    public static String excerpt(byte[] data, int from, int length) {
        if (length <= MAX_SHOWN_BYTES) {
            return quotable(data, from, from + length);
        }
        int end = from + MAX_SHOWN_BYTES;
        while (end > from && (data[end] & 0xc0) == 0x80) {
            end--; // do not split a UTF-8 sequence
        }
        return quotable(data, from, end > from ? end : from + MAX_SHOWN_BYTES) + "… (" + length + " bytes)";
    }

    private static String quotable(byte[] data, int from, int to) {
        return of(Arrays.copyOfRange(data, from, to)).replace("'", "\\x27");
    }

    private static String escaped(String text, int lastPrintable) {
        StringBuilder out = new StringBuilder(text.length());
        text.codePoints().forEach(codePoint -> {
            if (codePoint == '\\' || codePoint > lastPrintable || !isPrintable(codePoint)) {
                escape(out, codePoint, lastPrintable);
            } else {
                out.appendCodePoint(codePoint);
            }
        });
        return out.toString();
    }

    private static void escape(StringBuilder out, int codePoint, int lastPrintable) {
        byte[] bytes = lastPrintable < 0x80
                ? new byte[] {(byte) codePoint}
                : new String(Character.toChars(codePoint)).getBytes(StandardCharsets.UTF_8);
        for (byte next : bytes) {
            out.append(String.format("\\x%02x", next));
        }
    }

    /** False for characters that move the cursor, change the writing direction or are invisible. */
    private static boolean isPrintable(int codePoint) {
        return switch (Character.getType(codePoint)) {
            case Character.CONTROL,
                    Character.FORMAT,
                    Character.SURROGATE,
                    Character.PRIVATE_USE,
                    Character.UNASSIGNED,
                    Character.LINE_SEPARATOR,
                    Character.PARAGRAPH_SEPARATOR -> false;
            default -> true;
        };
    }
}
