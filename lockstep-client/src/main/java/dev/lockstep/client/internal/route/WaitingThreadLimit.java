package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.call.DeadlineSweeper;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Enforces {@code maxWaitingThreads}, so that an unavailable shard cannot block all of an application's threads. The threads that have
 * waited longest keep waiting, and the calls of the others fail. Confined to the timer thread.
 *
 * <p>It inspects the pending calls periodically instead of checking each new call, because calls are sent to a frozen primary before the
 * client knows that it is frozen. Asynchronous calls count too, because frameworks block on their futures where the client cannot see it.
 */
public final class WaitingThreadLimit implements DeadlineSweeper.Limiter {

    /** A slow command, a reconnection, a slot move or a switchover stalls calls for less than this. */
    private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** A read that is held counts only after this time, in which it may be rerouted to a replica. */
    private static final long REROUTE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** Spaces the inspections out while tens of thousands of asynchronous calls are held. */
    private static final long PAUSE_PER_CALL_NANOS = TimeUnit.MICROSECONDS.toNanos(2);

    /**
     * The calls that share one grace period and, unless the shards share theirs, one limit.
     *
     * @param shard null for slots that the cluster does not serve. CLUSTERDOWN stops all shards, and must not multiply the limit
     * @param blocking commands such as BLPOP count apart, so that their workers and a web server's threads do not displace each other
     */
    private record Group(@Nullable ShardRoute shard, boolean blocking) {}

    private record StalledCall(Call call, Group group) {}

    private final RoutingTable routes;
    private final IntSupplier limit;
    private final boolean sharedByShards;
    private final Map<Group, Long> enforcedUntilNanos = new HashMap<>();
    private IdentityHashMap<Call, Long> stalledSinceNanos = new IdentityHashMap<>();
    private long inspectedAtNanos;

    public WaitingThreadLimit(RoutingTable routes, IntSupplier limit, boolean sharedByShards) {
        this.routes = routes;
        this.limit = limit;
        this.sharedByShards = sharedByShards;
    }

    /**
     * Groups the stalled calls. Once a call has been stalled for the grace period, the limit applies to its whole group.
     *
     * @return whether any call was rejected
     */
    @Override
    public boolean enforce(List<Call> pending, long nowNanos) {
        if (!stalledSinceNanos.isEmpty()
                && nowNanos - inspectedAtNanos < stalledSinceNanos.size() * PAUSE_PER_CALL_NANOS) {
            return false;
        }
        inspectedAtNanos = nowNanos;
        List<StalledCall> stalled = new ArrayList<>();
        IdentityHashMap<Call, Long> previous = stalledSinceNanos;
        stalledSinceNanos = new IdentityHashMap<>();
        for (Call call : pending) {
            Group group = call.isDone() || !call.occupiesThread() ? null : groupOf(call, nowNanos);
            if (group != null) {
                stalled.add(new StalledCall(call, group));
                stalledSinceNanos.put(call, previous.getOrDefault(call, nowNanos));
                if (isPastGrace(call, nowNanos)) {
                    // Keep enforcing after this call has timed out, so that the group gets no new grace period.
                    enforcedUntilNanos.put(group, nowNanos + 2 * GRACE_NANOS);
                }
            } else if (call.isReplicaRead() && previous.containsKey(call)) {
                stalledSinceNanos.put(call, previous.get(call)); // a try at a replica starts no new grace period
            }
        }
        enforcedUntilNanos.values().removeIf(untilNanos -> nowNanos - untilNanos > 0);
        stalled.removeIf(each -> !enforcedUntilNanos.containsKey(each.group));
        int rejected = stalled.isEmpty() ? 0 : rejectExcess(stalled, limit.getAsInt(), nowNanos);
        routes.environment.events().counters().callsRejected.add(rejected);
        return rejected > 0;
    }

    private boolean isPastGrace(Call call, long nowNanos) {
        return nowNanos - stalledSinceNanos.getOrDefault(call, nowNanos) >= GRACE_NANOS;
    }

    /** Null unless the call waits for something that is unavailable. */
    private @Nullable Group groupOf(Call call, long nowNanos) {
        CallDestination destination = call.destination();
        if (destination == null && call.slot == -1 && routes.isCluster()) {
            return null; // the call waits for an earlier call, which is counted instead
        }
        ShardRoute shard = shardOf(destination, call.slot);
        boolean noPrimary = shard != null && shard.primary.openAddress() == null;
        // The cluster does not serve the slot if it has no owner, or if the call was redirected and is not just
        // waiting for replicas.
        boolean unserved = shard == null || (call.retries().redirects() > 0 && !call.isConfirming());
        if ((!noPrimary && !unserved) || mayBeServedByReplica(call, shard, nowNanos)) {
            return null;
        }
        boolean blocking = call.traits.blocks(call.request);
        // A blocking command that has been sent is expected to wait, and does not count.
        return blocking && call.sentTo() != null ? null : new Group(noPrimary ? shard : null, blocking);
    }

    private @Nullable ShardRoute shardOf(@Nullable CallDestination destination, int slot) {
        if (destination instanceof ShardRoute.Importing importing) {
            return importing.shard();
        }
        return destination instanceof ShardRoute route ? route : routes.owner(slot);
    }

    private static boolean mayBeServedByReplica(Call call, @Nullable ShardRoute shard, long nowNanos) {
        if (!call.isReplicaRead()) {
            return false;
        }
        if (call.replicaRead().wasRedirected() && nowNanos - call.invokedAtNanos < GRACE_NANOS) {
            return true; // an election ends within that time
        }
        NodeAddress node = call.sentTo();
        // An unsent read gets a limited time to find a replica. A sent read is exempt unless it went to the primary.
        return node == null
                ? nowNanos - call.invokedAtNanos < (call.isHeld() ? REROUTE_NANOS : GRACE_NANOS)
                : shard == null || !node.equals(shard.primary.target());
    }

    private int rejectExcess(List<StalledCall> calls, int maxThreads, long nowNanos) {
        calls.sort(Comparator.comparingLong(each -> each.call.invokedAtNanos - nowNanos));
        Map<Group, Set<Thread>> admittedByGroup = new HashMap<>();
        int rejected = 0;
        for (StalledCall stalled : calls) {
            Call call = stalled.call;
            Group counted = sharedByShards ? new Group(null, stalled.group.blocking) : stalled.group;
            Set<Thread> admitted = admittedByGroup.computeIfAbsent(counted, _ -> new HashSet<>());
            if (admitted.size() < maxThreads) {
                admitted.add(call.caller);
            } else if (!admitted.contains(call.caller) && reject(call, stalled.group.shard, maxThreads, nowNanos)) {
                rejected++;
            }
        }
        return rejected;
    }

    /**
     * Fails the call if that is allowed, and returns whether it did. A call in flight is failed only if its primary has been unavailable
     * for the whole grace period, since a write's outcome is then unknown.
     */
    private boolean reject(Call call, @Nullable ShardRoute shard, int maxThreads, long nowNanos) {
        String reason = "and was aborted because too many threads (maxWaitingThreads is " + maxThreads
                + ") were waiting for Redis to become available";
        String waitReason = shard == null ? "the cluster did not serve its slot" : shard.waitReason();
        if (shard != null && isPastGrace(call, nowNanos)) {
            call.abort(reason, waitReason);
            return true;
        }
        return call.abortIfUnsent(reason, waitReason);
    }
}
