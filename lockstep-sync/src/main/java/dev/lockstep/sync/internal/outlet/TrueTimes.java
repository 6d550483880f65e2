package dev.lockstep.sync.internal.outlet;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.trouble.Setback;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Restores the true expiry times of a known set of keys, page by page. Confined to one thread. */
public final class TrueTimes {

    private static final int PAGE = 1_000;

    private record Place(Outlet outlet, int database) {}

    private final Outlets outlets;
    private final ArrayDeque<DatabaseKey> left;

    public TrueTimes(Outlets outlets, Collection<DatabaseKey> keys) {
        this.outlets = outlets;
        this.left = new ArrayDeque<>(keys);
    }

    /** Handles the next page; false if it was the last. */
    public boolean page() throws Setback, InterruptedException {
        Map<Place, List<byte[]>> keys = new HashMap<>();
        for (int i = 0; i < PAGE && !left.isEmpty(); i++) {
            DatabaseKey key = left.remove();
            byte[] name = key.bytes();
            Outlet outlet = outlets.of(outlets.isSharded() ? KeySlot.of(name) : 0);
            keys.computeIfAbsent(new Place(outlet, key.database()), none -> new ArrayList<>())
                    .add(name);
        }
        for (Map.Entry<Place, List<byte[]>> each : keys.entrySet()) {
            Replies node = each.getKey().outlet().replies();
            int database = each.getKey().database();
            KeyWalk.select(node, database);
            Sweep.trueTimes(node, each.getKey().outlet(), each.getValue());
            KeyWalk.leave(node, database);
        }
        return !left.isEmpty();
    }
}
