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
 * Undoes a switchover after which some nodes cannot follow the new primary, if that loses nothing.
 *
 * @param from the old primary
 * @param to the new primary
 * @param out the nodes that cannot follow it
 */
record SwitchoverReversal(SwitchoverRun run, NodeAddress from, NodeAddress to, Set<NodeAddress> out) {

    /* The new primary takes writes by then, and going back at once would lose them. But if the old primary follows it, the old one has
     * these writes too. Then a second planned switchover, as careful as the first, restores the primary that all nodes could follow.
     * If the old primary is shut out itself, or would not help, nothing is changed. No write is lost then, but replicas are missing,
     * so the exception has the commands that let them follow. */

    private static final int TRIES = 3;

    /** Goes back by a second switchover if that is possible. Returns the exception that reports the outcome. */
    SwitchoverException take(Supplier<Switchover> second) {
        FollowDecision there = logins(to);
        String why = there.objections().isEmpty()
                ? names() + " could not follow " + to + ", as their logs say"
                : String.join("; ", there.objections());
        String obstacle = obstacle();
        if (obstacle == null) {
            run.tell(why + "; going back to " + from + " ...");
            run.carryThrough();
            // A node that has just changed its role may be busy for a moment.
            for (int tries = 0; tries < TRIES; tries++) {
                try {
                    Switchover back = second.get();
                    String remarks = back.remarks().isEmpty() ? "" : ". " + String.join("; ", back.remarks());
                    return new SwitchoverException(
                            !back.to().equals(from),
                            "The switchover was undone: " + why + ". " + back.to()
                                    + " is the primary again, and no acknowledged write was lost" + remarks + ". "
                                    + lines(there));
                } catch (SwitchoverException e) {
                    if (e.changed()) {
                        return new SwitchoverException(
                                true, "The switchover was to be undone, since " + why + ". " + e.getMessage());
                    }
                    obstacle = String.valueOf(e.getMessage());
                } catch (RedisException e) {
                    obstacle = String.valueOf(e.getMessage());
                }
            }
        }
        return new SwitchoverException(
                true,
                to + " is the primary now, and no acknowledged write was lost, but " + why + ". This was not undone: "
                        + obstacle + ". " + lines(there));
    }

    private String names() {
        return String.join(", ", out.stream().map(NodeAddress::toString).toList());
    }

    private FollowDecision logins(NodeAddress primary) {
        try {
            return new FollowTrial(run.connections()).decide(from, List.of(primary), out, true);
        } catch (RedisException e) {
            return new FollowDecision(List.of(), List.of(), List.of());
        }
    }

    /** Why it would be of no use to go back, or would lose something; null if neither is known. */
    private @Nullable String obstacle() {
        if (out.contains(from)) {
            return from + " lacks what " + to + " has taken since";
        }
        List<String> objections = logins(from).objections();
        return objections.isEmpty() ? null : String.join("; ", objections);
    }

    private String lines(FollowDecision there) {
        if (!there.lines().isEmpty()) {
            return "These lines let all follow " + to + ":\n  " + String.join("\n  ", there.lines());
        }
        return "If the logs say \"Unable to AUTH\", give them a masteruser and masterauth that " + to
                + " accepts. lockstep doctor has the lines, for a user that may run CONFIG GET";
    }
}
