package dev.lockstep.client.internal.durable;

import dev.lockstep.client.LostWrites;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.CommandNames;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.client.internal.replica.Replicas;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.NodeAddress;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Tracks a shard's acknowledged writes that a failover may take back. Reports the lost ones, and has their keys repaired. */
public final class Losses {

    /** The pause grows while the slowest replica does not advance. */
    private static final Backoff QUESTIONS = new Backoff(100, 1_000, TimeUnit.MILLISECONDS);

    /** By then a hidden replica has acknowledged by itself. */
    private static final int ROUNDS_UNTIL_ACKNOWLEDGED = 3;

    /** The commands without keys that change data. The others change only a server or a connection. */
    private static final Set<String> WITHOUT_KEYS = Set.of("FLUSHALL", "FLUSHDB", "SWAPDB");

    private final ShardContext shard;
    private final PrimaryLane primary;
    private final Replicas replicas;
    private final WriteJournal journal;
    private final Repair repair;
    private final AtomicBoolean asking = new AtomicBoolean();

    // Confined to the timer thread.
    private int inVain;
    private long slowest = -1;

    public Losses(
            ShardContext shard,
            PrimaryLane primary,
            Replicas replicas,
            Predicate<NodeAddress> inShard,
            long journalBytes) {
        this.shard = shard;
        this.primary = primary;
        this.replicas = replicas;
        this.journal = new WriteJournal(journalBytes);
        this.repair = new Repair(shard, primary, inShard, this);
    }

    /**
     * Remembers an executed write, just before its caller gets the reply, until no failover can lose it.
     *
     * @param mark null if the node that executed the write is no longer the primary
     */
    public void wrote(Call call, @Nullable Mark mark) {
        if (call.policy.repair() == RepairPolicy.IGNORE || shard.history.isAbsent()) {
            return;
        }
        KeySpec spec = KeySpec.written(call.command.getType());
        if (spec != KeySpec.NONE || WITHOUT_KEYS.contains(CommandNames.of(call.command.getType()))) {
            wrote(mark, call.request, spec, call.policy.repair());
        }
    }

    /** The same for a write that needs no call, such as the UNLINK of a repair. */
    void wrote(@Nullable Mark mark, Request request, KeySpec spec, RepairPolicy policy) {
        boolean invalidates = policy == RepairPolicy.INVALIDATE;
        if (mark == null) {
            reportLostAtOnce(request, spec, invalidates);
            return;
        }
        // No write is ever confirmed without a replica. The journal then keeps keys only for a listener or for
        // INVALIDATE, and it is expected to fill up.
        boolean alone = !replicas.hadAny();
        if (alone && !invalidates && !shard.events.hearsOfLosses()) {
            journal.skip(mark);
            return;
        }
        long forgotten = journal.add(mark, request, spec, invalidates);
        if (forgotten > 0 && !alone) {
            shard.events.writesForgotten(shard.name(), forgotten, this::whyUnconfirmed);
        }
        askLater(0);
    }

    private void askLater(int doublings) {
        if (!asking.get() && asking.compareAndSet(false, true)) {
            shard.scheduler.later(QUESTIONS.nanos(doublings), this::ask);
        }
    }

    private String whyUnconfirmed() {
        return replicas.copies().stream().noneMatch(Replicas.Copy::counts)
                ? "It has no replica that could be promoted, so nothing holds them but its primary"
                : "Give it more room (journalBytes), or see why a replica does not keep up";
    }

    private void reportLostAtOnce(Request request, KeySpec spec, boolean invalidates) {
        Mark never = new Mark(-1, 0);
        never.settle(null);
        WriteJournal alone = new WriteJournal(Long.MAX_VALUE);
        alone.add(never, request, spec, invalidates);
        Lineage lineage = shard.history.lineage();
        if (lineage != null) {
            report(alone.rebased(shard.name(), lineage));
        }
    }

    /** Asks the replicas for their offsets, again and again until the journal is empty. */
    private void ask() {
        asking.set(false);
        if (letGo()) {
            inVain = 0;
            return;
        }
        long wanted = journal.furthest();
        List<Replicas.Copy> behind = replicas.copies().stream()
                .filter(copy -> copy.counts() && copy.applied() < wanted)
                .toList();
        long least = behind.stream().mapToLong(Replicas.Copy::applied).min().orElse(-1);
        inVain = least == slowest ? inVain + 1 : 0;
        slowest = least;
        if (primary.process() != null) { // no replica advances without a primary
            behind.stream()
                    .filter(copy -> !copy.hidden())
                    .forEach(copy -> copy.ask().run());
            if (inVain >= ROUNDS_UNTIL_ACKNOWLEDGED && behind.stream().anyMatch(Replicas.Copy::hidden)) {
                primary.sample();
            }
        }
        askLater(inVain);
    }

    /** Forgets the writes that all promotable replicas hold. Returns whether the journal is empty now. */
    public boolean letGo() {
        Lineage lineage = shard.history.lineage();
        if (journal.isEmpty() || lineage == null) {
            return journal.isEmpty();
        }
        long least = replicas.copies().stream()
                .filter(Replicas.Copy::counts)
                .mapToLong(Replicas.Copy::applied)
                .min()
                .orElse(-1);
        return !journal.confirmed(least, lineage);
    }

    /** Whether the journal is empty. */
    public boolean isEmpty() {
        return journal.isEmpty();
    }

    /** Whether a repair is under way, or a failover could still make one necessary. */
    public boolean mayNeedRepair() {
        return shard.history.isRepairing()
                || (!letGo()
                        && journal.invalidates()
                        && replicas.copies().stream().anyMatch(Replicas.Copy::counts));
    }

    /** Reports the writes that the shard's new lineage lacks. */
    public void rebased(Lineage lineage) {
        report(journal.rebased(shard.name(), lineage));
    }

    private void report(@Nullable LostWrites lost) {
        if (lost != null) {
            repair.add(lost.writes());
            shard.events.writesLost(lost);
        }
    }

    /** Forgets all writes, since the shard has left the deployment and other shards have its keys. */
    public void close() {
        journal.clear();
    }

    /** See {@link Repair#sendOn}. */
    public boolean repairOn(NodeLink link) {
        return repair.sendOn(link);
    }
}
