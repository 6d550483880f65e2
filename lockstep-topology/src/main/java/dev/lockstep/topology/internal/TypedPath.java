package dev.lockstep.topology.internal;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Parses a user-typed path that no shell has expanded: one in a file, in a URI, or after {@code --option=}. */
public final class TypedPath {

    private static final Logger LOG = LoggerFactory.getLogger(TypedPath.class);
    private static final Pattern SHELL_EXPANSION = Pattern.compile("(?s)(~|~[\\w.-]+(?=/)|\\$\\w+|\\$\\{\\w+})(/.*)?");

    private TypedPath() {}

    /**
     * Expands a leading {@code ~} to the home folder. Other shell syntax, such as {@code $VAR}, stays literal, with a warning.
     *
     * @throws IllegalArgumentException if the path is invalid
     */
    public static Path of(String text) {
        String home = System.getenv().getOrDefault("HOME", System.getProperty("user.home", ""));
        return of(text, Path.of(""), home, LOG::warn);
    }

    static Path of(String text, Path workingFolder, String home, Consumer<String> warn) {
        Matcher parts = SHELL_EXPANSION.matcher(text);
        if (!parts.matches()) {
            return Path.of(text);
        }
        String prefix = parts.group(1);
        String reason;
        if (!prefix.equals("~")) {
            reason = "only a shell expands " + prefix;
        } else if (Files.exists(workingFolder.resolve(text))) {
            reason = "that path already exists"; // a folder named ~ may hold data
        } else if (!Path.of(home).isAbsolute()) {
            reason = "the current user has no home directory";
        } else {
            return Path.of(home, text.substring(1));
        }
        warn.accept("Treating " + text + " as relative to the working directory, because " + reason
                + ". Specify an absolute path, or ./" + text + " if this is intended");
        return Path.of(text);
    }
}
