package dev.lockstep.client.simulation;

import dev.lockstep.client.Failover;
import dev.lockstep.client.LockstepListener;
import dev.lockstep.client.LostWrites;
import dev.lockstep.client.OnUncovered;
import dev.lockstep.client.Rollback;
import dev.lockstep.client.Session;
import dev.lockstep.client.SimulatedLockstep;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.protocol.RedisCommand;
import io.lettuce.core.resource.ClientResources;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;

/** One process of the application: a real client, its network, and what its listener has heard. */
final class Client implements LockstepListener {

    private static final Deployment DEPLOYMENT =
            Deployment.parse("redis://server:7000?timeout=500ms&socketTimeout=30ms&connectTimeout=80ms");

    /** Lettuce's typed API needs these, and starts none of their threads here. */
    private static final ClientResources RESOURCES = ClientResources.create();

    final SimulatedLockstep lockstep;
    final Limits limits;
    final Promises promises;

    /** The session of the client's own views. */
    final Sight shared = new Sight(null);

    final List<Operation> operations = new ArrayList<>();
    final List<Loss> losses = new ArrayList<>();

    /** How many tasks wait for the client's event loops. */
    int pendingTasks;

    record Loss(long at, LostWrites report) {}

    private final World world;
    private final Servers servers;
    private final int number;
    private final Map<Session, Sight> sessions = new IdentityHashMap<>();
    private final Map<Object, Operation> byArguments = new IdentityHashMap<>();
    private final long[] cutOffUntil;

    /** For each shard, the primary that the client reported last. */
    private final String[] reported;

    private long caughtUpAt = Long.MIN_VALUE;
    private long connections;

    Client(World world, Servers servers, Promises promises, int number) {
        this.world = world;
        this.servers = servers;
        this.promises = promises;
        this.number = number;
        this.cutOffUntil = new long[servers.all.size()];
        this.reported = Arrays.stream(servers.primaries).map(Server::term).toArray(String[]::new);
        this.connections = 100L * number;
        this.limits = new Limits(
                world.oneIn(4) ? 4 : 1000,
                1 << 20,
                world.oneIn(8) ? 500 : 1 << 20,
                Duration.ofMillis(50),
                OnUncovered.WAIT);
        Watcher watcher = new Watcher(world, servers, this);
        lockstep = new SimulatedLockstep(
                events -> new Environment(DEPLOYMENT, RESOURCES, world, this::connect, watcher, events), limits, this);
        watcher.poll();
    }

    private CompletionStage<Connection> connect(NodeAddress address) {
        Server server = servers.at(address);
        CompletableFuture<Connection> connected = new CompletableFuture<>();
        long takes = reaches(server)
                ? world.upTo(World.MILLIS)
                : DEPLOYMENT.connectTimeout().toNanos();
        world.later(takes, () -> {
            if (server.alive && reaches(server)) {
                connected.complete(new Socket(world, server, this, connections += 1000));
            } else {
                connected.completeExceptionally(new Refused());
            }
        });
        return connected;
    }

    /** Has no stack trace, which would take much of the simulation's time. */
    private static final class Refused extends CompletionException {
        @Override
        public synchronized Throwable fillInStackTrace() {
            return this;
        }
    }

    boolean reaches(Server server) {
        return world.now() >= cutOffUntil[server.number];
    }

    void cutOff(Server server, long until) {
        cutOffUntil[server.number] = Math.max(cutOffUntil[server.number], until);
        server.sockets.stream().filter(socket -> socket.isOf(this)).forEach(socket -> socket.stall(until, until));
    }

    Sight newSession() {
        Sight sight = new Sight(lockstep.newSession());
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

    @Override
    public void onFailover(Failover failover) {
        world.say(() -> this + " reports a failover to " + failover.to());
        Server primary = servers.at(failover.to());
        reported[primary.shard] = primary.term();
        caughtUpAt = world.now();
    }

    @Override
    public void onRollback(Rollback rollback) {
        Sight sight = rollback.session() == null ? shared : sessions.get(rollback.session());
        if (sight.rolledBackAt != world.now()) {
            // In no particular order among the sessions, so the story names none.
            world.say(() -> this + " reports a rollback to one of its sessions");
        }
        sight.rolledBackAt = world.now();
    }

    @Override
    public void onWritesLost(LostWrites lost) {
        world.say(() -> this + " reports " + lost);
        losses.add(new Loss(world.now(), lost));
    }

    @Override
    public String toString() {
        return "client " + number;
    }
}
