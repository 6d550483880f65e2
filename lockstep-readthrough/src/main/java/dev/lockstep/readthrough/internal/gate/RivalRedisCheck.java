package dev.lockstep.readthrough.internal.gate;

import dev.lockstep.readthrough.internal.protocol.GateDecision.SeenShard;
import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.protocol.GateState.Statement;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Detects that another process keeps undoing what this process wrote to the gate, though Redis has not changed. Then two
 * Redis deployments serve one database, and neither sees the deletions of the other's writers.
 */
final class RivalRedisCheck {

    /** After a failover another process may briefly restore the old history. */
    private static final int MANY = 3;

    private record Naming(int slot, String history) {}

    /** The numbers of the statements that a naming was to replace. A change that is tried again finds the same number. */
    private final Map<Naming, Set<String>> replaced = new HashMap<>();

    /** Counts a change that this process tries. Returns true, once, if the same slots have needed it too often. */
    boolean isOneTooMany(GateState before, GateState after, Collection<SeenShard> sights) {
        boolean many = false;
        for (Statement now : after.statements()) {
            Statement old = before.at(now.from());
            boolean foreign = !old.isClosed()
                    && sights.stream().noneMatch(sight -> sight.history().equals(old.history()));
            if (foreign && !now.isClosed() && !now.history().equals(old.history())) {
                Set<String> numbers =
                        replaced.computeIfAbsent(new Naming(now.from(), now.history()), first -> new HashSet<>());
                many |= numbers.size() < MANY && numbers.add(old.number()) && numbers.size() == MANY;
            }
        }
        return many;
    }
}
