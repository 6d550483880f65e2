package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.FailoverTiming;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.probe.ProbeContext;
import java.time.Duration;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The state and logic of a {@link TopologyWatcher}, without its thread. Each cycle polls the servers, decides on the primaries, and
 * publishes a {@link Topology}. Topology version 0 means that no primary has been verified yet.
 *
 * <p>Callers speed up detection with two kinds of report. A <em>suspect</em> is a node that may have failed or changed. A <em>mismatch</em>
 * is a new connection that reached another server than the topology has at that address, as after a DNS change.
 *
 * <p>Only the watcher's thread may call {@link #runCycle} and {@link #diagnosis}. The other methods are thread-safe.
 */
public final class TopologyTracker {

    private static final Logger LOG = LoggerFactory.getLogger(TopologyWatcher.class);
    /** Rate-limits the extra polls requested by {@link #suspect}: redirected clients may request thousands per second. */
    private static final long SUSPECT_POLL_INTERVAL_NANOS = Duration.ofMillis(2).toNanos();

    /** Receives the result of each cycle, on the watcher's thread. */
    public interface Listener {
        /** No primary has ever been verified. */
        default void onUnverified(Diagnosis diagnosis) {}

        /** Called in every cycle once a primary has been verified. The two versions are equal if only offsets have changed. */
        void onVerified(Topology before, Topology after);
    }

    private final Listener listener;
    /** Concludes from an unbroken series of mismatches that an address has moved to another server. */
    private final ConnectionMismatchTracker mismatches = new ConnectionMismatchTracker();
    /** The nodes that callers suspect of having changed or failed, and that are to be polled at once. */
    private final Map<NodeAddress, String> reasonBySuspect = new ConcurrentHashMap<>();

    /** How many new connections have reached an unexpected primary, and are not yet reflected in the published topology. */
    private final AtomicInteger unpublishedPrimaryMismatches = new AtomicInteger();

    /** How many of the unpublished mismatches have been passed to {@link #shards}, and so will be covered by the next topology. */
    private int processedPrimaryMismatches;

    private volatile ProbeContext context;
    /** Polls the servers and chooses the primaries. There is one implementation for a cluster, and one for a single shard. */
    private Shards shards;

    private long suspectsPolledAtNanos;
    private boolean suspectsEverPolled;
    /** The published topology without its offsets, kept to detect changes that need a new version. */
    private TopologyStructure structure;

    private volatile Topology current;
    /** The nodes seen so far, while no primary is verified. */
    private volatile Topology unverified;

    private volatile List<SentinelView> sentinels = List.of();
    private volatile List<NodeAddress> strayAddresses = List.of();
    private volatile @Nullable FailoverTiming failoverTiming;
    /** A primary that the sentinels may have replaced behind a network partition; normally null. */
    private volatile @Nullable NodeAddress isolatedPrimary;

    private volatile boolean expectsNoPrimary;

    public TopologyTracker(ProbeContext context, Listener listener) {
        this.context = context;
        this.listener = listener;
        this.shards = Shards.of(context);
        this.current = new Topology(0, shards.shards());
        this.unverified = current;
        this.structure = TopologyStructure.of(current.shards());
    }

    public Topology current() {
        return current;
    }

    public Topology currentOrUnverified() {
        return current.version() == 0 ? unverified : current;
    }

    public List<SentinelView> sentinels() {
        return sentinels;
    }

    public List<NodeAddress> strayAddresses() {
        return strayAddresses;
    }

    public @Nullable FailoverTiming failoverTiming() {
        return failoverTiming;
    }

    public @Nullable NodeAddress isolatedPrimary() {
        return isolatedPrimary;
    }

    /** Why a primary that answers is not followed; usually empty. Only for the watcher's thread. */
    public String refusal() {
        return shards.refusal();
    }

    public boolean expectsNoPrimary() {
        return expectsNoPrimary;
    }

    public Diagnosis diagnosis() {
        return shards.diagnosis();
    }

    public void suspect(NodeAddress node, String reason) {
        if (reasonBySuspect.put(node, reason) == null) {
            context.executor().execute(() -> {}); // wakes the loop, which polls the suspects
        }
    }

    /** Adds a sentinel or cluster node as a starting point of discovery, unless a primary is verified already. */
    public void bootstrapFrom(NodeAddress address) {
        context.executor().execute(() -> {
            if (current.version() > 0) {
                return;
            }
            if (shards instanceof SingleShard single) {
                if (context.deployment().mode() == Deployment.Mode.SENTINEL) {
                    single.introduceSentinel(address, nowNanos());
                    return;
                }
                switchToCluster(single);
            }
            suspect(address, "no seed node is reachable");
        });
    }

    /** Polls the node at once if an INFO that a caller has read contradicts the topology. */
    public void onReplicationInfo(NodeAddress node, ReplicationInfo reported) {
        Node known = find(node);
        ReplicationInfo info = known == null ? null : known.info();
        if (known == null || info == null) {
            return;
        }
        boolean differs = info.role() != reported.role()
                || !info.position().replicationId().equals(reported.position().replicationId())
                || info.linkUp() != reported.linkUp()
                || !known.reachable();
        if (differs) {
            suspect(
                    node,
                    "a connection reported role " + reported.role() + " at replication offset "
                            + reported.position().offset());
        }
    }

