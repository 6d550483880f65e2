package dev.lockstep.cli.operate;

import dev.lockstep.cli.shared.DeploymentConverter;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** An argument of the form {@code [NAME=]VALUE}. */
record NamedArgument(@Nullable String name, String value) {

    /** A text that begins with a scheme has no name. In any other, the name ends at the first '=' before a scheme. */
    private static final Pattern URI = Pattern.compile("(?s)(?![\\w+-]+://)(.*?)=([\\w+-]+://.*)");

    /** A name has no '/', so users write a folder with '=' in its path as ./a=b. */
    private static final Pattern FOLDER = Pattern.compile("(?s)([^=/]*)=(.+)");

    /** HOST:PORT or HOST:PORT#GROUP, with an optional name. */
    private static final Pattern ADDRESS = Pattern.compile("(?:([^=/?]*)=)?([^=/?@]+:\\d+(?:#[^/@]+)?)");

    /** A deployment. */
    static NamedArgument uri(String text) {
        return withDefaultScheme(text, DeploymentConverter::withScheme);
    }

    /** An HTTP server. */
    static NamedArgument url(String text) {
        return withDefaultScheme(text, address -> "http://" + address);
    }

    private static NamedArgument withDefaultScheme(String text, UnaryOperator<String> addScheme) {
        Matcher address = ADDRESS.matcher(text.strip());
        return address.matches()
                ? new NamedArgument(address.group(1), addScheme.apply(address.group(2)))
                : of(text, URI);
    }

    static NamedArgument folder(String text) {
        return of(text, FOLDER);
    }

    private static NamedArgument of(String text, Pattern form) {
        Matcher parts = form.matcher(text.strip());
        return parts.matches() ? new NamedArgument(parts.group(1), parts.group(2)) : new NamedArgument(null, text);
    }
}
