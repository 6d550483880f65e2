package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.topology.internal.KeySlot;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Grants and revokes permits. {@code FencedWrites} makes each write abort if its permit is missing. Thread-safe. */
final class Permits {

    /* A writer has one permit on each node that refuses CLIENT KILL. A registry hash lists each permit from before its creation until
     * after its deletion, so a process that takes over finds all permits, whatever their slots. */

    private final MetadataKeys metadataKeys;

    /** The permits that this process has requested and not revoked. */
    private final Map<String, String> writerByPermit = new ConcurrentHashMap<>();

    Permits(MetadataKeys metadataKeys) {
        this.metadataKeys = metadataKeys;
    }

    /**
     * Grants a writer a new permit on one node, and makes all its further writes to that node depend on it.
     *
     * @param writer the client name of {@code primaries}
     * @return why the node does not support permits; null on success
     */
    @Nullable
    String tryEnforce(TargetNodes primaries, TargetNode primary, String writer)
            throws RetryLaterException, InterruptedException {
        // Use the node's highest slot, because a resharding moves the lowest slots first.
        String permit = metadataKeys.permitKey(primaries.lastSlotOf(primary), writer);
        String refusal = probeAbort(permit, primaries, primary);
        if (refusal != null) {
            return refusal;
        }
        writerByPermit.put(permit, writer);
        primaries.recordsConnection().call(registerCommand(permit, writer));
        primary.connection().call(FencedWrites.grantCommand(permit));
        for (TargetNode each : primaries.allWithRecordsNode()) {
            if (each.address().equals(primary.address())) {
                each.link().setRequestWrapper(new FencedWrites(permit, each.link()::abort));
            }
        }
        return null;
    }

    /**
     * Tests that the node aborts a transaction while the permit is missing. The transaction uses a key of another slot than the permit's,
     * since a proxy may send the two to different servers. Returns the problem, or null.
     */
    private @Nullable String probeAbort(String permit, TargetNodes primaries, TargetNode primary)
            throws RetryLaterException, InterruptedException {
        List<RespCommand> probe = new ArrayList<>(FencedWrites.checkCommands(permit));
        // Without a cluster the permit is in slot 0, so slot 1 serves as the other slot.
        String key = metadataKeys.checkpointKey(primaries.isSharded() ? primaries.anySlotOf(primary) : 1);
        probe.addAll(List.of(RespCommand.MULTI, RespCommand.of("HGET", key, "trial"), RespCommand.EXEC));
        ServerConnection node = primary.connection();
        List<Reply> replies = node.callAll(probe);
        for (int i = 0; i < replies.size(); i++) {
            if (replies.get(i) instanceof Reply.Failure failure) {
                node.throwIfTransient(failure, probe.get(i));
                node.callAll(List.of(RespCommand.of("UNWATCH"), RespCommand.of("UNLINK", permit)));
                return "it also rejects " + probe.get(i).name();
            }
        }
        return replies.getLast() instanceof Reply.Nil ? null : "its WATCH support is incomplete";
    }

    private RespCommand registerCommand(String permit, String writer) {
        return RespCommand.of("HSET", metadataKeys.permitRegistryKey(), permit, writer);
    }

    /** Revokes the permits of the writers with these names. */
    void revoke(TargetNodes primaries, Predicate<String> writerFilter)
            throws RetryLaterException, InterruptedException {
        ServerConnection records = primaries.recordsConnection();
        Map<String, String> knownPermits = new HashMap<>(writerByPermit); // in case the registry was lost
        // Permanent errors are ignored. A load may lack the permission for HGETALL, which its own check reports.
        RespCommand query = RespCommand.of("HGETALL", metadataKeys.permitRegistryKey());
        Reply registry = records.callOrError(query);
        records.throwIfTransient(registry, query);
        registry.fields().forEach((permit, writer) -> knownPermits.put(permit, String.valueOf(writer.string())));
        for (Map.Entry<String, String> each : knownPermits.entrySet()) {
            String permit = each.getKey();
            if (permit.startsWith(metadataKeys.prefix()) && writerFilter.test(each.getValue())) {
                primaries.nodeOf(slotOf(permit)).connection().call("UNLINK", permit);
                records.call("HDEL", metadataKeys.permitRegistryKey(), permit);
                writerByPermit.remove(permit);
            }
        }
    }

    private static int slotOf(String permit) {
        return KeySlot.of(permit.getBytes(StandardCharsets.UTF_8));
    }

    boolean hasGranted() {
        return !writerByPermit.isEmpty();
    }

    /** The names of this process's permits, and of the registry; empty if it has no permits. */
    List<String> keys() {
        List<String> keys = new ArrayList<>(writerByPermit.keySet());
        if (!keys.isEmpty()) {
            keys.add(metadataKeys.permitRegistryKey());
        }
        return keys;
    }

    /** The commands that restore the permits of these writers, for the transaction that flushes a node. */
    List<RespCommand> restoreCommands(TargetNodes primaries, TargetNode primary, Set<String> writers) {
        List<RespCommand> commands = new ArrayList<>();
        writerByPermit.forEach((permit, writer) -> {
            if (writers.contains(writer) && primaries.owns(primary, slotOf(permit))) {
                commands.add(FencedWrites.grantCommand(permit));
            }
            if (primaries.owns(primary, 0)) {
                commands.add(registerCommand(permit, writer));
            }
        });
        return commands;
    }
}
