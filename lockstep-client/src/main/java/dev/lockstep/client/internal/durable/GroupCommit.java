package dev.lockstep.client.internal.durable;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.NotDurableException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Confirmation;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.history.ShardHistory;
import dev.lockstep.client.internal.replica.Replicas;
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
 * Holds a shard's executed writes until enough replicas have them, and asks the replicas for their offsets.
 *
 * <p>Thread-safe. It completes the callers' futures outside its lock.
 */
public final class GroupCommit {
    /* The client sends no WAIT. The primary's replies already get a position from the INFO that follows each flush, and a replica's
     * INFO shows its history and its offset. So a write is confirmed once enough replicas have reported an offset at or past the
     * write's, in the history of the primary that executed it or in one that continues it. The writes of a flush form one group with
     * one position. One report of a replica confirms every group up to its offset. While writes wait, each replica has one INFO in
     * flight at a time, and gets the next as soon as it has answered. Meanwhile the next group gathers, which makes this a group
     * commit.
     *
     * This avoids the faults of WAIT. WAIT counts every receiver of the replication stream, whereas this class counts known replicas.
     * WAIT means nothing on a connection that has not written, inside MULTI or a script, or after a BLPOP that had to wait, whereas a
     * position covers all that was executed before it was reported. And no command has to queue behind a WAIT.
     *
     * A promoted replica has a history of its own, so its reports confirm nothing that its former primary still executes. A primary
     * that was replaced and does not know it yet therefore gets no write confirmed by all replicas. When the lineage changes, the
     * groups whose position it lacks are lost, and their calls fail. */

    private record Write(Call call, Runnable deliver) {}

    /** The writes that share a mark and require the same number of replicas. */
    private static final class Group {
        final Mark mark;
        final int demand;
        final List<Write> writes = new ArrayList<>();
        /** The mark's position; null until the primary has reported it. */
        @Nullable
        Position position;

        Group(Mark mark, int demand) {
            this.mark = mark;
            this.demand = demand;
        }

        long offset() {
            return position == null ? Long.MAX_VALUE : position.offset();
        }

        boolean isDone() {
            return writes.stream().allMatch(write -> write.call().isDone());
        }
    }

    private final ShardHistory shard;
    private final Supplier<List<Replicas.Copy>> replicas;
    private final Counters counters;

    private volatile boolean anybody; // whether any write waits; written under the lock

    @GuardedBy("this")
    private final Map<Integer, Group> gathering = new HashMap<>();

    @GuardedBy("this")
    private final Map<Integer, PriorityQueue<Group>> waiting = new TreeMap<>();

    @GuardedBy("this")
    private long furthest = -1; // the highest offset that a write waits for, or has waited for

    public GroupCommit(ShardHistory shard, Supplier<List<Replicas.Copy>> replicas, Counters counters) {
        this.shard = shard;
        this.replicas = replicas;
        this.counters = counters;
    }

    /**
     * Takes a write that a primary has executed.
     *
     * @param mark covers the write; null if the node that executed it is no longer the primary
     * @param deliver gives the primary's reply to the caller
     */
    public void await(Call call, @Nullable Mark mark, Runnable deliver, long now) {
        int demand = call.policy.confirmation().replicas();
        if (mark == null) {
            call.fail(lost(call, "by a node that is not the primary any more"));
            return;
        }
        Group fresh = null;
        synchronized (this) {
            Group group = gathering.get(demand);
            if (group == null || group.mark != mark) {
                group = new Group(mark, demand);
                gathering.put(demand, group);
                fresh = group;
            }
            group.writes.add(new Write(call, deliver));
            Group its = group;
            call.confirming(when -> unconfirmed(call, its, when), now);
        }
        if (fresh != null) {
            Group group = fresh;
            mark.whenSettled(() -> positioned(group));
        }
    }

    private void positioned(Group group) {
        Position position = group.mark.position();
        boolean isLost = false;
        synchronized (this) {
            gathering.remove(group.demand, group);
            if (position != null) {
                group.position = position;
                isLost = isLost(group);
                if (!isLost) {
                    waiting.computeIfAbsent(
                                    group.demand,
                                    demand -> new PriorityQueue<>(Comparator.comparingLong(Group::offset)))
                            .add(group);
                    furthest = Math.max(furthest, group.offset());
                    anybody = true;
                }
            }
        }
        if (position == null) {
            group.writes.forEach(write -> write.call().fail(untold(write.call())));
        } else if (isLost) {
            lose(group);
        } else {
            heard();
        }
    }

    private boolean isLost(Group group) {
        Lineage lineage = shard.lineage();
        return group.position != null && lineage != null && !lineage.survives(group.position);
    }

    /** Checks the waiting writes again, after a replica's offset or the set of replicas has changed. */
    public void heard() {
        if (anybody) {
            heard(replicas.get());
        }
    }

