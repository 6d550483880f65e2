package dev.lockstep.client.internal.route;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.call.CallRetries;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.runtime.Scheduler;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Topology;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The router of a Redis Cluster. It keeps its {@link SlotRoutes} in step with the topology and with redirects. Neither has to be right: a node
 * executes no call for a slot that it does not own, so a wrong entry only costs a redirect.
 *
 * <p>Callers submit without a lock, event loops report redirects, and the topology's thread applies updates. A lost connection changes
 * nothing here: its shard holds the calls until it has a primary again, or the slot has another owner.
 */
final class ClusterRouter implements Router {

    private final RouteContext context;
    private final Scheduler scheduler;
    private final SlotRoutes slots;
    private final AtomicInteger roundRobin = new AtomicInteger();

    /** The shards of the topology, and those that have left it but may still have calls. */
    @GuardedBy("this")
    private final Map<String, ShardRoute> openShards = new LinkedHashMap<>();

    ClusterRouter(RouteContext context, int slotCount) {
        this.context = context;
        this.scheduler = context.environment().scheduler();
        this.slots = new SlotRoutes(context, slotCount, this::closeRemovedShards);
    }

    @Override
    public List<ShardRoute> shards() {
        return slots.shards();
    }

    @Override
    public synchronized void update(Topology topology) {
        List<ShardRoute> routes = new ArrayList<>();
        @Nullable ShardRoute[] ownerBySlot = new ShardRoute[slots.size()];
        for (Shard shard : topology.shards()) {
            ShardRoute route = openShards.computeIfAbsent(shard.name(), name -> new ShardRoute(name, this, context));
            routes.add(route);
            for (SlotRange range : shard.slots()) {
                Arrays.fill(ownerBySlot, range.first(), range.last() + 1, route);
            }
        }
        slots.setShards(routes);
        for (int i = 0; i < routes.size(); i++) {
            routes.get(i).update(topology.shards().get(i));
        }
        slots.assign(ownerBySlot);
        closeRemovedShards();
    }

    private synchronized void closeRemovedShards() {
        openShards.values().removeIf(shard -> {
            boolean unused = !slots.refersTo(shard);
            if (unused) {
                shard.close(true);
            }
            return unused;
        });
    }

    private synchronized List<ShardRoute> openShards() {
        return List.copyOf(openShards.values());
    }

    @Override
    public void submit(Call call) {
        ShardRoute any = call.slot < 0 ? ShardRoute.anyOf(shards(), roundRobin.getAndIncrement()) : null;
        if (any != null) {
            any.submit(call);
        } else {
            slots.submit(call);
        }
    }

    @Override
    public CallDestination destination(int slot) {
        return slots.destination(slot);
    }

    @Override
    public @Nullable ShardRoute owner(int slot) {
        return slots.owner(slot);
    }

    @Override
    public @Nullable ShardRoute topologyOwner(int slot) {
        return slots.topologyOwner(slot);
    }

    @Override
    public String label(ShardRoute shard) {
        return slots.labels().getOrDefault(shard, "");
    }

    @Override
    public int slotVersion() {
        return slots.version();
    }

    @Override
    public int slotMoveCount(int slot) {
        return slot < 0 ? 0 : slots.moveCount(slot);
    }

    @Override
    public boolean hasMoved(Call call, ShardRoute shard) {
        return !call.needsAsking()
                && (call.slot < 0 ? shard.primary.isClosed() : slots.destination(call.slot) != shard);
    }

    @Override
    public void forward(Call call) {
        scheduler.schedule(0, () -> submit(call));
    }

    @Override
    public void onRedirect(Call call, Redirect redirect, ShardRoute from) {
        call.recordRetry(CallRetries::afterRedirect);
        NodeAddress node = redirect.node();
        ShardRoute target = node == null ? null : shardOf(node);
        if (node != null) {
            from.context.requestProbe(node, "redirected by " + redirect.text());
        }
        RedirectDecision decision = RedirectDecision.of(
                call,
                redirect,
                describe(target, call.slot, from),
                context.limits().onUncovered());
        long delayNanos = decision.delayNanos();
        switch (decision.action()) {
            case ASK_TARGET -> new ShardRoute.Importing(Objects.requireNonNull(target)).submit(call);
            case MOVE_SLOT -> {
                from.requestPrimaryProbe(redirect.text());
                requeue(call, slots.startHandoff(call.slot, from, target, delayNanos, redirect.text()), delayNanos);
            }
            case PAUSE_SLOT ->
                requeue(call, slots.startHandoff(call.slot, from, from, delayNanos, redirect.text()), delayNanos);
            case RESUBMIT -> scheduler.schedule(delayNanos, () -> submit(call));
            case REFUSE -> call.refuse(redirect.text());
        }
    }

    private RedirectDecision.Target describe(@Nullable ShardRoute target, int slot, ShardRoute from) {
        if (target == null) {
            return RedirectDecision.Target.UNKNOWN;
        }
        return slots.handoffFrom(from, slot) == null
                ? RedirectDecision.Target.KNOWN
                : RedirectDecision.Target.BEHIND_HANDOFF;
    }

    /** @param handoff null if the slot has already left the shard that redirected the call */
    private void requeue(Call call, @Nullable SlotHandoff handoff, long delayNanos) {
        if (handoff != null) {
            handoff.requeue(call);
        } else if (delayNanos > 0) {
            scheduler.schedule(delayNanos, () -> submit(call));
        } else {
            submit(call);
        }
    }

    @Override
    public void onExclusiveRedirect(int slot, Redirect redirect, ShardRoute from) {
        NodeAddress node = redirect.node();
        from.requestPrimaryProbe(redirect.text());
        if (redirect.kind() == Redirect.Kind.MOVED && node != null && !from.hasNode(node) && slot >= 0) {
            from.context.requestProbe(node, "redirected by " + redirect.text());
            slots.startHandoff(slot, from, shardOf(node), 0, redirect.text());
        }
    }

    private @Nullable ShardRoute shardOf(NodeAddress primary) {
        for (ShardRoute shard : shards()) {
            if (primary.equals(shard.primary.target())) {
                return shard;
            }
        }
        return null;
    }

    @Override
    public void reportImportLoss(ShardRoute importer) {
        openShards().forEach(shard -> shard.history.reportImportLoss(importer.history));
    }

    @Override
    public void removeCompleted() {
        shards().forEach(ShardRoute::removeCompleted);
        slots.removeCompleted();
    }

    @Override
    public void close() {
        List<ShardRoute> toClose = openShards();
        slots.close();
        toClose.forEach(shard -> shard.close(false));
    }
}
