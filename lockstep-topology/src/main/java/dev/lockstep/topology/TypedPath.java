package dev.lockstep.topology;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A path that no shell has expanded: one in a file, in a URI, or after {@code --option=}. */
public final class TypedPath {

    private static final Logger LOG = LoggerFactory.getLogger(TypedPath.class);
    private static final Pattern FOR_A_SHELL = Pattern.compile("(?s)(~|~[\\w.-]+(?=/)|\\$\\w+|\\$\\{\\w+})(/.*)?");

    private TypedPath() {}

    /**
     * Reads a leading {@code ~} as the home folder. Anything else that only a shell knows stays as it is, with a warning.
     *
     * @throws IllegalArgumentException if it is no path
     */
    public static Path of(String text) {
        String home = System.getenv().getOrDefault("HOME", System.getProperty("user.home", ""));
        return of(text, Path.of(""), home, LOG::warn);
    }

    static Path of(String text, Path workingFolder, String home, Consumer<String> warn) {
        Matcher parts = FOR_A_SHELL.matcher(text);
        if (!parts.matches()) {
            return Path.of(text);
        }
        String first = parts.group(1);
        String why;
        if (!first.equals("~")) {
            why = "only a shell expands " + first;
        } else if (Files.exists(workingFolder.resolve(text))) {
            why = "it exists there"; // earlier releases made such folders, and a backup or a spool may be in one
        } else if (!Path.of(home).isAbsolute()) {
            why = "this user has no home";
        } else {
            return Path.of(home, text.substring(1));
        }
        warn.accept("Using " + text + " in the working folder, since " + why + ". Write the full path, or ./" + text
                + " if you mean that");
        return Path.of(text);
    }
}
