package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.NodeLane.State;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The simulated service endpoints in front of a drill's servers. Like those of a managed service, they follow role changes with a short
 * delay. One thread calls {@link #tick}.
 */
final class SimulatedEndpoints implements AutoCloseable {
    /** Long enough that clients dial the old node again after its successor has taken over. */
    private static final Duration LAG = Duration.ofMillis(500);

    private final class Address {
        final String name;
        final LocalEndpoint endpoint;
        final Supplier<List<String>> desiredNodes;
        long lastCorrectNanos;

        Address(String name, List<LocalServer> initialNodes, Supplier<List<String>> desiredNodes) {
            this.name = name;
            this.endpoint = LocalEndpoint.like(model.kind()).start(initialNodes);
            this.desiredNodes = desiredNodes;
        }
    }

    private final EndpointModel model;
    private final LocalDeployment deployment;
    private final ObservedShard shard;
    private final Consumer<String> progress;
    private final List<Address> addresses = new ArrayList<>();

    SimulatedEndpoints(
            EndpointModel model, LocalDeployment deployment, ObservedShard shard, Consumer<String> progress) {
        this.model = model;
        this.deployment = deployment;
        this.shard = shard;
        this.progress = progress;
    }

    void open() {
        if (model.loadBalanced()) {
            // A Kubernetes pod is ready as long as it responds, whatever its role.
            addresses.add(new Address(
                    "endpoint",
                    deployment.dataNodes(),
                    () -> nodes(State.PRIMARY, State.OUSTED, State.REPLICA, State.CATCHING_UP)));
        } else {
            addresses.add(new Address("endpoint", List.of(deployment.primary()), () -> nodes(State.PRIMARY)));
        }
        if (model.hasReader()) {
            addresses.add(new Address("reader endpoint", deployment.replicas(), this::readerNodes));
        }
    }

    private List<String> nodes(State... states) {
        return Stream.of(states).flatMap(state -> shard.nodes(state).stream()).toList();
    }

    private List<String> readerNodes() {
        List<String> replicas = nodes(State.REPLICA, State.CATCHING_UP);
        return replicas.isEmpty() ? nodes(State.PRIMARY) : replicas;
    }

    /** Moves each address that has led to the wrong nodes for long enough. */
    void tick(long nowNanos) {
        for (Address address : addresses) {
            List<String> names = address.desiredNodes.get();
            List<LocalServer> desiredNodes = deployment.dataNodes().stream()
                    .filter(node -> names.contains(node.name()))
                    .toList();
            if (desiredNodes.isEmpty() || desiredNodes.equals(address.endpoint.servers())) {
                address.lastCorrectNanos = nowNanos;
            } else if (nowNanos - address.lastCorrectNanos >= LAG.toNanos()) {
                address.endpoint.moveTo(desiredNodes);
                address.lastCorrectNanos = nowNanos;
                progress.accept(address.name + " now points to "
                        + desiredNodes.stream().map(LocalServer::name).collect(Collectors.joining(", ")));
            }
        }
    }

    /** The URIs that the drill gives a client: first the address for writes, then the address for reads if there is one. */
    List<String> uris() {
        return addresses.stream().map(address -> address.endpoint.uri()).toList();
    }

    String description() {
        return "clients connect only through a simulated \"" + model.id()
                + "\" endpoint, which follows role changes with a delay of " + Formats.duration(LAG);
    }

    @Override
    public void close() {
        addresses.forEach(address -> address.endpoint.close());
    }
}
