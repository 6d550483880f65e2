package dev.lockstep.sync.internal.copy.promotion;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.SpoolReplay;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.SlotAssignment;
import dev.lockstep.topology.SlotRange;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** Applies the spools that dead processes have left in the directories that the operator has named. Confined to one thread. */
final class SpoolReplayStep implements AutoCloseable {

    private static final String WITHOUT_WRITES =
            "to promote the target without the buffered writes, which are then lost";

    private final List<Path> directories;
    private final SpoolReplay replay;
    private final List<String> warnings = new ArrayList<>();
    private boolean hasSpools;
    private long unappliedBytes;

    SpoolReplayStep(List<Path> directories, SpoolReplay replay) {
        this.directories = directories;
        this.replay = replay;
    }

    /** Finds and locks the spools. A promotion cannot be undone, so it returns a refusal for each directory that cannot be used. */
    List<String> open(CopyRecord copy, CopyProcesses processes) {
        if (copy.shards().stream().allMatch(shard -> shard.isKeywise() || processes.isAnswering(shard.shardNumber()))) {
            return List.of(); // a running process applies its own spool, and a key-by-key copy has none
        }
        if (directories.isEmpty()) {
            warnings.add("A sync process is not running. The writes that it has buffered are lost, unless the promotion"
                    + " is given its spool directory with --spool");
            return List.of();
        }
        SpoolReplay.Found found = replay.open(copy, processes::isAnswering);
        if (!found.problems().isEmpty()) {
            return found.problems().stream()
                    .map(problem -> problem + ". Or leave out that --spool " + WITHOUT_WRITES)
                    .toList();
        }
        hasSpools = found.count() > 0;
        unappliedBytes = found.unappliedBytes();
        if (!hasSpools) {
            return List.of("The buffered writes in "
                    + directories.stream().map(Path::toString).collect(Collectors.joining(" and "))
                    + " do not continue the target's data. Give the directory of the last sync process, or leave out"
                    + " --spool " + WITHOUT_WRITES);
        }
        if (!found.missingSlots().isEmpty()) {
            warnings.add("The spool directory has no buffered writes for slots "
                    + SlotRange.abbreviate(SlotRange.of(found.missingSlots())));
        }
        return List.of();
    }

    /** Applies what {@link #open} has found, and returns the refusals. The parts must hold the lease, and the node must own slot 0. */
    List<String> apply(CopyParts parts, ServerConnection node, boolean acceptsIncomplete, Consumer<String> progress)
            throws RetryLaterException, InterruptedException {
        if (!hasSpools) {
            return List.of();
        }
        SpoolReplay.Result result = replay.apply(parts, SlotAssignment.read(node, parts.metadataKeys()), progress);
        unappliedBytes = result.unappliedBytes();
        return result.problem().isEmpty() || acceptsIncomplete
                ? List.of()
                : List.of("Cannot apply the writes buffered in the spool directory: " + result.problem()
                        + ". Fix the cause and run this command again, or add --accept-incomplete " + WITHOUT_WRITES);
    }

    boolean hasSpools() {
        return hasSpools;
    }

    long unappliedBytes() {
        return unappliedBytes;
    }

    List<String> warnings() {
        return warnings;
    }

    @Override
    public void close() {
        replay.close();
    }
}
