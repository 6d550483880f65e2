package dev.lockstep.format.internal.key;

import dev.lockstep.topology.internal.KeyNames;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.HexFormat;

/** Prints keys as text, with {@code \xHH} for each byte that is not printable. Messages shorten a key, since it may be long or secret. */
public final class KeyText {

    private static final int MAX_SHOWN_BYTES = 100;
    private static final int MAX_REPORTED_BYTES = 1_024;

    private KeyText() {}

    public static String of(byte[] key) {
        try {
            CharsetDecoder strict = StandardCharsets.UTF_8.newDecoder();
            String text = strict.decode(ByteBuffer.wrap(key)).toString();
            return escaped(text, StandardCharsets.UTF_8, /* lastPrintable= */ Character.MAX_CODE_POINT);
        } catch (CharacterCodingException notText) {
            String bytes = new String(key, StandardCharsets.ISO_8859_1);
            return escaped(bytes, StandardCharsets.ISO_8859_1, /* lastPrintable= */ '~');
        }
    }

    /**
     * A key for use between single quotes in a message. Unless it is short or a plain name such as {@code orders:open}, its end is hidden,
     * and the beginning of its SHA-1 follows, by which the user can find it among the keys with that prefix.
     */
    public static String abbreviate(byte[] key) {
        String name = beginningOf(key);
        String shown = KeyNames.shortenUnlessPlain(name);
        return shown.equals(name)
                ? quotable(key)
                : excerpt(shown.getBytes(StandardCharsets.UTF_8)) + " (SHA-1 " + fingerprint(key) + ")";
    }

    /** A key for a report that lists keys: whole, or if it is very long, its beginning, its length and the beginning of its SHA-1. */
    public static String forReport(byte[] key) {
        return key.length <= MAX_REPORTED_BYTES ? of(key) : excerpt(key) + " (SHA-1 " + fingerprint(key) + ")";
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
        if (text.length <= MAX_SHOWN_BYTES) {
            return quotable(text);
        }
        int end = MAX_SHOWN_BYTES;
        while (end > 0 && (text[end] & 0xc0) == 0x80) {
            end--; // do not split a UTF-8 sequence
        }
        return quotable(Arrays.copyOf(text, end > 0 ? end : MAX_SHOWN_BYTES)) + "… (" + text.length + " bytes)";
    }

    /** Writes spaces, unprintable bytes and the reserved characters as the marker and two hexadecimal digits. */
    public static String encode(byte[] bytes, String reserved, String marker) {
        StringBuilder text = new StringBuilder();
        for (byte b : bytes) {
            if (b > ' ' && b < 0x7f && reserved.indexOf(b) < 0) {
                text.append((char) b);
            } else {
                text.append(marker).append(HexFormat.of().toHexDigits(b));
            }
        }
        return text.toString();
    }

    private static String quotable(byte[] text) {
        return of(text).replace("'", "\\x27");
    }

    private static String escaped(String text, Charset charset, int lastPrintable) {
        StringBuilder out = new StringBuilder(text.length());
        text.codePoints().forEach(codePoint -> {
            if (codePoint == '\\' || codePoint > lastPrintable || !isPrintable(codePoint)) {
                for (byte next : Character.toString(codePoint).getBytes(charset)) {
                    out.append("\\x").append(HexFormat.of().toHexDigits(next));
                }
            } else {
                out.appendCodePoint(codePoint);
            }
        });
        return out.toString();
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
