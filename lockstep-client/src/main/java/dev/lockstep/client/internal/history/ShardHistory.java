package dev.lockstep.client.internal.history;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The past of one shard: its primary's lineage, the least that its replicas must have, and the floors of all sessions that have
 * seen the shard. Thread-safe.
 */
public final class ShardHistory {

    public final UnknownHistories unknownHistories = new UnknownHistories();

    private final String name;
    private final HistoryGraph graph;
    private final Samples samples = new Samples();
    private final Set<Floor> floors = Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));
    private volatile @Nullable Lineage lineage;
    private volatile @Nullable Lineage provisional;
    private volatile boolean absent;

    // The primary and its history by the topology, which may be ahead of the lane.
    private volatile @Nullable NodeAddress named;
    private volatile @Nullable String namedHistory;

    /** The primary whose lineage this is. */
    private volatile @Nullable NodeAddress followed;

    /** A replica below this mark may lack keys of the slot that arrived last. */
    private final AtomicReference<@Nullable Mark> arrival = new AtomicReference<>();

    /** A replica below this mark may still have keys that a repair has deleted, or lack what a demoted primary has shown. */
    private final AtomicReference<@Nullable Mark> required = new AtomicReference<>();

    /** From a new lineage until its lost writes are known, and from then until their keys are deleted. */
    private volatile boolean seekingLosses;

    private volatile boolean repairing;

    public ShardHistory(String name, HistoryGraph graph) {
        this.name = name;
        this.graph = graph;
    }

    public String name() {
        return name;
    }

    public Samples samples() {
        return samples;
    }

    /** Whether the primary shows no history. No loss can be seen then, and no replica compared with it. */
    public boolean isAbsent() {
        return absent;
    }

    /** Takes a primary that shows no history. */
    public synchronized void followNone() {
        absent = true;
        lineage = null;
        samples.clear();
    }

    /** The former primary has answered reads of the client's own views whose position was never asked for. */
    public void doubtLastReads() {
        List.copyOf(floors).stream().filter(floor -> floor.owner.isShared()).forEach(Floor::doubt);
    }

    /** Null until the lane has reached the first primary, and while the history {@link #isAbsent}. */
    @Nullable
    public Lineage lineage() {
        return lineage;
    }

    /**
     * The lineage, or null while the topology names another primary than the one that the lane follows. The topology's replicas then
     * belong to that other primary, so a write that they hold may still get lost.
     */
    @Nullable
    public Lineage agreedLineage() {
        NodeAddress primary = named;
        Lineage known = lineage;
        // One address may stand for both primaries.
        boolean same = known != null && known.history().equals(namedHistory);
        return same && primary != null && primary.equals(followed) ? known : null;
    }

    /** The lineage that a replica must belong to. Until the lane has reached the first primary, that may be a replica's own. */
    @Nullable
    public Lineage lineageForReads() {
        Lineage known = lineage;
        return known != null || absent ? known : provisional;
    }

    /**
     * Lets a client that starts without a primary read from the replicas in this history. The choice is final, so that all positions
     * stay comparable until the first primary shows which of them have survived.
     */
    public synchronized void followProvisionally(ReplicationInfo replica) {
        if (provisional == null) {
            // A replica may understate what it shares with its parent history, so the shared graph must not learn this.
            HistoryGraph own = new HistoryGraph();
            String parent = replica.parentHistory();
            if (parent != null) {
                own.continues(replica.position().history(), parent, replica.parentCut());
            }
            provisional = new Lineage(replica.position(), own);
        }
    }

    /** As {@link Lineage#reaches}; false without a lineage. */
    boolean reaches(Position copy, Position least) {
        Lineage known = lineageForReads();
        return known != null && known.reaches(copy, least);
    }

    /** The further of two positions. */
    @Nullable
    public Position further(@Nullable Position one, @Nullable Position other) {
        if (one == null || other == null) {
            return one == null ? other : one;
        }
        return reaches(one, other) ? one : other;
    }

    /** Whether the position has survived. Before the lane has reached a primary, the topology's word counts, or else a replica's. */
    public HistoryGraph.Fate fate(Position seen) {
        Lineage known = lineage;
        String history = known != null ? known.history() : namedHistory;
        if (history != null) {
            return graph.fate(seen, history);
        }
        Lineage ofReplica = provisional;
        return ofReplica != null && ofReplica.survives(seen) ? HistoryGraph.Fate.SURVIVED : HistoryGraph.Fate.UNKNOWN;
    }

    public void topologyNames(@Nullable Node primary) {
        named = primary == null ? null : primary.address();
        Position position = primary == null ? null : primary.position();
        if (position != null) {
            namedHistory = position.history();
        }
    }

    /**
     * Takes the primary's report. If it names a new history, reports a rollback to each session that has lost something.
     *
     * @param previous the same process's report before this one; null if another process was the primary until now
     * @param findLosses takes a new lineage, and begins any repair
     */
    public void follow(@Nullable ReplicationInfo previous, ReplicationInfo info, Consumer<Lineage> findLosses) {
        Lineage next;
        synchronized (this) {
            String history = info.position().history();
            Lineage before = lineage;
            if (before != null && before.history().equals(history)) {
                return;
            }
            graph.learnRenaming(previous, info);
            graph.learn(info);
            samples.clear();
            next = new Lineage(info.position(), graph);
            seekingLosses = true;
            lineage = next;
            absent = false;
        }
        try {
            List.copyOf(floors).forEach(Floor::rebase);
            findLosses.accept(next);
        } finally {
            seekingLosses = false;
        }
    }

    /** The shard serves one more slot from this mark on. */
    public void slotArrives(Mark now) {
        arrival.accumulateAndGet(now, ShardHistory::later);
    }

    /** Until the repair ends, only the primary's lane may take reads that have a promise. */
    public void repairBegins() {
        repairing = true;
    }

    public boolean isRepairing() {
        return seekingLosses || repairing;
    }

    public void repairEnds(Mark now) {
        requireOfReplicas(now);
        repairing = false;
    }

    public void requireOfReplicas(Mark mark) {
        required.accumulateAndGet(mark, ShardHistory::later);
    }

    /** Replaces a mark that no replica can reach: the primary has refused its INFO, or has lost its position without a new link. */
    public void renewDeadMarks(Supplier<Mark> now) {
        if (isDead(arrival.get())) {
            slotArrives(now.get());
        }
        if (isDead(required.get())) {
            requireOfReplicas(now.get());
        }
    }

    private boolean isDead(@Nullable Mark mark) {
        if (mark == null || !mark.isSettled()) {
            return false;
        }
        Position position = mark.position();
        return position == null || fate(position) != HistoryGraph.Fate.SURVIVED;
    }

    /** The mark that a replica must have reached for any read with a promise; null if there is none. */
    @Nullable
    public Mark arrival() {
        return later(arrival.get(), required.get());
    }

    private static @Nullable Mark later(@Nullable Mark one, @Nullable Mark other) {
        return one == null || (other != null && other.isAfter(one)) ? other : one;
    }

    /**
     * The lane has a new link. Both marks move to it, since the new lineage may lack the old marks.
     *
     * @param afterwards covers everything that this primary has executed until now
     * @return whether keys that came with the last slot may be lost
     */
    public boolean movedTo(NodeAddress primary, Mark afterwards) {
        followed = primary;
        boolean lost = isDead(arrival.get());
        if (arrival.get() != null) {
            slotArrives(afterwards);
        }
        if (required.get() != null) {
            requireOfReplicas(afterwards);
        }
        return lost;
    }

    Floor watch(Floor floor) {
        floors.add(floor);
        return floor;
    }

    /** The heir has lost keys that came with a slot. Every session of this shard may have seen those keys here. */
    public void reportLossAt(ShardHistory heir) {
        List.copyOf(floors).forEach(floor -> floor.owner.of(heir).lose());
    }

    /** The shard has left the deployment. */
    public void dissolve() {
        List.copyOf(floors).forEach(floor -> floor.owner.forget(this));
    }
}
