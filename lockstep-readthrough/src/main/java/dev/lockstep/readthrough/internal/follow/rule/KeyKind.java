package dev.lockstep.readthrough.internal.follow.rule;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.HexFormat;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * How the database compares the values of a key column. A query finds a row under several spellings, such as 17 and 017, or Ann and ann.
 * All of them have one canonical form. Values that the database tells apart may share one too, which only evicts more than necessary.
 *
 * <p>The names of the constants are stored in Redis. A constant whose canonical form changes needs a new name.
 */
public enum KeyKind {
    INTEGER,
    DECIMAL,
    UUID,
    /** A UUID in 16 bytes, whose time fields may be stored in either order. */
    BINARY_UUID,
    TEXT,
    /** MySQL's text in a binary collation, which ignores trailing spaces. */
    PADDED_TEXT,
    /** PostgreSQL's {@code char}, which also ignores them, and its enums. */
    CHAR,
    /** Case-insensitive text. Only printable ASCII has a canonical form. */
    FOLDED_ASCII,
    /** Case- and accent-insensitive Unicode. Accented Latin-1 letters and Han characters have a canonical form too. */
    FOLDED_UNICODE,
    /** The part of a schema's or table's name that identifies a tenant. Ignores case, punctuation and leading zeros. */
    TENANT_NAME,
    /** Any other type or collation. All values count as equal. */
    OPAQUE;

    private static final Pattern NUMBER = Pattern.compile(" *[+-]?[0-9]{1,100}(\\.[0-9]{1,100})? *");

    private static final Pattern IGNORED_IN_NAMES = Pattern.compile("^0+|[^\\p{L}\\p{N}]");

    /** The base letters of U+00C0 to U+00FF; a space where collations differ. */
    private static final String LATIN_1_BASE_LETTERS =
            "aaaaaa ceeeeiiii nooooo  uuuuy  aaaaaa ceeeeiiii nooooo  uuuuy y";

    /** Whether a value without a canonical form may still equal another value. */
    boolean isText() {
        return this != INTEGER && this != DECIMAL && this != UUID && this != BINARY_UUID;
    }

    /** The canonical form of a part of a key, or of a column's text; null if it has none. */
    public @Nullable String canonicalize(@Nullable Object value) {
        if (this == OPAQUE) {
            return "?";
        }
        if (value instanceof Long
                || value instanceof Integer
                || value instanceof Short
                || value instanceof Byte
                || value instanceof BigInteger) {
            // MySQL compares text with a number as numbers, so 17 finds '017' and '17b'.
            return switch (this) {
                case INTEGER, DECIMAL, TEXT -> value.toString();
                case TENANT_NAME -> canonicalizeText(value.toString());
                default -> null;
            };
        }
        if (value instanceof Enum<?> constant) {
            // If the two differ, the column may hold either.
            return constant.name().equals(constant.toString()) ? canonicalizeText(constant.name()) : null;
        }
        if (value instanceof BigDecimal) {
            return isText() ? null : canonicalizeText(value.toString());
        }
        return value instanceof String || value instanceof java.util.UUID || value instanceof Character
                ? canonicalizeText(value.toString())
                : null;
    }

    private @Nullable String canonicalizeText(String text) {
        return switch (this) {
            case INTEGER, DECIMAL -> canonicalizeNumber(text);
            case UUID, BINARY_UUID -> canonicalizeUuid(text);
            case TEXT, OPAQUE -> text;
            case PADDED_TEXT, CHAR -> KeyFormat.stripTrailing(text, ' ');
            case FOLDED_ASCII, FOLDED_UNICODE -> fold(KeyFormat.stripTrailing(text, ' '));
            case TENANT_NAME -> IGNORED_IN_NAMES.matcher(text).replaceAll("").toLowerCase(Locale.ROOT);
        };
    }

    private @Nullable String canonicalizeNumber(String text) {
        int digits = 0;
        while (digits < text.length() && text.charAt(digits) >= '0' && text.charAt(digits) <= '9') {
            digits++;
        }
        if (digits > 0 && digits == text.length() && text.charAt(0) != '0') {
            return text; // the usual case: digits without a leading zero
        }
        if (!NUMBER.matcher(text).matches()) {
            return null;
        }
        BigDecimal number = new BigDecimal(text.strip()).stripTrailingZeros();
        return this == INTEGER && number.scale() > 0 ? null : number.toPlainString();
    }

    private static @Nullable String canonicalizeUuid(String text) {
        StringBuilder uuid = new StringBuilder(36);
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (HexFormat.isHexDigit(c)) {
                int length = uuid.length();
                if (length == 8 || length == 13 || length == 18 || length == 23) {
                    uuid.append('-');
                }
                uuid.append(Character.toLowerCase(c));
            } else if (c != '-' && c != '{' && c != '}') {
                return null;
            }
        }
        return uuid.length() == 36 ? uuid.toString() : null;
    }

    /** A second canonical key that applications store as this value: a UUID with swapped fields, or without dashes. Null if there is none. */
    @Nullable
    String alternativeKey(String canonical) {
        if (this == BINARY_UUID) {
            return unswapTimeFields(canonical);
        }
        return canonical.length() == 32 ? canonicalizeUuid(canonical) : null;
    }

    /** The UUID that {@code uuid_to_bin(uuid, 1)} stores as these bytes. Both are in canonical form. */
    private static String unswapTimeFields(String stored) {
        return stored.substring(9, 13)
                + stored.substring(14, 19)
                + stored.substring(4, 9)
                + stored.substring(0, 4)
                + stored.substring(18);
    }

    private @Nullable String fold(String text) {
        char[] folded = text.toCharArray();
        for (int i = 0; i < folded.length; i++) {
            char c = folded[i];
            if (c == '~' && this == FOLDED_ASCII) {
                folded[i] = 'y'; // equal in gbk_chinese_ci
            } else if (c >= ' ' && c <= '~') {
                folded[i] = Character.toLowerCase(c);
            } else if (this == FOLDED_ASCII) {
                return null;
            } else if (c >= 0xc0 && c <= 0xff && LATIN_1_BASE_LETTERS.charAt(c - 0xc0) != ' ') {
                folded[i] = LATIN_1_BASE_LETTERS.charAt(c - 0xc0);
            } else if (c < 0x4e00 || c > 0x9fa5) { // not a Han character
                return null;
            }
        }
        return new String(folded);
    }
}
