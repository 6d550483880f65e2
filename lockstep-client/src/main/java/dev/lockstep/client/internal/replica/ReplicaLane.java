package dev.lockstep.client.internal.replica;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.ReplicaEvent;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.link.Landing;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.client.internal.runtime.Durations;
import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.protocol.CommandType;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The lane for reads from one replica. Thread-safe. */
final class ReplicaLane {

    private static final Logger log = LoggerFactory.getLogger(ReplicaLane.class);
    private static final Backoff RETRY = new Backoff(10, 500, TimeUnit.MILLISECONDS);
    private static final int EAGER_QUESTIONS = 3;
    private static final Backoff QUESTIONS = new Backoff(100, 10_000, TimeUnit.MICROSECONDS);
    private static final long WITHOUT_PRIMARY = TimeUnit.SECONDS.toNanos(1);
    private static final long PROBE_INTERVAL = TimeUnit.MILLISECONDS.toNanos(10);

    final NodeAddress address;

    private final ShardContext shard;
    private final Replicas replicas;
    private volatile @Nullable NodeLink usable;
    private volatile @Nullable ReplicaTraffic traffic;
    private volatile boolean behind;
    private volatile @Nullable Position stuckAt;
    private volatile long probedAt;
    private final AtomicBoolean pursued = new AtomicBoolean();
    private volatile @Nullable Position lastPosition;
    private volatile int inVain;
    private volatile @Nullable String zone;
    private volatile long roundTripNanos = Long.MAX_VALUE;

    @GuardedBy("this")
    private @Nullable NodeLink link;

    @GuardedBy("this")
    private boolean opening;

    @GuardedBy("this")
    private boolean wanted = true;

    @GuardedBy("this")
    private int failures;

    ReplicaLane(NodeAddress address, ShardContext shard, Replicas replicas) {
        this.address = address;
        this.shard = shard;
        this.replicas = replicas;
        this.probedAt = shard.scheduler.now();
    }

    boolean isUsable() {
        return usable != null;
    }

    /** Whether the replica is known to have reached the required position. If that is null, any position of the lineage will do. */
    boolean isFresh(@Nullable Position required, Lineage lineage) {
        ReplicationInfo known = known();
        return known != null && lineage.satisfies(known.position(), required);
    }

    /** Whether a replica that is not known to be fresh is worth asking or waiting for. If it is not, the lane probes it. */
    boolean mayCatchUp(Lineage lineage) {
        ReplicationInfo known = known();
        if (known == null) {
            return false;
        }
        if (known.linkUp()
                && lineage.survives(known.position())
                && !known.position().equals(stuckAt)) {
            return true;
        }
        probe(PROBE_INTERVAL);
        return false;
    }

    /** Whether the replica's last reply was too old. */
    boolean wasBehind() {
        return behind;
    }

    void answered(boolean fresh) {
        behind = !fresh;
    }

    /** A read has waited in vain, so later reads do not wait for this replica until its position changes. */
    void giveUp() {
        ReplicationInfo known = known();
        stuckAt = known == null ? null : known.position();
    }

    private @Nullable ReplicationInfo known() {
        ReplicaTraffic of = traffic;
        return usable == null || of == null ? null : of.known();
    }

    /**
     * The node's last reported offset; -1 unless its position belongs to the lineage. The link must say that it is a replica, and be to
     * that node's process: otherwise one server could count twice, or the primary confirm its own write. The topology tells two
     * addresses of one process apart only while both answer.
     */
    long applied(Node node, Lineage lineage) {
        NodeLink to = usable;
        ReplicationInfo known = known();
        boolean counts = to != null
                && (node.reachable() || !shard.isStandalone())
                && known != null
                && known.role() == Role.REPLICA
                && Objects.equals(to.identity.runId(), node.runId());
        return counts && known != null && lineage.survives(known.position())
                ? known.position().offset()
                : -1;
    }

    /** Whether the server has unrelated data. A provider's inner address may belong to another server in the user's network. */
    boolean isStranger() {
        ReplicationInfo known = known();
        Lineage lineage = shard.history.lineage();
        return shard.isStandalone()
                && known != null
                && lineage != null
                && lineage.fate(known.position()) == HistoryGraph.Fate.UNKNOWN;
    }

    /** Why the replica does not catch up, for the message of an exception; empty if no reason is known. */
    String trouble() {
        ReplicationInfo known = known();
        return known == null ? "it does not answer" : known.linkUp() ? "" : "its link to the primary is down";
    }

    /** Asks the replica for its position, for the group commit. Sends one INFO at a time, and backs off while nothing changes. */
    void pursue() {
        NodeLink to = usable;
        ReplicaTraffic of = traffic;
        if (to == null || of == null || !pursued.compareAndSet(false, true)) {
            return;
        }
        int doublings = inVain - EAGER_QUESTIONS;
        if (doublings < 0) {
            of.probe(to);
        } else {
            long pause = replicas.hasPrimary() ? shard.questionPause(QUESTIONS, doublings) : WITHOUT_PRIMARY;
            shard.scheduler.later(pause, () -> of.probe(to));
        }
    }

    /** A new write waits. It does not pay for questions that were in vain long ago, but shares one that is planned. */
    void hurry() {
        if (!pursued.get()) {
            inVain = 0;
        }
    }

    /** Ends a long pause of {@link #pursue}. */
    void resume() {
        inVain = 0;
        pursued.set(false);
    }

    /** Takes the position that the replica has reported; null if it refused the INFO. */
    void reported(@Nullable Position position) {
        inVain = position == null || position.equals(lastPosition) ? inVain + 1 : 0;
        lastPosition = position;
        pursued.set(false);
        replicas.owner.replicasChanged();
    }

