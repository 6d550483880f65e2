package dev.lockstep.client.internal.durable;

import dev.lockstep.client.LostWrites;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.CommandNames;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.client.internal.replica.ReplicaRouter;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.NodeAddress;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Detects the acknowledged writes of a shard that a failover has lost, reports them, and starts the deletion (repair) of their keys. Writes
 * stay in a journal until all promotable replicas have them.
 *
 * <p>Each write has a {@link PositionMark}, and is lost if that position is outside the new primary's {@link Lineage}.
 */
public final class LostWriteTracker {

    /** The poll interval grows while the slowest replica does not advance. */
    private static final Backoff POLL_BACKOFF = new Backoff(100, 1_000, TimeUnit.MILLISECONDS);

    /** After this many polls, a hidden replica (one visible only in the primary's INFO) has sent its periodic acknowledgement. */
    private static final int POLLS_UNTIL_ACKNOWLEDGED = 3;

    /** The commands without keys that change data. The others change only a server or a connection. */
    private static final Set<String> KEYLESS_WRITES = Set.of("FLUSHALL", "FLUSHDB", "SWAPDB");

    private static final long UNKNOWN_OFFSET = -1;

    private final ShardContext shard;
    private final PrimaryLane primary;
    private final ReplicaRouter replicas;
    private final WriteJournal journal;
    private final KeyRepair repair;
    private final AtomicBoolean pollScheduled = new AtomicBoolean();

    /** Whether the shard has ever had tracked writes, its own or imported ones. */
    private volatile boolean hasWrites;

    private volatile boolean hasConnected;

    // Confined to the timer thread.
    private int pollsWithoutProgress;
    private long slowestOffset = UNKNOWN_OFFSET;

    public LostWriteTracker(
            ShardContext shard,
            PrimaryLane primary,
            ReplicaRouter replicas,
            Predicate<NodeAddress> inShard,
            long journalBytes) {
        this.shard = shard;
        this.primary = primary;
        this.replicas = replicas;
        this.journal = new WriteJournal(journalBytes);
        this.repair = new KeyRepair(shard, primary, inShard, this);
    }

    /**
     * Remembers an executed write, just before its caller gets the reply, until no failover can lose it.
     *
     * @param mark null if the node that executed the write is no longer the primary
     */
    public void recordWrite(Call call, @Nullable PositionMark mark) {
        if (call.policy.repair() == RepairPolicy.IGNORE || shard.history.lacksReplicationInfo()) {
            return;
        }
        KeySpec spec = KeySpec.ofWrittenKeys(call.command.getType());
        if (spec != KeySpec.NONE || KEYLESS_WRITES.contains(CommandNames.of(call.command.getType()))) {
            recordWrite(mark, call.request, spec, call.policy.repair());
        }
    }

    /** Records a write given as an encoded command. Also used for the client's own writes, such as the UNLINK of a repair. */
    void recordWrite(@Nullable PositionMark mark, EncodedRequest request, KeySpec spec, RepairPolicy policy) {
        if (!hasWrites) { // avoids a volatile write per call
            hasWrites = true;
        }
        boolean invalidates = policy == RepairPolicy.INVALIDATE;
        if (mark == null) {
            reportLostAtOnce(request, spec, invalidates);
            return;
        }
        // Without a replica, writes never leave the journal as replicated, so an overflow is normal and is not
        // reported. Keys are then stored only if a listener or the policy INVALIDATE needs them.
        boolean neverHadReplicas = !replicas.everHadReplicas();
        if (neverHadReplicas && !invalidates && !shard.events.hasLostWritesListener()) {
            journal.addWithoutKeys(mark);
            return;
        }
        long evicted = journal.add(mark, request, spec, invalidates);
        if (evicted > 0 && !neverHadReplicas) {
            shard.events.onJournalOverflow(shard.name(), evicted, this::unconfirmedReason);
        }
        schedulePoll(0);
    }

    private void schedulePoll(int backoffExponent) {
        if (!pollScheduled.get() && pollScheduled.compareAndSet(false, true)) {
            shard.scheduler.schedule(POLL_BACKOFF.delayNanos(backoffExponent), this::pollReplicas);
        }
    }

    private String unconfirmedReason() {
        return replicas.statuses().stream().noneMatch(ReplicaRouter.ReplicaStatus::promotable)
                ? "The shard has no replica that can be promoted, so these writes exist only on the primary."
                        + " Check the replicas"
                : "Increase journalBytes, or check why a replica is lagging";
    }

