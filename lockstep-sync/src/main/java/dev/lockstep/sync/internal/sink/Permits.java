package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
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

/** Grants and revokes the keys without which {@link FencedWrites} are not executed. Thread-safe. */
final class Permits {

    /* A writer has one permit on each node that cannot kill connections. A hash lists it before it exists and until it is gone, so a
     * successor finds it in whichever slot it is. */

    private final OwnKeys own;

    /** The permits that this process has asked for and not revoked, with their writers. */
    private final Map<String, String> granted = new ConcurrentHashMap<>();

    Permits(OwnKeys own) {
        this.own = own;
    }

    /**
     * Makes all further writes of these connections to one node depend on a new permit.
     *
     * @param writer the name of the connections
     * @return why the node cannot do that; null if it can
     */
    @Nullable
    String require(TargetNodes primaries, TargetNode primary, String writer)
            throws RetryLaterException, InterruptedException {
        String permit = own.permit(primaries.lastSlotOf(primary), writer); // a resharding takes the first slots
        String refusal = tryWithout(permit, primaries, primary);
        if (refusal != null) {
            return refusal;
        }
        granted.put(permit, writer);
        primaries.records().ask(listing(permit, writer));
        primary.connection().ask(FencedWrites.grant(permit));
        for (TargetNode each : primaries.withRecords()) {
            if (each.node().equals(primary.node())) {
                each.link().useEnvelope(new FencedWrites(permit, each.link()::broken));
            }
        }
        return null;
    }

    /** A transaction without a permit must be aborted, also one for another slot, which a proxy may send elsewhere. */
    private @Nullable String tryWithout(String permit, TargetNodes primaries, TargetNode primary)
            throws RetryLaterException, InterruptedException {
        List<CommandWords> trial = new ArrayList<>(FencedWrites.check(permit));
        String key = own.checkpoints(primaries.isSharded() ? primaries.slotOf(primary) : 1);
        trial.addAll(List.of(CommandWords.of("MULTI"), CommandWords.of("HGET", key, "trial"), CommandWords.of("EXEC")));
        ServerConnection node = primary.connection();
        List<Reply> replies = node.askAll(trial);
        for (int i = 0; i < replies.size(); i++) {
            if (replies.get(i) instanceof Reply.Failure failure) {
                if (failure.isPassing()) {
                    node.accepted(failure, trial.get(i));
                }
                node.askAll(List.of(CommandWords.of("UNWATCH"), CommandWords.of("UNLINK", permit)));
                return "it refuses " + trial.get(i).name() + " too";
            }
        }
        return replies.get(replies.size() - 1) instanceof Reply.Nil ? null : "its WATCH does not abort a transaction";
    }

    private CommandWords listing(String permit, String writer) {
        return CommandWords.of("HSET", own.permits(), permit, writer);
    }

    /** Revokes the permits of the writers with these names. */
    void revoke(TargetNodes primaries, Predicate<String> writers) throws RetryLaterException, InterruptedException {
        ServerConnection records = primaries.records();
        Map<String, String> all = new HashMap<>(granted); // the node with the list may have lost it
        // A load's user may lack HGETALL, which its own check explains better.
        records.askIn(0, List.of(CommandWords.of("HGETALL", own.permits())), error -> !error.isPassing())
                .get(0)
                .fields()
                .forEach((permit, writer) -> all.put(permit, String.valueOf(writer.string())));
        for (Map.Entry<String, String> each : all.entrySet()) {
            String permit = each.getKey();
            if (permit.startsWith(own.prefix()) && writers.test(each.getValue())) {
                primaries.of(slotOf(permit)).connection().ask("UNLINK", permit);
                records.ask("HDEL", own.permits(), permit);
                granted.remove(permit);
            }
        }
    }

    private static int slotOf(String permit) {
        return KeySlot.of(permit.getBytes(StandardCharsets.UTF_8));
    }

    boolean areGranted() {
        return !granted.isEmpty();
    }

    /** The keys that this process has for its permits; none if it has none. */
    List<String> keys() {
        List<String> keys = new ArrayList<>(granted.keySet());
        if (!keys.isEmpty()) {
            keys.add(own.permits());
        }
        return keys;
    }

    /** The commands that restore the permits of these writers, for the transaction that flushes a node. */
    List<CommandWords> restoring(TargetNodes primaries, TargetNode primary, Set<String> writers) {
        List<CommandWords> commands = new ArrayList<>();
        granted.forEach((permit, writer) -> {
            if (writers.contains(writer) && primaries.owns(primary, slotOf(permit))) {
                commands.add(FencedWrites.grant(permit));
            }
            if (primaries.owns(primary, 0)) {
                commands.add(listing(permit, writer));
            }
        });
        return commands;
    }
}
