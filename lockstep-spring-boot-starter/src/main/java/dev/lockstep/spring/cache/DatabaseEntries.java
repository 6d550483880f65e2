package dev.lockstep.spring.cache;

import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;

/**
 * Recognizes the Redis entries of a database cache (one from lockstep-readthrough), so that an ordinary Spring cache does not deserialize
 * them. With a prefix such as {@code name:}, both use the same keys.
 */
final class DatabaseEntries {

    /**
     * Matches a loader's placeholder (a claim), {@code C<epochId>:<id>}, or the start of a value, {@code V<epochId>:<generation>:}. All
     * three fields are random IDs, except that eventually consistent caches use the constant epoch ID {@code soon}.
     */
    private static final Pattern HEADER =
            Pattern.compile("C(soon|[0-9a-z]{20,}):[0-9a-z]{20,}$|V(soon|[0-9a-z]{20,}):[0-9a-zLRF]{20,}:[=@-]");

    private static final int MAX_HEADER_LENGTH = 128;

    private DatabaseEntries() {}

    static boolean isValueOrClaim(byte[] stored) {
        return stored.length > 0
                && (stored[0] == 'C' || stored[0] == 'V')
                && HEADER.matcher(new String(
                                stored, 0, Math.min(stored.length, MAX_HEADER_LENGTH), StandardCharsets.ISO_8859_1))
                        .lookingAt();
    }

    /**
     * Whether this may be the marker {@code T}, which a database cache stores at auxiliary (guard) keys. An application's value could look
     * the same.
     */
    static boolean mayBeGuardValue(byte[] stored) {
        return stored.length == 1 && stored[0] == 'T';
    }
}
