package dev.lockstep.client.simulation;

import dev.lockstep.client.Failover;
import dev.lockstep.client.LockstepListener;
import dev.lockstep.client.LostWrites;
import dev.lockstep.client.OnRollback;
import dev.lockstep.client.OnUncovered;
import dev.lockstep.client.Rollback;
import dev.lockstep.client.Session;
import dev.lockstep.client.SimulatedLockstep;
import dev.lockstep.client.internal.route.Readiness;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.client.internal.runtime.TopologySource;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SimulatedWatcher;
import dev.lockstep.topology.Topology;
import io.lettuce.core.protocol.RedisCommand;
import java.net.ConnectException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;

/** One process of the application: a real client, its network, and what its listener has heard. */
final class Client {

    private static final String TIMEOUTS = "?timeout=500ms&socketTimeout=30ms&connectTimeout=80ms";
    private static final Deployment DIRECT = Deployment.parse("redis://server:7000" + TIMEOUTS);
    private static final Deployment MODELLED =
            Deployment.parse("redis-sentinel://sentinel:26379" + TIMEOUTS + "#shard-0");
    private static final Map<List<NodeAddress>, Deployment> BY_SEEDS = new ConcurrentHashMap<>();

    // Shared, since their stack traces would take much of the simulation's time.
    private static final Throwable REFUSED = new CompletionException(new ConnectException("Connection refused"));
    private static final Throwable TIMED_OUT = new CompletionException(new TimeoutException());

    /** How the application learns of a rollback. */
    enum Learns {
        BY_LISTENER,
        /** By {@code OnRollback.FAIL} alone. */
        BY_EXCEPTION,
        /** The same, but callers choose it for their views in the course of time. Until then reads need no INFO. */
        BY_EXCEPTION_OF_VIEWS,
        /** Reads on the primary then need no INFO. */
        NEVER;

        boolean isByException() {
            return this == BY_EXCEPTION || this == BY_EXCEPTION_OF_VIEWS;
        }
    }

    final SimulatedLockstep lockstep;
    final Limits limits;
    final Learns learns;
    final Availability availability;

    /** Null if nobody judges this client. */
    final Promises promises;

    /** The session of the client's own views. */
    final Sight shared;

    final List<Operation> operations = new ArrayList<>();
    final List<Loss> losses = new ArrayList<>();

    /** For each server: when the client sent the latest request that has been answered from there. */
    final long[] roundTripFrom;

    /** Without a history: when the client sent the latest GET of each key that a server has answered. */
    final Map<String, Long> fetchedAt = new HashMap<>();

    /** When a primary last executed the client's deletion of each key. */
    final Map<String, Long> repairedAt = new HashMap<>();

    /** For each history: when a call first succeeded on a primary that continues it. */
    final Map<String, Long> replacedAt = new HashMap<>();

    /** The process that the client reported last as the primary, and when. Only behind an endpoint. */
    String reportedRunId;

    long caughtUpAt = Long.MIN_VALUE;

    /** Null if it subscribes to nothing. */
    Follower follower;

    /** How many tasks wait for the client's event loops. */
    int pendingTasks;

    record Loss(long at, LostWrites report) {}

    private final World world;
    private final Servers servers;
    private final Deployment deployment;
    private final int number;
    private final Map<Session, Sight> sessions = new IdentityHashMap<>();
    private final Map<Object, Operation> byArguments = new IdentityHashMap<>();
    private final long[] cutOffUntil;

    /** For each shard, the primary that the client reported last. */
    private final String[] reported;

    private long usedFormerPrimaryAt = Long.MIN_VALUE;
    private long connections;

    /** A client whose settings the dice choose. */
    static Client any(Servers servers, Promises promises, int number) {
        World world = servers.world;
        Limits limits = new Limits(
                world.oneIn(4, "short-queue") ? 4 : 1000,
                1 << 20,
                world.oneIn(8, "small-journal") ? 500 : 1 << 20,
                Duration.ofMillis(50),
                OnUncovered.WAIT,
                false,
                null,
                Limits.UNLIMITED,
                false);
        Learns learns = world.oneIn(2, "listener")
                ? Learns.BY_LISTENER
                : world.oneIn(2, "fail")
                        ? world.oneOf(List.of(Learns.BY_EXCEPTION, Learns.BY_EXCEPTION_OF_VIEWS))
                        : Learns.NEVER;
        Deployment watched = servers.endpoint == null
                ? null
                : BY_SEEDS.computeIfAbsent(
                        servers.endpoint.seeds(),
                        seeds -> DIRECT.toBuilder().seeds(seeds).build());
        Client client = new Client(servers, promises, number, limits, learns, watched);
        world.say(() -> client + " learns of rollbacks " + learns);
        return client;
    }

