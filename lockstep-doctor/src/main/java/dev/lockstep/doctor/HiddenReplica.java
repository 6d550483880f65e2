package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.ReplicationInfo.AttachedReplica;
import dev.lockstep.topology.Shard;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A replica behind a standalone endpoint, such as a managed service, that its primary lists under an internal address
 * which this process cannot reach. Clients need not reach it, so that is not a fault. In a Sentinel group or a cluster it would be: clients
 * must reach the server once it is promoted.
 *
 * @param listed its entry in the primary's INFO; null while no primary lists it
 * @param lagBytes how much of the primary's stream it has not acknowledged; null without {@code listed}
 */
public record HiddenReplica(
        @Nullable AttachedReplica listed, @Nullable Long lagBytes) {

    /**
     * Classifies a node. Empty if it has ever replied, if the user gave its address, or if its primary reports it as out of sync or has not
     * listed it for long.
     */
    public static Optional<HiddenReplica> of(Deployment deployment, Shard shard, Node node) {
        if (deployment.mode() != Deployment.Mode.STANDALONE
                || deployment.seeds().contains(node.address())
                || !isNeverReached(node)) {
            return Optional.empty();
        }
        Node primary = shard.primary();
        ReplicationInfo primaryInfo = primary != null && primary.reachable() ? primary.info() : null;
        Optional<AttachedReplica> listed = Stream.ofNullable(primaryInfo)
                .flatMap(info -> info.replicas().stream())
                .filter(replica -> replica.address().equals(node.address()))
                .findFirst();
        if (primaryInfo == null || listed.isEmpty()) {
            // In a failover nobody lists it, and it may be the very server to which the address leads next.
            return Optional.of(new HiddenReplica(null, null));
        }
        long lagBytes =
                Math.max(0, primaryInfo.position().offset() - listed.get().offset());
        return shard.hasInStep(node) ? Optional.of(new HiddenReplica(listed.get(), lagBytes)) : Optional.empty();
    }

    /** False for a server that rejects a login or a command: it is reachable, and its error should be reported. */
    private static boolean isNeverReached(Node node) {

        return !node.reachable()
                && node.info() == null
                && node.runId() == null
                && node.cause().isOutOfReach();
    }

    /** Why it does not answer, for people. Unlike {@link Node#problem}, this advises no setting of a server. */
    public Message explanation() {
        return listed == null ? Message.of("doctor.hidden.unlisted") : Message.of("doctor.hidden.in-sync");
    }
}
