package dev.lockstep.spring.internal.session;

import dev.lockstep.topology.Position;
import java.util.Map;
import java.util.Set;

/**
 * The part of a read-your-writes token for one Redis deployment: the replication positions that a user has seen there.
 *
 * @param deploymentId a hash of the deployment's mode and addresses, in 16 hexadecimal digits
 * @param positions by shard label; empty if they are unknown, so that only a primary may answer reads
 */
public record TokenPart(String deploymentId, Map<String, Position> positions) {

    /** For a plain token from {@code Session.token()}, which identifies no deployment. */
    static final String NO_DEPLOYMENT_ID = "";

    /** Stands for all deployments, if the token has no room to list them. */
    static final String ALL_DEPLOYMENTS = "0".repeat(16);

    /** Stands for a token that cannot be parsed. It sends all reads to the primaries, and is not passed on. */
    static final TokenPart UNREADABLE = primaryOnly("unreadable");

    /** How the labels of a cluster's shards begin. */
    static final String CLUSTER_LABEL_PREFIX = "slots-";

    static TokenPart primaryOnly(String deploymentId) {
        return new TokenPart(deploymentId, Map.of());
    }

    /** Ignores the shard labels, since services may have different names for a shard. */
    boolean isEquivalentTo(TokenPart other) {
        return deploymentId.equals(other.deploymentId)
                && Set.copyOf(positions.values()).equals(Set.copyOf(other.positions.values()));
    }

    boolean isFromCluster() {
        return positions.keySet().stream().anyMatch(label -> label.startsWith(CLUSTER_LABEL_PREFIX));
    }

    boolean isPrimaryOnly() {
        return positions.isEmpty();
    }
}
