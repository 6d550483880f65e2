package dev.lockstep.readthrough.internal.cache.protocol;

import static dev.lockstep.readthrough.internal.cache.protocol.World.CACHE;
import static dev.lockstep.readthrough.internal.cache.protocol.World.KEY;
import static dev.lockstep.readthrough.internal.cache.protocol.World.OTHER;

import dev.lockstep.readthrough.internal.cache.format.EntryFormat;
import dev.lockstep.readthrough.internal.cache.protocol.Exploration.Invariant;
import dev.lockstep.readthrough.internal.cache.protocol.Exploration.Steps;
import dev.lockstep.readthrough.internal.cache.protocol.Scope.Trouble;
import dev.lockstep.readthrough.internal.cache.protocol.World.Node;
import dev.lockstep.readthrough.internal.cache.protocol.World.Shard;
import dev.lockstep.readthrough.internal.cache.protocol.World.Writer;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Everything that may happen to the protocol: drives {@link ReadState}, {@link InvalidationState} and {@link GateDecision} as the product does,
 * in every order, on a database and servers that are only thought of.
 *
 * <p>A process is not modelled. A read or write may begin with any gate that some process could still trust, and a command may
 * reach any node that could still take it for its own. So it stands for any number of processes.
 *
 * <p>Crashes need no budget: a writer that dies leaves what one leaves that rolls back, and a reader that dies leaves its claim. A
 * commit whose answer is lost is one that comes later. {@link Invariant#R} breaks with S, since the writing call ends with the
 * commit. That one session never goes back follows from S and U.
 */
final class Model implements Exploration.Model<World> {

    private final Scope scope;
    private final Readers readers;
    private final Writers writers;
    private final Gates gates;
    private final Faults faults;
    private final Nears nears;

    Model(Scope scope) {
        this.scope = scope;
        readers = new Readers(scope);
        gates = new Gates(scope);
        writers = new Writers(scope, gates);
        faults = new Faults(scope);
        nears = new Nears(scope, writers);
    }

    @Override
    public World start() {
        boolean clearing = scope.has(Trouble.CLEARING);
        boolean twoKeys = scope.has(Trouble.TWO_KEYS);
        String value = EntryFormat.encodeValue(gates.number("A0", 0), clearing ? "a" : "G", "=0");
        List<Shard> shards = new ArrayList<>();
        shards.add(shard("A0", List.of(value, twoKeys ? value : "", "")));
        GateState gate = GateState.INITIAL.withReplicationId(SlotRange.ALL, "A0", gates.number("A0", 0));
        if (clearing) {
            shards.add(shard("B0", List.of("", "", EntryFormat.encodeGeneration("0", "a"))));
            gate = gate.withReplicationId(new SlotRange(CACHE, CACHE), "B0", "0");
        } else if (scope.has(Trouble.MOVES)) {
            shards.add(shard("B0", List.of("", "", "")));
        }
        List<Writer> writers = new ArrayList<>();
        for (int i = 0; i < scope.writers(); i++) {
            boolean clears = clearing && i == 0;
            InvalidationState writing =
                    InvalidationState.start(clears ? Set.of(CACHE) : twoKeys ? Set.of(KEY, OTHER) : Set.of(KEY));
            writers.add(new Writer(writing, clears, false, Map.of(), null, Set.of()));
        }
        int moves = scope.has(Trouble.MOVES) ? 2 : 0;
        return new World(
                0,
                List.copyOf(shards),
                scope.failovers(),
                0,
                false,
                moves,
                List.of(gate),
                0,
                List.of(),
                List.copyOf(writers));
    }

    private Shard shard(String replicationId, List<String> texts) {
        Node primary = new Node(replicationId, null, texts);
        return new Shard(primary, null, null, scope.hasMemories() ? primary : null);
    }

    @Override
    public World canonical(World world) {
        return scope.has(Mistake.NUMBER_BY_SHARD) ? world.sorted() : world.canonical();
    }

    @Override
    public void steps(World world, Steps<World> steps) {
        readers.steps(world, steps);
        writers.steps(world, steps);
        gates.steps(world, steps);
        faults.steps(world, steps);
        if (scope.hasMemories()) {
            nears.steps(world, steps);
        }
    }
}
