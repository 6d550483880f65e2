package dev.lockstep.topology.internal;

import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The version of a server, such as {@code redis 7.0.15}. A version that is missing or unreadable has the numbers 0.0.0.
 *
 * @param product in lower case, as in the name of its field in {@code INFO}
 * @param text the version as the server writes it, such as {@code 7.4-rc1}
 */
public record ServerVersion(String product, String text, int major, int minor, int patch) {

    private static final String REDIS = "redis";
    private static final String VALKEY = "valkey";
    private static final Pattern NUMBERS = Pattern.compile("(\\d{1,6})\\.(\\d{1,6})(?:\\.(\\d{1,6}))?");

    /** The version of Valkey if the server is one, else {@link #asRedis}. */
    public static ServerVersion of(InfoText info) {
        return of(info.fields());
    }

    /** The same from the fields of an {@code INFO}, by name. */
    public static ServerVersion of(Map<String, String> fields) {
        String product = fields.containsKey("valkey_version") ? VALKEY : REDIS;
        return parse(product, fields.getOrDefault(product + "_version", ""));
    }

    /** The version of Redis that the server is, or with which it claims to be compatible. */
    public static ServerVersion asRedis(InfoText info) {
        return read(info, REDIS);
    }

    /** The version of the server's own product, also of one that only speaks Redis' protocol; null if it reports none. */
    public static @Nullable ServerVersion ofAnyProduct(InfoText info) {
        return Stream.of(VALKEY, "kvrocks", "dragonfly", "garnet", REDIS)
                .filter(product -> info.field(product + "_version") != null)
                .map(product -> read(info, product))
                .findFirst()
                .orElse(null);
    }

    /** Reads what {@link #toString()} wrote, which is the form of {@code Node.version()}. Null is an unknown version. */
    public static ServerVersion parse(@Nullable String written) {
        String[] words = Objects.requireNonNullElse(written, "").split(" ", 2);
        return parse(words[0], words.length > 1 ? words[1] : "");
    }

    private static ServerVersion read(InfoText info, String product) {
        return parse(product, Objects.requireNonNullElse(info.field(product + "_version"), ""));
    }

    private static ServerVersion parse(String product, String text) {
        Matcher numbers = NUMBERS.matcher(text);
        if (!numbers.lookingAt()) {
            return new ServerVersion(product, text, 0, 0, 0);
        }
        int patch = numbers.group(3) == null ? 0 : Integer.parseInt(numbers.group(3));
        return new ServerVersion(
                product, text, Integer.parseInt(numbers.group(1)), Integer.parseInt(numbers.group(2)), patch);
    }

    public boolean isValkey() {
        return product.equals(VALKEY);
    }

    /** Compares the first two numbers, whatever the product is. False for an unknown version. */
    public boolean atLeast(int otherMajor, int otherMinor) {
        return major != otherMajor ? major > otherMajor : minor >= otherMinor;
    }

    /** Whether it is known to be a Redis older than that version. */
    public boolean isRedisBefore(int otherMajor, int otherMinor) {
        return product.equals(REDIS) && major > 0 && !atLeast(otherMajor, otherMinor);
    }

    /** Whether both have the same product and the same first two numbers. The third number changes no format. */
    public boolean isSameMinorRelease(ServerVersion other) {
        return product.equals(other.product) && major == other.major && minor == other.minor;
    }

    @Override
    public String toString() {
        return product + " " + text;
    }
}
