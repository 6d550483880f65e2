package dev.lockstep.client.internal.durable;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.NotDurableException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.DurabilityRequirement;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.history.ShardHistory;
import dev.lockstep.client.internal.replica.ReplicaRouter;
import dev.lockstep.client.internal.runtime.Counters;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import io.lettuce.core.RedisException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Delays the replies to a shard's durable writes until enough replicas have applied them, and polls the replicas for their offsets.
 *
 * <p>Each write carries a {@link PositionMark}. A position outside the current {@link Lineage} was lost in a failover.
 *
 * <p>Thread-safe. Completes the callers' futures outside its lock.
 */
public final class GroupCommit {
    /* The client sends no WAIT. A write is confirmed once enough replicas report an offset at or past the write's, under the replication ID
     * of the primary that executed it or of a successor. The writes of one flush form a group with one position, and one INFO of a replica
     * confirms every group up to its offset. While writes wait, each replica has one INFO in flight at a time, and the next group
     * accumulates meanwhile.
     *
     * This avoids the flaws of WAIT. WAIT counts every receiver of the replication stream, whereas this class counts known replicas. WAIT
     * means nothing on a connection that has not written, inside MULTI or a script, or after a BLPOP that had to block, whereas a position
     * covers everything executed before it was reported. And no command has to queue behind a WAIT.
     *
     * A promoted replica has a new replication ID, so it confirms nothing that its former primary still executes. A primary that does not
     * know yet that it was replaced therefore gets no write confirmed by all replicas. When the lineage changes, the groups outside it are
     * lost, and their calls fail. */

    private record Write(Call call, Runnable deliver) {}

    /** The writes that share a mark and require the same number of replicas. */
    private static final class Group {
        final PositionMark mark;
        final int requiredReplicas;
        final List<Write> writes = new ArrayList<>();
        /** The mark's position; null until the primary has reported it. */
        @Nullable
        Position position;

        Group(PositionMark mark, int requiredReplicas) {
            this.mark = mark;
            this.requiredReplicas = requiredReplicas;
        }

        long offset() {
            return position == null ? Long.MAX_VALUE : position.offset();
        }

        boolean isDone() {
            return writes.stream().allMatch(write -> write.call().isDone());
        }
    }

    private final ShardHistory shard;
    /** Supplies each replica's last known offset. Only replicas that a failover could promote count. */
    private final Supplier<List<ReplicaRouter.ReplicaStatus>> replicas;

    private final Counters counters;

    private volatile boolean hasWaitingWrites; // written under the lock

    /** The group that new writes join, by required number of replicas. Its position is not known yet. */
    @GuardedBy("this")
    private final Map<Integer, Group> accumulatingByReplicaCount = new HashMap<>();

    /** The groups with a known position that wait for replicas, by required number of replicas, lowest offset first. */
    @GuardedBy("this")
    private final Map<Integer, PriorityQueue<Group>> waitingByReplicaCount = new TreeMap<>();

    @GuardedBy("this")
    private long maxAwaitedOffset = -1; // includes writes that no longer wait

    public GroupCommit(ShardHistory shard, Supplier<List<ReplicaRouter.ReplicaStatus>> replicas, Counters counters) {
        this.shard = shard;
        this.replicas = replicas;
        this.counters = counters;
    }

    /**
     * Queues the reply of a write that a primary has executed, until enough replicas have the write.
     *
     * @param mark the placeholder for the write's position; null if the node that executed it is no longer the primary
     * @param deliver gives the primary's reply to the caller
     */
    public void awaitConfirmation(Call call, @Nullable PositionMark mark, Runnable deliver, long nowNanos) {
        int requiredReplicas = call.policy.durability().replicas();
        if (mark == null) {
            call.fail(lostException(call, "by a node that lost the primary role"));
            return;
        }
        Group newGroup = null;
        synchronized (this) {
            Group group = accumulatingByReplicaCount.get(requiredReplicas);
            if (group == null || group.mark != mark) {
                group = new Group(mark, requiredReplicas);
                accumulatingByReplicaCount.put(requiredReplicas, group);
                newGroup = group;
            }
            group.writes.add(new Write(call, deliver));
            Group joinedGroup = group;
            call.markConfirming(when -> timeoutException(call, joinedGroup, when), nowNanos);
        }
        if (newGroup != null) {
            Group group = newGroup;
            mark.whenResolved(() -> onPositionResolved(group));
        }
    }

    private void onPositionResolved(Group group) {
        Position position = group.mark.position();
        boolean isLost = false;
        synchronized (this) {
            accumulatingByReplicaCount.remove(group.requiredReplicas, group);
            if (position != null) {
                group.position = position;
                isLost = isLost(group);
                if (!isLost) {
                    waitingByReplicaCount
                            .computeIfAbsent(
                                    group.requiredReplicas,
                                    _ -> new PriorityQueue<>(Comparator.comparingLong(Group::offset)))
                            .add(group);
                    maxAwaitedOffset = Math.max(maxAwaitedOffset, group.offset());
                    hasWaitingWrites = true;
                }
            }
        }
        if (position == null) {
            group.writes.forEach(write -> write.call().fail(unknownOffsetException(write.call())));
        } else if (isLost) {
            failAsLost(group);
        } else {
            confirmWrites();
        }
    }

    private boolean isLost(Group group) {
        Lineage lineage = shard.lineage();
        return group.position != null && lineage != null && !lineage.contains(group.position);
    }

