package dev.lockstep.client.internal.history;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The replication state of one shard as the client knows it. Thread-safe. It holds:
 *
 * <ul>
 *   <li>the lineage;
 *   <li>the replica floor: the position that any replica needs to serve consistent reads, as a mark that the primary's next INFO resolves;
 *   <li>each session's read floor, which is checked for rollbacks after a failover.
 * </ul>
 */
public final class ShardHistory {

    /** Remembers the replication IDs in session tokens that this client does not know. */
    public final UnknownHistories unknownHistories = new UnknownHistories();

    public final MigratedKeys migratedKeys = new MigratedKeys();

    public final ReplicaFloor replicaFloor = new ReplicaFloor(this::fate);

    private final String name;
    /** The known parent of each replication ID, and the offset at which the two diverged. */
    private final HistoryGraph graph;
    /** The primary's recent positions with their times, for reads with bounded staleness. */
    private final PositionSamples samples = new PositionSamples();

    /** The replication IDs of earlier lineages. After a restart, the graph does not lead to them. */
    private final Set<String> formerReplicationIds = ConcurrentHashMap.newKeySet();

    /** Weak, since a session needs no closing. */
    private final Queue<WeakReference<ReadFloor>> registeredFloors = new ConcurrentLinkedQueue<>();

    private volatile @Nullable Lineage lineage;
    /** A replica's lineage, used for reads if the client starts while the shard has no primary. */
    private volatile @Nullable Lineage provisionalLineage;

    private volatile boolean noReplicationInfo;

    // The primary's address and replication ID according to the topology watcher, which may learn of a failover before
    // the client has reconnected.
    private volatile @Nullable NodeAddress topologyPrimary;
    private volatile @Nullable String topologyReplicationId;

    /** The primary whose lineage this is. */
    private volatile @Nullable NodeAddress connectedPrimary;

    /** True from a lineage change until its lost writes are known. */
    private volatile boolean detectingLosses;

    /** True until the keys of lost writes have been deleted. */
    private volatile boolean repairing;

    public ShardHistory(String name, HistoryGraph graph) {
        this.name = name;
        this.graph = graph;
    }

    public String name() {
        return name;
    }

    public PositionSamples samples() {
        return samples;
    }

    /** Whether the primary reports no replication ID. Losses are then undetectable, and replicas cannot be compared with it. */
    public boolean lacksReplicationInfo() {
        return noReplicationInfo;
    }

    public synchronized void onNoReplicationInfo() {
        noReplicationInfo = true;
        lineage = null;
        samples.clear();
    }

    /**
     * Flags a possible rollback for the calls without an explicit session, because the position of their last reads on the former primary
     * is unknown.
     */
    public void flagSharedRollback() {
        sessionFloors().stream().filter(floor -> floor.owner.isShared()).forEach(ReadFloor::flagRollback);
    }

    /** Null until the client has connected to a primary, and while that reports no replication ID. */
    @Nullable
    public Lineage lineage() {
        return lineage;
    }

    /**
     * The lineage, or null while the topology's primary differs from the connected one. The topology's replicas then belong to that other
     * primary, so a write that they hold may still get lost.
     */
    @Nullable
    public Lineage agreedLineage() {
        NodeAddress primary = topologyPrimary;
        Lineage current = lineage;
        // Compare the replication ID too, since the old and the new primary may have the same address.
        boolean same = current != null && current.replicationId().equals(topologyReplicationId);
        return same && primary != null && primary.equals(connectedPrimary) ? current : null;
    }

    /** The lineage that a replica must belong to. Until the client has connected to a primary, that may be a replica's own. */
    @Nullable
    public Lineage lineageForReads() {
        Lineage current = lineage;
        return current != null || noReplicationInfo ? current : provisionalLineage;
    }

    /**
     * Lets a client that starts without a primary read from the replicas in this history. The choice is final, so that all positions
     * stay comparable until the first primary shows which of them have survived.
     */
    public synchronized void adoptProvisionalLineage(ReplicationInfo replica) {
        if (provisionalLineage == null) {
            // A replica may understate what it shares with its parent history, so the shared graph must not learn this.
            HistoryGraph privateGraph = new HistoryGraph();
            String parent = replica.parentReplicationId();
            if (parent != null) {
                privateGraph.continues(replica.position().replicationId(), parent, replica.forkOffset());
            }
            provisionalLineage = new Lineage(replica.position(), privateGraph);
        }
    }

    /** Whether both positions are in the lineage, and {@code actual} is at or past {@code minimum}. False without a lineage. */
    boolean reaches(Position actual, Position minimum) {
        Lineage current = lineageForReads();
        return current != null && current.reaches(actual, minimum);
    }

    /** The higher of two positions, ignoring null. */
    @Nullable
    public Position max(@Nullable Position one, @Nullable Position other) {
        if (one == null || other == null) {
            return one == null ? other : one;
        }
        return reaches(one, other) ? one : other;
    }

