package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import java.util.List;
import java.util.function.Consumer;

/** The router of one server or a Sentinel group: every call goes to the only shard, until its server turns out to be a cluster node. */
final class SingleShardRouter implements Router {

    private final RouteContext context;
    private final Consumer<Call> dispatchInCluster;

    /** Empty until the first topology, which precedes the first call. */
    private volatile List<ShardRoute> shards = List.of();

    private volatile boolean retired;

    /** @param dispatchInCluster gives a call its slot and submits it again, after {@link #retire} */
    SingleShardRouter(RouteContext context, Consumer<Call> dispatchInCluster) {
        this.context = context;
        this.dispatchInCluster = dispatchInCluster;
    }

    private ShardRoute shard() {
        return shards.getFirst();
    }

    @Override
    public List<ShardRoute> shards() {
        return shards;
    }

    @Override
    public void update(Topology topology) {
        for (Shard shard : topology.shards()) {
            if (shards.isEmpty()) {
                shards = List.of(new ShardRoute(shard.name(), this, context));
            }
            shard().update(shard);
        }
    }

    /** Passes the shard's unsent calls on to the cluster, in order, and closes the shard. Later calls follow them there. */
    void retire() {
        retired = true;
        for (ShardRoute shard : shards) {
            shard.primary.close(true); // first, since its calls are the oldest
            shard.close(true);
        }
    }

    @Override
    public void submit(Call call) {
        shard().submit(call);
    }

    void submitAll(List<Call> calls) {
        shard().submitAll(calls);
    }

    @Override
    public CallDestination destination(int slot) {
        return shard();
    }

    @Override
    public ShardRoute owner(int slot) {
        return shard();
    }

    @Override
    public ShardRoute topologyOwner(int slot) {
        return shard();
    }

    @Override
    public String label(ShardRoute shard) {
        return shard.name();
    }

    @Override
    public int slotVersion() {
        return 0;
    }

    @Override
    public int slotMoveCount(int slot) {
        return 0;
    }

    @Override
    public boolean hasMoved(Call call, ShardRoute shard) {
        return retired;
    }

    @Override
    public void forward(Call call) {
        dispatchInCluster.accept(call); // synchronously, to keep the calls in order
    }

    @Override
    public void onRedirect(Call call, Redirect redirect, ShardRoute from) {
        throw new IllegalStateException("Internal error: unexpected redirect outside cluster mode: " + redirect.text());
    }

    @Override
    public void onExclusiveRedirect(int slot, Redirect redirect, ShardRoute from) {}

    @Override
    public void reportImportLoss(ShardRoute importer) {}

    @Override
    public void removeCompleted() {
        shards.forEach(ShardRoute::removeCompleted);
    }

    @Override
    public void close() {
        shards.forEach(shard -> shard.close(false));
    }
}
