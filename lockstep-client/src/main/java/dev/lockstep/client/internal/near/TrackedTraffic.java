package dev.lockstep.client.internal.near;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.KeepRequest;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.history.TrackingPeriod;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The traffic on one link on which a primary sends invalidations. A {@code PTTL} follows each read, and an {@code INFO replication}
 * follows each batch, or a {@code PING} if the endpoint shows no history.
 *
 * <p>Confined to the link's event loop, except for {@link #beat} and {@link #end}.
 */
final class TrackedTraffic implements NodeLink.Traffic {

    private static final Logger log = LoggerFactory.getLogger(TrackedTraffic.class);

    /** PTTL's reply for a key that does not expire. */
    private static final long FOR_EVER = -1;
    /** PTTL's reply for a key that does not exist. */
    private static final long NO_KEY = -2;

    private static final long UNKNOWN = -3;

    private final TrackedLane lane;
    private final ShardContext shard;
    private final Trackers trackers;
    private final Tracking tracking;
    private final ArrayDeque<Batch> batches = new ArrayDeque<>();
    private volatile boolean beating;
    private boolean clusterDown;
    private boolean clusterInfoRefused;

    /** Reads that were written together. Takes the reply to the INFO that follows them. */
    private final class Batch implements Attempt.Own {

        final TrackingPeriod period = tracking.period();
        final List<Read> reads = new ArrayList<>();

        @Override
        public void answered(Attempt report) {
            NodeLink link = report.link;
            batches.remove(this);
            ReplicationInfo info = link.greeting == null ? null : report.replicationInfo();
            if (link.greeting == null) {
                release(this, tracking.alive(report.sentAt), link);
            } else if (info == null) {
                lane.unusable(link, "it does not report its replication offset: " + report.error());
                reads.forEach(Read::elsewhere);
            } else {
                judge(this, info, report.sentAt, link);
            }
        }
    }

    /** One read. Takes the reply to the PTTL that follows it. */
    private final class Read implements Attempt.Own {

        final Attempt attempt;
        final Call call;
        final long askedAt;
        final int moves;
        private boolean answered;
        private boolean gone;
        private long ttlMillis = UNKNOWN;

        Read(Attempt attempt, Call call, long askedAt) {
            this.attempt = attempt;
            this.call = call;
            this.askedAt = askedAt;
            this.moves = lane.owner.moves(call.slot);
        }

        /** The reply to the PTTL has arrived, after the reply to the read. */
        @Override
        public void answered(Attempt ttl) {
            @Nullable Object millis = ttl.getOutput().get();
            answered = true;
            String error = ttl.error();
            if (error != null && error.startsWith("NOPERM")) {
                lane.warn(ttl.link.address + " does not report when keys expire (" + error + "): grant the user +pttl");
            } else if (millis instanceof Long number) {
                ttlMillis = number;
            }
        }

        /**
         * Whether the cache may keep the value. In a Redis Cluster it may not keep the absence of a key: while the slot moves, the key
         * may be created on the importing node, which sends no invalidation here.
         */
        boolean mayBeKept() {
            boolean exists = ttlMillis >= FOR_EVER;
            boolean lacks = ttlMillis == NO_KEY && attempt.isBare() && !shard.slotsMove;
            return attempt.error() == null && (exists || lacks);
        }

        /** Sends the call again as a plain read. */
        void elsewhere() {
            if (!gone) {
                gone = true;
                lane.elsewhere(call);
            }
        }
    }

    TrackedTraffic(TrackedLane lane, ShardContext shard, Trackers trackers) {
        this.lane = lane;
        this.shard = shard;
        this.trackers = trackers;
        this.tracking = new Tracking(lane, trackers.reports());
    }

    /** Asks the primary for its position, unless an INFO is in flight already. */
    void beat(NodeLink link) {
        if (link.greeting != null) { // otherwise no value outlives its first lease
            beating = true;
            link.wake();
        }
    }

    /** Invalidates all values that were read on this link, now and later. */
    void end() {
        if (tracking.end()) {
            trackers.lost();
        }
    }

    /** Takes an invalidation message; null stands for all keys. */
    void changed(@Nullable List<ByteBuffer> keys) {
        try {
            if (keys != null) {
                keys.forEach(trackers::changed);
                return;
            }
        } catch (RuntimeException e) { // a bug, but it must not cause a stale read
            log.error("An invalidation could not be passed on, so the near cache drops all its values", e);
        }
        tracking.everythingChanged();
        trackers.lost();
    }

