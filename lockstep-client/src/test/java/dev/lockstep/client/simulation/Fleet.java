package dev.lockstep.client.simulation;

import dev.lockstep.client.Consistency;
import dev.lockstep.client.Durability;
import dev.lockstep.client.OnUncovered;
import dev.lockstep.client.TrackedReads;
import dev.lockstep.client.View;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.topology.Deployment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/** 500 real clients with their real topologies and the default timeouts, and one primary with two replicas that fails. */
final class Fleet {

    static final int CLIENTS = 500;

    private static final long SECOND = 1000 * World.MILLIS;
    private static final Limits LIMITS = new Limits(
            1000, 1 << 20, 1 << 20, Duration.ofMillis(50), OnUncovered.WAIT, false, null, Limits.UNLIMITED, false);

    enum Outage {
        PRIMARY_DIES("The primary dies, and the replicas can be reached", false),
        PRIMARY_FREEZES("The primary freezes, and the replicas can be reached", false),
        ENDPOINT_REFUSES("The endpoint refuses connections", true),
        ENDPOINT_LEADS_TO_REPLICA("The endpoint leads to a demoted primary", true),
        REPLICAS_ARE_CUT_OFF("The replicas get no more writes", false);

        final String text;
        final boolean hidden;

        Outage(String text, boolean hidden) {
            this.text = text;
            this.hidden = hidden;
        }
    }

    /** The counts of one second, each at the server that has had the most. */
    record Load(int infos, int dials) {}

    private final World world = new World(1, null, List.of("no-by-hand"));
    private final Servers servers = new Servers(world, 1, 2);
    private final List<Client> clients = new ArrayList<>();
    private final List<CompletableFuture<?>> waiting = new ArrayList<>();

    /**
     * Runs until the outage has begun.
     *
     * @param busy whether each client also has a near cache, a journal that is not empty, and a durable write that waits
     */
    Fleet(Outage outage, boolean busy) {
        if (outage.hidden) {
            servers.endpoint = new Endpoint(servers, Endpoint.Kind.MOVES, Endpoint.Shows.HISTORY, true, false);
        }
        Server primary = servers.primaries[0];
        Deployment deployment = Deployment.parse("redis://" + (outage.hidden ? Endpoint.ADDRESS : primary.address));
        for (int i = 0; i < CLIENTS; i++) {
            world.schedule(
                    world.upTo(SECOND),
                    () -> clients.add(
                            new Client(servers, null, clients.size() + 1, LIMITS, Client.Learns.NEVER, deployment)));
        }
        pass(25 * SECOND / 2); // each client has counted the connections again, now that all are there
        if (busy) {
            clients.forEach(this::keepValue);
            pass(SECOND / 2);
            cutOffReplicas();
            clients.forEach(client -> client.lockstep.primary().async().set(Servers.KEYS.get(1), "in the journal"));
            writeDurably();
            pass(20 * World.MILLIS);
        }
        switch (outage) {
            case PRIMARY_DIES, ENDPOINT_REFUSES -> primary.kill();
            case PRIMARY_FREEZES -> primary.frozen = true;
            case REPLICAS_ARE_CUT_OFF -> cutOffReplicas();
            case ENDPOINT_LEADS_TO_REPLICA -> {
                servers.promote(servers.all.get(1));
                servers.announcedAt[0] = Long.MAX_VALUE;
                servers.reconfigure(primary);
            }
        }
        clients.forEach(client -> waitFor(client.lockstep.primary().async().set(Servers.KEYS.get(2), "waits")));
    }

    private void cutOffReplicas() {
        servers.all.forEach(server -> server.side = server == servers.primaries[0] ? 0 : 1);
    }

    /** Each client begins one more durable write. */
    void writeDurably() {
        for (Client client : clients) {
            View<String, String> durable = client.lockstep.primary().writing(Durability.replicas(1));
            waitFor(durable.async().set(Servers.KEYS.get(1), "durable"));
        }
    }

    private void keepValue(Client client) {
        View<String, String> view = client.lockstep.primary().reading(Consistency.session());
        TrackedReads.over(view, new ConcurrentHashMap<>(), Duration.ofMillis(500), Duration.ofMinutes(1))
                .read(Servers.KEYS.get(0));
    }

    private void waitFor(CompletionStage<?> call) {
        waiting.add(call.toCompletableFuture());
    }

    private void pass(long nanos) {
        world.await(new CompletableFuture<>(), nanos);
    }

    Load nextSecond() {
        for (Server server : servers.all) {
            server.infos = 0;
            server.dials = 0;
        }
        pass(SECOND);
        return new Load(
                servers.all.stream().mapToInt(server -> server.infos).max().orElseThrow(),
                servers.all.stream().mapToInt(server -> server.dials).max().orElseThrow());
    }

    long waitingCalls() {
        return waiting.stream().filter(call -> !call.isDone()).count();
    }
}