    /** @param watched what the real topology watches; null for the model {@link Watcher}, which stands for sentinels or a cluster */
    Client(Servers servers, Promises promises, int number, Limits limits, Learns learns, Deployment watched) {
        this.world = servers.world;
        this.servers = servers;
        this.promises = promises;
        this.number = number;
        this.limits = limits;
        this.learns = learns;
        this.availability = new Availability(servers, this);
        this.deployment = watched == null ? MODELLED : watched;
        this.shared = new Sight(null, learns);
        this.cutOffUntil = new long[servers.all.size()];
        this.roundTripFrom = new long[servers.all.size()];
        this.reported = Arrays.stream(servers.primaries).map(Server::term).toArray(String[]::new);
        this.reportedRunId = servers.primaries[0].runId;
        this.connections = 1_000_000L * number;
        TopologySource topology = watched == null
                ? new Watcher(world, servers, this)
                : new SimulatedWatcher(watched, world, this::connect, this::callsWait, this::follow);
        lockstep = new SimulatedLockstep(
                events -> new Environment(
                        deployment,
                        SimulatedWatcher.resources(),
                        world,
                        this::connect,
                        this::connect,
                        topology,
                        events),
                limits,
                learns == Learns.BY_LISTENER ? new FullListener() : new Listener(),
                learns == Learns.BY_EXCEPTION ? OnRollback.FAIL : OnRollback.REPORT);
        if (topology instanceof Watcher model) {
            world.schedule(0, model::poll); // after any fault with which it starts
        }
    }

    private boolean callsWait() {
        return lockstep.routes().shards().isEmpty() || lockstep.callsWait();
    }

    boolean isConnected() {
        return Readiness.waitReason(lockstep.routes()) == null;
    }

    private void follow(Topology topology) {
        Shard shard = topology.shards().get(0);
        world.say(() -> this + " learns of the primary " + brief(shard.primary()) + " and the others "
                + shard.replicas().stream().map(Client::brief).toList());
        lockstep.follow(topology);
        if (follower != null) {
            follower.follow();
        }
    }

    private static String brief(Node node) {
        return node == null
                ? "none"
                : node.address()
                        + (node.runId() == null ? "" : " (process " + Long.parseLong(node.runId()) + ")")
                        + (node.reachable() ? "" : " (silent)");
    }

    void subscribe() {
        follower = new Follower(world, this, lockstep.routes().shards().get(0));
        lockstep.routes().onNewPrimary = follower::follow;
    }

    CompletionStage<Connection> connect(NodeAddress address) {
        Endpoint endpoint = servers.endpoint;
        Server server = endpoint == null ? servers.at(address) : endpoint.behind(address, this);
        boolean front = endpoint != null && address.equals(Endpoint.ADDRESS);
        boolean proxied = front && endpoint.kind == Endpoint.Kind.PROXY;
        CompletableFuture<Connection> connected = new CompletableFuture<>();
        if (server != null) {
            server.dials++;
        }
        boolean answers = server != null && reaches(server);
        world.schedule(
                answers ? world.upTo(World.MILLIS) : deployment.connectTimeout().toNanos(), () -> {
                    if (server == null || !reaches(server)) {
                        connected.completeExceptionally(TIMED_OUT);
                    } else if (!(server.alive || proxied) || (front && world.nowNanos() < endpoint.refusesUntil)) {
                        connected.completeExceptionally(REFUSED);
                    } else {
                        connected.complete(new Socket(world, server, this, ++connections));
                    }
                });
        return connected;
    }

    void answered(Socket socket, Socket.Request request) {
        if (promises != null) {
            availability.replied(socket, request);
        }
        int from = request.ranOn.number;
        roundTripFrom[from] = Math.max(roundTripFrom[from], request.sentAt);
    }

