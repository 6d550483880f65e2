package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.topology.SlotRange;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The files that hold all shards as they were at one moment. Immutable.
 *
 * @param exact whether all shards were in this state at once; if not, they may be one round trip apart
 * @param name null for a moment by the clock
 * @param warnings why this may not be the data that the user expects
 * @param salvaged empty for a moment. After a salvage, a sentence for each part that is missing
 */
public record RestorePoint(
        Instant time,
        boolean exact,
        @Nullable String name,
        List<RestorePoint.Shard> shards,
        List<String> warnings,
        List<String> salvaged) {

    public RestorePoint {
        shards = List.copyOf(shards);
        warnings = List.copyOf(warnings);
        salvaged = List.copyOf(salvaged);
    }

    /**
     * @param name of its folder, such as {@code shard-1}
     * @param slots that it owned
     */
    public record Shard(String name, ServerFiles files, List<SlotRange> slots) {

        static Shard of(Run run, List<ServerFiles.Part> parts, ShardSlots slots) {
            return new Shard(
                    Run.SHARD + run.shard(),
                    new ServerFiles(
                            run.folder(),
                            parts,
                            slots.all(),
                            SlotRange.toSet(slots.importing()),
                            run.index().secretNames()),
                    slots.owned());
        }
    }

    /** The files of each shard. */
    public List<ServerFiles> files(Consumer<String> listener) {
        warnings.forEach(listener);
        return shards.stream().map(Shard::files).toList();
    }
}
