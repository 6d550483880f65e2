package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SourceLostDataException;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.source.WriteDetector;
import dev.lockstep.sync.internal.transfer.state.CopyMetadata;
import dev.lockstep.sync.internal.transfer.state.CopyMetadata.Field;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.SourceLossGuard;
import dev.lockstep.sync.internal.transfer.state.TargetLease;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.internal.InfoText;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/**
 * Notices that another client has written to the target, as an application does that has moved there without a cut-over. The copy would
 * overwrite or delete those writes. Confined to one thread.
 *
 * <p>There are four kinds of evidence. A running copy calls {@link #record} if the target's {@link Size} grows while the copy is idle. The
 * number of keys, or a server's write calls, may have grown since {@link #onStop} by more than Lockstep's own metadata explains. Finally, a
 * server process that is new to the copy, and has never been a replica, may have had write calls.
 */
public final class ForeignWrites {

    /** Lockstep sends these even while it copies nothing: for its lease, its records, and to test its permissions. */
    private static final Set<String> OWN_COMMANDS =
            Set.of("set", "hset", "incr", "del", "unlink", "pexpire", "hdel", "restore", "zadd", "zremrangebyscore");

    private static final long MAX_OWN_CALLS = 100;

    /** These only move keys between the target's shards. */
    private static final Set<String> MIGRATION = Set.of("migrate", "restore-asking");

    /**
     * How often a server process has run writes.
     *
     * @param sets its SET and HSET calls minus its INCR calls. A stop or start adds fewer than {@link #MAX_OWN_CALLS}
     * @param other the writes that are not in {@link #OWN_COMMANDS}
     */
    private record Calls(long sets, long other) {

        static final Calls NONE = new Calls(0, 0);

        static Calls of(Map<String, Long> calls) {
            // Each attempt to start sends one SET and one INCR. These cancel out, since attempts may go on for hours.
            long sets = calls.getOrDefault("set", 0L) - calls.getOrDefault("incr", 0L) + calls.getOrDefault("hset", 0L);
            long other = calls.entrySet().stream()
                    .filter(command -> WriteDetector.isKnownToWrite(command.getKey())
                            && !OWN_COMMANDS.contains(command.getKey())
                            && !MIGRATION.contains(command.getKey()))
                    .mapToLong(Map.Entry::getValue)
                    .sum();
            return new Calls(sets, other);
        }

        boolean exceed(Calls earlier) {
            return sets > earlier.sets + MAX_OWN_CALLS || other > earlier.other;
        }
    }

    /** How many of Lockstep's own keys, such as the lease and a cut-over request, may appear while it copies nothing. */
    private static final long MAX_OWN_KEYS = 5;

    /**
     * The target's size.
     *
     * @param migratedKeysByRunId the keys that each primary has received from other shards. A moving key may be counted twice, or not at all
     */
    public record Size(long keys, Map<String, Long> migratedKeysByRunId) {

        public boolean isComparableTo(Size other) {
            return migratedKeysByRunId.equals(other.migratedKeysByRunId);
        }

        public boolean exceeds(Size earlier) {
            return keys > earlier.keys + MAX_OWN_KEYS;
        }
    }

    private final TargetNodes target;
    private final TargetLease lease;
    private final CopyOptions options;
    private final CopyMetadata metadata;

    ForeignWrites(TargetNodes target, TargetLease lease, CopyOptions options) {
        this.target = target;
        this.lease = lease;
        this.options = options;
        this.metadata = new CopyMetadata(new TargetStore(target));
    }

    /** Whether the copy is the only writer of the whole target. Otherwise the statistics tell nothing. */
    public static boolean areDetectable(CopyOptions options) {
        return !options.selection.sharesTarget() && options.eventualMember().isOnly();
    }

    /** Stores the key count, and "runId sets other" for each server. Call it after a stop, if foreign writes {@link #areDetectable}. */
    public void onStop() throws RetryLaterException, InterruptedException {
        if (metadata.read(Field.SOURCE) != null) {
            StringJoiner servers = new StringJoiner(",");
            readCalls().forEach((runId, calls) -> servers.add(runId + " " + calls.sets() + " " + calls.other()));
            metadata.write(Field.STOP_CALLS, servers.toString());
            metadata.write(Field.STOP_KEYS, Long.toString(target.keyCount()));
        }
    }

