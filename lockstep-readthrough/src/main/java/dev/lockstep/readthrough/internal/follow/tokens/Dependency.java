package dev.lockstep.readthrough.internal.follow.tokens;

import dev.lockstep.readthrough.internal.cache.format.Digest;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The names of what a value with {@code follow=auto} depends on: a table {@code product}, or the rows with a key, {@code product/id/17}.
 * They are stored in labels and in the keys of tokens.
 *
 * <p>Tables of the same name in different schemas share a name, and so do shards such as {@code order_1} and {@code order_2}. That evicts
 * more than necessary, but keeps one plan for all tenants.
 */
public final class Dependency {

    /** Nothing that a follower sees: the value expires within the bound. */
    public static final String BOUND = "!";

    /** Any change of a followed table. The value also expires within the bound, and is then loaded with a better plan. */
    public static final String ANY_TABLE = "*";

    private static final char SEPARATOR = '/';
    private static final int MAX_DIGITS = 20;
    private static final Pattern SHARD_NUMBER = Pattern.compile("(_[0-9]{1,9}){1,3}$");
    private static final Pattern PLAIN_NAME = Pattern.compile("[A-Za-z0-9_]+");

    private Dependency() {}

    /** The name for users: {@code order_*} for all shards. */
    static String groupOf(String table) {
        return SHARD_NUMBER.matcher(table).replaceFirst("_*");
    }

    public static String ofTable(String table) {
        return encode(SHARD_NUMBER.matcher(table).replaceFirst("_"));
    }

    public static String ofColumn(String table, String column) {
        return ofTable(table) + SEPARATOR + encode(column);
    }

    /** Texts are hashed, since a column may hold secrets. */
    public static String ofRows(String column, String canonicalValue) {
        boolean isNumber = canonicalValue.length() <= MAX_DIGITS;
        for (int i = 0; isNumber && i < canonicalValue.length(); i++) {
            isNumber = canonicalValue.charAt(i) >= '0' && canonicalValue.charAt(i) <= '9';
        }
        return column + SEPARATOR + (isNumber ? canonicalValue : Digest.of(canonicalValue));
    }

    /** The column of a dependency on rows; null for any other. */
    public static @Nullable String columnOf(String dependency) {
        int end = dependency.lastIndexOf(SEPARATOR);
        return end < 0 ? null : dependency.substring(0, end);
    }

    public static String tableOf(String dependency) {
        int end = dependency.indexOf(SEPARATOR);
        return end < 0 ? dependency : dependency.substring(0, end);
    }

    /** A label must not have the characters that structure a payload. */
    private static String encode(String name) {
        return PLAIN_NAME.matcher(name).matches() ? name.replace('_', '+') : Digest.of(name);
    }
}
