package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.SwitchoverException;
import io.lettuce.core.RedisException;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reverses a switchover after which some nodes cannot replicate from the new primary, if that loses no writes.
 *
 * @param unableToFollow the nodes that cannot replicate from the new primary
 */
record SwitchoverReversal(
        SwitchoverContext context, NodeAddress oldPrimary, NodeAddress newPrimary, Set<NodeAddress> unableToFollow) {

    /* The new primary has accepted writes by then, and simply going back would lose them. But if the old primary replicates from it, a
     * second, equally careful switchover can restore the primary that all nodes could follow.
     *
     * If the old primary cannot replicate either, or going back would not help, nothing is changed. No write is lost then, but replicas are
     * missing, so the exception contains the commands that reconnect them. */

    private static final int MAX_ATTEMPTS = 3;

    /** Goes back by a second switchover if that is possible. Returns the exception that reports the outcome. */
    SwitchoverException tryReverse(Supplier<Switchover> switchBack) {
        ReplicationLoginDecision loginsAtNewPrimary = checkLoginsAt(newPrimary);
        String reason = loginsAtNewPrimary.objections().isEmpty()
                ? describeNodes() + " could not replicate from " + newPrimary + " (see the server logs)"
                : String.join("; ", loginsAtNewPrimary.objections());
        String obstacle = findObstacle();
        if (obstacle == null) {
            context.reportProgress(reason + "; switching back to " + oldPrimary + " ...");
            context.disableCancellation();
            // A node that has just changed its role may be busy for a moment.
            for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
                try {
                    Switchover result = switchBack.get();
                    String remarks = result.remarks().isEmpty() ? "" : ". " + String.join(". ", result.remarks());
                    return new SwitchoverException(
                            !result.to().equals(oldPrimary),
                            "The switchover was rolled back: " + reason + ". " + result.to()
                                    + " is the primary again, and no acknowledged write was lost" + remarks + ". "
                                    + describeFixes(loginsAtNewPrimary));
                } catch (SwitchoverException e) {
                    if (e.changed()) {
                        return SwitchoverErrors.leftChanged("After the switchover, " + reason + ". Switching back to "
                                + oldPrimary + " ended with an error: " + SwitchoverErrors.reasonOf(e));
                    }
                    obstacle = SwitchoverErrors.reasonOf(e);
                } catch (RedisException e) {
                    obstacle = String.valueOf(e.getMessage());
                }
            }
        }
        String separator =
                String.valueOf(obstacle).endsWith("\n") ? "" : ". "; // a reason with commands ends with a line break
        return SwitchoverErrors.leftChanged(newPrimary
                + " is the primary now, and no acknowledged write was lost, but " + reason
                + ". The switchover was not rolled back: " + obstacle + separator
                + describeFixes(loginsAtNewPrimary));
    }

    private String describeNodes() {
        return String.join(
                ", ", unableToFollow.stream().map(NodeAddress::toString).toList());
    }

    /** Tests the logins of the disconnected nodes at this primary. If the test itself fails, the result has no objections. */
    private ReplicationLoginDecision checkLoginsAt(NodeAddress primary) {
        try {
            return new ReplicationLoginCheck(context.connections())
                    .decide(oldPrimary, List.of(primary), unableToFollow, /* demoted= */ true);
        } catch (RedisException _) {
            return new ReplicationLoginDecision(List.of(), List.of(), List.of());
        }
    }

    /** Why switching back would lose writes or would not help; null if no obstacle is known. */
    private @Nullable String findObstacle() {
        if (unableToFollow.contains(oldPrimary)) {
            return oldPrimary + " is missing the writes that " + newPrimary + " has accepted since its promotion";
        }
        List<String> objections = checkLoginsAt(oldPrimary).objections();
        return objections.isEmpty() ? null : String.join("; ", objections);
    }

    private String describeFixes(ReplicationLoginDecision loginsAtNewPrimary) {
        if (!loginsAtNewPrimary.fixCommands().isEmpty()) {
            return "To let all nodes replicate from " + newPrimary + ", run:\n  "
                    + String.join("\n  ", loginsAtNewPrimary.fixCommands());
        }
        return "Search the server log on " + describeNodes() + " for \"Unable to AUTH\". If you find it, set"
                + " masteruser and masterauth on that server to credentials that " + newPrimary
                + " accepts. For the exact commands, run lockstep doctor as a user with CONFIG GET"
                + " permission";
    }
}
