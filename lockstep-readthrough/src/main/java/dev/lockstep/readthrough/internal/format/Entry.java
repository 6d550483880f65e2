package dev.lockstep.readthrough.internal.format;

import org.jspecify.annotations.Nullable;

/**
 * The format of the texts in Redis: values, claims, and names of whole caches.
 *
 * <p>Each begins with the gate's number under which it is valid. A reader treats any other text as missing, and may replace it.
 * So nothing that other programs leave at a key does harm.
 *
 * <p>A text has one character for each byte (ISO 8859-1), so that a compare-and-set can name exactly what it found. An entry
 * that is no string is the empty text.
 */
public final class Entry {

    private Entry() {}

    /** A value, as it was loaded under a name of its cache. */
    public static String value(String number, String name, String payload) {
        return "V" + number + ":" + name + ":" + payload;
    }

    /** The right to fill a key. The id is never used again. */
    public static String claim(String number, String id) {
        return "C" + number + ":" + id;
    }

    /** The name of a whole cache: its values are valid while they carry it. */
    public static String name(String number, String name) {
        return "N" + number + ":" + name;
    }

    /** The payload, if the text is a valid value; else null. */
    public static @Nullable String payload(@Nullable String text, String number, String name) {
        String rest = after('V', number, text);
        return rest != null && rest.startsWith(name) && rest.startsWith(":", name.length())
                ? rest.substring(name.length() + 1)
                : null;
    }

    /** The text before the payload of a value; any other text as a whole. */
    public static String head(String text) {
        int name = text.startsWith("V") ? text.indexOf(':') : -1;
        int payload = name < 0 ? -1 : text.indexOf(':', name + 1);
        return payload < 0 ? text : text.substring(0, payload + 1);
    }

    /** Whether the text is a valid claim of any process. */
    public static boolean isClaim(@Nullable String text, String number) {
        return after('C', number, text) != null;
    }

    /** The name, if the text is a valid one; else null. */
    public static @Nullable String nameIn(@Nullable String text, String number) {
        String name = after('N', number, text);
        return name != null && isWord(name) ? name : null;
    }

    /** Whether this can be a number, an id or a name: it has only letters and digits, so that it ends where it seems to. */
    public static boolean isWord(String text) {
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if ((c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z')) {
                return false;
            }
        }
        return !text.isEmpty();
    }

    /** The text after the number, if kind and number match. Each hit calls this, so it builds no prefix to compare. */
    private static @Nullable String after(char kind, String number, @Nullable String text) {
        int colon = 1 + number.length();
        return text != null
                        && text.length() > colon
                        && text.charAt(0) == kind
                        && text.startsWith(number, 1)
                        && text.charAt(colon) == ':'
                ? text.substring(colon + 1)
                : null;
    }
}