    /** Reads may be held for a whole failover, so this backs off while the replica does not advance. */
    void probeForHeldRead() {
        probe(Math.max(PROBE_INTERVAL, shard.questionPause(QUESTIONS, inVain)));
    }

    /** Asks for the availability zone, and times the round trip, if the preference depends on either. */
    void measure() {
        NodeLink to = usable;
        if (to != null && replicas.preference.needsMeasurements()) {
            to.send(OwnCommand.text(CommandType.INFO, "server"), reply -> {
                @Nullable Object text = reply.getOutput().get();
                zone = text == null ? null : new InfoText(text.toString()).field("availability_zone");
                // A pause only ever adds time, so the estimate falls at once and rises slowly.
                long sample = shard.scheduler.now() - reply.sentAt;
                long before = roundTripNanos;
                roundTripNanos = sample <= before ? sample : Math.min(sample, 2 * before + 1);
                replicas.updatePreferred();
            });
        }
    }

    /** Null if the server names none, or was not asked. */
    @Nullable
    String zone() {
        return zone;
    }

    /** {@link Long#MAX_VALUE} if the replica does not answer, or was not measured. */
    long roundTripNanos() {
        return isUsable() ? roundTripNanos : Long.MAX_VALUE;
    }

    private void probe(long minIntervalNanos) {
        NodeLink to = usable;
        ReplicaTraffic of = traffic;
        long now = shard.scheduler.now();
        if (to != null && of != null && now - probedAt > minIntervalNanos) {
            probedAt = now; // two threads may both probe, which does no harm
            of.probe(to);
        }
    }

    /** Sends a read; false if the lane has no usable link. */
    boolean send(Call call) {
        NodeLink to = usable;
        return to != null && to.send(call);
    }

    /** Takes the node as the topology has it now. Its address may lead to another process than before. */
    void follow(Node node) {
        NodeLink to;
        synchronized (this) {
            to = link;
        }
        if (to != null && node.runId() != null && !node.runId().equals(to.identity.runId())) {
            to.retire();
        }
        connect();
    }

    private @Nullable String admit(Landing landing) {
        boolean expected = landing.standing().info() != null && shard.expects(landing, false);
        return expected ? Objects.requireNonNullElse(landing.runId(), address.toString()) : null;
    }

    /** Opens the link, unless it is open or being opened. While the node does not answer, only the topology dials. */
    private synchronized void connect() {
        if (!wanted || opening || link != null || !shard.answersProbes(address)) {
            return;
        }
        opening = true;
        ReplicaTraffic next = new ReplicaTraffic(this, replicas, shard);
        shard.opener
                .openForReads(address, this::admit, next)
                .whenComplete((made, failure) -> opened(next, made, failure));
    }

    private void opened(ReplicaTraffic next, @Nullable NodeLink made, @Nullable Throwable failure) {
        boolean up;
        synchronized (this) {
            opening = false;
            up = made != null && wanted && !made.isDead();
            if (made != null && up) {
                next.learn(Objects.requireNonNull(made.greeting));
                link = made;
                traffic = next;
                usable = made;
                failures = 0;
            } else if (wanted) {
                shard.scheduler.later(shard.dialPause(RETRY, failures++), this::connect);
            }
        }
        if (made != null && up) {
            shard.heard(address, Objects.requireNonNull(made.greeting), Role.REPLICA);
            shard.opener.checkSettings(made);
            up(made);
        } else {
            log.debug("No connection to replica {}: {}", address, String.valueOf(failure));
            if (made != null) {
                made.close();
            }
        }
    }

    /** Closes the link to a replica that serves no reads now, because it loads its data or has lost its primary. */
    void unusable(NodeLink from, String why) {
        log.debug("Replica {} cannot be read from: {}", address, why);
        from.close();
    }

    void silent(NodeLink from, long forNanos) {
        if (takeOutOfUse(from)) {
            shard.suspect(address, "no answer for " + Durations.text(forNanos));
            report(from, false);
        }
        if (forNanos > ShardContext.HALF_OPEN_AFTER && shard.answersProbes(address)) {
            from.close();
        }
    }

    private synchronized boolean takeOutOfUse(NodeLink from) {
        boolean was = usable == from;
        if (was) {
            usable = null;
            pursued.set(false); // the INFO in flight may never be answered
        }
        return was;
    }

    void answering(NodeLink from) {
        boolean back;
        synchronized (this) {
            back = link == from && wanted && usable == null && !from.isDead();
            if (back) {
                usable = from;
            }
        }
        if (back) {
            up(from);
        }
    }

    /** Listeners learn of a former primary only once it follows the new one, and the lane has a new link to it. */
    private void up(NodeLink from) {
        replicas.owner.replicasChanged();
        report(from, true);
        measure();
    }

    private void report(NodeLink from, boolean up) {
        if (!from.landing.isPrimary()) {
            shard.events.replicaChanged(new ReplicaEvent(shard.name(), address), up);
        }
    }

    void lost(NodeLink from) {
        boolean was = takeOutOfUse(from);
        synchronized (this) {
            if (link == from) {
                link = null;
                traffic = null;
                connect();
            }
        }
        if (was) {
            shard.suspect(address, "connection lost");
            report(from, false);
        }
    }

    void close() {
        NodeLink last;
        synchronized (this) {
            wanted = false;
            last = link;
            usable = null;
        }
        if (last != null) {
            last.retire();
        }
    }
}
