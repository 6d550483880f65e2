package dev.lockstep.client.internal.route;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.link.LinkOpener;
import dev.lockstep.client.internal.near.NearCacheRegistry;
import dev.lockstep.client.internal.replica.ReplicaPreference;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Topology;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The client's entry to its shards. It delegates to a {@link SingleShardRouter} or a {@link ClusterRouter}, and swaps the first for the
 * second, once, if a single server turns out to be a cluster node.
 *
 * <p>Any thread may submit calls and ask for shards, without a lock. This object's lock serializes topology updates, and
 * ensures that none follows {@link #close}.
 *
 * <p>A lost connection changes nothing here. Its {@link ShardRoute} holds the calls until it has a primary again, or until a topology or a
 * redirect gives their slot to another shard.
 */
public final class RoutingTable {

    /** The modes, in the only order in which they follow each other. A client for a known cluster starts in the last. */
    private enum Mode {
        /** Calls have no slot, and go to the only shard. */
        SINGLE_SHARD,
        /** The single shard passes its calls on to the cluster. New calls still queue up behind them, and so keep their order. */
        CONVERTING,
        /** New calls have slots. */
        CLUSTER
    }

    public final NearCacheRegistry nearCaches = new NearCacheRegistry();
    /** Completes when the first shards are known, or after a timeout. Commands that go to every shard wait for it. */
    public final CompletableFuture<Boolean> discovery = new CompletableFuture<>();

    /** Runs whenever a shard has a new connection to its primary. */
    public volatile Runnable onNewPrimary = () -> {};

    /** See {@link RouteContext#whenResubscribed}. */
    public volatile Function<ShardRoute, CompletableFuture<?>> whenResubscribed =
            _ -> CompletableFuture.completedFuture(null);

    final Environment environment;
    final FailoverCheck failover;

    private final RouteContext context;
    /** Takes the calls that were made without a slot, even if they arrive after the swap. */
    private final SingleShardRouter singleShard;

    private volatile Router router;
    private volatile Mode mode;
    private volatile boolean closed;

    @GuardedBy("this")
    private long topologyVersion = -1;

    /** @param dispatchInCluster gives a slot to a call that was made before the server turned out to be a cluster node, and submits it */
    public RoutingTable(
            Environment environment,
            Limits limits,
            ReplicaPreference replicaPreference,
            Consumer<Call> dispatchInCluster) {
        this.environment = environment;
        this.failover = new FailoverCheck(this);
        this.context = new RouteContext(
                environment,
                limits,
                replicaPreference,
                new LinkOpener(environment),
                nearCaches,
                new ScanCursors(),
                new LoadedScripts(),
                () -> onNewPrimary.run(),
                shard -> whenResubscribed.apply(shard));
        this.singleShard = new SingleShardRouter(context, dispatchInCluster);
        int slotCount = environment.topology().slotCount();
        this.router = slotCount > 0 ? new ClusterRouter(context, slotCount) : singleShard;
        this.mode = slotCount > 0 ? Mode.CLUSTER : Mode.SINGLE_SHARD;
    }

    /** Applies a topology, unless a newer one has been applied. */
    public synchronized void update(Topology topology) {
        if (closed || topology.version() < topologyVersion) {
            return;
        }
        topologyVersion = topology.version();
        int slotCount = environment.topology().slotCount();
        if (mode == Mode.SINGLE_SHARD && slotCount > 0) {
            convertToCluster(topology, slotCount);
        } else {
            router.update(topology);
        }
        if (!shards().isEmpty()) {
            discovery.complete(true);
        }
    }

    private void convertToCluster(Topology topology, int slotCount) {
        ClusterRouter cluster = new ClusterRouter(context, slotCount);
        mode = Mode.CONVERTING;
        cluster.update(topology);
        router = cluster;
        updateTrackingLinks(); // a near cache that came or went meanwhile has seen only the single shard
        singleShard.retire();
        mode = Mode.CLUSTER;
    }

    /** Applies the replicas of a single shard that has had no primary yet. */
    public synchronized void updateUnverified(Topology topology) {
        if (!closed && topologyVersion <= 0 && mode == Mode.SINGLE_SHARD) {
            singleShard.update(topology);
        }
    }

    /** Hands the call to the owner of its slot, or to any shard if it has no key. */
    public void submit(Call call) {
        (call.slot == Call.NO_CLUSTER ? singleShard : router).submit(call);
    }

    /** Submits one caller's calls in order. All must have the slot {@link Call#NO_CLUSTER}. */
    public void submitAll(List<Call> calls) {
        singleShard.submitAll(calls);
    }

    /** Whether a new call needs a slot. Once true, it stays so. */
    public boolean isCluster() {
        return mode == Mode.CLUSTER;
    }

    /** Whether commands need no slot: there is no cluster, or a single server's URI leads to a cluster with one shard. */
    public boolean actsAsOneServer() {
        return !isCluster()
                || (environment.deployment().mode() == Deployment.Mode.STANDALONE
                        && shards().stream().filter(shard -> shard.ownsSlots).count() == 1);
    }

    public List<ShardRoute> shards() {
        return router.shards();
    }

    /**
     * All shards, for a call that concerns each of them.
     *
     * @throws NoPrimaryException if no shard is known yet
     */
    public List<ShardRoute> requireShards(String commandName) {
        List<ShardRoute> current = shards();
        if (current.isEmpty()) {
            throw new NoPrimaryException(commandName
                    + " was not sent: no shard of the cluster is known yet. The command was not executed and is"
                    + " safe to retry");
        }
        return current;
    }

    /** See {@link ShardRoute#anyOf}. */
    public @Nullable ShardRoute anyShard(int hash) {
        return ShardRoute.anyOf(shards(), hash);
    }

    /** The slot's owner; null while it changes or there is none. A negative slot (no key) means the only shard, or slot 0's owner. */
    public @Nullable ShardRoute owner(int slot) {
        ShardRoute owner = router.owner(slot);
        // While converting, the caller may have a key whose slot it has not computed.
        return slot < 0 && mode == Mode.CONVERTING ? null : owner;
    }

    /** The shard that the topology names as the slot's owner; null if it names none. */
    public @Nullable ShardRoute topologyOwner(int slot) {
        return router.topologyOwner(slot);
    }

    /** Where the slot's calls go now: its shard, or a queue while it has none. */
    public CallDestination destination(int slot) {
        return router.destination(slot);
    }

    /** Rises before calls go to a slot's new owner, and before a shard leaves the deployment. */
    public int slotVersion() {
        return router.slotVersion();
    }

    /** The shard's key in a session token: its name, or in a Redis Cluster a hash of its slots. */
    public String label(ShardRoute shard) {
        return router.label(shard);
    }

    /** Learns from a redirect on a dedicated connection, whose calls are not retried. */
    public void onExclusiveRedirect(int slot, Redirect redirect, ShardRoute from) {
        router.onExclusiveRedirect(slot, redirect, from);
    }

    /** Registers a near cache, and opens each shard's {@code CLIENT TRACKING} connection if necessary. */
    public void addNearCache(NearCacheRegistry.Listener listener) {
        nearCaches.add(listener);
        updateTrackingLinks();
    }

    public void removeNearCache(NearCacheRegistry.Listener listener) {
        nearCaches.remove(listener);
        updateTrackingLinks();
    }

    private void updateTrackingLinks() {
        shards().forEach(shard -> shard.tracked.updateLink());
    }

    /** Removes the calls that have ended from all queues. */
    public void removeCompleted() {
        router.removeCompleted();
    }

    public boolean isClosed() {
        return closed;
    }

    public void close() {
        synchronized (this) {
            closed = true; // no update runs after this
        }
        router.close();
    }
}
