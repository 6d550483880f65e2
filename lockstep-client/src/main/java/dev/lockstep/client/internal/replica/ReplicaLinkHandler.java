package dev.lockstep.client.internal.replica;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Handles the link to a replica. It brackets each batch of reads with two {@code INFO replication} commands, and decides from their
 * positions whether the replies are fresh enough. Positions must belong to the lineage: the primary's replication ID and its ancestors.
 *
 * <p>Confined to the link's event loop, except for {@link #latestInfo} and {@link #probe}.
 */
final class ReplicaLinkHandler implements NodeLink.Handler, Attempt.Callback {
    /* The INFO before the reads gives a lower bound for what they saw. A reply is used only if that bound reaches the position that its
     * read requires. This INFO is skipped if an earlier one was high enough, since an offset never decreases under one replication ID.
     *
     * The INFO after the reads gives an upper bound. The session's later reads require that position, so that they cannot go back in time.
     * The replies wait for this INFO, which arrives right behind them.
     *
     * In a Redis Cluster the key may have migrated with its slot. A fresh replica then lacks it, and unlike its primary sends no redirect.
     * So the read is repeated on the primary whenever a missing key would have got the same reply. While that primary is unavailable, the
     * reply is used if no other shard owns or imports the slot. */

    /** Reads that were written together. */
    private static final class Batch {
        final List<Attempt> answered = new ArrayList<>();

        @Nullable
        Position lowerBound;

        /** The INFO that will give the lower bound; null if that was known before. */
        @Nullable
        Attempt leadingInfo;
    }

    /** Owns this link, and tracks whether the replica is usable. */
    private final ReplicaLane lane;
    /** Chooses another node for a read that this replica cannot answer. */
    private final ReplicaRouter router;

    private final ShardContext shard;
    private final ArrayDeque<Batch> batches = new ArrayDeque<>();
    private volatile @Nullable ReplicationInfo latestInfo;
    private volatile boolean probeRequested;

    ReplicaLinkHandler(ReplicaLane lane, ReplicaRouter router, ShardContext shard) {
        this.lane = lane;
        this.router = router;
        this.shard = shard;
    }

    /** The replica's latest report; null before the first. */
    @Nullable
    ReplicationInfo latestInfo() {
        return latestInfo;
    }

    void setLatestInfo(ReplicationInfo info) {
        latestInfo = info;
    }

    /** Asks the replica for its position, without a read. */
    void probe(NodeLink link) {
        probeRequested = true;
        link.scheduleDrain();
    }

    private static boolean requiresFreshness(Call call) {
        return call.policy.freshness().level() != Freshness.Level.ANY;
    }

    @Override
    public void beforeWrite(List<Attempt> attempts, NodeLink link, long nowNanos) {
        boolean anyRequiresFreshness = false;
        boolean knownFresh = true;
        ReplicationInfo last = latestInfo;
        Position knownPosition = last == null ? null : last.position();
        Lineage lineage = shard.history.lineageForReads();
        for (Attempt attempt : attempts) {
            Call call = attempt.call;
            if (call != null && requiresFreshness(call)) {
                anyRequiresFreshness = true;
                knownFresh &= knownPosition != null
                        && lineage != null
                        && lineage.satisfies(knownPosition, call.replicaRead().requiredPosition());
            }
        }
        if (!anyRequiresFreshness && !probeRequested) {
            return;
        }
        probeRequested = false;
        Batch batch = new Batch();
        if (knownFresh) {
            batch.lowerBound = knownPosition;
        } else {
            batch.leadingInfo = Attempt.info(link, this);
            attempts.add(0, batch.leadingInfo);
        }
        attempts.add(Attempt.info(link, this));
        batches.add(batch);
    }

    @Override
    public void onCallReply(Attempt attempt, Call call, NodeLink link) {
        String error = attempt.error();
        if (error != null && (error.startsWith("LOADING") || error.startsWith("MASTERDOWN"))) {
            lane.closeUnusable(link, error);
            router.retry(call);
        } else if (error != null && error.startsWith("NOSCRIPT")) {
            retryOnPrimary(call); // it has the scripts that this client has loaded
        } else if (error != null && shard.parseRedirect(error, link.address) != null) {
            call.replicaRead().onRedirect();
            retryOnPrimary(call); // it knows where the slots are
        } else if (requiresFreshness(call)) {
            batches.getFirst().answered.add(attempt);
        } else {
            shard.counters.replicaReads.increment();
            attempt.deliver();
        }
    }

