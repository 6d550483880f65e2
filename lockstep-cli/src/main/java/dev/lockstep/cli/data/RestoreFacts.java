package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.sync.Restore;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of {@code restore}, as text and as JSON.
 *
 * @param exact whether the restore point is consistent across all shards
 * @param load the result of {@code --to}; null with {@code --into}
 * @param folders the server folders written by {@code --into}
 * @param leftOut what {@code --salvage} could not restore
 */
record RestoreFacts(
        int schemaVersion,
        String time,
        long epochMillis,
        boolean exact,
        @Nullable String name,
        @Nullable LoadFacts load,
        List<Folder> folders,
        List<String> leftOut) {

    /** One above the default port, on which a running server may listen. */
    private static final int FIRST_PORT = 6380;

    /** Enough bytes for a snapshot's magic string and the AUX field with its server's version. */
    private static final int HEADER_BYTES = 64;

    record Folder(String path, String slots) {}

    static RestoreFacts of(Restore restore, @Nullable LoadFacts load, List<Restore.ServerFolder> folders) {
        return new RestoreFacts(
                1,
                restore.time().toString(),
                restore.time().toEpochMilli(),
                restore.isExact(),
                restore.name().orElse(null),
                load,
                folders.stream()
                        .map(folder -> new Folder(folder.path().toAbsolutePath().toString(), folder.slots()))
                        .toList(),
                restore.leftOut());
    }

    void print(Output output) {
        if (load != null) {
            load.print(output);
        }
        // For each folder, print the command that starts a server from it.
        int port = FIRST_PORT;
        for (Folder folder : folders) {
            output.line(serverExecutable(Path.of(folder.path)) + " --appendonly yes --dir '"
                    + folder.path.replace("'", "'\\''") + "'"
                    + (folders.size() > 1
                            ? " --port " + port++ + "  # slots " + SlotRange.abbreviate(folder.slots)
                            : ""));
        }
        String when = time + " (Unix time " + BigDecimal.valueOf(epochMillis, 3) + ")";
        if (!leftOut.isEmpty()) {
            leftOut.forEach(part -> output.line("Skipped: " + part + "."));
            output.line("Partial restore: shards were restored as far as possible and may be at different points in"
                    + " time. The most up-to-date shard was restored to " + when + ".");
        } else if (load != null && !load.damage().isEmpty()) {
            output.line("Partial restore: corrupt data was skipped. Restore point: " + when + ".");
        } else {
            printRestorePoint(output, when);
            if (load == null) {
                output.line("Restore complete. Run the " + (folders.size() == 1 ? "command" : "commands")
                        + " above to serve the data.");
            } else {
                output.line(load.loaded() ? "Restore complete." : "Dry run: nothing was restored.");
            }
        }
    }

    private void printRestorePoint(Output output, String when) {
        if (exact) {
            output.line("Restore point: '" + name + "', " + when + ", consistent across all shards.");
        } else if (name != null) {
            output.line("Restore point: '" + name + "', " + when
                    + ", created automatically when the backup detected a key loss.");
        } else {
            output.line(
                    "Restore point: " + when + ". Each shard is restored to within a few milliseconds of that time.");
        }
    }

    /** The program that has written the snapshot of a folder. Valkey before 9 has the magic of Redis, but its own AUX field. */
    private static String serverExecutable(Path folder) {
        try (DirectoryStream<Path> snapshots = Files.newDirectoryStream(folder.resolve("appendonlydir"), "*.rdb")) {
            for (Path snapshot : snapshots) {
                try (InputStream in = Files.newInputStream(snapshot)) {
                    String head = new String(in.readNBytes(HEADER_BYTES), StandardCharsets.ISO_8859_1);
                    if (head.startsWith("VALKEY") || head.contains("valkey-ver")) {
                        return "valkey-server";
                    }
                }
            }
            return "redis-server";
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot read " + folder + " after writing it: " + e + ". Check the disk", e);
        }
    }
}
