package dev.lockstep.sync.internal.promotion;

import dev.lockstep.sync.internal.command.KeySelection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.sink.ReplicaWait;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** The refusals and warnings of a promotion, as sentences for the operator. Each method returns none if its check passes. */
final class PromotionChecks {

    /** For the promotion's connections and keys. */
    private static final long MIN_FREE_BYTES = 512 << 10;

    private PromotionChecks() {}

    /** Such a server would refuse the mark, after the running copy has been fenced and has lost its spool. */
    static List<String> refuseUnwritableServers(TargetNodes primaries)
            throws RetryLaterException, InterruptedException {
        List<String> refusals = new ArrayList<>();
        for (TargetNode primary : primaries.all()) {
            ServerFacts server = primary.connection().facts();
            long freeBytes = server.number("maxmemory")
                    - server.number("used_memory")
                    + server.number("mem_not_counted_for_evict");
            Reply deletion = primary.connection()
                    .callOrError("DEL", primaries.metadataKeys().checkpointKey(primaries.anySlotOf(primary)) + ":none");
            if (deletion instanceof Reply.Failure failure
                    && (failure.is(ErrorCode.MISCONF) || failure.is(ErrorCode.NOREPLICAS))) {
                refusals.add(server.address() + " of the target refuses writes (" + failure.text()
                        + "). Remove the cause, and run this again");
            } else if (server.number("maxmemory") > 0 && !server.mayEvict() && freeBytes < MIN_FREE_BYTES) {
                refusals.add(
                        server.address() + " of the target is out of memory. Raise its maxmemory, and run this again");
            }
        }
        return refusals;
    }

    static List<String> refuseLiveSource(CopyProcesses processes) {
        return List.of("The source is not lost, or only in part: sync still hears from "
                + Objects.requireNonNullElse(processes.reachedServer(), "it")
                + ". If each of its shards has a primary, cut over without --source-lost, which loses no write. Otherwise"
                + " stop the application's writers, and add --ignore-live-source");
    }

    static List<String> refuseSilentProcesses(CopyProcesses processes) {
        return processes.silentProcesses().stream()
                .map(process -> "The " + process + " holds the target, and does not say whether it reaches the source."
                        + " It may be a sync of an earlier release, one that takes no orders, or one in another"
                        + " cut-over. Stop it, or add --ignore-live-source")
                .toList();
    }

    static List<String> refuseUnappliedSpool(CopyProcesses processes) {
        return processes.backlog().bytes() == 0
                ? List.of()
                : List.of(
                        "Sync makes no progress with its spool (" + processes.describeBacklog()
                                + "). Remove the cause and run this again, or add --accept-incomplete to go without these writes");
    }

    /** @param mayFinish whether a running copy is still applying its spool */
    static String refuseIncomplete(boolean mayFinish) {
        return mayFinish
                ? "The target has no complete copy yet, but sync may finish it from its spool. Without --dry-run, the"
                        + " command waits for that"
                : "The target has no complete copy, so any key may be missing or outdated. To promote it all the same,"
                        + " add --accept-incomplete";
    }

    static List<String> warnings(ServerAccess target, TargetNodes primaries, KeySelection selection)
            throws RetryLaterException, InterruptedException {
        List<String> warnings = new ArrayList<>();
        for (TargetNode primary : primaries.all()) {
            if ("yes".equals(primary.connection().setting("import-mode"))) {
                warnings.add(primary.address()
                        + " of the target has import-mode yes, and removes no expired keys. Set it to no");
            }
        }
        if (!selection.toString().equals(KeySelection.ALL.toString())) {
            warnings.add(
                    "The copy selected or mapped keys (" + selection + "). Give verify the same options, and a copy"
                            + " back their inverse, or it deletes the source's other keys");
        }
        target.shardsWithSlots().stream()
                .flatMap(shard -> shard.replicas().stream())
                .filter(replica -> replica.promotable() && !ReplicaWait.canAcknowledge(replica))
                .forEach(replica -> warnings.add("The replica " + replica.address() + " of the target is not connected,"
                        + " and gets the mark only when it returns. Keep it from becoming a primary before that"));
        return warnings;
    }
}
