package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.call.Deadlines;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Enforces {@code maxWaitingThreads}: of the threads that wait for an unavailable shard, the first keep their calls, and the calls of the
 * others fail. Confined to the timer thread.
 *
 * <p>It inspects the open calls instead of admitting new ones, because a frozen primary takes calls before anybody knows that it is frozen.
 * Asynchronous calls count too, because frameworks block on their futures where the client cannot see it.
 */
public final class WaitingThreadLimit implements Deadlines.Limiter {

    /** A slow command, a reconnection, a slot move or a switchover stalls calls for less than this. */
    private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** How long a held read gets to be rerouted to a replica before it counts. */
    private static final long REROUTE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** Spaces the inspections out while tens of thousands of asynchronous calls are held. */
    private static final long PAUSE_PER_CALL_NANOS = TimeUnit.MICROSECONDS.toNanos(2);

    /**
     * The calls that share one limit.
     *
     * @param shard null for slots that the cluster does not serve. CLUSTERDOWN stops all shards, and must not multiply the limit
     * @param blocking commands such as BLPOP count apart, so that their workers and a web server's threads do not displace each other
     */
    private record Group(@Nullable ShardRoute shard, boolean blocking) {}

    private final Routes routes;
    private final int maxThreads;
    private final String reason;
    private final Map<Group, Long> enforcedUntil = new HashMap<>();
    private IdentityHashMap<Call, Long> stalledSince = new IdentityHashMap<>();
    private long inspectedAt;

    public WaitingThreadLimit(Routes routes, int maxThreads) {
        this.routes = routes;
        this.maxThreads = maxThreads;
        this.reason = "while the limit of waiting threads was reached (maxWaitingThreads is " + maxThreads + ")";
    }

    @Override
    public boolean enforce(List<Call> open, long now) {
        if (!stalledSince.isEmpty() && now - inspectedAt < stalledSince.size() * PAUSE_PER_CALL_NANOS) {
            return false;
        }
        inspectedAt = now;
        Map<Group, List<Call>> groups = new LinkedHashMap<>();
        IdentityHashMap<Call, Long> previous = stalledSince;
        stalledSince = new IdentityHashMap<>();
        for (Call call : open) {
            Group group = call.isDone() || call.isFromEventLoop() ? null : groupOf(call, now);
            if (group != null) {
                groups.computeIfAbsent(group, absent -> new ArrayList<>()).add(call);
                stalledSince.put(call, previous.getOrDefault(call, now));
                if (isPastGrace(call, now)) {
                    // Outlasts this call, so that its timeout starts no new grace period.
                    enforcedUntil.put(group, now + 2 * GRACE_NANOS);
                }
            } else if (isReplicaRead(call) && previous.containsKey(call)) {
                stalledSince.put(call, previous.get(call)); // a try at a replica starts no new grace period
            }
        }
        enforcedUntil.values().removeIf(until -> now - until > 0);
        int rejected = 0;
        for (Map.Entry<Group, List<Call>> entry : groups.entrySet()) {
            if (enforcedUntil.containsKey(entry.getKey())) {
                rejected += rejectExcess(entry.getKey(), entry.getValue(), now);
            }
        }
        routes.environment.events().counters().rejected.add(rejected);
        return rejected > 0;
    }

    private boolean isPastGrace(Call call, long now) {
        return now - stalledSince.getOrDefault(call, now) >= GRACE_NANOS;
    }

    /** Null unless the call waits for something that is unavailable. */
    private @Nullable Group groupOf(Call call, long now) {
        CallDestination destination = call.destination();
        if (destination == null && call.slot == -1 && routes.sharded()) {
            return null; // queued behind another call, which counts
        }
        ShardRoute shard = destination instanceof ShardRoute route ? route : routes.owner(call.slot);
        boolean noPrimary = shard != null && shard.primary.address() == null;
        boolean unserved = shard == null || (call.redirects > 0 && !call.isConfirming());
        if ((!noPrimary && !unserved) || isLeftToReplicas(call, shard, now)) {
            return null;
        }
        boolean blocking = call.traits.blocks(call.request);
        return blocking && call.sentTo != null ? null : new Group(noPrimary ? shard : null, blocking);
    }

    private static boolean isReplicaRead(Call call) {
        return call.policy.readsReplicas() && call.traits.isRead();
    }

    private static boolean isLeftToReplicas(Call call, @Nullable ShardRoute shard, long now) {
        if (!isReplicaRead(call)) {
            return false;
        }
        if (call.redirectedByReplica && now - call.invokedAt < GRACE_NANOS) {
            return true; // an election ends within that time
        }
        NodeAddress node = call.sentTo;
        return node == null
                ? now - call.invokedAt < (call.held ? REROUTE_NANOS : GRACE_NANOS)
                : shard == null || !node.equals(shard.primary.target());
    }

    private int rejectExcess(Group group, List<Call> calls, long now) {
        calls.sort(Comparator.comparingLong(call -> call.invokedAt - now));
        Set<Thread> admitted = new HashSet<>();
        int rejected = 0;
        for (Call call : calls) {
            if (admitted.size() < maxThreads) {
                admitted.add(call.caller);
            } else if (!admitted.contains(call.caller) && reject(call, group.shard, now)) {
                rejected++;
            }
        }
        return rejected;
    }

    /** Failing a write in flight leaves its outcome unknown, so only a primary that stays silent causes that. */
    private boolean reject(Call call, @Nullable ShardRoute shard, long now) {
        String trouble = shard == null ? "the cluster did not serve its slot" : shard.trouble();
        if (shard != null && isPastGrace(call, now)) {
            call.giveUp(reason, trouble);
            return true;
        }
        return call.giveUpIfUnsent(reason, trouble);
    }
}