    /** Records which server a caller's new connection has reached, to detect that an address has moved. */
    public void onNewConnection(
            NodeAddress address, boolean reachedExpectedServer, @Nullable ReplicationInfo reported) {
        if (reachedExpectedServer) {
            mismatches.recordMatch(address);
        } else {
            boolean addressMoved = mismatches.recordMismatch(address, nowNanos());
            int primaryMismatches = reported != null && reported.role() == Role.PRIMARY ? 1 : 0;
            unpublishedPrimaryMismatches.addAndGet(primaryMismatches);
            context.executor().execute(() -> {
                processedPrimaryMismatches += primaryMismatches;
                shards.onConnectionMismatch(address, reported, addressMoved, nowNanos());
            });
        }
    }

    public boolean hasUnpublishedPrimaryMismatch() {
        return unpublishedPrimaryMismatches.get() > 0;
    }

    private long nowNanos() {
        return context.nanoClock().getAsLong();
    }

    private @Nullable Node find(NodeAddress address) {
        return current.shards().stream()
                .flatMap(Shard::nodes)
                .filter(node -> node.address().equals(address))
                .findFirst()
                .orElse(null);
    }

    /**
     * Runs one cycle, unless the poll schedule defers it, and returns the nanoseconds until the next.
     *
     * @param hasEvents whether a reply or a caller's report has arrived since the last cycle
     */
    public long runCycle(boolean hasEvents) {
        long nowNanos = nowNanos();
        return Math.max(0, context.schedule().runCycle(this::runFullCycle, hasEvents, nowNanos) - nowNanos);
    }

    private long runFullCycle(long nowNanos) {
        // A standalone URI has led to a cluster node. A strict watcher treats that as an error instead.
        if (shards instanceof SingleShard single && single.isSeedClusterNode() && !context.isStrict()) {
            switchToCluster(single);
        }
        long dueNanos = shards.poll(nowNanos);
        publish(nowNanos);
        unpublishedPrimaryMismatches.addAndGet(-processedPrimaryMismatches);
        processedPrimaryMismatches = 0;
        return Math.min(dueNanos, pollSuspects(nowNanos));
    }

    private void switchToCluster(SingleShard single) {
        ProbeContext before = context;
        LOG.info("Detected a Redis Cluster at {}; switching to cluster mode", before.deployment());
        single.close();
        before.aliases().replaceAll(Map.of());
        context = before.asCluster();
        shards = Shards.of(context);
    }

    /**
     * Requests a poll of each suspected node, subject to the rate limit. Returns the time at which to call again; {@code Long.MAX_VALUE} if
     * there are no suspects.
     */
    private long pollSuspects(long nowNanos) {
        if (reasonBySuspect.isEmpty()) {
            return Long.MAX_VALUE;
        }
        long nextRoundNanos = suspectsPolledAtNanos + SUSPECT_POLL_INTERVAL_NANOS;
        if (suspectsEverPolled && nowNanos < nextRoundNanos) {
            return nextRoundNanos;
        }
        suspectsEverPolled = true;
        suspectsPolledAtNanos = nowNanos;
        for (NodeAddress node : List.copyOf(reasonBySuspect.keySet())) {
            String reason = reasonBySuspect.remove(node);
            if (reason != null) {
                shards.suspect(node, reason, nowNanos);
            }
        }
        return nowNanos;
    }

    private void publish(long nowNanos) {
        sentinels = shards.sentinels();
        strayAddresses = shards.strayAddresses();
        failoverTiming = shards.failoverTiming();
        expectsNoPrimary = shards.expectsNoPrimary();
        Topology before = current;
        List<Shard> latestShards = shards.shards();
        TopologyStructure newStructure = TopologyStructure.of(latestShards);
        Map<Promise, Message> unkept = new EnumMap<>(Promise.class);
        Set<Promise> denied = EnumSet.noneOf(Promise.class);
        shards.unkeptPromises().forEach((promise, reason) -> {
            unkept.put(promise, reason.message());
            if (reason.denied()) {
                denied.add(promise);
            }
        });
        if (before.version() == 0 && !shards.isVerified(nowNanos)) {
            unverified = new Topology(0, latestShards);
            listener.onUnverified(shards.diagnosis());
            return;
        }
        NodeAddress isolated = shards.isolatedPrimary();
        boolean changed = !newStructure.equals(structure);
        if (!unkept.equals(before.unkeptPromiseMessages())) {
            changed = true;
            LOG.debug("Guarantees unavailable on {}: {}", context.deployment(), unkept.isEmpty() ? "none" : unkept);
        }
        if (!Objects.equals(isolatedPrimary, isolated)) {
            changed = true;
            if (isolated == null) {
                LOG.debug("Primary {} is no longer considered isolated", isolatedPrimary);
            } else {
                LOG.debug("Primary {} appears isolated from its sentinels and replicas", isolated);
            }
        }
        isolatedPrimary = isolated;
        Topology after = Topology.withMessages(before.version() + (changed ? 1 : 0), latestShards, unkept, denied);
        current = after;
        structure = newStructure;
        listener.onVerified(before, after);
    }
}
