package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.Standing;
import java.util.EnumSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides what one poll of a data node asks. Pure.
 *
 * @param strict whether a node is unusable unless it reports a replication ID, or else its role and run ID
 * @param readsNodeTimeout whether a cluster node is asked for its {@code cluster-node-timeout}
 * @param reportsChanges whether a listener wants the number of unsaved changes
 */
record PollPlan(Deployment.Mode mode, boolean strict, boolean readsNodeTimeout, boolean reportsChanges) {

    /** The parts of a poll, in the order in which they are sent. */
    enum Query {
        NODE_TIMEOUT,
        PING,
        REPLICATION,
        SERVER,
        CLIENTS,
        PERSISTENCE,
        KEYSPACE,
        SLOT_MAP,
        /** Needs the other replies, so it takes a second round trip. */
        CAPABILITIES
    }

    /** What may have changed since the last poll. */
    enum Suspicion {
        NONE,
        /** A caller has reported that this node may have changed. */
        NODE,
        /** The node's shard may be failing over. */
        FAILOVER
    }

    /** @param status the node's last status, possibly from an earlier connection; null if there is none */
    Set<Query> queries(
            IdentityPoller.State identity,
            @Nullable Standing status,
            Suspicion suspicion,
            boolean clientCountDue,
            boolean slotMapDue) {
        boolean identified = identity == IdentityPoller.State.IDENTIFIED;
        boolean cluster = mode == Deployment.Mode.CLUSTER;
        ReplicationInfo info = status == null ? null : status.info();
        Set<Query> queries = EnumSet.noneOf(Query.class);
        if (!identified && cluster && readsNodeTimeout) {
            queries.add(Query.NODE_TIMEOUT);
        }
        // An endpoint that reports no role is a proxy, which may close the connection on an unknown command.
        if (identified && status != null && status.reportedRole() == null) {
            queries.add(Query.PING);
        } else {
            queries.add(Query.REPLICATION);
            if (clientCountDue) {
                queries.add(Query.CLIENTS);
            }
        }
        // Without a replication ID, only the run ID shows a failover behind a proxy that keeps its connections.
        if (!identified || (strict && info == null)) {
            queries.add(Query.SERVER);
        }
        if (reportsChanges && suspicion != Suspicion.NONE && info != null) {
            queries.add(Query.PERSISTENCE);
        }
        if (identified && status != null && status.reportedRole() == Role.PRIMARY) {
            queries.add(Query.KEYSPACE);
        }
        if (cluster && (slotMapDue || suspicion != Suspicion.NONE)) {
            queries.add(Query.SLOT_MAP);
        }
        // Calls are waiting for the reply that shows a promotion, so the second round trip is left to the next poll.
        boolean mayBePromoted = suspicion == Suspicion.FAILOVER
                && info != null
                && info.role() == Role.REPLICA
                && mode != Deployment.Mode.STANDALONE;
        if (!strict && !mayBePromoted) {
            queries.add(Query.CAPABILITIES);
        }
        return queries;
    }
}
