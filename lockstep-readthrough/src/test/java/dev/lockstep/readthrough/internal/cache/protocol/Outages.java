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
import org.jspecify.annotations.Nullable;

/**
 * Adds to a {@link Model} a process that loses the database at any time, and drives its {@link StaleIfError}. All others go on.
 *
 * <p>With {@link Trouble#CLEARING} the cache is followed, and its name is the proof. No follower runs, so one commit goes unreported. It
 * counts as committed when the bound has passed, which is when the proof ends. The name that the process has seen alive is kept where
 * near caches would keep it.
 */
final class Outages implements Exploration.Model<Outages.State> {

    /**
     * One state of it.
     *
     * @param lastGate what the process has read last; null before its outage
     * @param floor the oldest commit that it may show
     */
    record State(World world, @Nullable GateState lastGate, int floor, boolean hadSilentCommit) {

        State with(World next) {
            return new State(next, lastGate, floor, hadSilentCommit);
        }
    }

    private final Scope scope;
    private final Model model;

    Outages(Scope scope) {
        this.scope = scope;
        model = new Model(scope);
    }

    @Override
    public State start() {
        return new State(model.start(), null, 0, false);
    }

    /** Voids nothing, since a stale read goes by a number in which nobody else believes. */
    @Override
    public State canonical(State state) {
        return state.with(state.world.sorted());
    }

    @Override
    public void steps(State state, Steps<State> steps) {
        World world = state.world;
        model.steps(world, stepsOfOthers(state, steps));
        if (scope.has(Trouble.CLEARING)) {
            proof(state, steps);
        }
        if (state.lastGate != null) {
            staleRead(state, state.lastGate, steps);
            return;
        }
        for (GateState gate : new LinkedHashSet<>(world.gates())) {
            steps.to(
                    new State(world, gate, world.committed(), state.hadSilentCommit),
                    "a process loses the database, and keeps the gate %s",
                    GateText.format(gate));
        }
    }

    private Steps<World> stepsOfOthers(State state, Steps<State> steps) {
        boolean writersReachItsRedis = !scope.has(Trouble.AWAY) && !scope.has(Trouble.PARTITION);
        return new Steps<>() {
            @Override
            public void to(World after, String what, Object... details) {
                boolean isSeen =
                        state.lastGate != null && writersReachItsRedis && after.committed() > state.world.committed();
                int floor = isSeen ? after.committed() : state.floor;
                steps.to(new State(after, state.lastGate, floor, state.hadSilentCommit), what, details);
            }

            @Override
            public void broken(Invariant invariant, String what, Object... details) {
                steps.broken(invariant, what, details);
            }

            @Override
            public void useful() {}
        };
    }

    private void proof(State state, Steps<State> steps) {
        Shard shard = state.world.shards().get(1);
        String name = shard.primary().texts().get(CACHE);
        if (!name.startsWith("N")) {
            return;
        }
        if (state.lastGate != null) {
            Node seen = new Node("", null, List.of("", "", name));
            Shard after = new Shard(shard.primary(), shard.behind(), shard.deposed(), seen);
            steps.to(state.with(state.world.with(after, 1)), "the process sees the name %s alive", name);
        }
        // A name expires at all nodes at once. No read is under way, since one that is slower than the bound stores
        // nothing valid.
        if (!state.hadSilentCommit
                && shard.behind() == null
                && state.world.readers().isEmpty()) {
            String kept = scope.has(Mistake.EXTENDS_PROOF_IN_OUTAGE) ? name : EntryFormat.retire(name);
            World after = new Place(1, false).put(state.world.withSilentCommit(), CACHE, kept);
            steps.to(
                    new State(after, state.lastGate, state.floor, true),
                    "the bound has passed since an unreported commit, and somebody keeps the name as %s",
                    kept);
        }
    }

    private void staleRead(State state, GateState lastGate, Steps<State> steps) {
        World world = state.world;
        ReadState start = ReadState.start(lastGate, KEY, CACHE, "Z", GenerationPolicy.LONG_LIVED);
        for (Place place : Place.of(world, KEY)) {
            EntryReply key = reply(place.in(world), KEY, start.keyEpoch());
            String payload = ReadState.payloadIfHit(
                    start.keyEpoch(), key, start.generationEpoch(), name(world, start), start.generationPolicy());
            if (payload == null) {
                continue;
            }
            int value = Readers.valueIn(payload);
            if (value < state.floor) {
                steps.broken(Invariant.O, "a stale read is shown %s by %s, but knows of %s", value, place, state.floor);
            } else if (mayMissCommits() ? value < world.committed() : value == scope.writers()) {
                steps.useful();
            }
        }
    }

    /** If so, the protocol is useful only if it answers where no other read would. */
    private boolean mayMissCommits() {
        return scope.has(Trouble.AWAY) || scope.has(Trouble.CLEARING);
    }

    private EntryReply name(World world, ReadState start) {
        GateState.SlotEpoch epoch = start.generationEpoch();
        if (!scope.has(Trouble.CLEARING)) {
            return new EntryReply(EntryFormat.encodeGeneration(epoch.epochId(), "G"), epoch.replicationId());
        }
        EntryReply reply = reply(world.primary(1), CACHE, epoch);
        Node seen = world.shards().get(1).near();
        String seenAlive = seen == null ? null : seen.texts().get(CACHE);
        if (reply.text() == null && scope.has(Mistake.STALE_WITHOUT_NAME)) {
            return new EntryReply(seenAlive, reply.replicationId());
        }
        boolean acceptsAny = reply.text() != null && scope.has(Mistake.STALE_BY_ANY_RETIRED_NAME);
        return StaleIfError.restore(reply, acceptsAny ? "N" + reply.text().substring(1) : seenAlive);
    }

    private EntryReply reply(Node node, int cell, GateState.SlotEpoch epoch) {
        String text = node.texts().get(cell);
        return new EntryReply(
                text.isEmpty() ? null : text,
                scope.has(Mistake.STALE_OF_ANY_HISTORY) ? epoch.replicationId() : node.replicationId());
    }
}