    /**
     * Delivers the replies of the groups that enough replicas have reached, and polls the replicas that are still behind. Call it after a
     * replica's offset or the set of replicas has changed.
     */
    public void confirmWrites() {
        if (!hasWaitingWrites) {
            return;
        }
        List<ReplicaRouter.ReplicaStatus> statuses = replicas.get();
        List<Group> confirmed = new ArrayList<>();
        long targetOffset;
        synchronized (this) {
            boolean anyWaiting = false;
            for (PriorityQueue<Group> groups : waitingByReplicaCount.values()) {
                Group head = groups.peek();
                long confirmedOffset = head == null ? -1 : confirmedOffset(statuses, head.requiredReplicas);
                while (head != null && head.offset() <= confirmedOffset) {
                    confirmed.add(groups.poll());
                    head = groups.peek();
                }
                anyWaiting |= head != null;
            }
            hasWaitingWrites = anyWaiting;
            targetOffset = anyWaiting ? maxAwaitedOffset : -1;
        }
        for (Group group : confirmed) {
            counters.writesConfirmed.add(group.writes.size());
            group.writes.forEach(write -> write.deliver().run());
        }
        for (ReplicaRouter.ReplicaStatus replica : statuses) {
            if (replica.promotable() && replica.appliedOffset() < targetOffset) {
                // Polls the replica's offset. The reply triggers confirmWrites() again.
                replica.refresh().run();
            }
        }
    }

    /** The highest offset that enough replicas have reached; -1 if there is none. */
    private static long confirmedOffset(List<ReplicaRouter.ReplicaStatus> statuses, int requiredReplicas) {
        long[] offsets = statuses.stream()
                .filter(ReplicaRouter.ReplicaStatus::promotable)
                .mapToLong(ReplicaRouter.ReplicaStatus::appliedOffset)
                .sorted()
                .toArray();
        int quorumIndex = requiredReplicas == DurabilityRequirement.ALL ? 0 : offsets.length - requiredReplicas;
        return offsets.length == 0 || quorumIndex < 0 ? -1 : offsets[quorumIndex];
    }

    /** Fails the writes that the shard's new lineage lacks. */
    public void onLineageChanged() {
        List<Group> lostGroups = new ArrayList<>();
        synchronized (this) {
            maxAwaitedOffset = -1;
            for (PriorityQueue<Group> groups : waitingByReplicaCount.values()) {
                for (Iterator<Group> iterator = groups.iterator(); iterator.hasNext(); ) {
                    Group group = iterator.next();
                    if (isLost(group)) {
                        iterator.remove();
                        lostGroups.add(group);
                    } else {
                        maxAwaitedOffset = Math.max(maxAwaitedOffset, group.offset());
                    }
                }
            }
        }
        lostGroups.forEach(this::failAsLost);
        confirmWrites();
    }

    private void failAsLost(Group group) {
        for (Write write : group.writes) {
            write.call().fail(lostException(write.call(), "by a primary that was replaced in a failover"));
        }
    }

    private NotDurableException lostException(Call call, String how) {
        return new NotDurableException(
                call.name() + " was executed " + how + " before enough replicas confirmed the write"
                        + " (required durability: " + call.policy.durability() + "). The current primary of shard "
                        + shard.name()
                        + " may not have the write. Read the key, and write it again if the write was lost",
                List.of(),
                List.of(),
                true);
    }

    private RedisException unknownOffsetException(Call call) {
        return new OutcomeUnknownException(call.name() + " was executed by the primary of shard " + shard.name()
                + ", but may not have been replicated. Lockstep cannot read the replication offset, because the"
                + " primary is unreachable or rejects INFO (the user needs +info). Check the key before retrying");
    }

    /** The exception for a write that has timed out. It says which replicas hold the write. */
    private RedisException timeoutException(Call call, Group group, String when) {
        Position position = group.position;
        List<NodeAddress> holders = new ArrayList<>();
        List<NotDurableException.Lacking> lacking = new ArrayList<>();
        List<String> unpromotable = new ArrayList<>();
        for (ReplicaRouter.ReplicaStatus replica : replicas.get()) {
            if (!replica.promotable()) {
                unpromotable.add(replica.address().toString());
            } else if (position != null && replica.appliedOffset() >= position.offset()) {
                holders.add(replica.address());
            } else {
                long missingBytes = position == null || replica.appliedOffset() < 0
                        ? -1
                        : position.offset() - replica.appliedOffset();
                lacking.add(new NotDurableException.Lacking(replica.address(), missingBytes, replica.problem()));
            }
        }
        StringBuilder text = new StringBuilder(call.name()).append(" was executed by the primary of shard ");
        text.append(shard.name()).append(", but not confirmed by ");
        text.append(
                        group.requiredReplicas == DurabilityRequirement.ALL
                                ? "all replicas "
                                : group.requiredReplicas + (group.requiredReplicas == 1 ? " replica " : " replicas "))
                .append(when);
        if (!holders.isEmpty()) {
            text.append(". It was confirmed only by ").append(joined(holders));
        } else if (lacking.isEmpty()) {
            text.append(". The shard has no replicas that could be promoted");
        } else if (group.requiredReplicas != 1) {
            text.append(". No replica confirmed it");
        }
        lacking.forEach(replica -> text.append(". Replica ").append(replica));
        if (!unpromotable.isEmpty()) {
            text.append(". Replicas that cannot be promoted do not count: ").append(joined(unpromotable));
        }
        text.append(". The write may be lost if the primary fails. Check the replicas, and retry the write only if"
                + " it is safe to repeat");
        return new NotDurableException(text.toString(), holders, lacking, false);
    }

    private static String joined(List<?> all) {
        return String.join(", ", all.stream().map(String::valueOf).toList());
    }

    /** Forgets the groups whose calls have all ended. */
    public void removeCompleted() {
        synchronized (this) {
            waitingByReplicaCount.values().forEach(groups -> groups.removeIf(Group::isDone));
        }
        confirmWrites();
    }
}
