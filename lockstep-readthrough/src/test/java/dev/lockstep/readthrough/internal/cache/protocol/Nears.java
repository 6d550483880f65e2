package dev.lockstep.readthrough.internal.cache.protocol;

import static dev.lockstep.readthrough.internal.cache.protocol.World.CACHE;
import static dev.lockstep.readthrough.internal.cache.protocol.World.KEY;

import dev.lockstep.readthrough.internal.cache.format.EntryFormat;
import dev.lockstep.readthrough.internal.cache.protocol.Exploration.Invariant;
import dev.lockstep.readthrough.internal.cache.protocol.Exploration.Steps;
import dev.lockstep.readthrough.internal.cache.protocol.Scope.Trouble;
import dev.lockstep.readthrough.internal.cache.protocol.World.Node;
import dev.lockstep.readthrough.internal.cache.protocol.World.Shard;
import java.util.LinkedHashSet;
import java.util.List;

/**
 * Near caches: each shows what its primary had when that was last heard of, whatever has happened since.
 *
 * <p>A reader who remembers the name of the cache has it from there, too. One of them is enough, since none changes anything. A lease is over once every near cache has heard of its primary again.
 */
record Nears(Scope scope, Writers writers) {

    void steps(World world, Steps<World> steps) {
        for (int i = 0; i < world.shards().size(); i++) {
            Shard shard = world.shards().get(i);
            hears(world, i, shard.primary(), steps);
            if (shard.deposed() != null) {
                hears(world, i, shard.deposed(), steps);
            }
        }
        if (scope.has(Trouble.NEAR)) {
            for (GateState gate : new LinkedHashSet<>(world.gates())) {
                show(world, gate, steps);
            }
        }
    }

    private void hears(World world, int i, Node from, Steps<World> steps) {
        Shard shard = world.shards().get(i);
        Node near = new Node(
                from.replicationId(),
                null,
                List.of(from.texts().get(KEY), "", from.texts().get(CACHE)));
        World after = world.with(new Shard(shard.primary(), shard.behind(), shard.deposed(), near), i);
        steps.to(writers.heard(after, i), "a near cache hears of history %s: %s", from.replicationId(), near.texts());
    }

    private void show(World world, GateState gate, Steps<World> steps) {
        ReadState reading = ReadState.start(gate, KEY, CACHE, "Z", GenerationPolicy.LONG_LIVED);
        if (reading.nextStep() != ReadState.Step.GET_OR_CLAIM) {
            return;
        }
        Node atKey = world.shards().get(world.owner()).near();
        EntryReply key = seen(atKey, KEY, reading.keyEpoch().replicationId());
        EntryReply cache = scope.has(Trouble.CLEARING)
                ? seen(
                        world.shards().get(1).near(),
                        CACHE,
                        reading.generationEpoch().replicationId())
                : new EntryReply(
                        EntryFormat.encodeGeneration(reading.generationEpoch().epochId(), "G"),
                        reading.generationEpoch().replicationId());
        ReadState reported = reading.afterGetOrClaim(key, cache);
        if (reported.nextStep() != ReadState.Step.HIT) {
            return;
        }
        int value = Readers.valueIn(String.valueOf(reported.payload()));
        if (value < world.committed()) {
            steps.broken(
                    Invariant.N,
                    "a near cache shows %s of history %s, when %s is committed",
                    value,
                    atKey.replicationId(),
                    world.committed());
        } else if (world.committed() == scope.writers() && world.failovers() == 0) {
            steps.useful();
        }
    }

    private EntryReply seen(Node near, int cell, String named) {
        String text = near.texts().get(cell);
        String replicationId = scope.has(Mistake.KEEPS_NEAR_OF_ANY_HISTORY) ? named : near.replicationId();
        return new EntryReply(text.isEmpty() ? null : text, replicationId);
    }
}
