package dev.lockstep.cli.data;

import dev.lockstep.sync.SyncSettings;
import dev.lockstep.sync.verify.Verify;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that select keys, and map them. Without them, all keys are selected. */
final class KeySelectionOptions {

    static final List<String> NAMES =
            List.of("--include", "--exclude", "--databases", "--map-database", "--map-prefix", "--copy-name");

    @Option(
            names = {"--include", "--match"},
            paramLabel = "PATTERN",
            description = "Include only keys that match this pattern, such as 'user:*'. Use \\xHH for a raw byte."
                    + " Can be repeated.",
            order = 3)
    private List<String> include = new ArrayList<>();

    @Option(
            names = "--exclude",
            paramLabel = "PATTERN",
            description = "Skip keys that match this pattern. Can be repeated.",
            order = 4)
    private List<String> exclude = new ArrayList<>();

    @Option(
            names = "--databases",
            paramLabel = "N",
            split = ",",
            description = "Database numbers to include. Default: all non-empty databases.",
            order = 5)
    private Set<Integer> databases = new TreeSet<>();

    @Option(
            names = "--map-database",
            paramLabel = "FROM=TO",
            split = ",",
            description = "Map a source database to another number in the target, such as 2=0. Can be repeated.",
            order = 6)
    private List<String> mappedDatabases = new ArrayList<>();

    @Option(
            names = "--map-prefix",
            paramLabel = "OLD=NEW",
            description = "Replace the key prefix OLD with NEW in the target, such as old:=new:. Either can be"
                    + " empty. Can be repeated.",
            order = 6)
    private List<String> mappedPrefixes = new ArrayList<>();

    @Option(
            names = "--copy-name",
            paramLabel = "NAME",
            description =
                    "Name of this sync job. Required if several jobs write to the same target, in which case their"
                            + " keys must not overlap (see --include, --map-prefix and --map-database). A named job never"
                            + " deletes function libraries from the target.",
            order = 7)
    private @Nullable String copyName;

    boolean hasPatterns() {
        return !include.isEmpty() || !exclude.isEmpty();
    }

    /** @throws IllegalArgumentException if an option is malformed */
    SyncSettings applyTo(SyncSettings settings) {
        SyncSettings result = settings.include(include.toArray(String[]::new))
                .exclude(exclude.toArray(String[]::new))
                .databases(databases);
        for (String pair : mappedDatabases) {
            result = result.mapDatabase(parseDatabase(pair, 0), parseDatabase(pair, 1));
        }
        for (String pair : mappedPrefixes) {
            result = result.mapPrefix(parsePrefix(pair, 0), parsePrefix(pair, 1));
        }
        return copyName == null ? result : result.copyName(copyName);
    }

    /** @throws IllegalArgumentException if an option is malformed */
    Verify applyTo(Verify verify) {
        verify.include(include.toArray(String[]::new))
                .exclude(exclude.toArray(String[]::new))
                .databases(databases);
        mappedDatabases.forEach(pair -> verify.mapDatabase(parseDatabase(pair, 0), parseDatabase(pair, 1)));
        mappedPrefixes.forEach(pair -> verify.mapPrefix(parsePrefix(pair, 0), parsePrefix(pair, 1)));
        return copyName == null ? verify : verify.sharedTarget();
    }

    private static int parseDatabase(String pair, int side) {
        if (!pair.matches("\\s*\\d{1,9}\\s*=\\s*\\d{1,9}\\s*")) {
            throw new IllegalArgumentException(
                    "Invalid value '" + pair + "' for --map-database: expected two numbers, such as 2=0");
        }
        return Integer.parseInt(pair.split("=", -1)[side].strip());
    }

    private static String parsePrefix(String pair, int side) {
        String[] parts = pair.split("=", -1);
        if (parts.length != 2) {
            throw new IllegalArgumentException(
                    "Invalid value '" + pair + "' for --map-prefix: expected OLD=NEW, such as old:=new:."
                            + " Write an equals sign within a prefix as \\x3d");
        }
        return parts[side];
    }
}
