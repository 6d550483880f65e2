package dev.lockstep.readthrough.internal.cache.protocol;

import static dev.lockstep.readthrough.internal.cache.protocol.World.CACHE;
import static dev.lockstep.readthrough.internal.cache.protocol.World.KEY;
import static dev.lockstep.readthrough.internal.cache.protocol.World.OTHER;

import dev.lockstep.readthrough.internal.cache.protocol.Exploration.Steps;
import dev.lockstep.readthrough.internal.cache.protocol.GateDecision.ObservedShard;
import dev.lockstep.readthrough.internal.cache.protocol.Scope.Trouble;
import dev.lockstep.readthrough.internal.cache.protocol.World.Node;
import dev.lockstep.readthrough.internal.cache.protocol.World.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Drives {@link GateDecision}, and knows what is believed of the gate. */
record Gates(Scope scope, Map<GateState, GateSnapshot> beliefs) {

    private static final long LONG_AFTER = 1L << 60;

    Gates(Scope scope) {
        this(scope, new HashMap<>());
    }

    /** A number that slots never had, unless it belongs to a shard. */
    String number(String replicationId, int version) {
        return scope.has(Mistake.NUMBER_BY_SHARD)
                ? "" + 10 * (replicationId.charAt(0) - 'A' + 1) + replicationId.charAt(1)
                : "" + version;
    }

    /** Time is the number of changes: a writer waits until no process trusts an older gate. */
    GateSnapshot belief(GateState gate) {
        return beliefs.computeIfAbsent(gate, any -> {
            Map<String, Long> since = any.epochs().stream()
                    .map(GateState.SlotEpoch::epochId)
                    .distinct()
                    .collect(
                            Collectors.toMap(number -> number, number -> Long.valueOf(number.replaceFirst(".*X", ""))));
            return new GateSnapshot(any, 0, 0, new FirstSeenTimes(since));
        });
    }

    /** Any history may be named at any time: how long somebody hesitates is not what makes it right. */
    void steps(World world, Steps<World> steps) {
        if (world.version() == scope.changes()) {
            return;
        }
        for (int i = 0; i < world.shards().size(); i++) {
            Shard shard = world.shards().get(i);
            SlotRange slots = scope.has(Trouble.CLEARING)
                    ? (i == 0 ? new SlotRange(KEY, OTHER) : new SlotRange(CACHE, CACHE))
                    : SlotRange.ALL;
            if (!scope.has(Trouble.MOVES) || i == world.owner()) {
                names(world, slots, shard.primary(), steps);
                if (shard.deposed() != null) {
                    names(world, slots, shard.deposed(), steps);
                }
            }
        }
    }

    /** GateSnapshot.updatedWith makes no writer wait for a gate that was closed before: its number says since when. */
    private String closedSince(GateState gate, SlotRange slots) {
        boolean closed = gate.epochsOverlapping(slots).stream().allMatch(GateState.SlotEpoch::isClosed);
        return closed && !gate.equals(GateState.INITIAL) ? "X" + belief(gate).knownSinceNanos(slots.first()) : "";
    }

    /** After a switchover that lost nothing, the values of one history stay valid in the next one. */
    static GateState continued(GateState gate, String replicationId, String next) {
        return gate.mapSlots(
                SlotRange.ALL,
                old -> old.hasReplicationId(replicationId)
                        ? new GateState.SlotEpoch(old.firstSlot(), old.epochId(), next)
                        : old);
    }

    private void names(World world, SlotRange slots, Node node, Steps<World> steps) {
        GateState gate = world.gate();
        ObservedShard sight = new ObservedShard(slots, node.replicationId(), null);
        String number = number(node.replicationId(), world.version() + 1) + closedSince(gate, slots);
        GateState next = GateDecision.nextState(belief(gate), List.of(sight), LONG_AFTER, number);
        if (!next.equals(gate)) {
            steps.to(
                    world.withGate(next),
                    "somebody names history %s in the gate: %s",
                    node.replicationId(),
                    GateText.format(next));
        }
        if (node.planned() != null) {
            GateState continued = continued(gate, node.planned(), node.replicationId());
            if (!continued.equals(gate)) {
                steps.to(
                        world.withGate(continued),
                        "history %s continues in the gate: %s",
                        node.replicationId(),
                        GateText.format(continued));
            }
        }
    }
}
