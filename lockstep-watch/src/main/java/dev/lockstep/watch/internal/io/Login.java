package dev.lockstep.watch.internal.io;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The user and the password before the host of a URL. */
public record Login(String user, String password) {

    private static final Pattern IN_URL = Pattern.compile("^(\\w+://)([^/?#:]*)(?::([^/?#]*))?@");

    public static @Nullable Login in(String url) {
        Matcher parts = IN_URL.matcher(url);
        return parts.find()
                ? new Login(decoded(parts.group(2)), parts.group(3) == null ? "" : decoded(parts.group(3)))
                : null;
    }

    public static String removedFrom(String url) {
        return IN_URL.matcher(url).replaceFirst("$1");
    }

    /** A plus stays a plus, and so does a percent sign that begins no escape. */
    private static String decoded(String text) {
        return URLDecoder.decode(text.replaceAll("%(?!\\p{XDigit}{2})", "%25").replace("+", "%2B"), UTF_8);
    }

    /** The value of the header that presents it. */
    public String basic() {
        return "Basic " + Base64.getEncoder().encodeToString((user + ":" + password).getBytes(UTF_8));
    }

    @Override
    public String toString() {
        return "a login";
    }
}
