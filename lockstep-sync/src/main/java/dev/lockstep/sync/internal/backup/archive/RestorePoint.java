package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.topology.SlotRange;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The backup files that restore all shards to one point in time. Immutable.
 *
 * @param exact whether the state is consistent across shards; if not, they may be one round trip apart
 * @param name null unless the point in time was recorded under a name
 * @param warnings why this may not be the data that the user expects
 * @param salvageLosses a message for each missing part if the shards were salvaged individually; otherwise empty
 */
public record RestorePoint(
        Instant time,
        boolean exact,
        @Nullable String name,
        List<RestorePoint.Shard> shards,
        List<String> warnings,
        List<String> salvageLosses) {

    public RestorePoint {
        shards = List.copyOf(shards);
        warnings = List.copyOf(warnings);
        salvageLosses = List.copyOf(salvageLosses);
    }

    /**
     * @param name the name of the shard's folder, such as {@code shard-1}
     * @param slots the slots that the shard owned
     */
    public record Shard(String name, ServerFiles files, List<SlotRange> slots) {

        static Shard of(BackupRun run, List<ServerFiles.Part> parts, ShardSlots slots) {
            return new Shard(
                    BackupRun.SHARD_PREFIX + run.shard(),
                    new ServerFiles(
                            run.folder(),
                            parts,
                            slots.all(),
                            SlotRange.toSet(slots.importing()),
                            run.index().secretNames()),
                    slots.owned());
        }
    }

    /** Reports the warnings, and returns the files of each shard. */
    public List<ServerFiles> files(Consumer<String> warningListener) {
        warnings.forEach(warningListener);
        return shards.stream().map(Shard::files).toList();
    }
}
