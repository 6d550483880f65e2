package dev.lockstep.client.simulation;

import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/** One history: a deployment, a few clients, at least 100 calls of several callers, and at least two faults. */
final class Simulation {

    /** After the last fault, a client must work again within this time. A half-open connection takes it two seconds. */
    static final Duration PATIENCE = Duration.ofSeconds(5);

    /**
     * A client dials only once a second while no call waits, or before it has counted the primary's connections. An address that spreads
     * leads most of these connections elsewhere.
     */
    private static final Duration SLOW_DIALS = Duration.ofMinutes(1);

    private static final int CALLS = 100;

    final World world;
    final Servers servers;
    final Promises promises;

    /** In every fourth history, the callers go on without waiting for their replies. */
    final boolean callersWait;

    /** Whether each caller begins with reads on the primary, and may turn to the replicas later. */
    final boolean readsPrimaryFirst;

    final boolean manyTokens;
    final boolean manyExclusives;

    final List<Caller> callers = new ArrayList<>();

    private final List<Client> clients = new ArrayList<>();
    private final Faults faults;

    /** The numbers of the calls with which a fault begins. */
    private final BitSet faultsAt = new BitSet();

    /** How many callers still have calls to make, or wait for one. */
    int busy;

    private int calls;
    private boolean calm;

    private Simulation(long seed, Draw draw, List<String> story) {
        world = new World(seed, story, draw.focus());
        callersWait = !world.oneIn(4, "impatient");
        readsPrimaryFirst = world.oneIn(6, "primary-first");
        manyTokens = world.oneIn(10, "tokens");
        manyExclusives = world.oneIn(10, "exclusives");
        boolean cluster = world.oneIn(3, "cluster");
        int replicas = !cluster && world.oneIn(10, "alone") ? 0 : world.oneIn(2, "two-replicas") ? 2 : 1;
        world.say(() -> (cluster ? "A cluster of two shards" : "One shard") + " with " + replicas + " replicas each");
        servers = new Servers(world, cluster ? 2 : 1, replicas);
        servers.all.forEach(server -> server.lag = world.oneIn(3, "slow-replicas") ? 30 * World.MILLIS : World.MILLIS);
        if (!cluster && world.oneIn(2, "endpoint")) {
            servers.endpoint = Endpoint.any(servers);
            world.say(() -> "In front of it is " + servers.endpoint);
        }
        promises = new Promises(world, servers);
        faults = new Faults(this, clients, draw);
    }

    /** Returns the first broken promise; null if the client has kept them all. */
    static String run(long seed, Draw draw) {
        return draw.focus().contains(ReplacedPods.FOCUS)
                ? new ReplacedPods(seed).run()
                : new Simulation(seed, draw, null).run();
    }

    /** The history of this seed in words. It ends with the broken promise, if there is one. */
    static List<String> story(long seed, Draw draw) {
        if (draw.focus().contains(ReplacedPods.FOCUS)) {
            return new ReplacedPods(seed).story();
        }
        List<String> story = new ArrayList<>();
        new Simulation(seed, draw, story).run();
        return story;
    }

    private String run() {
        for (int i = world.oneIn(4, "two-clients") ? 2 : 1; i > 0; i--) {
            clients.add(Client.any(servers, promises, clients.size() + 1));
        }
        if (servers.endpoint != null) {
            if (!within(PATIENCE, () -> clients.stream().allMatch(Client::isConnected))) {
                world.breaks("Promise 6: a client finds no primary, although there has been no fault");
                return world.broken();
            }
            clients.forEach(Client::subscribe);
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
        if (servers.endpoint != null) {
            writeAgain();
        }
        for (Client client : clients) {
            // A key that has moved to another shard is not repaired.
            if (servers.moved.isEmpty() && !within(PATIENCE, () -> client.unrepairedKey() == null)) {
                world.breaks("Promise 14: " + client + " has never repaired " + client.unrepairedKey());
            }
        }
        promises.atRest();
        return world.broken();
    }

    /** Starts one more process, with two callers. */
    Client startClient() {
        Client client = Client.any(servers, promises, clients.size() + 1);
        clients.add(client);
        startCaller(client).onlyReads = true;
        startCaller(client);
        return client;
    }

    Caller startCaller(Client client) {
        Caller caller = new Caller(this, client, callers.size() + 1);
        callers.add(caller);
        busy++;
        caller.start(CALLS / 8);
        return caller;
    }

    /** Lets time pass until the condition holds. False if that takes too long. */
    private boolean within(Duration patience, BooleanSupplier condition) {
        long end = world.nowNanos() + patience.toNanos();
        world.runUntil(() -> condition.getAsBoolean() || world.nowNanos() >= end);
        return condition.getAsBoolean();
    }

    /** All faults are over, so every read must succeed. */
    private void readAgain() {
        calm = true;
        for (Caller caller : callers) {
            if (!succeeds(caller, Operation.Kind.GET)) {
                world.breaks("Promise 6: " + caller + " cannot read, although all faults are over");
            }
        }
    }

    /** One more call may still meet the end of a fault: a rollback that is yet to be thrown, or a connection that is closed late. */
    private boolean succeeds(Caller caller, Operation.Kind kind) {
        boolean spreads = servers.endpoint != null && servers.endpoint.kind == Endpoint.Kind.SPREADS;
        long end = world.nowNanos() + (spreads ? SLOW_DIALS : PATIENCE).toNanos();
        while (true) {
            CompletableFuture<?> call = caller.callPatiently(kind, world.oneOf(Servers.KEYS));
            world.runUntil(call::isDone);
            boolean mayFail = spreads || !kind.isRead() || caller.client.learns.isByException();
            if (!call.isCompletedExceptionally() || !mayFail || world.nowNanos() >= end || world.broken() != null) {
                return !call.isCompletedExceptionally();
            }
        }
    }

    /** Behind an endpoint, a read may succeed on a former primary. A write shows where the calls go, and the subscriber must be there. */
    private void writeAgain() {
        within(PATIENCE, () -> servers.all.stream().filter(Server::isPrimary).count() == 1);
        for (Caller caller : callers) {
            Client client = caller.client;
            if (caller.confirmations > 0 && !servers.showHistory()) {
                continue;
            }
            if (!succeeds(caller, Operation.Kind.SET)) {
                world.breaks("Promise 6: " + caller + " cannot write, although all faults are over");
            } else if (world.broken() == null) {
                Write last = client.operations.get(client.operations.size() - 1).reply.written;
                if (!within(SLOW_DIALS, () -> promises.isWithTheCalls(client.follower.socket, last))) {
                    world.breaks("Promise 6: the subscriber of " + client + " stays on " + client.follower.socket
                            + ", while calls go to " + last.server);
                }
            }
        }
    }

    Operation begin(Caller caller, Operation.Kind kind, List<String> keys) {
        Operation operation = new Operation(++calls, caller, kind, keys, world.nowNanos());
        caller.client.operations.add(operation);
        promises.called(operation, calm ? PATIENCE : caller.timeout);
        if (faultsAt.get(calls)) {
            faults.strikeSoon();
        }
        return operation;
    }
}
