package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.FailoverTiming;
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
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The turns of a {@link TopologyWatcher}, without its thread: each one polls, decides and publishes.
 *
 * <p>{@link #turn} and {@link #diagnosis} belong to the watcher's thread. Any thread may call the rest, which the watcher documents.
 */
public final class Observation {

    private static final Logger LOG = LoggerFactory.getLogger(TopologyWatcher.class);
    /** Between two rounds of asking suspects: clients that are redirected suspect thousands of times per second. */
    private static final long SUSPECTS_PAUSE = Duration.ofMillis(2).toNanos();

    /** Takes the result of each turn, on the watcher's thread. */
    public interface Results {
        /** No primary has ever been verified. */
        default void unverified(Diagnosis diagnosis) {}

        /** The versions differ if more than offsets has changed. */
        void verified(Topology before, Topology after);
    }

    private final Results results;
    private final Misses misses = new Misses();
    private final Map<NodeAddress, String> suspects = new ConcurrentHashMap<>();

    /** How many connections have found another primary since the last topology, and how many of them the shards know of. */
    private final AtomicInteger unpublishedRivals = new AtomicInteger();

    private int weighedRivals;

    private volatile ProbeContext context;
    private Shards shards;
    private long suspectsAskedAt;
    private boolean suspectsAsked;
    private TopologyStructure structure;

    private volatile Topology current;
    private volatile Topology unverified;
    private volatile List<SentinelView> sentinels = List.of();
    private volatile @Nullable FailoverTiming failoverTiming;
    private volatile @Nullable NodeAddress isolatedPrimary;

    public Observation(ProbeContext context, Results results) {
        this.context = context;
        this.results = results;
        this.shards = Shards.of(context);
        this.current = new Topology(0, shards.shards());
        this.unverified = current;
        this.structure = TopologyStructure.of(current.shards());
    }

    public Topology current() {
        return current;
    }

    public Topology seen() {
        return current.version() == 0 ? unverified : current;
    }

    public List<SentinelView> sentinels() {
        return sentinels;
    }

    public @Nullable FailoverTiming failoverTiming() {
        return failoverTiming;
    }

    public @Nullable NodeAddress isolatedPrimary() {
        return isolatedPrimary;
    }

    public Diagnosis diagnosis() {
        return shards.diagnosis();
    }

    public void suspect(NodeAddress node, String why) {
        if (suspects.put(node, why) == null) {
            context.owner().execute(() -> {}); // wakes the loop, which asks the suspects
        }
    }

    public void bootstrapFrom(NodeAddress address) {
        context.owner().execute(() -> {
            if (current.version() > 0) {
                return;
            }
            if (shards instanceof OneShard single) {
                if (context.deployment().mode() == Deployment.Mode.SENTINEL) {
                    single.introduceSentinel(address, now());
                    return;
                }
                switchToCluster(single);
            }
            suspect(address, "no seed answers");
        });
    }

    public void learn(NodeAddress node, ReplicationInfo seen) {
        Node known = find(node);
        ReplicationInfo info = known == null ? null : known.info();
        if (known == null || info == null) {
            return;
        }
        boolean news = info.role() != seen.role()
                || !info.position().history().equals(seen.position().history())
                || info.linkUp() != seen.linkUp()
                || !known.reachable();
        if (news) {
            suspect(
                    node,
                    "somebody saw it as " + seen.role() + " of history "
                            + seen.position().brief());
        }
    }

    public void landed(NodeAddress address, boolean expected, @Nullable ReplicationInfo seen) {
        if (expected) {
            misses.hit(address);
        } else {
            boolean lasting = misses.missed(address, now());
            int rival = seen != null && seen.role() == Role.PRIMARY ? 1 : 0;
            unpublishedRivals.addAndGet(rival);
            context.owner().execute(() -> {
                weighedRivals += rival;
                shards.missed(address, seen, lasting, now());
            });
        }
    }

    public boolean isWeighingRival() {
        return unpublishedRivals.get() > 0;
    }

    private long now() {
        return context.clock().getAsLong();
    }

    private @Nullable Node find(NodeAddress address) {
        for (Shard known : current.shards()) {
            if (known.primary() != null && known.primary().address().equals(address)) {
                return known.primary();
            }
            for (Node replica : known.replicas()) {
                if (replica.address().equals(address)) {
                    return replica;
                }
            }
        }
        return null;
    }

    /** See {@link WatcherLoop.Turn}. */
    public long turn(boolean news) {
        long now = now();
        return Math.max(0, context.pace().turn(this::wholeTurn, news, now) - now);
    }

    private long wholeTurn(long now) {
        if (shards instanceof OneShard single && single.reachesCluster() && !context.isStrict()) {
            switchToCluster(single);
        }
        long due = shards.duty(now);
        publish(now);
        unpublishedRivals.addAndGet(-weighedRivals);
        weighedRivals = 0;
        return Math.min(due, ask(now));
    }

    private void switchToCluster(OneShard single) {
        ProbeContext before = context;
        LOG.info("{} is a Redis Cluster, and is used as one", before.deployment());
        single.close();
        before.names().are(Map.of());
        context = before.asCluster();
        shards = Shards.of(context);
    }

    /** Has the suspects probed. Returns when to call again; a node that is suspected before then waits for that round. */
    private long ask(long now) {
        if (suspects.isEmpty()) {
            return Long.MAX_VALUE;
        }
        long next = suspectsAskedAt + SUSPECTS_PAUSE;
        if (suspectsAsked && now < next) {
            return next;
        }
        suspectsAsked = true;
        suspectsAskedAt = now;
        for (NodeAddress node : List.copyOf(suspects.keySet())) {
            String why = suspects.remove(node);
            if (why != null) {
                shards.suspect(node, why, now);
            }
        }
        return now;
    }

    private void publish(long now) {
        sentinels = shards.sentinels();
        failoverTiming = shards.failoverTiming();
        Topology before = current;
        List<Shard> seen = shards.shards();
        TopologyStructure present = TopologyStructure.of(seen);
        Map<Promise, String> unkept = shards.unkept();
        if (before.version() == 0 && !shards.verified(now)) {
            unverified = new Topology(0, seen);
            results.unverified(shards.diagnosis());
            return;
        }
        boolean changed = !present.equals(structure)
                || !unkept.equals(before.unkeptPromises())
                || !Objects.equals(isolatedPrimary, shards.isolatedPrimary());
        if (!unkept.equals(before.unkeptPromises())) {
            LOG.debug("{}: unsupported guarantees are now {}", context.deployment(), unkept);
        }
        if (!Objects.equals(isolatedPrimary, shards.isolatedPrimary())) {
            LOG.debug("Isolated primary changed from {} to {}", isolatedPrimary, shards.isolatedPrimary());
        }
        isolatedPrimary = shards.isolatedPrimary();
        Topology after = new Topology(before.version() + (changed ? 1 : 0), seen, unkept);
        current = after;
        structure = present;
        results.verified(before, after);
    }
}
