package dev.lockstep.client.internal.replica;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.history.Floors;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.link.CallRouter;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import io.lettuce.core.protocol.CommandType;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The replicas of a shard, and the search for one that may answer a read. Thread-safe. */
public final class Replicas {
    /* A session's read needs a replica that has applied all that the session has seen. A replica that is known to be that far gets the
     * read at once. Any other may have caught up meanwhile, so the client sends it the read with an INFO, and discards the reply if
     * the replica was behind. A replica() view then tries again until a replica has caught up, and a session() view asks the primary.
     *
     * A replica cannot catch up while its replication link is down, or while its history is outside the lineage (a former primary that
     * does not follow the new one yet). The same is assumed if its offset has not moved since a read waited for it in vain. Reads do
     * not wait for such a replica. The lane probes it, until it has moved.
     *
     * A read that has gone to the primary comes back if that is unavailable (ReadRerouter). */

    private static final Backoff PAUSE = new Backoff(250, 10_000, TimeUnit.MICROSECONDS);

    /** The shard that the replicas belong to. */
    public interface Owner extends CallRouter {
        /** A replica has reported its position, or has come or gone. */
        void replicasChanged();

        /** Finds out whether no other shard owns or imports the read's slot. */
        void checkSlotOwnership(Call read, Consumer<Boolean> onResult);
    }

    final Owner owner;
    private final ShardContext shard;
    private final PrimaryLane primary;
    private final Sampler sampler;
    private final ReadRerouter rerouter;
    final ReplicaPreference preference;
    private volatile boolean matchesPreference;
    private final Acknowledgements acknowledgements;
    private final ListedReplicas listed;
    private final AtomicInteger turn = new AtomicInteger();
    private volatile List<ReplicaLane> lanes = List.of();
    private volatile List<ReplicaLane> preferred = List.of();
    private volatile List<Node> nodes = List.of();

    @GuardedBy("this")
    private final Map<NodeAddress, ReplicaLane> byAddress = new HashMap<>();

    private final long patienceNanos;

    public Replicas(
            ShardContext shard, PrimaryLane primary, Owner owner, long patienceNanos, ReplicaPreference preference) {
        this.primary = primary;
        this.owner = owner;
        this.sampler = new Sampler(shard.scheduler, primary);
        this.rerouter = new ReadRerouter(shard.scheduler, primary, this);
        this.preference = preference;
        this.shard = shard;
        this.acknowledgements = new Acknowledgements(shard, primary, this::acknowledged);
        this.listed = new ListedReplicas(shard, acknowledgements::ask);
        this.patienceNanos = patienceNanos;
    }

    /** Takes the replicas that the topology names. An unreachable replica keeps its lane, but gets no new one. */
    public void are(List<Node> now) {
        List<ReplicaLane> gone = new ArrayList<>();
        synchronized (this) {
            Map<NodeAddress, ReplicaLane> former = new HashMap<>(byAddress);
            byAddress.clear();
            for (Node node : now) {
                ReplicaLane lane = former.remove(node.address());
                if (lane == null && node.reachable() && node.info() != null) {
                    lane = new ReplicaLane(node.address(), shard, this);
                }
                if (lane != null) {
                    byAddress.put(node.address(), lane);
                    lane.follow(node);
                }
            }
            gone.addAll(former.values());
            lanes = List.copyOf(byAddress.values());
            nodes = List.copyOf(now);
        }
        listed.are(now);
        gone.forEach(ReplicaLane::close);
        updatePreferred();
    }

    synchronized void updatePreferred() {
        List<ReplicaLane> selected = preference.select(lanes);
        matchesPreference = !selected.isEmpty();
        preferred = selected.size() == lanes.size() ? List.of() : selected;
    }

    public List<NodeAddress> connected() {
        return lanes.stream()
                .filter(ReplicaLane::isUsable)
                .map(lane -> lane.address)
                .toList();
    }

    public boolean matchesPreference() {
        return matchesPreference;
    }

    /** Measures what the preference depends on. To be called once a second. */
    public void measure() {
        lanes.forEach(ReplicaLane::measure);
    }

