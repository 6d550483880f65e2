package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.call.Witnessed;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * In which history the commands on one connection were executed, by what its primary says of itself before and after them.
 *
 * <p>Confined to the link's event loop. The clock is an argument.
 */
final class HistoryCheck {
    /* A node of a Redis Cluster keeps its connections while it is demoted and promoted again, with other data; so do others if
     * nobody cuts them. Nothing that a connection once said therefore holds for good. But a server executes what comes over one
     * connection in order, and never leads the same history twice: each promotion begins a new one. So a command was executed
     * in history H if the primary said that it leads H both in the last statement before it and in the next one after it.
     *
     * Who is content with a belief is answered with the last statement before, if that is young enough: younger than it takes to
     * demote a node and to promote it again. */

    private @Nullable ReplicationInfo last; // null if it did not say that it is a primary
    private long askedAt;
    private boolean begun;
    private final List<Attempt> waiting = new ArrayList<>(); // answered since the last statement

    /** @param before a moment before the connection is made */
    HistoryCheck(long before) {
        askedAt = before;
    }

    /** What the process said when the connection was made, which counts until it says more. */
    void begin(ReplicationInfo greeting) {
        if (!begun) {
            begun = true;
            last = greeting;
        }
    }

    /** Whether a statement has to be asked for right behind this command. */
    boolean needsReport(Witnessed<?, ?, ?> command, long now) {
        return last == null || !command.believes(now - askedAt);
    }

    /** The command was answered. False if its caller must not see that before the next statement. */
    boolean answered(Witnessed<?, ?, ?> command, Attempt attempt, long now) {
        if (attempt.error() == null && needsReport(command, now)) {
            waiting.add(attempt);
            return false;
        }
        command.executedAt(last, askedAt);
        return true;
    }

    /** The node has said where it stands, or refused to (null). Returns what can be given to its callers now, in order. */
    List<Attempt> reported(@Nullable ReplicationInfo info, long asked) {
        ReplicationInfo before = last;
        last = info != null && info.role() == Role.PRIMARY ? info : null;
        askedAt = asked;
        boolean same = before != null
                && last != null
                && before.position().history().equals(last.position().history());
        return waiting.isEmpty() ? List.of() : release(same ? last : null);
    }

    /** The connection is lost: nothing more will be said. */
    List<Attempt> lost() {
        return release(null);
    }

    private List<Attempt> release(@Nullable ReplicationInfo at) {
        List<Attempt> released = List.copyOf(waiting);
        waiting.clear();
        for (Attempt attempt : released) {
            if (attempt.call != null && attempt.call.command instanceof Witnessed<?, ?, ?> command) {
                command.executedAt(at, askedAt);
            }
        }
        return released;
    }
}
