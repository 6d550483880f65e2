package dev.lockstep.readthrough;

import dev.lockstep.readthrough.GateDecision.SeenShard;
import dev.lockstep.readthrough.GateState.Statement;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/**
 * Detects that another process keeps undoing what this process wrote to the gate, though Redis has not changed. Then two
 * Redis deployments serve one database, and neither sees the deletions of the other's writers.
 */
final class RivalRedisCheck {

    /** After a failover another process may briefly restore the old history. */
    private static final int MANY = 3;

    private final Map<String, Integer> named = new HashMap<>();

    /** Counts a change of the gate by this process. Returns true, once per history, if it was needed too often. */
    boolean isOneTooMany(GateState before, GateState after, Collection<SeenShard> sights) {
        boolean many = false;
        for (Statement now : after.statements()) {
            Statement old = before.at(now.from());
            boolean foreign = !old.isClosed()
                    && sights.stream().noneMatch(sight -> sight.history().equals(old.history()));
            if (foreign && !now.isClosed() && !now.history().equals(old.history())) {
                many |= named.merge(now.history(), 1, Integer::sum) == MANY;
            }
        }
        return many;
    }
}
