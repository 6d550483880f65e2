package dev.lockstep.client.simulation;

import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** One history: a deployment, one or two clients, at least 100 calls of several callers, and at least two faults. */
final class Simulation {

    /** After the last fault, a client must work again within this time. A half-open connection takes it two seconds. */
    static final Duration PATIENCE = Duration.ofSeconds(5);

    private static final int CALLS = 100;

    final World world;
    final Servers servers;
    final Promises promises;

    /** In every fourth history, the callers go on without waiting for their replies. */
    final boolean callersWait;

    final List<Caller> callers = new ArrayList<>();

    private final List<Client> clients = new ArrayList<>();
    private final Faults faults;

    /** The numbers of the calls with which a fault begins. */
    private final BitSet faultsAt = new BitSet();

    /** How many callers still have calls to make, or wait for one. */
    int busy;

    private int calls;
    private boolean calm;

    private Simulation(long seed, int faultKinds, List<String> story) {
        world = new World(seed, story);
        callersWait = seed % 4 != 1;
        boolean cluster = world.oneIn(2);
        int replicas = cluster || !world.oneIn(10) ? 1 + world.below(2) : 0;
        world.say(() -> (cluster ? "A cluster of two shards" : "One shard") + " with " + replicas + " replicas each");
        servers = new Servers(world, cluster ? 2 : 1, replicas);
        servers.all.forEach(server -> server.lag = world.oneIn(3) ? 30 * World.MILLIS : World.MILLIS);
        promises = new Promises(world, servers);

        faults = new Faults(world, servers, clients, faultKinds);
    }

    /**
     * Returns the first broken promise; null if the client has kept them all.
     *
     * @param faultKinds how many of {@link Faults#KINDS} the seed draws from
     */
    static String run(long seed, int faultKinds) {
        return new Simulation(seed, faultKinds, null).run();
    }

    /** The history of this seed in words. It ends with the broken promise, if there is one. */
    static List<String> story(long seed, int faultKinds) {
        List<String> story = new ArrayList<>();
        new Simulation(seed, faultKinds, story).run();
        return story;
    }

    private String run() {
        for (int i = world.oneIn(4) ? 2 : 1; i > 0; i--) {
            clients.add(new Client(world, servers, promises, clients.size() + 1));
        }
        int count = 3 + world.below(3);
        for (int i = 0; i < count; i++) {
            callers.add(new Caller(this, clients.get(i % clients.size()), i + 1));
        }
        for (int wanted = 2 + world.below(3); faultsAt.cardinality() < wanted; ) {
            faultsAt.set(5 + world.below(CALLS - 20));
        }
        busy = count;
        callers.forEach(caller -> caller.start(CALLS / count + 1));
        world.runUntil(() -> calls >= CALLS && faults.pending == 0 && busy == 0);
        if (calls < CALLS || faults.struck < 2) {
            world.breaks("The history has only " + calls + " calls and " + faults.struck + " faults");
        }
        readAgain();
        promises.atRest();
        return world.broken();
    }

    /** All faults are over, so every read must succeed. */
    private void readAgain() {
        calm = true;
        for (Caller caller : callers) {
            CompletableFuture<?> read = caller.readPatiently(world.oneOf(Servers.KEYS));
            world.runUntil(read::isDone);
            if (read.isCompletedExceptionally()) {
                world.breaks("Promise 6: " + caller + " cannot read, although all faults are over");
            }
        }
    }

    Operation begin(Caller caller, Operation.Kind kind, List<String> keys) {
        Operation operation = new Operation(++calls, caller, kind, keys, world.now());
        caller.client.operations.add(operation);
        promises.called(operation, calm ? PATIENCE : caller.timeout);
        if (faultsAt.get(calls)) {
            faults.strikeSoon();
        }
        return operation;
    }
}