    private void retryOnPrimary(Call call) {
        call.markUnsent();
        router.readFromPrimary(call);
    }

    /** The reply to an INFO has arrived. */
    @Override
    public void onReply(Attempt report) {
        ReplicationInfo info = report.replicationInfo();
        Position position = info == null ? null : info.position();
        if (info != null) {
            latestInfo = info;
            shard.reportIfUnexpected(lane.address, info, Role.REPLICA);
        }
        lane.onPosition(position);
        if (report == batches.getFirst().leadingInfo) {
            batches.getFirst().lowerBound = position;
        } else {
            completeBatch(batches.removeFirst(), position);
        }
    }

    private void completeBatch(Batch batch, @Nullable Position upperBound) {
        for (Attempt attempt : batch.answered) {
            Call call = Objects.requireNonNull(attempt.call);
            boolean fresh = isFresh(
                    shard.history.lineageForReads(),
                    batch.lowerBound,
                    upperBound,
                    call.replicaRead().requiredPosition());
            lane.recordFreshness(fresh);
            attempt.observedPosition = upperBound;
            if (!fresh) {
                shard.counters.staleRepliesDiscarded.increment();
                router.retry(call);
            } else if (call.slot >= 0
                    && (attempt.mayIndicateMissingKey()
                            || router.mayConcealMigratedKeys(call)
                            || shard.history.migratedKeys.containsAny(call.slot, call.buckets)
                            || call.floor(shard.history).hasRecentSlotMismatch(call.invokedAtNanos))) {
                // In a cluster, an empty reply or the result of a multi-key command may be due to a key that has
                // migrated.
                ruleOutMigration(attempt, call, batch.lowerBound);
            } else {
                deliver(attempt, call);
            }
        }
    }

    /** Delivers a reply that may reflect a missing key only if the key cannot have migrated. Otherwise repeats the read on the primary. */
    private void ruleOutMigration(Attempt attempt, Call call, @Nullable Position lowerBound) {
        if (router.isPrimaryOpen()) {
            retryOnPrimary(call);
            return;
        }
        router.owner.checkSlotOwnership(call, slotIsOnlyInThisShard -> {
            // The shard may have imported a slot since the read was sent. The replica floor is the position at which a
            // replica has the imported keys; null if there is no such requirement.
            PositionMark replicaFloor = router.replicaFloor(call, /* includeEpochChange= */ true);
            boolean replicaHasImportedKeys = replicaFloor == null
                    || (replicaFloor.position() != null
                            && isFresh(
                                    shard.history.lineageForReads(),
                                    lowerBound,
                                    attempt.observedPosition,
                                    replicaFloor.position()));
            if (slotIsOnlyInThisShard
                    && replicaHasImportedKeys
                    && !router.isPrimaryOpen()
                    && !router.owner.hasSlotMoved(call)) {
                deliver(attempt, call);
            } else {
                retryOnPrimary(call);
            }
        });
    }

    private void deliver(Attempt attempt, Call call) {
        shard.counters.replicaReads.increment();
        router.owner.completeCall(attempt, call);
    }

    /** Whether the replica stayed in one history, showed nothing outside the lineage, and had reached the required position. */
    private static boolean isFresh(
            @Nullable Lineage lineage,
            @Nullable Position lowerBound,
            @Nullable Position upperBound,
            @Nullable Position required) {
        return lineage != null
                && lowerBound != null
                && upperBound != null
                && lowerBound.replicationId().equals(upperBound.replicationId())
                && lowerBound.offset() <= upperBound.offset()
                && lineage.contains(upperBound)
                && lineage.satisfies(lowerBound, required);
    }

    @Override
    public void onUnresponsive(NodeLink link, long durationNanos) {
        retryAll(link.abandonAll());
        lane.onUnresponsive(link, durationNanos);
    }

    @Override
    public void onResponsive(NodeLink link) {
        lane.onResponsive(link);
    }

    @Override
    public void onLinkLost(NodeLink link, List<Attempt> unanswered) {
        lane.onLinkLost(link);
        retryAll(unanswered);
    }

    private void retryAll(List<Attempt> unanswered) {
        List<Attempt> all = new ArrayList<>();
        batches.forEach(batch -> all.addAll(batch.answered));
        batches.clear();
        all.addAll(unanswered);
        for (Attempt attempt : all) {
            if (attempt.call != null && !attempt.call.isDone()) {
                shard.counters.callsRetried.increment();
                router.retry(attempt.call);
            }
        }
    }
}