    private void heard(List<Replicas.Copy> copies) {
        List<Group> confirmed = new ArrayList<>();
        long wanted;
        synchronized (this) {
            boolean left = false;
            for (PriorityQueue<Group> groups : waiting.values()) {
                Group head = groups.peek();
                long covered = head == null ? -1 : covered(copies, head.demand);
                while (head != null && head.offset() <= covered) {
                    confirmed.add(groups.poll());
                    head = groups.peek();
                }
                left |= head != null;
            }
            anybody = left;
            wanted = left ? furthest : -1;
        }
        for (Group group : confirmed) {
            counters.confirmed.add(group.writes.size());
            group.writes.forEach(write -> write.deliver().run());
        }
        for (Replicas.Copy copy : copies) {
            if (copy.counts() && copy.applied() < wanted) {
                copy.ask().run();
            }
        }
    }

    /** The highest offset that enough replicas have reached; -1 if there is none. */
    private static long covered(List<Replicas.Copy> copies, int demand) {
        long[] applied = copies.stream()
                .filter(Replicas.Copy::counts)
                .mapToLong(Replicas.Copy::applied)
                .sorted()
                .toArray();
        int from = demand == Confirmation.ALL ? 0 : applied.length - demand;
        return applied.length == 0 || from < 0 ? -1 : applied[from];
    }

    /** Fails the writes that the shard's new lineage lacks. */
    public void rebased() {
        List<Group> gone = new ArrayList<>();
        synchronized (this) {
            furthest = -1;
            for (PriorityQueue<Group> groups : waiting.values()) {
                for (Iterator<Group> each = groups.iterator(); each.hasNext(); ) {
                    Group group = each.next();
                    if (isLost(group)) {
                        each.remove();
                        gone.add(group);
                    } else {
                        furthest = Math.max(furthest, group.offset());
                    }
                }
            }
        }
        gone.forEach(this::lose);
        heard();
    }

    private void lose(Group group) {
        for (Write write : group.writes) {
            write.call().fail(lost(write.call(), "by a primary that a failover has replaced"));
        }
    }

    private NotDurableException lost(Call call, String how) {
        return new NotDurableException(
                call.name() + " was executed " + how + ", before enough replicas held it (" + call.policy.confirmation()
                        + "): the present primary of shard " + shard.name()
                        + " may not hold it. Read the key, and write it again if it is gone",
                List.of(),
                List.of(),
                true);
    }

    private RedisException untold(Call call) {
        return new OutcomeUnknownException(call.name() + " was executed by the primary of shard " + shard.name()
                + ", which did not report its replication offset afterwards: it went away, or refuses INFO"
                + " (grant the user +info). So Lockstep does not know whether replicas hold the write:"
                + " read the key before repeating it");
    }

    /** The exception for a write that has timed out. It says which replicas hold the write. */
    private RedisException unconfirmed(Call call, Group group, String when) {
        Position position = group.position;
        List<NodeAddress> holders = new ArrayList<>();
        List<NotDurableException.Lacking> lacking = new ArrayList<>();
        List<String> others = new ArrayList<>();
        for (Replicas.Copy copy : replicas.get()) {
            if (!copy.counts()) {
                others.add(copy.address().toString());
            } else if (position != null && copy.applied() >= position.offset()) {
                holders.add(copy.address());
            } else {
                long missing = position == null || copy.applied() < 0 ? -1 : position.offset() - copy.applied();
                lacking.add(new NotDurableException.Lacking(copy.address(), missing, copy.problem()));
            }
        }
        StringBuilder text = new StringBuilder(call.name()).append(" was executed by the primary of shard ");
        text.append(shard.name()).append(", and not confirmed by ");
        text.append(group.demand == Confirmation.ALL ? "all replicas " : group.demand + " replicas ")
                .append(when);
        text.append(": ").append(holders.isEmpty() ? "none holds it" : "held by " + joined(holders));
        if (!lacking.isEmpty()) {
            text.append("; ").append(joined(lacking));
        } else if (holders.isEmpty()) {
            text.append(", as there are no replicas that could be promoted");
        }
        if (!others.isEmpty()) {
            text.append("; not counted, as they are never promoted: ").append(joined(others));
        }
        text.append(
                ". It may still be lost if the primary dies. Bring the replicas back, or write it again if that is safe");
        return new NotDurableException(text.toString(), holders, lacking, false);
    }

    private static String joined(List<?> all) {
        return String.join(", ", all.stream().map(String::valueOf).toList());
    }

    /** Forgets the groups whose calls have all ended. */
    public void sweep() {
        synchronized (this) {
            waiting.values().forEach(groups -> groups.removeIf(Group::isDone));
        }
        heard();
    }
}