    /** Takes a report of the primary, which lists its replicas. Returns whether the copies have changed by it. */
    public boolean listedIn(ReplicationInfo ofPrimary) {
        return ofPrimary.role() == Role.PRIMARY && listed.reported(ofPrimary);
    }

    private void acknowledged(@Nullable ReplicationInfo info) {
        Lineage lineage = shard.history.lineage();
        if (info != null
                && lineage != null
                && lineage.history().equals(info.position().history())) {
            listedIn(info);
        }
        owner.replicasChanged();
    }

    /** Another durable write is about to wait. */
    public void hurry() {
        lanes.forEach(ReplicaLane::hurry);
        if (listed.areAnyHidden()) {
            acknowledgements.hurry();
        }
    }

    /** The primary's lane has a new link, so that the replicas can advance again. */
    public void resume() {
        lanes.forEach(ReplicaLane::resume);
    }

    boolean hasPrimary() {
        return primary.process() != null;
    }

    /** Whether the shard has had a replica in this client's time. */
    public boolean hadAny() {
        return listed.hadAny();
    }

    public synchronized boolean has(NodeAddress node) {
        return byAddress.containsKey(node);
    }

    /**
     * One replica, and the offset that it has reported.
     *
     * @param counts whether the replica may be promoted, and so counts for durability
     * @param applied the offset that the replica is known to have reached in the present lineage. It is -1 if that is unknown, and for
     *     every replica while the topology names another primary than the one that the lane follows
     * @param problem what is wrong with the replica, for the message of an exception; empty if nothing is known
     * @param ask asks the replica for its offset; does nothing without a usable link
     * @param hidden whether the offset is the primary's word. To ask for it is dear
     */
    public record Copy(
            NodeAddress address, boolean counts, long applied, String problem, Runnable ask, boolean hidden) {}

    /** All replicas of the shard, including those that are down. */
    public List<Copy> copies() {
        List<ReplicaLane> reached = lanes;
        List<Node> those = nodes;
        Lineage lineage = shard.history.agreedLineage();
        return listed.copies(those, lineage, node -> {
            ReplicaLane its = null;
            for (ReplicaLane lane : reached) {
                its = lane.address.equals(node.address()) ? lane : its;
            }
            String problem = node.problem();
            long applied = its == null || lineage == null ? -1 : its.applied(node, lineage);
            return new Copy(
                    node.address(),
                    node.promotable(),
                    applied,
                    problem != null ? problem : its == null ? "" : its.trouble(),
                    its == null ? () -> {} : its::pursue,
                    false);
        });
    }

    /** Whether the call is a read that its view allows a replica to answer. */
    public boolean accepts(Call call) {
        if (!call.policy.readsReplicas() || shard.history.isAbsent()) {
            return false;
        }
        if (call.traits.access() == CommandTraits.Access.READ) {
            return !shard.slotsMove || call.slot >= 0;
        }

        return call.traits.hasReplicaFallback(call.command.getType());
    }

    /** If a slot can move, a replica's reply about several keys does not show whether one of them has left. MGET is the exception. */
    boolean hidesMigratedKeys(Call call) {
        return shard.slotsMove && !call.traits.singleKey() && call.command.getType() != CommandType.MGET;
    }

    /** Whether a replica may answer the read only while the primary is down, which it is not. */
    private boolean isForPrimary(Call call) {
        return (call.traits.access() != CommandTraits.Access.READ || hidesMigratedKeys(call)) && !isPrimaryDown();
    }

    boolean isPrimaryOpen() {
        return primary.address() != null;
    }

    /** Whether neither the lane nor the topology's probes reach the primary. */
    private boolean isPrimaryDown() {
        NodeAddress target = primary.target();
        return !isPrimaryOpen() && (target == null || !shard.answersAsPrimary(target));
    }

