package dev.lockstep.watch.internal.io;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The user and the password before the host of a URL. */
public record UrlCredentials(String user, String password) {

    private static final Pattern USER_INFO = Pattern.compile("^(\\w+://)([^/?#:]*)(?::([^/?#]*))?@");

    public static @Nullable UrlCredentials parse(String url) {
        Matcher parts = USER_INFO.matcher(url);
        return parts.find()
                ? new UrlCredentials(
                        percentDecode(parts.group(2)), parts.group(3) == null ? "" : percentDecode(parts.group(3)))
                : null;
    }

    public static String stripFrom(String url) {
        return USER_INFO.matcher(url).replaceFirst("$1");
    }

    /** Decodes percent escapes, leaving {@code +} and any {@code %} that starts no escape unchanged. */
    private static String percentDecode(String text) {
        return URLDecoder.decode(text.replaceAll("%(?!\\p{XDigit}{2})", "%25").replace("+", "%2B"), UTF_8);
    }

    public String basicAuthHeader() {
        return "Basic " + Base64.getEncoder().encodeToString((user + ":" + password).getBytes(UTF_8));
    }

    @Override
    public String toString() {
        return "(credentials hidden)";
    }
}
