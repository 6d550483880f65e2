package dev.lockstep.readthrough.internal.protocol;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Which names ({@code Cells}) a cache's readers accept, and how long the names live that they make.
 *
 * <p>The name of a followed cache promises: each value under it shows all commits that were visible {@code millis} before the name
 * expires. So readers accept only names that say that they live no longer. A process that does not follow accepts any.
 *
 * @param prefix begins the names; empty unless the cache is followed
 */
public record Naming(String prefix, long millis) {

    /** Longer than a year: names live for as long as a cache is in use, and expire afterwards. */
    public static final Naming LASTING = new Naming("", TimeUnit.DAYS.toMillis(400));

    /** Random words have no capitals. */
    private static final Pattern FOLLOWED = Pattern.compile("L([0-9a-z]{1,8})[RF].*");

    /** A process may still use a name for a moment after it has expired, from memory or from its near cache. */
    public static Naming within(Duration bound) {
        long millis = bound.minus(Lease.LONGEST).toMillis();
        return new Naming("L" + Long.toString(millis, Character.MAX_RADIX), millis);
    }

    public boolean accepts(String name) {
        if (prefix.isEmpty() || (name.startsWith(prefix) && name.startsWith("F", prefix.length()))) {
            return true;
        }
        Matcher followed = FOLLOWED.matcher(name);
        return followed.matches() && Long.parseLong(followed.group(1), Character.MAX_RADIX) <= millis;
    }

    /** For namespaces that come and go: their names must outlive most values, but need not stay in Redis for a year. */
    public static Naming forExpiry(long expiryMillis) {
        return new Naming("", Math.min(LASTING.millis, Math.max(TimeUnit.HOURS.toMillis(1), 100 * expiryMillis)));
    }

    /** The name that a reader makes. Nobody prolongs it. */
    public String ofReader(String word) {
        return prefix.isEmpty() ? word : prefix + "R" + word;
    }

    /** How the names begin that followers with these rules make and prolong. */
    public String ofFollowers(String digest) {
        return prefix + "F" + digest;
    }
}
