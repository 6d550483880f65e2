package dev.lockstep.readthrough.internal.cache.protocol;

import static dev.lockstep.readthrough.internal.cache.protocol.World.CACHE;
import static dev.lockstep.readthrough.internal.cache.protocol.World.KEY;

import dev.lockstep.readthrough.internal.cache.protocol.World.Node;
import dev.lockstep.readthrough.internal.cache.protocol.World.Shard;
import java.util.ArrayList;
import java.util.List;

/** Where a command may be executed. */
record Place(int shard, boolean isDeposed) {

    Node in(World world) {
        Shard there = world.shards().get(shard);
        return isDeposed ? there.deposed() : there.primary();
    }

    World put(World world, int cell, String text) {
        Shard there = world.shards().get(shard);
        Node node = in(world).with(cell, text);
        return world.with(
                isDeposed
                        ? new Shard(there.primary(), there.behind(), node, there.near())
                        : new Shard(node, there.behind(), there.deposed(), there.near()),
                shard);
    }

    @Override
    public String toString() {
        return (isDeposed ? "the deposed primary" : "the primary") + " of shard " + shard;
    }

    /** Where one may be for an entry. Nowhere if the server answers with an ASK: the slot is on the move, and the key is not here. */
    static List<Place> of(World world, int cell) {
        int shard = cell == KEY ? world.owner() : cell == CACHE ? 1 : 0;
        List<Place> places = new ArrayList<>(2);
        if (cell != KEY
                || !world.moving()
                || !world.primary(shard).texts().get(KEY).isEmpty()) {
            places.add(new Place(shard, false));
        }
        if (world.shards().get(shard).deposed() != null) {
            places.add(new Place(shard, true));
        }
        return places;
    }
}
