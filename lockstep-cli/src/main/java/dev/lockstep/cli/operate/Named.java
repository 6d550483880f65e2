package dev.lockstep.cli.operate;

import java.net.URI;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** An argument of the form {@code [NAME=]VALUE}. */
record Named(@Nullable String name, String value) {

    /** The name ends at the first '=' that a scheme follows. A URI without a name may have such a '=' only after its own scheme. */
    private static final Pattern URI = Pattern.compile("(?s)(?![\\w+-]+://)(.*?)=([\\w+-]+://.*)");

    /** A folder with '=' in its path is written with a '/' before that, as in ./a=b. */
    private static final Pattern FOLDER = Pattern.compile("(?s)([^=/]*)=(.+)");

    static Named uri(String text) {
        return of(text, URI);
    }

    static Named folder(String text) {
        return of(text, FOLDER);
    }

    private static Named of(String text, Pattern form) {
        Matcher parts = form.matcher(text.strip());
        return parts.matches() ? new Named(parts.group(1), parts.group(2)) : new Named(null, text);
    }
}
