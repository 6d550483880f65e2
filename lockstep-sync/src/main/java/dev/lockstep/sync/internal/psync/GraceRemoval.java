package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.outlet.Sweep;
import dev.lockstep.sync.internal.outlet.TargetNode;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Restores the true expiry times of a known set of keys, page by page. Confined to one thread. */
final class GraceRemoval {

    private static final int PAGE = 1_000;

    private record Place(TargetNode primary, int database) {}

    private final TargetNodes primaries;
    private final ArrayDeque<DatabaseKey> left;

    GraceRemoval(TargetNodes primaries, Collection<DatabaseKey> keys) {
        this.primaries = primaries;
        this.left = new ArrayDeque<>(keys);
    }

    /** Handles the next page; false if it was the last. */
    boolean page() throws RetryLaterException, InterruptedException {
        Map<Place, List<byte[]>> keys = new HashMap<>();
        for (int i = 0; i < PAGE && !left.isEmpty(); i++) {
            DatabaseKey key = left.remove();
            byte[] name = key.bytes();
            TargetNode primary = primaries.of(primaries.isSharded() ? KeySlot.of(name) : 0);
            keys.computeIfAbsent(new Place(primary, key.database()), none -> new ArrayList<>())
                    .add(name);
        }
        for (Map.Entry<Place, List<byte[]>> each : keys.entrySet()) {
            ServerConnection node = each.getKey().primary().connection();
            int database = each.getKey().database();
            node.enter(database);
            Sweep.trueTimes(each.getKey().primary(), each.getValue());
            node.leave(database);
        }
        return !left.isEmpty();
    }
}