    /** Finds a node for a read that it {@link #accepts}. */
    public void submit(Call call) {
        Freshness freshness = call.policy.freshness();
        if (freshness.prefersPrimary() && isPrimaryOpen()) {
            // If the primary dies before it has reported a reply's position, no replica may serve that key.
            primary.demand();
            askPrimary(call);
        } else if (isForPrimary(call)) {
            submitToPrimary(call);
        } else if (freshness.level() == Freshness.Level.ANY) {
            askAny(call);
        } else if (freshness.level() == Freshness.Level.BOUNDED) {
            bounded(call);
        } else {
            askFresh(call);
        }
    }

    private void askFresh(Call call) {
        Mark unknown = resolveRequired(call);
        if (unknown == null) {
            ask(call);
        } else {
            unknownYet(call, unknown);
        }
    }

    /**
     * Sets the position that the read requires: that of its policy, and the shard's last arrival of a slot or repair.
     *
     * @return null, or else the mark whose position must be known first
     */
    private @Nullable Mark resolveRequired(Call call) {
        Position required;
        if (call.policy.freshness().level() == Freshness.Level.BOUNDED) {
            required = sampleFor(call);
            if (required == null) {
                return Mark.UNKNOWN;
            }
        } else {
            Floors seen = call.policy.floors();
            Mark unknown = seen.unknown(call.buckets, shard.history);
            if (unknown != null) {
                return unknown;
            }
            required = seen.known(call.buckets, shard.history);
        }
        if (shard.history.isRepairing()) {
            return Mark.UNKNOWN;
        }
        Mark arrival = shard.history.arrival();
        if (arrival != null && arrival.position() == null) {
            return arrival;
        }
        call.required = arrival == null ? required : shard.history.further(required, arrival.position());
        return null;
    }

    private @Nullable Position sampleFor(Call call) {
        return shard.history
                .samples()
                .covering(call.invokedAt - call.policy.freshness().bound().toNanos());
    }

    /** Whether a replica is known to be fresh enough for the read. Probes those that are not. */
    boolean hasFreshReplica(Call call) {
        if (call.followsPendingWrite() || isForPrimary(call)) {
            return false;
        }
        if (call.policy.freshness().level() == Freshness.Level.ANY) {
            return lanes.stream().anyMatch(lane -> lane.isUsable() && !lane.isStranger());
        }
        Lineage lineage = shard.history.lineageForReads();
        if (lineage == null || resolveRequired(call) != null) {
            return false;
        }
        boolean found = lanes.stream().anyMatch(lane -> lane.isFresh(call.required, lineage));
        if (!found) {
            lanes.forEach(ReplicaLane::probeForHeldRead);
        }
        return found;
    }

    /** The primary's link is silent or lost. Runs on its event loop. */
    public void primaryUnavailable(NodeLink link) {
        rerouter.rerouteSent(link);
        rerouter.watchHeld();
    }

    void reroute(Call call) {
        call.rerouted = true;
        call.takeBack();
        if (owner.hasLeft(call)) {
            owner.passOn(call);
        } else {
            submit(call);
        }
    }

    private void unknownYet(Call call, Mark mark) {
        if (mark.isSettled()) {
            askPrimary(call); // the primary has not reported this position, and never will
            return;
        }
        primary.demand();
        if (call.policy.waitForReplica() && isPrimaryOpen()) {
            mark.whenSettled(() -> {
                if (mark.position() == null) {
                    askPrimary(call);
                } else {
                    submit(call);
                }
            });
        } else {
            askPrimary(call);
        }
    }

    private void bounded(Call call) {
        sampler.wanted(call.policy.freshness().bound().toNanos());
        if (sampleFor(call) != null) {
            askFresh(call);
        } else if (call.policy.waitForReplica() && isPrimaryOpen()) {
            shard.history.samples().whenNext(() -> {
                if (!call.isDone()) {
                    bounded(call);
                }
            });
        } else {
            askPrimary(call); // the INFO after this read gives the next read a sample
        }
    }

