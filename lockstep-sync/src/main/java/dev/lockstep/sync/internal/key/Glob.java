package dev.lockstep.sync.internal.key;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * A pattern over bytes by the rules of {@code KEYS}: {@code *}, {@code ?}, {@code [a-z]}, {@code [^a]}, and {@code \} before a
 * special character. A byte may also be written as {@code \xHH}, as {@link KeyText} prints it. Immutable.
 */
public final class Glob {

    private static final String SIGNS = "*?[]\\";

    private final byte[] pattern;

    /** Every text is a valid pattern. */
    public Glob(String pattern) {
        this(unescaped(pattern.getBytes(StandardCharsets.UTF_8)));
    }

    /** A pattern as {@link #bytes()} gives it. */
    public Glob(byte[] pattern) {
        this.pattern = pattern;
    }

    private static byte[] unescaped(byte[] typed) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(typed.length);
        for (int i = 0; i < typed.length; i++) {
            if (typed[i] != '\\' || i + 1 == typed.length) {
                bytes.write(typed[i]);
                continue;
            }
            int high = i + 3 < typed.length && typed[i + 1] == 'x' ? Character.digit(typed[i + 2], 16) : -1;
            int low = high < 0 ? -1 : Character.digit(typed[i + 3], 16);
            if (low < 0) {
                bytes.write('\\');
                bytes.write(typed[++i]);
                continue;
            }
            int letter = high << 4 | low;
            if (SIGNS.indexOf(letter) >= 0) {
                bytes.write('\\');
            }
            bytes.write(letter);
            i += 3;
        }
        return bytes.toByteArray();
    }

    /** Whether some text may match both patterns. May return true although none does. */
    public boolean mayOverlap(Glob other) {
        byte[] one = beginning();
        byte[] two = other.beginning();
        int difference = Arrays.mismatch(one, two);
        return difference < 0 || difference == Math.min(one.length, two.length);
    }

    /** Whether this pattern is known to match everything that the other one matches. */
    public boolean covers(Glob other) {
        return Arrays.equals(pattern, other.pattern) || coversAllWith(other.beginning());
    }

    /** Whether this pattern is known to match every text that begins so. */
    public boolean coversAllWith(byte[] start) {
        byte[] beginning = beginning();
        boolean isOpen = pattern.length == beginning.length + 1 && pattern[beginning.length] == '*';
        int difference = Arrays.mismatch(beginning, start);
        return isOpen && (difference < 0 || difference == beginning.length);
    }

    /** The bytes before the first special character. */
    public byte[] beginning() {
        int end = 0;
        while (end < pattern.length && SIGNS.indexOf(pattern[end]) < 0) {
            end++;
        }
        return Arrays.copyOf(pattern, end);
    }

    /** The pattern, as a server takes it. */
    public byte[] bytes() {
        return pattern.clone();
    }

    public boolean matches(byte[] text) {
        int at = 0;
        int p = 0;
        int star = -1; // where the pattern resumes if the part after the last * does not match
        int retry = 0;
        while (at < text.length) {
            if (p < pattern.length && pattern[p] == '*') {
                star = ++p;
                retry = at;
            } else if (p < pattern.length && one(p, text[at])) {
                p = next(p);
                at++;
            } else if (star >= 0) {
                p = star;
                at = ++retry;
            } else {
                return false;
            }
        }
        while (p < pattern.length && pattern[p] == '*') {
            p++;
        }
        return p >= pattern.length;
    }

    /** Whether the pattern's element at {@code p} matches this byte. */
    private boolean one(int p, byte letter) {
        return switch (pattern[p]) {
            case '?' -> true;
            case '[' -> inClass(p, letter & 0xff);
            case '\\' -> pattern[escaped(p)] == letter;
            default -> pattern[p] == letter;
        };
    }

    private int next(int p) {
        return switch (pattern[p]) {
            case '[' -> classEnd(p) + 1;
            case '\\' -> escaped(p) + 1;
            default -> p + 1;
        };
    }

    /** The index of the byte that a backslash escapes. A backslash at the end matches itself. */
    private int escaped(int p) {
        return Math.min(p + 1, pattern.length - 1);
    }

    private int classEnd(int p) {
        int i = p + 1;
        while (i < pattern.length && pattern[i] != ']') {
            i = pattern[i] == '\\' ? escaped(i) + 1 : i + 1;
        }
        return i;
    }

    private boolean inClass(int p, int letter) {
        int i = p + 1;
        int end = classEnd(p);
        boolean not = i < end && pattern[i] == '^';
        boolean found = false;
        for (i = not ? i + 1 : i; i < end; i++) {
            if (pattern[i] == '\\') {
                i = escaped(i);
                found |= (pattern[i] & 0xff) == letter;
            } else if (i + 2 < end && pattern[i + 1] == '-') {
                int low = pattern[i] & 0xff;
                int high = pattern[i + 2] & 0xff;
                found |= Math.min(low, high) <= letter && letter <= Math.max(low, high);
                i += 2;
            } else {
                found |= (pattern[i] & 0xff) == letter;
            }
        }
        return found != not;
    }
}