    /** Reports a write as possibly lost, because the node that executed it is no longer the primary. */
    private void reportLostAtOnce(EncodedRequest request, KeySpec spec, boolean invalidates) {
        WriteJournal singleWriteJournal = new WriteJournal(Long.MAX_VALUE);
        singleWriteJournal.add(PositionMark.UNKNOWN, request, spec, invalidates);
        Lineage lineage = shard.history.lineage();
        if (lineage != null) {
            report(singleWriteJournal.removeLost(shard.name(), lineage));
        }
    }

    /** Polls the replicas for their offsets, and reschedules itself until the journal is empty. */
    private void pollReplicas() {
        pollScheduled.set(false);
        if (trimJournal()) {
            pollsWithoutProgress = 0;
            return;
        }
        long targetOffset = journal.newestOffset();
        List<ReplicaRouter.ReplicaStatus> behind = replicas.statuses().stream()
                .filter(replica -> replica.promotable() && replica.appliedOffset() < targetOffset)
                .toList();
        long minOffset = behind.stream()
                .mapToLong(ReplicaRouter.ReplicaStatus::appliedOffset)
                .min()
                .orElse(UNKNOWN_OFFSET);
        pollsWithoutProgress = minOffset == slowestOffset ? pollsWithoutProgress + 1 : 0;
        slowestOffset = minOffset;
        if (primary.serverId() != null) { // no replica advances without a primary
            behind.stream()
                    .filter(replica -> !replica.hidden())
                    .forEach(replica -> replica.refresh().run());
            if (pollsWithoutProgress >= POLLS_UNTIL_ACKNOWLEDGED
                    && behind.stream().anyMatch(ReplicaRouter.ReplicaStatus::hidden)) {
                // Sends INFO to the primary, which lists the offsets of the hidden replicas.
                primary.requestPosition();
            }
        }
        schedulePoll(pollsWithoutProgress);
    }

    /** Forgets the writes that all promotable replicas hold. Returns whether the journal is empty now. */
    public boolean trimJournal() {
        Lineage lineage = shard.history.lineage();
        if (journal.isEmpty() || lineage == null) {
            return journal.isEmpty();
        }
        long minOffset = replicas.statuses().stream()
                .filter(ReplicaRouter.ReplicaStatus::promotable)
                .mapToLong(ReplicaRouter.ReplicaStatus::appliedOffset)
                .min()
                .orElse(UNKNOWN_OFFSET);
        boolean writesRemain = journal.removeConfirmed(minOffset, lineage);
        return !writesRemain;
    }

    public boolean isEmpty() {
        return journal.isEmpty();
    }

    /** Whether a repair is under way, or a failover could still make one necessary. */
    public boolean mayNeedRepair() {
        return shard.history.isRepairing()
                || (!trimJournal()
                        && journal.hasInvalidatingWrite()
                        && replicas.statuses().stream().anyMatch(ReplicaRouter.ReplicaStatus::promotable));
    }

    /** Takes over the writes of a migrated slot. A migration does not wait for this shard's replicas, so a failover can lose them all. */
    public void onSlotImported(LostWriteTracker source) {
        if (source.hasWrites) {
            hasWrites = true;
            journal.addImport(primary.currentMark());
        }
    }

    /** Called after {@link #onLineageChanged}, if the connection has brought a new lineage. */
    public void onPrimaryConnected(PositionMark currentMark) {
        hasConnected = true;
        journal.onReconnected(currentMark);
    }

    /** Reports the writes that the shard's new lineage lacks. */
    public void onLineageChanged(Lineage lineage) {
        if (hasConnected) { // a new shard may import slots before its first lineage is known
            report(journal.removeLost(shard.name(), lineage));
        }
    }

    private void report(@Nullable LostWrites lost) {
        if (lost != null) {
            repair.add(lost.writes());
            shard.events.onWritesLost(lost);
        }
    }

    /** Forgets all writes, since the shard has left the deployment and other shards have its keys. */
    public void close() {
        journal.clear();
    }

    /** Sends the pending deletions on the primary's connection. Returns whether all keys are deleted. */
    public boolean sendRepairs(NodeLink link) {
        return repair.sendOn(link);
    }
}
