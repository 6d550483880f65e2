package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.internal.NodeLine;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Identifies a deployment in a form that can be stored. It is recognised as long as one of its servers remains. Immutable.
 *
 * @param name of the primary, for sentinels; else empty
 * @param servers the ids of the nodes of a Redis Cluster, else addresses
 */
public record DeploymentIdentity(Deployment.Mode mode, String name, Set<String> servers) {

    public DeploymentIdentity {
        servers = Set.copyOf(servers);
    }

    /** @param clusterNodes what a node of a Redis Cluster answers to {@code CLUSTER NODES}; else empty */
    public static DeploymentIdentity of(ServerAccess access, String clusterNodes) {
        Deployment deployment = access.deployment();
        Stream<String> servers = access.isSharded()
                ? NodeLine.parseAll(clusterNodes).stream().map(NodeLine::id)
                : access.nodes().map(Node::address).map(String::valueOf);
        String name = deployment.mode() == Deployment.Mode.SENTINEL ? deployment.primaryName() : null;
        return new DeploymentIdentity(
                deployment.mode(), Objects.requireNonNullElse(name, ""), servers.collect(Collectors.toSet()));
    }

    /** The seed addresses and the primary's name that the user has configured. They stay the same when all servers are replaced. */
    public static String configuredAddress(Deployment deployment) {
        return deployment.seeds() + " " + deployment.primaryName();
    }

    /** Whether the other is the same deployment, even if servers have changed or it is addressed in another mode. */
    public boolean isSame(DeploymentIdentity other) {
        return (name.isEmpty() || other.name.isEmpty() || name.equals(other.name))
                && !Collections.disjoint(servers, other.servers);
    }

    /** As {@link #isSame}, for what {@link #toString()} wrote. False for any other text. */
    public boolean isSameAsStored(String stored) {
        try {
            return isSame(parse(stored));
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    /**
     * Reads what {@link #toString()} wrote.
     *
     * @throws IllegalArgumentException if it is something else
     */
    public static DeploymentIdentity parse(String text) {
        String[] parts = text.split(" ", -1);
        if (parts.length != 3) {
            throw new IllegalArgumentException("Invalid deployment identity '" + text + "'");
        }
        return new DeploymentIdentity(
                Deployment.Mode.valueOf(parts[0]),
                URLDecoder.decode(parts[1], StandardCharsets.UTF_8),
                Set.of(parts[2].split(",", -1)));
    }

    @Override
    public String toString() {
        return mode + " " + URLEncoder.encode(name, StandardCharsets.UTF_8) + " "
                + String.join(",", new TreeSet<>(servers));
    }
}
