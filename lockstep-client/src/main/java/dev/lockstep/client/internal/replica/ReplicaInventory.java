package dev.lockstep.client.internal.replica;

import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.replica.ReplicaRouter.ReplicaStatus;
import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.ReplicationInfo.AttachedReplica;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Builds the list of a shard's replicas and their offsets for durability checks. It merges the topology's nodes with the replicas in the
 * primary's INFO, so that each counts exactly once. Thread-safe.
 */
final class ReplicaInventory {

    /* The primary's INFO has a line for each attached replica, with its acknowledged offset. A replica is "hidden" if the client cannot
     * reach its address, or reaches a server with unrelated data there. Its status then comes from that line.
     *
     * A reader endpoint (a managed service's address for any of its replicas) is not counted in addition to hidden replicas, since it leads
     * to one of them.
     *
     * A replica that is down has no line, and without sentinels or a cluster nothing else lists it. Writes must still wait for it, so it is
     * counted as missing for a retention time: a minute if replicas have been hidden, and otherwise as long as the topology retains an
     * unlisted node. The topology's nodes cannot replace this count, since an address may have moved to another server. */

    private static final long HIDDEN_RETENTION_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final long DEFAULT_RETENTION_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final long MAX_LIVE_LAG_SECONDS = 3;

    private final ShardContext shard;
    private final Runnable requestAcks;

    private @Nullable ReplicationInfo primaryInfo;
    /** The longest list of replicas that the primary has reported within the retention time. */
    private List<AttachedReplica> expectedReplicas = List.of();

    private long missingSinceNanos;
    private boolean someMissing;
    private boolean everHidden;
    private volatile boolean anyHidden;
    private volatile boolean everHadReplicas;

    /** @param requestAcks makes the replicas acknowledge now */
    ReplicaInventory(ShardContext shard, Runnable requestAcks) {
        this.shard = shard;
        this.requestAcks = requestAcks;
    }

    /** Stores the primary's INFO. Returns whether the status of a hidden replica may have changed. */
    synchronized boolean onPrimaryInfo(ReplicationInfo info) {
        ReplicationInfo before = primaryInfo;
        boolean sameReplicationId = before != null
                && before.position().replicationId().equals(info.position().replicationId());
        if (before != null
                && sameReplicationId
                && info.position().offset() < before.position().offset()) {
            return false;
        }
        primaryInfo = info;
        everHadReplicas |= !info.replicas().isEmpty();
        if (info.replicas().size() >= expectedReplicas.size()) {
            expectedReplicas = info.replicas();
            someMissing = false;
        } else if (!someMissing) {
            someMissing = true;
            missingSinceNanos = shard.scheduler.nowNanos();
        }
        return anyHidden
                && (before == null || !sameReplicationId || !before.replicas().equals(info.replicas()));
    }

    /** Records the topology's current replicas. */
    synchronized void update(List<Node> nodes) {
        everHadReplicas |= !nodes.isEmpty();
        // A listed replica that was probed without a result is hidden.
        everHidden |= shard.isStandalone()
                && nodes.stream().anyMatch(node -> node.wasProbed() && node.info() == null && isListed(node));
    }

    private boolean isListed(Node node) {
        return expectedReplicas.stream()
                .anyMatch(line -> shard.resolveAddress(line.address()).equals(node.address()));
    }

    boolean hasHiddenReplicas() {
        return anyHidden;
    }

    /** Whether the shard has had a replica since this client started. */
    boolean everHadReplicas() {
        return everHadReplicas;
    }

