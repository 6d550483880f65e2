package dev.lockstep.topology;

import java.nio.file.Files;
import java.nio.file.Path;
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
     * Reads a leading {@code ~} as the home folder.
     *
     * @throws IllegalArgumentException if it is no path, or begins with something else that only a shell knows
     */
    public static Path of(String text) {
        return of(text, Path.of(""), System.getenv().getOrDefault("HOME", System.getProperty("user.home", "")));
    }

    static Path of(String text, Path workingFolder, String home) {
        Matcher parts = FOR_A_SHELL.matcher(text);
        if (!parts.matches()) {
            return Path.of(text);
        }
        String first = parts.group(1);
        // Earlier releases made such folders, and a backup or a spool may be in one.
        if (Files.exists(workingFolder.resolve(text))) {
            LOG.warn("Using {} in the working folder, since it exists. Write ./{} to keep it, or move it", text, text);
            return Path.of(text);
        }
        if (!first.equals("~")) {
            throw new IllegalArgumentException(
                    "the path begins with " + first + ", which only a shell expands; write the full path");
        }
        if (!Path.of(home).isAbsolute()) {
            throw new IllegalArgumentException(
                    "the path begins with ~, but this user has no home; write the full path");
        }
        return Path.of(home, text.substring(1));
    }
}