    /** Sends the read to a replica that is known to be fresh, or else to one that may be. */
    private void ask(Call call) {
        List<ReplicaLane> now = lanes;
        Lineage lineage = shard.history.lineageForReads();
        if (lineage != null
                && askPreferred(call, lane -> lane.isFresh(call.required, lineage) || lane.mayCatchUp(lineage))) {
            return;
        }
        int start = now.isEmpty() ? 0 : Math.floorMod(turn.getAndIncrement(), now.size());
        boolean keepsAsking = call.policy.waitForReplica() || call.replicasTried <= (preferred.isEmpty() ? 0 : 1);
        ReplicaLane maybe = null;
        ReplicaLane lastResort = null;
        for (int i = 0; i < now.size() && lineage != null; i++) {
            ReplicaLane lane = now.get((start + i) % now.size());
            if (lane.isFresh(call.required, lineage) && lane.send(call)) {
                return;
            }
            if (call.replicasTried == 0 && lane.isUsable()) {
                lastResort = lane;
            }
            // A read that waits tries each replica in turn. A read with one try avoids one that was behind last time.
            if (lane.mayCatchUp(lineage)
                    && (maybe == null || (!call.policy.waitForReplica() && maybe.wasBehind() && !lane.wasBehind()))) {
                maybe = lane;
            }
        }
        if (maybe == null) {
            maybe = lastResort; // it may have recovered since its last report, so try it once
        }
        if (maybe == null) {
            fallBack(call);
        } else if (!keepsAsking) {
            askPrimary(call);
        } else if (!maybe.send(call)) {
            again(call);
        }
    }

    /** Gives the read's first try to a preferred replica; false if none takes it. */
    private boolean askPreferred(Call call, Predicate<ReplicaLane> isSuitable) {
        return call.replicasTried == 0 && askInTurn(preferred, call, isSuitable);
    }

    private boolean askInTurn(List<ReplicaLane> candidates, Call call, Predicate<ReplicaLane> isSuitable) {
        int start = candidates.size() < 2 ? 0 : Math.floorMod(turn.getAndIncrement(), candidates.size());
        for (int i = 0; i < candidates.size(); i++) {
            ReplicaLane lane = candidates.get((start + i) % candidates.size());
            if (isSuitable.test(lane) && lane.send(call)) {
                return true;
            }
        }
        return false;
    }

    /** Looks for another node, after a replica has failed to answer the read. */
    void again(Call call) {
        if (call.isDone()) {
            return;
        }
        call.takeBack();
        call.replicasTried++;
        if (call.policy.freshness().level() == Freshness.Level.ANY) {
            askAny(call);
        } else if (!call.policy.waitForReplica() || call.replicasTried < lanes.size()) {
            submit(call);
        } else if (shard.scheduler.now() - call.invokedAt > patienceNanos) {
            giveUpOn(call);
        } else {
            shard.scheduler.later(PAUSE.nanos(call.replicasTried - lanes.size()), () -> submit(call));
        }
    }

    /** No replica has reached the read's position in time. Later reads need not wait for the same replicas. */
    private void giveUpOn(Call call) {
        Lineage lineage = shard.history.lineageForReads();
        for (ReplicaLane lane : lanes) {
            if (lineage != null && !lane.isFresh(call.required, lineage)) {
                lane.giveUp();
            }
        }
        fallBack(call);
    }

    private void askAny(Call call) {
        Predicate<ReplicaLane> isOurs = lane -> !lane.isStranger();
        if (!askPreferred(call, isOurs) && !askInTurn(lanes, call, isOurs)) {
            fallBack(call);
        }
    }

    private void fallBack(Call call) {
        call.foundNoReplica = true;
        askPrimary(call);
    }

    void askPrimary(Call call) {
        if (owner.hasLeft(call)) {
            owner.passOn(call);
        } else if (!call.isDone()) {
            call.fellToPrimary = true;
            submitToPrimary(call);
        }
    }

    /** Sends the read to the primary. A replica may still answer it while the primary is unavailable. */
    public void submitToPrimary(Call call) {
        primary.submit(call);
        if (!isPrimaryOpen()) {
            rerouter.watchHeld();
        }
    }

    public void close() {
        List<ReplicaLane> all;
        synchronized (this) {
            all = List.copyOf(byAddress.values());
            byAddress.clear();
            lanes = List.of();
        }
        all.forEach(ReplicaLane::close);
        acknowledgements.close();
    }
}
