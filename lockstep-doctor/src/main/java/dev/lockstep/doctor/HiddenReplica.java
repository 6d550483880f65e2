package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.ReplicationInfo.AttachedReplica;
import dev.lockstep.topology.Shard;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A server behind a single address, which the other servers name by an inner address. Clients need not reach it, so its silence is no
 * fault. In a Sentinel group or a cluster it would be one: clients must reach the server once it is the primary.
 *
 * @param listed what its primary says of it; null while no primary says that it is in step
 * @param lagBytes how much of the primary's stream it has not acknowledged; null without {@code listed}
 */
public record HiddenReplica(
        @Nullable AttachedReplica listed, @Nullable Long lagBytes) {

    /** Empty if the node has ever answered, if the user gave its address, or if its primary says that it is not in step or has long missed it. */
    public static Optional<HiddenReplica> of(Deployment deployment, Shard shard, Node node) {
        if (deployment.mode() != Deployment.Mode.STANDALONE
                || deployment.seeds().contains(node.address())
                || !isNeverReached(node)) {
            return Optional.empty();
        }
        Node primary = shard.primary();
        ReplicationInfo leads = primary != null && primary.reachable() ? primary.info() : null;
        Optional<AttachedReplica> listed = Stream.ofNullable(leads)
                .flatMap(info -> info.replicas().stream())
                .filter(replica -> replica.address().equals(node.address()))
                .findFirst();
        if (leads == null || listed.isEmpty()) {
            // In a failover nobody lists it, and it may be the very server to which the address leads next.
            return Optional.of(new HiddenReplica(null, null));
        }
        long lag = Math.max(0, leads.position().offset() - listed.get().offset());
        return shard.hasInStep(node) ? Optional.of(new HiddenReplica(listed.get(), lag)) : Optional.empty();
    }

    /** A server that refuses a login or a command is there, and its refusal is worth a finding. */
    private static boolean isNeverReached(Node node) {

        return !node.reachable()
                && node.info() == null
                && node.runId() == null
                && node.cause().isOutOfReach();
    }

    /** Why it does not answer, for people. Unlike {@link Node#problem}, this advises no setting of a server. */
    public String explanation() {
        return listed == null
                ? "its address cannot be reached from here, and no primary says how it is"
                : "its address cannot be reached from here; its primary says that it is in step";
    }
}
