package dev.lockstep.client.internal.replica;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.Mark;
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
 * The traffic on one link to a replica. It sends reads in batches, each between two {@code INFO replication} commands, and decides from
 * these whether a reply is fresh enough.
 *
 * <p>Confined to the link's event loop, except for {@link #known} and {@link #probe}.
 */
final class ReplicaTraffic implements NodeLink.Traffic, Attempt.Own {
    /* The INFO before the reads gives a lower bound for what they saw. A reply counts only if that bound reaches the position
     * that its read requires. A batch needs no such INFO if an earlier one was high enough, since a replica never goes back
     * within a history.
     *
     * The INFO after the reads gives an upper bound. The session's floor rises to it, or else the session's next read could
     * show less. The replies wait for this INFO, which arrives right behind them.
     *
     * In a Redis Cluster the key may have left with a moving slot. A fresh replica then has nothing, and unlike its primary it
     * sends no redirect. So the client asks the primary whenever a missing key would have got the same reply. While that primary is
     * unavailable, the reply counts if no other shard owns or imports the slot. */

    /** Reads that were written together. */
    private static final class Batch {
        final List<Attempt> answered = new ArrayList<>();

        /** The lower bound. */
        @Nullable
        Position atLeast;

        /** The INFO that will give the lower bound; null if that was known before. */
        @Nullable
        Attempt leading;
    }

    private final ReplicaLane lane;
    private final Replicas replicas;
    private final ShardContext shard;
    private final ArrayDeque<Batch> batches = new ArrayDeque<>();
    private volatile @Nullable ReplicationInfo known;
    private volatile boolean probing;

    ReplicaTraffic(ReplicaLane lane, Replicas replicas, ShardContext shard) {
        this.lane = lane;
        this.replicas = replicas;
        this.shard = shard;
    }

    /** The replica's latest report; null before the first. */
    @Nullable
    ReplicationInfo known() {
        return known;
    }

    void learn(ReplicationInfo info) {
        known = info;
    }

    /** Asks the replica for its position, without a read. */
    void probe(NodeLink link) {
        probing = true;
        link.wake();
    }

    private static boolean hasPromise(Call call) {
        return call.policy.freshness().level() != Freshness.Level.ANY;
    }

    @Override
    public void compose(List<Attempt> sending, NodeLink link, long now) {
        boolean promised = false;
        boolean enough = true;
        ReplicationInfo last = known;
        Position soFar = last == null ? null : last.position();
        Lineage lineage = shard.history.lineageForReads();
        for (Attempt attempt : sending) {
            Call call = attempt.call;
            if (call != null && hasPromise(call)) {
                promised = true;
                enough &= soFar != null && lineage != null && lineage.satisfies(soFar, call.required);
            }
        }
        if (!promised && !probing) {
            return;
        }
        probing = false;
        Batch batch = new Batch();
        if (enough) {
            batch.atLeast = soFar;
        } else {
            batch.leading = Attempt.info(link, this);
            sending.add(0, batch.leading);
        }
        sending.add(Attempt.info(link, this));
        batches.add(batch);
    }

    @Override
    public void replied(Attempt attempt, Call call, NodeLink link) {
        String error = attempt.error();
        if (error != null && (error.startsWith("LOADING") || error.startsWith("MASTERDOWN"))) {
            lane.unusable(link, error);
            replicas.again(call);
        } else if (error != null && error.startsWith("NOSCRIPT")) {
            toPrimary(call); // it has the scripts that this client has loaded
        } else if (error != null && shard.redirect(error, link.address) != null) {
            call.redirectedByReplica = true;
            toPrimary(call); // it knows where the slots are
        } else if (hasPromise(call)) {
            batches.getFirst().answered.add(attempt);
        } else {
            shard.counters.replicaReads.increment();
            attempt.deliver();
        }
    }

    private void toPrimary(Call call) {
        call.takeBack();
        replicas.askPrimary(call);
    }

    /** The reply to an INFO has arrived. */
    @Override
    public void answered(Attempt report) {
        ReplicationInfo info = report.replicationInfo();
        Position position = info == null ? null : info.position();
        if (info != null) {
            known = info;
            shard.heard(lane.address, info, Role.REPLICA);
        }
        lane.reported(position);
        if (report == batches.getFirst().leading) {
            batches.getFirst().atLeast = position;
        } else {
            judge(batches.removeFirst(), position);
        }
    }

    private void judge(Batch batch, @Nullable Position atMost) {
        for (Attempt attempt : batch.answered) {
            Call call = Objects.requireNonNull(attempt.call);
            boolean fresh = isFresh(shard.history.lineageForReads(), batch.atLeast, atMost, call.required);
            lane.answered(fresh);
            attempt.seen = atMost;
            if (!fresh) {
                shard.counters.staleAnswers.increment();
                replicas.again(call);
            } else if (call.slot >= 0 && (attempt.isBare() || replicas.hidesMigratedKeys(call))) {
                ruleOutMigration(attempt, call, batch.atLeast);
            } else {
                answer(attempt, call);
            }
        }
    }

    private void ruleOutMigration(Attempt attempt, Call call, @Nullable Position atLeast) {
        if (replicas.isPrimaryOpen()) {
            toPrimary(call);
            return;
        }
        replicas.owner.checkSlotOwnership(call, onlyHere -> {
            // A slot may have arrived since the read was sent.
            Mark arrival = shard.history.arrival();
            boolean hasArrivals = arrival == null
                    || (arrival.position() != null
                            && isFresh(shard.history.lineageForReads(), atLeast, attempt.seen, arrival.position()));
            if (onlyHere && hasArrivals && !replicas.isPrimaryOpen() && !replicas.owner.hasLeft(call)) {
                answer(attempt, call);
            } else {
                toPrimary(call);
            }
        });
    }

    private void answer(Attempt attempt, Call call) {
        shard.counters.replicaReads.increment();
        replicas.owner.answer(attempt, call);
    }

    /** Whether the replica stayed in one history, showed nothing outside the lineage, and had reached the required position. */
    private static boolean isFresh(
            @Nullable Lineage lineage,
            @Nullable Position atLeast,
            @Nullable Position atMost,
            @Nullable Position required) {
        return lineage != null
                && atLeast != null
                && atMost != null
                && atLeast.history().equals(atMost.history())
                && atLeast.offset() <= atMost.offset()
                && lineage.survives(atMost)
                && lineage.satisfies(atLeast, required);
    }

    @Override
    public void silent(NodeLink link, long forNanos) {
        sendElsewhere(link.abandonAll());
        lane.silent(link, forNanos);
    }

    @Override
    public void answering(NodeLink link) {
        lane.answering(link);
    }

    @Override
    public void lost(NodeLink link, List<Attempt> open) {
        lane.lost(link);
        sendElsewhere(open);
    }

    private void sendElsewhere(List<Attempt> unanswered) {
        List<Attempt> all = new ArrayList<>();
        batches.forEach(batch -> all.addAll(batch.answered));
        batches.clear();
        all.addAll(unanswered);
        for (Attempt attempt : all) {
            if (attempt.call != null && !attempt.call.isDone()) {
                shard.counters.retried.increment();
                replicas.again(attempt.call);
            }
        }
    }
}
