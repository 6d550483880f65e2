package dev.lockstep.readthrough.internal.cache.protocol;

import static dev.lockstep.readthrough.internal.cache.protocol.World.KEY;

import dev.lockstep.readthrough.internal.cache.protocol.Exploration.Steps;
import dev.lockstep.readthrough.internal.cache.protocol.Scope.Trouble;
import dev.lockstep.readthrough.internal.cache.protocol.World.Node;
import dev.lockstep.readthrough.internal.cache.protocol.World.Shard;

/** What happens to Redis: deletions, failovers, and a slot that moves. */
record Faults(Scope scope) {

    void steps(World world, Steps<World> steps) {
        for (int i = 0; i < world.shards().size(); i++) {
            redis(world, i, steps);
        }
        slotMoves(world, steps);
    }

    private void redis(World world, int i, Steps<World> steps) {
        Shard shard = world.shards().get(i);
        Node primary = shard.primary();
        for (int cell = 0; cell < 3; cell++) {
            if (!primary.texts().get(cell).isEmpty()) {
                steps.to(
                        new Place(i, false).put(world, cell, ""),
                        "entry %s of shard %s expires, is evicted, or is deleted by anybody",
                        cell,
                        i);
            }
        }
        if (scope.has(Trouble.OTHERS_WRITE) && !primary.texts().get(KEY).equals("?")) {
            steps.to(new Place(i, false).put(world, KEY, "?"), "somebody writes something else at the key");
        }
        if (shard.deposed() != null) {
            Shard after = new Shard(primary, shard.behind(), null, shard.near());
            steps.to(world.with(after, i), "the deposed primary of shard %s becomes a replica", i);
        }
        if (world.failovers() == 0) {
            return;
        }
        if (!world.hasReplicaBehind()) {
            Shard after = new Shard(primary, primary, shard.deposed(), shard.near());
            steps.to(world.with(after, i), "a replica of shard %s falls behind", i);
        }
        if (shard.behind() != null || !world.hasReplicaBehind()) {
            fails(world, i, steps);
        }
    }

    private void fails(World world, int i, Steps<World> steps) {
        Shard shard = world.shards().get(i);
        Node old = shard.primary();
        Node heir = shard.behind() == null ? old : shard.behind();
        String replicationId =
                "" + old.replicationId().charAt(0) + (char) (old.replicationId().charAt(1) + 1);
        String planned = scope.has(Mistake.KEEPS_NUMBER_IN_FAILOVER) ? old.replicationId() : null;
        Node next = new Node(replicationId, planned, heir.texts());
        steps.to(
                world.afterFailover(new Shard(next, null, null, shard.near()), i),
                "failover of shard %s: it has %s",
                i,
                next.texts());
        if (scope.has(Trouble.PARTITION)) {
            steps.to(
                    world.afterFailover(new Shard(next, null, old, shard.near()), i),
                    "failover of shard %s: it has %s, and the old primary lives on",
                    i,
                    next.texts());
        }
        if (scope.has(Trouble.SWITCHOVER)) {
            Node same = new Node(replicationId, old.replicationId(), old.texts());
            steps.to(
                    world.afterFailover(new Shard(same, null, null, shard.near()), i),
                    "planned switchover of shard %s",
                    i);
        }
    }

    private void slotMoves(World world, Steps<World> steps) {
        int here = world.owner();
        int there = 1 - here;
        if (!world.moving()) {
            if (world.moves() > 0) {
                steps.to(world.withOwner(here, true, world.moves() - 1), "the slot begins to move to shard %s", there);
            }
            return;
        }
        String text = world.primary(here).texts().get(KEY);
        if (!text.isEmpty()) {
            World moved = new Place(there, false).put(world, KEY, text);
            steps.to(new Place(here, false).put(moved, KEY, ""), "the key moves to shard %s", there);
            return;
        }
        steps.to(world.withOwner(there, false, world.moves()), "the slot belongs to shard %s", there);
        if (scope.has(Trouble.MOVES_GIVEN_UP)) {
            String back = world.primary(there).texts().get(KEY);
            World returned = new Place(here, false).put(new Place(there, false).put(world, KEY, ""), KEY, back);
            steps.to(returned.withOwner(here, false, world.moves()), "the move is given up, and the key brought back");
        }
    }
}
