package dev.lockstep.doctor;

import java.util.Comparator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The release of a server, such as Redis 7.0.15.
 *
 * @param line the first two numbers, of 7.0.15 the 700: the third number changes no format
 * @param patch the third number
 */
record Release(String product, int line, int patch) {

    private static final Pattern NUMBERS = Pattern.compile("(\\d{1,6})\\.(\\d{1,2})(?:\\.(\\d{1,6}))?.*");
    private static final int LINES = 100;

    /** The last lines whose snapshots the other product reads. */
    private static final int COMMON_REDIS = 702;

    private static final int COMMON_VALKEY = 801;

    static final Comparator<Release> BY_PATCH = Comparator.comparingInt(Release::patch);

    /** Reads the release from INFO. Valkey also reports the release of Redis with which it is compatible. */
    static Release of(Fields info) {
        String valkey = info.text("valkey_version");
        return valkey.isEmpty() ? parse("Redis", info.text("redis_version")) : parse("Valkey", valkey);
    }

    /** 0.0.0 if these are no numbers. */
    static Release parse(String product, String numbers) {
        Matcher matcher = NUMBERS.matcher(numbers);
        return matcher.matches()
                ? new Release(
                        product,
                        LINES * Integer.parseInt(matcher.group(1)) + Integer.parseInt(matcher.group(2)),
                        matcher.group(3) == null ? 0 : Integer.parseInt(matcher.group(3)))
                : new Release(product, 0, 0);
    }

    /** Whether it loads the snapshots of a primary of that release. */
    boolean canFollow(Release primary) {
        if (product.equals(primary.product)) {
            return line >= primary.line;
        }
        int common = primary.product.equals("Valkey") ? COMMON_VALKEY : COMMON_REDIS;
        return primary.line <= common && line >= Math.min(primary.line, COMMON_REDIS);
    }

    @Override
    public String toString() {
        return product + " " + line / LINES + "." + line % LINES + "." + patch;
    }
}
