package dev.lockstep.readthrough.internal.cache.protocol;

import dev.lockstep.readthrough.internal.cache.protocol.Exploration.Steps;
import dev.lockstep.readthrough.internal.cache.protocol.Scope.Trouble;
import dev.lockstep.readthrough.internal.cache.protocol.World.Writer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Drives {@link InvalidationState}. */
record Writers(Scope scope, Gates gates) {

    void steps(World world, Steps<World> steps) {
        for (int i = 0; i < world.writers().size(); i++) {
            writer(world, i, steps);
        }
        if (world.gates().size() > 1) {
            World after = world.withoutOldestGate();
            for (int i = 0; i < after.writers().size(); i++) {
                after = with(after, i, after.writers().get(i));
            }
            steps.to(after, "nobody believes in the oldest gate any more");
        }
    }

    private void writer(World world, int i, Steps<World> steps) {
        Writer writer = world.writers().get(i);
        InvalidationState writing = writer.writing();
        steps.to(world.ended(i, false), "writer %s dies, or rolls back", i);
        switch (writing.nextStep()) {
            case LOCK -> {
                boolean late = scope.has(Mistake.LOCKS_AFTER_DELETION);
                if (scope.has(Mistake.READS_GATE_BEFORE_LOCK) && writer.gate() == null) {
                    readsGate(world, i, steps);
                } else {
                    Writer next =
                            new Writer(writing.advance(), writer.clears(), !late, Map.of(), writer.gate(), Set.of());
                    steps.to(with(world, i, next), "writer %s " + (late ? "has changed its rows" : "locks"), i);
                }
            }
            case DELETE -> {
                for (int slot : writing.pendingSlots()) {
                    if (!writer.histories().containsKey(slot)) {
                        deletes(world, i, slot, steps);
                    }
                }
                if (writer.gate() == null) {
                    readsGate(world, i, steps);
                }
            }
            case CLOSE_SLOTS -> {
                GateState closed =
                        GateDecision.closeSlots(world.gate(), writing.pendingSlots(), "" + (world.version() + 1));
                boolean changes = !closed.equals(world.gate());
                if (!changes || world.version() < scope.changes()) {
                    World after = changes ? world.withGate(closed) : world;
                    Writer next = waiting(world, writer.with(writing.afterCloseSlots(gates.belief(after.gate()))));
                    steps.to(with(after, i, next), "writer %s closes the gate", i);
                }
            }
            case WAIT -> {}
            case COMMIT -> {
                if (writer.locks()) {
                    steps.to(world.ended(i, true), "writer %s commits %s", i, world.committed() + 1);
                } else {
                    steps.to(with(world, i, writer.locked()), "writer %s locks", i);
                }
            }
        }
    }

    /** A writer that begins to wait does so for all near caches, too. */
    private Writer waiting(World world, Writer writer) {
        if (writer.writing().nextStep() != InvalidationState.Step.WAIT) {
            return writer;
        }
        if (scope.has(Trouble.NEAR) && !scope.has(Mistake.DOES_NOT_WAIT_FOR_NEAR)) {
            return writer.with(world.shards().size() == 1 ? Set.of(0) : Set.of(0, 1));
        }
        boolean forNames = scope.has(Trouble.REMEMBERED_NAMES) && !scope.has(Mistake.DOES_NOT_WAIT_FOR_NAMES);
        return forNames && writer.clears() ? writer.with(Set.of(1)) : writer;
    }

    /** Near caches have heard of all that has happened at a shard. */
    World heard(World world, int shard) {
        World after = world;
        for (int i = 0; i < world.writers().size(); i++) {
            Set<Integer> left = new HashSet<>(world.writers().get(i).nears());
            left.remove(shard);
            after = with(after, i, world.writers().get(i).with(left));
        }
        return after;
    }

    /** A writer that waits for older gates to expire waits no longer than that. */
    private World with(World world, int i, Writer writer) {
        boolean hasWaited = writer.writing().nextStep() == InvalidationState.Step.WAIT
                && writer.nears().isEmpty()
                && (scope.has(Mistake.DOES_NOT_WAIT)
                        || world.gates().size() == 1
                        || world.oldestBelieved() >= writer.writing().epochsKnownSinceNanos());
        Writer next = hasWaited ? writer.with(writer.writing().advance()) : writer;
        return world.withWriters(World.replaced(world.writers(), i, next));
    }

    private void deletes(World world, int i, int slot, Steps<World> steps) {
        for (Place place : Place.of(world, slot)) {
            World after = place.put(world, slot, "");
            deleted(after, i, slot, place.in(world).replicationId(), steps, "writer %s deletes entry %s at %s", place);
        }
        if (scope.has(Trouble.AWAY)) {
            deleted(world, i, slot, "", steps, "writer %s cannot delete entry %s: %s cannot be reached", "Redis");
        }
        if (scope.has(Mistake.FOLLOWS_ASK) && Place.of(world, slot).isEmpty()) {
            Place other = new Place(1 - world.owner(), false);
            String replicationId = world.primary(world.owner()).replicationId();
            deleted(
                    other.put(world, slot, ""),
                    i,
                    slot,
                    replicationId,
                    steps,
                    "writer %s follows an ASK: deletes %s at %s",
                    other);
        }
    }

    private void deleted(
            World world, int i, int slot, String replicationId, Steps<World> steps, String what, Object where) {
        Writer writer = world.writers().get(i);
        Map<Integer, String> histories = new HashMap<>(writer.histories());
        histories.put(slot, replicationId);
        answered(world, i, Map.copyOf(histories), writer.gate(), steps, what, i, slot, where);
    }

    private void readsGate(World world, int i, Steps<World> steps) {
        answered(world, i, world.writers().get(i).histories(), world.gate(), steps, "writer %s reads the gate", i);
    }

    /** The protocol continues when both Redis and the gate have answered. */
    private void answered(
            World world,
            int i,
            Map<Integer, String> histories,
            @Nullable GateState gate,
            Steps<World> steps,
            String what,
            Object... details) {
        Writer writer = world.writers().get(i);
        InvalidationState writing = writer.writing();
        boolean whole = gate != null
                && writing.nextStep() == InvalidationState.Step.DELETE
                && histories.keySet().containsAll(writing.pendingSlots());
        Writer next = whole
                ? waiting(
                        world,
                        writer.with(writing.afterDelete(histories, gates.belief(gate), !histories.containsValue(""))))
                : new Writer(writing, writer.clears(), writer.locks(), histories, gate, Set.of());
        steps.to(with(world, i, next), what, details);
    }
}
