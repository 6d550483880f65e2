package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.topology.SlotRange;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The files that hold all shards as they were at one moment. Immutable.
 *
 * @param exact whether all shards were in this state at once; else each was in it within the time that one question took
 * @param name null for a moment by the clock
 */
public record Cut(Instant time, boolean exact, @Nullable String name, List<Cut.Shard> shards) {

    public Cut {
        shards = List.copyOf(shards);
    }

    /** @param name of its folder, such as {@code shard-1} */
    public record Shard(String name, ServerFiles files, List<SlotRange> slots) {}
}