    /** A key whose repair the client has announced and not carried out; null if there is none. */
    String unrepairedKey() {
        return losses.stream()
                .flatMap(loss -> loss.report.writes().stream()
                        .filter(lost -> lost.repaired() && repairedAt.getOrDefault(lost.keyText(), -1L) < loss.at))
                .map(LostWrites.Write::keyText)
                .findFirst()
                .orElse(null);
    }

    /** A server that shows no history has answered a command with keys. */
    void servedBy(Server server, Socket.Request request) {
        if (server.everPrimary && server != servers.primaries[0]) {
            usedFormerPrimaryAt = world.nowNanos();
        }
        if (request.words.get(0).equals("GET")) {
            fetchedAt.merge(request.words.get(1), request.sentAt, Math::max);
        }
    }

    boolean reaches(Server server) {
        return world.nowNanos() >= cutOffUntil[server.number];
    }

    void cutOff(Server server, long until) {
        cutOffUntil[server.number] = Math.max(cutOffUntil[server.number], until);
        server.sockets.stream().filter(socket -> socket.isOf(this)).forEach(socket -> socket.stall(until, until));
    }

    Sight newSession() {
        Sight sight = new Sight(lockstep.newSession(), learns);
        sessions.put(sight.session, sight);
        return sight;
    }

    void register(Operation operation, Object arguments) {
        byArguments.put(arguments, operation);
    }

    /** The operation that a command on the wire belongs to; null for the client's own commands, and for parts of an MGET. */
    Operation operationOf(RedisCommand<?, ?, ?> command) {
        Operation operation = byArguments.get(command.getArgs());
        if (operation != null) {
            operation.onWire = true;
        }
        return operation;
    }

    /** Whether a shard has had a failover or a restart that the client has not reported yet. */
    boolean isBehind() {
        return Arrays.stream(servers.primaries)
                .anyMatch(primary -> !primary.term().equals(reported[primary.shard]));
    }

    /** Whether the client has followed a replaced primary at any time since then, while such a server could still act as one. */
    boolean mayHaveUsedOldPrimary(long since) {
        if (!servers.showHistory()) {
            return usedFormerPrimaryAt >= since;
        }
        return servers.everSplit && (isBehind() || caughtUpAt >= since);
    }

    /** When the client last announced a repair of the key, up to this time; -1 if it has not. */
    long repairAnnouncedAt(String key, long until) {
        long at = -1;
        for (Loss loss : losses) {
            if (loss.at <= until
                    && loss.report.writes().stream()
                            .anyMatch(lost -> lost.repaired() && lost.keyText().equals(key))) {
                at = loss.at;
            }
        }
        return at;
    }

    /** The client looks at which methods a listener has, so one that does not hear of rollbacks needs its own class. */
    private class Listener implements LockstepListener {
        @Override
        public void onFailover(Failover failover) {
            world.say(() -> Client.this + " reports a failover to " + failover.to());
            caughtUpAt = world.nowNanos();
            if (servers.endpoint == null) {
                Server primary = servers.at(failover.to());
                reported[primary.shard] = primary.term();
                return;
            }
            // The address does not say which server that is.
            // One that was promoted again has a number after its run ID.
            reportedRunId = lockstep.routes().shards().get(0).primary.serverId().replaceFirst("#.*", "");
            reported[0] = servers.all.stream()
                    .filter(server -> server.runId.equals(reportedRunId))
                    .map(Server::term)
                    .findAny()
                    .orElse("");
        }

        @Override
        public void onWritesLost(LostWrites lost) {
            world.say(() -> Client.this + " reports " + lost);
            losses.add(new Loss(world.nowNanos(), lost));
            if (promises != null) {
                promises.reported(Client.this, 14);
            }
        }
    }

    private final class FullListener extends Listener {
        @Override
        public void onRollback(Rollback rollback) {
            Sight sight = rollback.session() == null ? shared : sessions.get(rollback.session());
            if (sight.rolledBackAt != world.nowNanos()) {
                // In no particular order among the sessions, so the story names none.
                world.say(() -> Client.this + " reports a rollback to one of its sessions");
            }
            sight.rolledBackAt = world.nowNanos();
            promises.reported(Client.this, 4);
        }
    }

    @Override
    public String toString() {
        return "client " + number;
    }
}
