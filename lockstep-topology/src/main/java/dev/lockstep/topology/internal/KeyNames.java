package dev.lockstep.topology.internal;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Shortens the names of keys for logs, pages and alarms, since a name may hold a session's ID or personal data. */
public final class KeyNames {

    private static final Pattern NAMESPACE = Pattern.compile("^[A-Za-z]?[a-z_.-]{0,11}:(?:[a-z_.-]{0,8}:){0,3}");
    private static final int SHOWN_CHARACTERS = 4;

    /** Up to five short words in lower case, and a small number. */
    private static final Pattern PLAIN = Pattern.compile("\\{?(?:[a-z]{1,12}[:_.{}-]{1,2}){0,4}[a-z]{0,12}\\d{0,4}");

    private KeyNames() {}

    /** Keeps the namespace, and the first characters after it. */
    public static String shorten(String key) {
        Matcher namespace = NAMESPACE.matcher(key);
        int start = namespace.find() ? namespace.end() : 0;
        int rest = key.codePointCount(start, key.length());
        return rest <= SHOWN_CHARACTERS
                ? key
                : key.substring(0, key.offsetByCodePoints(start, Math.min(SHOWN_CHARACTERS, rest / 2))) + "…";
    }

    /** As {@link #shorten}, but keeps a name that a programmer has chosen, such as {@code orders:open}, so that the user can act on it. */
    public static String shortenUnlessPlain(String key) {
        return PLAIN.matcher(key).matches() ? key : shorten(key);
    }
}