    /**
     * Checks for foreign writes, and then deletes the stored evidence. Call it before the copy starts to write, and before a full copy.
     *
     * @throws SourceLostDataException if there are foreign writes, and the user has not accepted their loss
     */
    public void check(SourceLossGuard guard) throws RetryLaterException, InterruptedException {
        String refusal = findRefusal(guard);
        if (refusal != null) {
            record();
            throw new SourceLostDataException(refusal);
        }
        metadata.remove(Field.FOREIGN_WRITES);
        metadata.remove(Field.STOP_CALLS);
        metadata.remove(Field.STOP_KEYS);
    }

    /** Why {@link #check} would fail; null if it would not. It only reads. */
    public @Nullable String findRefusal(SourceLossGuard guard) throws RetryLaterException, InterruptedException {
        return hasEvidence() && !guard.isLossAccepted()
                ? "Another client has written to the target, and sync could overwrite or delete those writes. It has"
                        + " stopped, and has removed nothing. If the application uses the target, end the copy with lockstep"
                        + " cut-over --source-lost. To give up those writes, restart sync with "
                        + guard.acceptOption()
                : null;
    }

    /** Notes in the target that there are foreign writes, so that the next start or full copy asks for consent. */
    public void record() throws RetryLaterException, InterruptedException {
        metadata.write(Field.FOREIGN_WRITES, "1");
    }

    private boolean hasEvidence() throws RetryLaterException, InterruptedException {
        if (metadata.read(Field.FOREIGN_WRITES) != null) {
            return true;
        }
        // Unlike the calls, the number of keys survives a restart of the target.
        String keysAtStop = metadata.read(Field.STOP_KEYS);
        if (keysAtStop != null && target.keyCount() > Long.parseLong(keysAtStop) + MAX_OWN_KEYS) {
            return true;
        }
        Map<String, Calls> baseline = readBaseline();
        Map<String, Calls> current = baseline.isEmpty() ? Map.of() : readCalls();
        return current.entrySet().stream().anyMatch(server -> {
            Calls earlier = baseline.get(server.getKey());
            return earlier != null && server.getValue().exceed(earlier);
        });
    }

    /** The calls that each server had when the copy last wrote, by run ID. A server that is not listed cannot be judged. */
    private Map<String, Calls> readBaseline() throws RetryLaterException, InterruptedException {
        Map<String, Calls> byRunId = new HashMap<>();
        if (areDetectable(options) && metadata.read(Field.SOURCE) != null) {
            // A process that is new to the copy, and has never been a replica, got all its writes from other clients.
            InfoText info = target.recordsConnection().facts().info();
            String runId = String.valueOf(info.field("run_id"));
            if (lease.pin().isNewProcess(runId) && "0".equals(info.field("total_net_repl_input_bytes"))) {
                byRunId.put(runId, Calls.NONE);
            }
        }
        String atStop = metadata.read(Field.STOP_CALLS);
        if (atStop != null && !atStop.isEmpty()) {
            for (String server : atStop.split(",", -1)) {
                String[] words = server.split(" ", -1);
                byRunId.put(words[0], new Calls(Long.parseLong(words[1]), Long.parseLong(words[2])));
            }
        }
        return byRunId;
    }

    public Size readSize() throws RetryLaterException, InterruptedException {
        Map<String, Long> migratedKeys = new HashMap<>();
        readStatistics().forEach((runId, calls) -> migratedKeys.put(runId, calls.getOrDefault("restore-asking", 0L)));
        return new Size(target.keyCount(), migratedKeys);
    }

    private Map<String, Calls> readCalls() throws RetryLaterException, InterruptedException {
        Map<String, Calls> byRunId = new HashMap<>();
        readStatistics().forEach((runId, calls) -> byRunId.put(runId, Calls.of(calls)));
        return byRunId;
    }

    /** The calls of each command, by run ID. Servers that hide either are left out. */
    private Map<String, Map<String, Long>> readStatistics() throws RetryLaterException, InterruptedException {
        Map<String, Map<String, Long>> byRunId = new HashMap<>();
        for (ServerConnection node : target.connections()) {
            List<Reply> replies =
                    node.callAll(List.of(RespCommand.of("INFO", "server"), RespCommand.INFO_COMMANDSTATS));
            String runId = replies.get(0).info().field("run_id");
            Map<String, Long> calls = CommandStats.calls(replies.get(1).info().text());
            if (runId != null && runId.matches("\\w+") && !calls.isEmpty()) {
                byRunId.put(runId, calls);
            }
        }
        return byRunId;
    }
}