    @Override
    public void compose(List<Attempt> sending, NodeLink link, long now) {
        if (sending.isEmpty() && !(beating && batches.isEmpty())) {
            return;
        }
        boolean checksCluster = beating && shard.slotsMove && !clusterInfoRefused;
        beating = false;
        Batch batch = new Batch();
        List<Attempt> all = new ArrayList<>(2 * sending.size() + 1);
        for (Attempt attempt : sending) {
            all.add(attempt);
            if (attempt.call != null) {
                Read read = new Read(attempt, attempt.call, now);
                batch.reads.add(read);
                all.add(new Attempt(
                        OwnCommand.number(
                                CommandType.PTTL, read.call.request.arguments().get(0)),
                        link,
                        read));
            }
        }
        if (checksCluster) {
            all.add(new Attempt(OwnCommand.text(CommandType.CLUSTER, "INFO"), link, this::clusterStateReported));
        }
        all.add(
                link.greeting == null
                        ? new Attempt(OwnCommand.text(CommandType.PING), link, batch)
                        : Attempt.info(link, batch));
        sending.clear();
        sending.addAll(all);
        batches.add(batch);
    }

    /** A primary that is cut off from its cluster still answers INFO, while its successor takes writes. */
    private void clusterStateReported(Attempt reply) {
        clusterInfoRefused = ErrorReplies.isForbidden(reply.error());
        clusterDown =
                !clusterInfoRefused && !String.valueOf(reply.getOutput().get()).contains("cluster_state:ok");
        if (clusterInfoRefused) {
            log.info(
                    "{} refuses CLUSTER INFO, so near caches will not notice if it is cut off from its cluster. Grant the user +cluster|info",
                    reply.link.address);
        }
    }

    /** Sends the read elsewhere if the node has redirected it, or is no primary. */
    @Override
    public void replied(Attempt attempt, Call call, NodeLink link) {
        String error = attempt.error();
        clusterDown |= shard.slotsMove && !clusterInfoRefused && error != null && error.startsWith("CLUSTERDOWN");
        if (Redirect.isOfNoPrimary(error) || link.isOfProxy(error) || shard.redirect(error, link.address) != null) {
            for (Batch batch : batches) {
                batch.reads.stream().filter(read -> read.attempt == attempt).forEach(Read::elsewhere);
            }
        }
    }

    private void judge(Batch batch, ReplicationInfo info, long askedAt, NodeLink link) {
        shard.heard(link.address, info, Role.PRIMARY);
        if (info.role() == Role.PRIMARY && (clusterDown || lane.primary.isIsolated())) {
            release(batch, null, link); // without renewing the lease
            return;
        }
        boolean sound = release(batch, tracking.reported(info, askedAt), link);
        if (info.role() != Role.PRIMARY) {
            lane.unusable(link, "it says that it is a replica");
        } else if (!sound) {
            lane.primary.sample(); // the primary may have a new history that its lane does not know yet
        }
    }

    /** Delivers the replies, and returns true, if they are those of the primary that gets the calls. */
    private boolean release(Batch batch, TrackingPeriod.@Nullable Report report, NodeLink link) {
        boolean sound = report != null && lane.primary.isOpenTo(link.identity.process());
        for (Read read : batch.reads) {
            if (report == null || !sound) {
                read.elsewhere();
            } else if (read.answered && !read.gone) {
                read.gone = true;
                deliver(batch, read, report);
            }
        }
        return sound;
    }

    private void deliver(Batch batch, Read read, TrackingPeriod.Report report) {
        Call call = read.call;
        KeepRequest keep = call.keep;
        read.attempt.seen = report.position();
        if (keep != null && read.mayBeKept()) {
            keep.grant(
                    call,
                    call.floor(shard.history),
                    batch.period,
                    read.moves,
                    read.askedAt,
                    read.ttlMillis,
                    report.position() != null);
        }
        shard.counters.primaryReads.increment();
        lane.owner.answer(read.attempt, call);
    }

    @Override
    public void silent(NodeLink link, long forNanos) {
        link.abandonAll();
        giveBack();
        lane.silent(link, forNanos);
    }

    private void giveBack() {
        List<Batch> open = List.copyOf(batches);
        batches.clear();
        open.forEach(batch -> batch.reads.forEach(Read::elsewhere));
    }

    @Override
    public void answering(NodeLink link) {
        lane.answering(link);
    }

    @Override
    public void lost(NodeLink link, List<Attempt> open) {
        lane.lost(link, this);
        Set<Attempt> unsent = new LinkedHashSet<>(open);
        batches.forEach(batch -> batch.reads.forEach(read -> unsent.remove(read.attempt)));
        giveBack();
        for (Attempt attempt : unsent) {
            if (attempt.call != null) {
                lane.elsewhere(attempt.call);
            }
        }
    }
}
