package dev.lockstep.sync.internal.copy.promotion;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Words the refusals and warnings of a promotion. */
final class PromotionChecks {

    /** For the promotion's connections and keys. */
    private static final long MIN_FREE_BYTES = 512 << 10;

    private PromotionChecks() {}

    /** Finds target servers that would reject the cut-over mark, before the running copy is fenced and so loses its spool. */
    static List<String> refuseUnwritableServers(TargetNodes primaries)
            throws RetryLaterException, InterruptedException {
        List<String> refusals = new ArrayList<>();
        for (TargetNode primary : primaries.all()) {
            ServerFacts server = primary.connection().facts();
            long freeBytes = server.number("maxmemory")
                    - server.number("used_memory")
                    + server.number("mem_not_counted_for_evict");
            // Deleting a key that does not exist shows whether the server accepts writes.
            Reply deletion = primary.connection()
                    .callOrError("DEL", primaries.metadataKeys().checkpointKey(primaries.anySlotOf(primary)) + ":none");
            if (deletion instanceof Reply.Failure failure
                    && (failure.is(ErrorCode.MISCONF) || failure.is(ErrorCode.NOREPLICAS))) {
                refusals.add("Target server " + server.address() + " rejects writes (" + failure.text()
                        + "). Fix the cause, and run this command again");
            } else if (server.number("maxmemory") > 0 && !server.mayEvict() && freeBytes < MIN_FREE_BYTES) {
                refusals.add("Target server " + server.address()
                        + " is out of memory. Raise its maxmemory, and run this command again");
            }
        }
        return refusals;
    }

    /** Call it only if the source has been found alive. */
    static List<String> refuseLiveSource(CopyProcesses processes) {
        return List.of("The source is still at least partly reachable: sync is in contact with "
                + Objects.requireNonNullElse(processes.reachedServer(), "it")
                + ". Promoting the target now could lose writes. If each source shard has a primary, run cut-over"
                + " without --source-lost. Otherwise stop all writes to the source, and add --ignore-live-source");
    }

    static List<String> refuseSilentProcesses(CopyProcesses processes) {
        return processes.silentProcesses().stream()
                .map(process -> "The " + process
                        + " is still syncing to the target and has not confirmed that the source is down, so the source"
                        + " may still be accepting writes. The process may be busy, running an old version, or not"
                        + " configured to respond. Stop that process, or add --ignore-live-source to skip this check")
                .toList();
    }

    static List<String> refuseUnappliedSpool(CopyProcesses processes) {
        return processes.backlog().isDrained() || processes.backlog().bytes() == 0
                ? List.of()
                : List.of("Sync is making no progress applying the writes buffered in its spool directory: "
                        + processes.describeBacklog()
                        + ". Fix the cause and run this command again, or add --accept-incomplete to promote the"
                        + " target without the buffered writes, which are then lost");
    }

    /** @param mayFinish whether a running copy is still applying its spool */
    static String refuseIncomplete(boolean mayFinish) {
        return mayFinish
                ? "The target has no complete copy yet, but sync may complete it from the data"
                        + " buffered on disk. Without --dry-run, this command waits for sync to apply that data"
                : "The target has no complete copy, so any key may be missing or outdated. To promote"
                        + " it anyway, add --accept-incomplete";
    }

    static List<String> warnings(ServerAccess target, TargetNodes primaries, KeySelection selection)
            throws RetryLaterException, InterruptedException {
        List<String> warnings = new ArrayList<>();
        for (TargetNode primary : primaries.all()) {
            if ("yes".equals(primary.connection().setting("import-mode"))) {
                warnings.add("Target server " + primary.address()
                        + " has import-mode set to yes, so it does not remove expired keys. Set import-mode to no");
            }
        }
        if (!selection.toString().equals(KeySelection.ALL.toString())) {
            warnings.add("The target was synced with key filters or mappings (" + selection
                    + "). Use the same options with 'lockstep verify'. Warning: syncing back to the original source"
                    + " would delete the keys there that were never copied. To avoid this, select only the copied keys"
                    + " and reverse each mapping (a=b becomes b=a)");
        }
        target.shardsWithSlots().stream()
                .flatMap(shard -> shard.replicas().stream())
                .filter(replica -> replica.promotable() && !ReplicaWait.canAcknowledge(replica))
                .forEach(replica -> warnings.add("The target's replica " + replica.address()
                        + " is not connected, so it has no record of this promotion yet. Do not fail over"
                        + " to it until it has reconnected"));
        return warnings;
    }
}
