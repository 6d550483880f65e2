package dev.lockstep.format.internal.key;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * A pattern over bytes by the rules of {@code KEYS}: {@code *}, {@code ?}, {@code [a-z]}, {@code [^a]}, and {@code \} before a
 * special character. A byte may also be written as {@code \xHH}, as {@link KeyText} prints it. Immutable.
 */
public final class Glob {

    private static final String SPECIAL_CHARS = "*?[]\\";

    private final byte[] pattern;

    /** Every text is a valid pattern. */
    public Glob(String pattern) {
        this(decodeHexEscapes(pattern.getBytes(StandardCharsets.UTF_8)));
    }

    /** A pattern as {@link #bytes()} gives it. */
    public Glob(byte[] pattern) {
        this.pattern = pattern;
    }

    /** Replaces each {@code \xHH} by its byte, which is escaped if it is a special character. */
    private static byte[] decodeHexEscapes(byte[] input) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(input.length);
        for (int i = 0; i < input.length; i++) {
            if (input[i] != '\\' || i + 1 == input.length) {
                bytes.write(input[i]);
                continue;
            }
            int high = i + 3 < input.length && input[i + 1] == 'x' ? Character.digit(input[i + 2], 16) : -1;
            int low = high < 0 ? -1 : Character.digit(input[i + 3], 16);
            if (low < 0) {
                bytes.write('\\'); // an ordinary escape, which stays as it is
                bytes.write(input[++i]);
                continue;
            }
            int value = high << 4 | low;
            if (SPECIAL_CHARS.indexOf(value) >= 0) {
                bytes.write('\\');
            }
            bytes.write(value);
            i += 3;
        }
        return bytes.toByteArray();
    }

    /** Whether some text may match both patterns. May return true although none does. */
    public boolean mayOverlap(Glob other) {
        byte[] prefix = literalPrefix();
        byte[] otherPrefix = other.literalPrefix();
        int difference = Arrays.mismatch(prefix, otherPrefix);
        return difference < 0 || difference == Math.min(prefix.length, otherPrefix.length);
    }

    /** Whether this pattern is known to match everything that the other one matches. */
    public boolean covers(Glob other) {
        return Arrays.equals(pattern, other.pattern) || matchesAllWithPrefix(other.literalPrefix());
    }

    /** Whether this pattern is known to match every text with the given prefix. */
    public boolean matchesAllWithPrefix(byte[] start) {
        byte[] prefix = literalPrefix();
        boolean isPrefixPattern = pattern.length == prefix.length + 1 && pattern[prefix.length] == '*';
        int difference = Arrays.mismatch(prefix, start);
        return isPrefixPattern && (difference < 0 || difference == prefix.length);
    }

    /** The bytes before the first special character. */
    public byte[] literalPrefix() {
        int end = 0;
        while (end < pattern.length && SPECIAL_CHARS.indexOf(pattern[end]) < 0) {
            end++;
        }
        return Arrays.copyOf(pattern, end);
    }

    /** The pattern, as a server takes it. */
    public byte[] bytes() {
        return pattern.clone();
    }

    public boolean matches(byte[] text) {
        int textIndex = 0;
        int p = 0;
        // After a mismatch, the last * takes one more byte, and the match resumes after it. -1 until there is a *.
        int afterStar = -1;
        int starMatchEnd = 0;
        while (textIndex < text.length) {
            if (p < pattern.length && pattern[p] == '*') {
                afterStar = ++p;
                starMatchEnd = textIndex;
            } else if (p < pattern.length && matchesElement(p, text[textIndex])) {
                p = nextElement(p);
                textIndex++;
            } else if (afterStar >= 0) {
                p = afterStar;
                textIndex = ++starMatchEnd;
            } else {
                return false;
            }
        }
        while (p < pattern.length && pattern[p] == '*') {
            p++;
        }
        return p >= pattern.length;
    }

    /** Whether the element at index {@code p} of the pattern matches this byte. An element is a byte, a {@code ?}, an escape or a class. */
    private boolean matchesElement(int p, byte value) {
        return switch (pattern[p]) {
            case '?' -> true;
            case '[' -> inClass(p, value & 0xff);
            case '\\' -> pattern[escapedIndex(p)] == value;
            default -> pattern[p] == value;
        };
    }

    private int nextElement(int p) {
        return switch (pattern[p]) {
            case '[' -> classEnd(p) + 1;
            case '\\' -> escapedIndex(p) + 1;
            default -> p + 1;
        };
    }

    /** The index of the byte that a backslash escapes. A backslash at the end matches itself. */
    private int escapedIndex(int p) {
        return Math.min(p + 1, pattern.length - 1);
    }

    private int classEnd(int p) {
        int i = p + 1;
        while (i < pattern.length && pattern[i] != ']') {
            i = pattern[i] == '\\' ? escapedIndex(i) + 1 : i + 1;
        }
        return i;
    }

    private boolean inClass(int p, int value) {
        int i = p + 1;
        int end = classEnd(p);
        boolean negated = i < end && pattern[i] == '^';
        boolean found = false;
        for (i = negated ? i + 1 : i; i < end; i++) {
            if (pattern[i] == '\\') {
                i = escapedIndex(i);
                found |= (pattern[i] & 0xff) == value;
            } else if (i + 2 < end && pattern[i + 1] == '-') {
                int low = pattern[i] & 0xff;
                int high = pattern[i + 2] & 0xff;
                found |= Math.min(low, high) <= value && value <= Math.max(low, high);
                i += 2;
            } else {
                found |= (pattern[i] & 0xff) == value;
            }
        }
        return found != negated;
    }
}
