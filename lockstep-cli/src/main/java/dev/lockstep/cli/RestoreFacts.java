package dev.lockstep.cli;

import dev.lockstep.sync.Restore;
import java.math.BigDecimal;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The result of {@code restore}, as text and as JSON. docs/json.md explains the fields. */
record RestoreFacts(
        int schemaVersion,
        String time,
        long epochMillis,
        boolean exact,
        @Nullable String name,
        @Nullable LoadFacts load,
        List<Folder> folders) {

    record Folder(String path, String slots) {}

    static RestoreFacts of(Restore moment, @Nullable LoadFacts load, List<Restore.ServerFolder> folders) {
        return new RestoreFacts(
                1,
                moment.time().toString(),
                moment.time().toEpochMilli(),
                moment.isExact(),
                moment.name().orElse(null),
                load,
                folders.stream()
                        .map(folder -> new Folder(folder.path().toAbsolutePath().toString(), folder.slots()))
                        .toList());
    }

    void print(Output output) {
        if (load != null) {
            load.print(output);
        }
        for (Folder folder : folders) {
            output.line("redis-server --appendonly yes --dir '" + folder.path.replace("'", "'\\''") + "'"
                    + (folders.size() > 1 ? "  # slots " + folder.slots : ""));
        }
        String when = time + " (" + BigDecimal.valueOf(epochMillis, 3) + ")";
        if (load != null && !load.damage().isEmpty()) {
            output.line("Because of the damage, this is not the whole moment " + when + ".");
        } else if (exact) {
            output.line(
                    "This is the exact moment '" + name + "', " + when + ": all shards were in this state at once.");
        } else {
            output.line("This is a moment by the clock, " + when
                    + ": each shard was in its state then, give or take some milliseconds.");
        }
    }
}
