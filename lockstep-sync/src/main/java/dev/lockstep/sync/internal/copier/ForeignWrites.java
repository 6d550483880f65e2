package dev.lockstep.sync.internal.copier;

import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.server.CommandStats;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.sink.CopyMetadata;
import dev.lockstep.sync.internal.sink.CopyMetadata.Field;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.source.WriteDetector;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Notices that another client has written to the target while the copy was stopped, as an application does that has moved there without a
 * cut-over. A full copy would remove those writes. It compares each server's command statistics with those at the stop, and so cannot tell
 * after a kill, or for a server that has restarted. Confined to one thread.
 */
public final class ForeignWrites {

    /** Stops, starts and dry runs send a few of these too, for the lease and their probes. */
    private static final Set<String> OWN_COMMANDS =
            Set.of("set", "del", "unlink", "incr", "pexpire", "hset", "hdel", "restore");

    private static final long MAX_OWN_CALLS = 100;

    /** How often a server process has run the commands in {@link #OWN_COMMANDS}, and all other writes. */
    private record Calls(long own, long other) {}

    private final TargetNodes target;
    private final CopyMetadata metadata;

    public ForeignWrites(TargetNodes target) {
        this.target = target;
        this.metadata = new CopyMetadata(new TargetStore(target));
    }

    /** Call it when the only writer of the whole target has stopped. */
    public void onStop() throws RetryLaterException, InterruptedException {
        if (metadata.read(Field.SOURCE) != null) {
            metadata.write(
                    Field.STOP_CALLS,
                    readCalls().entrySet().stream()
                            .map(server ->
                                    server.getKey() + " " + server.getValue().own() + " "
                                            + server.getValue().other())
                            .collect(Collectors.joining(",")));
        }
    }

    /** Call it before the copy writes again. */
    public void onStart() throws RetryLaterException, InterruptedException {
        if (areKnown()) {
            metadata.write(Field.FOREIGN_WRITES, "1");
        }
        metadata.remove(Field.STOP_CALLS);
    }

    void forget() throws RetryLaterException, InterruptedException {
        metadata.remove(Field.FOREIGN_WRITES);
    }

    boolean areKnown() throws RetryLaterException, InterruptedException {
        if (metadata.read(Field.FOREIGN_WRITES) != null) {
            return true;
        }
        String atStop = metadata.read(Field.STOP_CALLS);
        if (atStop == null || atStop.isEmpty()) {
            return false;
        }
        Map<String, Calls> current = readCalls();
        for (String server : atStop.split(",", -1)) {
            String[] words = server.split(" ", -1);
            Calls now = current.get(words[0]);
            if (now != null
                    && (now.own() > Long.parseLong(words[1]) + MAX_OWN_CALLS
                            || now.other() > Long.parseLong(words[2]))) {
                return true;
            }
        }
        return false;
    }

    /** By run ID. Servers that hide it, or their statistics, are left out. */
    private Map<String, Calls> readCalls() throws RetryLaterException, InterruptedException {
        Map<String, Calls> byRunId = new HashMap<>();
        for (ServerConnection node : target.connections()) {
            List<Reply> replies =
                    node.callAll(List.of(RespCommand.of("INFO", "server"), RespCommand.of("INFO", "commandstats")));
            String runId = replies.get(0).info().field("run_id");
            Map<String, Long> calls = CommandStats.calls(replies.get(1).info().text());
            if (runId != null && runId.matches("\\w+") && !calls.isEmpty()) {
                Map<Boolean, Long> byOwnership = calls.entrySet().stream()
                        .filter(command -> WriteDetector.isKnownToWrite(command.getKey()))
                        .collect(Collectors.partitioningBy(
                                command -> OWN_COMMANDS.contains(command.getKey()),
                                Collectors.summingLong(Map.Entry::getValue)));
                byRunId.put(runId, new Calls(byOwnership.getOrDefault(true, 0L), byOwnership.getOrDefault(false, 0L)));
            }
        }
        return byRunId;
    }
}
