package dev.lockstep.readthrough.internal.cache.format;

import org.jspecify.annotations.Nullable;

/**
 * Encodes and parses the four kinds of string that a cache stores in Redis.
 *
 * <ul>
 *   <li>{@code V<epochId>:<generation>:<payload>} is a cached value.
 *   <li>{@code C<epochId>:<id>} is a claim.
 *   <li>{@code N<epochId>:<generation>} is a generation token.
 *   <li>{@code R<epochId>:<generation>} is a retired token.
 * </ul>
 *
 * <p>Readers treat a string of another epoch or form as missing, and may replace it. So whatever other programs leave at a key is harmless.
 *
 * <p>Strings have one character per byte (ISO 8859-1), so that a compare-and-set can pass exactly what was read. A key of another Redis
 * type reads as the empty string.
 */
public final class EntryFormat {

    private EntryFormat() {}

    public static String encodeValue(String epochId, String generation, String payload) {
        return "V" + epochId + ":" + generation + ":" + payload;
    }

    /** The ID must never be reused. */
    public static String encodeClaim(String epochId, String id) {
        return "C" + epochId + ":" + id;
    }

    public static String encodeGeneration(String epochId, String generation) {
        return "N" + epochId + ":" + generation;
    }

    /** The retired form of an encoded generation token. */
    public static String retire(String generationText) {
        return "R" + generationText.substring(1);
    }

    /** The payload, if the text is a valid value; else null. */
    public static @Nullable String parsePayload(@Nullable String text, String epochId, String generation) {
        String rest = stripPrefix('V', epochId, text);
        return rest != null && rest.startsWith(generation) && rest.startsWith(":", generation.length())
                ? rest.substring(generation.length() + 1)
                : null;
    }

    /** The text before the payload of a value; any other text as a whole. */
    public static String header(String text) {
        int epochEnd = text.startsWith("V") ? text.indexOf(':') : -1;
        int generationEnd = epochEnd < 0 ? -1 : text.indexOf(':', epochEnd + 1);
        return generationEnd < 0 ? text : text.substring(0, generationEnd + 1);
    }

    /** Whether the text begins like a value or a generation token, of any epoch. */
    public static boolean isValueOrGeneration(@Nullable String text) {
        return text != null && (text.startsWith("V") || text.startsWith("N"));
    }

    /** Whether the text is a valid claim of any process. */
    public static boolean isClaim(@Nullable String text, String epochId) {
        return stripPrefix('C', epochId, text) != null;
    }

    /** The generation token, if the text is a valid one; else null. */
    public static @Nullable String parseGeneration(@Nullable String text, String epochId) {
        String generation = stripPrefix('N', epochId, text);
        return generation != null && isAlphanumeric(generation) ? generation : null;
    }

    /** Whether the text can be an ID or a token: it is not empty and contains no separator. */
    public static boolean isAlphanumeric(String text) {
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if ((c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z')) {
                return false;
            }
        }
        return !text.isEmpty();
    }

    /** The text after the epoch ID, or null if kind or epoch ID differ. Every hit calls this, so it allocates no prefix. */
    private static @Nullable String stripPrefix(char kind, String epochId, @Nullable String text) {
        int colon = 1 + epochId.length();
        return text != null
                        && text.length() > colon
                        && text.charAt(0) == kind
                        && text.startsWith(epochId, 1)
                        && text.charAt(colon) == ':'
                ? text.substring(colon + 1)
                : null;
    }
}