    /**
     * Returns the status of every replica.
     *
     * @param lineage the primary's replication ID and its ancestors; null while no replica's offset can be trusted
     * @param directStatus gives the status of a node that the client polls itself
     */
    List<ReplicaStatus> statuses(
            List<Node> nodes, @Nullable Lineage lineage, Function<Node, ReplicaStatus> directStatus) {
        ReplicationInfo info;
        synchronized (this) {
            info = primaryInfo;
        }
        List<ReplicaStatus> statuses = new ArrayList<>();
        Set<NodeAddress> listed = new HashSet<>();
        Set<NodeAddress> hidden = new HashSet<>();
        boolean offsetsValid = info != null
                && lineage != null
                && lineage.replicationId().equals(info.position().replicationId());
        for (AttachedReplica line : info == null ? List.<AttachedReplica>of() : info.replicas()) {
            NodeAddress address = shard.resolveAddress(line.address());
            Node node = nodes.stream()
                    .filter(each -> each.address().equals(address))
                    .findFirst()
                    .orElse(null);
            listed.add(address);
            if (node == null ? shard.isStandalone() : isHidden(node, lineage)) {
                hidden.add(address);
                statuses.add(hiddenStatus(address, line, node, offsetsValid));
            }
        }
        for (Node node : nodes) {
            boolean isReaderEndpoint =
                    shard.isStandalone() && !hidden.isEmpty() && !listed.contains(node.address()) && node.reachable();
            if (!hidden.contains(node.address()) && !isReaderEndpoint) {
                statuses.add(directStatus.apply(node));
            }
        }
        anyHidden = addMissing(statuses) || !hidden.isEmpty();
        return statuses;
    }

    /** Whether the node is unreachable, reports no position, or has a replication ID that is unrelated to the primary's. */
    private static boolean isHidden(Node node, @Nullable Lineage lineage) {
        Position position = node.position();
        return !node.reachable()
                || position == null
                || (lineage != null && lineage.fate(position) == HistoryGraph.Fate.UNKNOWN);
    }

    private ReplicaStatus hiddenStatus(
            NodeAddress address, AttachedReplica line, @Nullable Node node, boolean offsetsValid) {
        boolean alive = line.online() && line.lagSeconds() <= MAX_LIVE_LAG_SECONDS;
        String problem = node == null || alive || node.info() == null ? null : node.problem();
        return new ReplicaStatus(
                address,
                /* promotable= */ shard.isStandalone() || (node != null && node.promotable()),
                /* appliedOffset= */ offsetsValid && line.online() ? line.offset() : -1,
                problem != null
                        ? problem
                        : "its last acknowledgement reached the primary " + line.lagSeconds() + " s ago",
                /* refresh= */ alive && node != null && node.wasProbed() ? requestAcks : () -> {},
                /* hidden= */ true);
    }

    /** Adds an entry with an unknown offset (-1) for each recently detached replica. Returns whether there is any. */
    private synchronized boolean addMissing(List<ReplicaStatus> statuses) {
        long retentionNanos = everHidden ? HIDDEN_RETENTION_NANOS : DEFAULT_RETENTION_NANOS;
        if (someMissing && primaryInfo != null && shard.scheduler.nowNanos() - missingSinceNanos > retentionNanos) {
            expectedReplicas = primaryInfo.replicas();
            someMissing = false;
        }
        long counted = statuses.stream().filter(ReplicaStatus::promotable).count();
        boolean missing = shard.isStandalone() && counted < expectedReplicas.size();
        // Fill the list up to the expected number of promotable replicas, preferring expected addresses that it lacks.
        for (int i = expectedReplicas.size() - 1; missing && counted++ < expectedReplicas.size(); i--) {
            NodeAddress address = expectedReplicas.stream()
                    .map(line -> shard.resolveAddress(line.address()))
                    .filter(each -> statuses.stream()
                            .noneMatch(status ->
                                    status.promotable() && status.address().equals(each)))
                    .findFirst()
                    .orElse(shard.resolveAddress(expectedReplicas.get(i).address()));
            statuses.removeIf(status -> !status.promotable() && status.address().equals(address));
            statuses.add(new ReplicaStatus(
                    address,
                    true,
                    -1,
                    "it disconnected from its primary within the last minute, or was promoted",
                    () -> {},
                    true));
        }
        return missing;
    }
}