    /**
     * Whether the current primary still has the data up to this position. Before the first connection to a primary, the position is
     * compared with the topology's primary, or else with a replica's lineage.
     */
    public HistoryGraph.Fate fate(Position seen) {
        Lineage current = lineage;
        String replicationId = current != null ? current.replicationId() : topologyReplicationId;
        if (replicationId != null) {
            return graph.fate(seen, replicationId);
        }
        Lineage ofReplica = provisionalLineage;
        return ofReplica != null && ofReplica.contains(seen) ? HistoryGraph.Fate.SURVIVED : HistoryGraph.Fate.UNKNOWN;
    }

    /** Whether the position's replication ID is, or once was, in this shard's lineage. A token with any other may be forged. */
    public boolean knowsHistoryOf(Position position) {
        return fate(position) != HistoryGraph.Fate.UNKNOWN
                || formerReplicationIds.stream().anyMatch(id -> graph.fate(position, id) != HistoryGraph.Fate.UNKNOWN);
    }

    public void setTopologyPrimary(@Nullable Node primary) {
        topologyPrimary = primary == null ? null : primary.address();
        Position position = primary == null ? null : primary.position();
        if (position != null) {
            topologyReplicationId = position.replicationId();
        }
    }

    /**
     * Processes the primary's INFO. If the replication ID is new, reports a rollback to each session that has lost data.
     *
     * @param previous the same process's previous INFO; null if another process was the primary until now
     * @param findLosses receives a new lineage, and starts any repair
     */
    public void onPrimaryInfo(@Nullable ReplicationInfo previous, ReplicationInfo info, Consumer<Lineage> findLosses) {
        Lineage next;
        synchronized (this) {
            String replicationId = info.position().replicationId();
            Lineage before = lineage;
            if (before != null && before.replicationId().equals(replicationId)) {
                return;
            }
            // Record the new ID's ancestry. learnRenaming() covers a process that has changed its ID without losing
            // data.
            graph.learnRenaming(previous, info);
            graph.learn(info);
            if (before != null) {
                formerReplicationIds.add(before.replicationId());
            }
            samples.clear();
            next = new Lineage(info.position(), graph);
            detectingLosses = true;
            lineage = next;
            noReplicationInfo = false;
        }
        try {
            sessionFloors().forEach(ReadFloor::rebase);
            findLosses.accept(next);
        } finally {
            detectingLosses = false;
        }
    }

    /**
     * Reports a rollback to each session that has seen this shard only through a provisional lineage. The primary may have lost that data
     * before it exported the slot, and nothing shows that: a replica reports a dead link as up until its timeout.
     */
    public void onSlotExported(ShardHistory importer) {
        if (lineage == null && provisionalLineage != null) {
            sessionFloors().stream()
                    .filter(floor -> floor.requiredPosition(KeyBuckets.ALL) != null)
                    .forEach(floor -> floor.owner.forShard(importer).reportRollback());
        }
    }

    /** Until the repair ends, reads with a consistency guarantee must go to the primary. */
    public void beginRepair() {
        repairing = true;
    }

    public boolean isRepairing() {
        return detectingLosses || repairing;
    }

    public void endRepair(PositionMark currentMark) {
        replicaFloor.raise(currentMark);
        repairing = false;
    }

    /**
     * Moves the replica floor to a new connection, since the new lineage may lack the old marks.
     *
     * @param currentMark covers everything that this primary has executed so far
     * @return whether keys of the most recently imported slot may be lost
     */
    public boolean onPrimaryConnected(NodeAddress primary, PositionMark currentMark) {
        connectedPrimary = primary;
        return replicaFloor.onPrimaryConnected(currentMark);
    }

    void register(ReadFloor floor) {
        registeredFloors.add(new WeakReference<>(floor));
    }

    /** Leaves out the floors that a session has discarded, because two of its threads made one at the same time. */
    private List<ReadFloor> sessionFloors() {
        List<ReadFloor> floors = new ArrayList<>();
        for (WeakReference<ReadFloor> reference : registeredFloors) {
            ReadFloor floor = reference.get();
            if (floor != null && floor.equals(floor.owner.find(this))) {
                floors.add(floor);
            }
        }
        return floors;
    }

    public void forgetEndedSessions() {
        registeredFloors.removeIf(reference -> reference.refersTo(null));
    }

    /**
     * Reports a rollback to all sessions of this shard, because the shard {@code importer} has lost keys of a slot that migrated to it.
     * These sessions may have read those keys before the migration.
     */
    public void reportImportLoss(ShardHistory importer) {
        sessionFloors().forEach(floor -> floor.owner.forShard(importer).reportRollback());
    }

    public void onShardRemoved() {
        sessionFloors().forEach(floor -> floor.owner.removeShard(this));
    }
}
