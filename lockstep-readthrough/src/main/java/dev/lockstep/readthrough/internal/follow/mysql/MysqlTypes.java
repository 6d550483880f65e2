package dev.lockstep.readthrough.internal.follow.mysql;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.lockstep.readthrough.internal.follow.rule.KeyKind;
import java.io.Serializable;
import java.math.BigDecimal;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;

/** Classifies the key columns of MySQL and MariaDB, and converts their binlog values to text. */
public final class MysqlTypes {
    private static final int UUID_BYTES = 16;
    private static final Map<String, Integer> BITS_BY_INTEGER_TYPE =
            Map.of("tinyint", 8, "smallint", 16, "mediumint", 24, "int", 32, "bigint", 64);

    private MysqlTypes() {}

    /** @param type the full type, such as {@code int(10) unsigned} */
    static KeyKind kindOf(String type, String collation) {
        String name = nameOf(type);
        if (BITS_BY_INTEGER_TYPE.containsKey(name)) {
            return KeyKind.INTEGER;
        }
        if (name.equals("decimal")) {
            return KeyKind.DECIMAL;
        }
        if (name.equals("uuid") || type.matches("(var)?binary\\(16\\)")) {
            return KeyKind.BINARY_UUID;
        }
        return name.matches("(var)?char|\\w*text") ? kindOfText(collation) : KeyKind.OPAQUE;
    }

    /** The collations of languages have further equalities, such as v and w, and so are opaque. */
    public static KeyKind kindOfText(String collation) {
        if (collation.matches("(utf8|ascii).*_bin")) {
            return KeyKind.PADDED_TEXT;
        }
        if (collation.matches("utf8(mb[34])?_(general|unicode|unicode_520|0900|uca1400)(_nopad)?(_a[is])?_c[is]")) {
            return KeyKind.FOLDED_UNICODE;
        }
        return collation.matches("(ascii|latin1|gbk|gb2312|gb18030)(_general|_swedish|_chinese)?(_nopad)?_(ci|cs|bin)")
                ? KeyKind.FOLDED_ASCII
                : KeyKind.OPAQUE;
    }

    /** The width of an unsigned integer type, else 0. The binlog does not record signedness. */
    static int unsignedBits(String type) {
        return type.contains("unsigned") ? BITS_BY_INTEGER_TYPE.getOrDefault(nameOf(type), 0) : 0;
    }

    private static String nameOf(String type) {
        return type.split("\\W", 2)[0];
    }

    static String toText(Serializable value, boolean isUuid, int unsignedBits) {
        if (value instanceof byte[] bytes) {
            // The binlog omits the trailing zeros of a BINARY value.
            return isUuid ? HexFormat.of().formatHex(Arrays.copyOf(bytes, UUID_BYTES)) : new String(bytes, UTF_8);
        }
        if (unsignedBits > 0 && value instanceof Number number) {
            return Long.toUnsignedString(number.longValue() & (-1L >>> (Long.SIZE - unsignedBits)));
        }
        return value instanceof BigDecimal decimal ? decimal.toPlainString() : value.toString();
    }
}
