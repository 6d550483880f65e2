package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SourceLostDataException;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.copy.copier.SourceHistory.Relation;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.CopyMetadata;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.state.SourceLossGuard;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.ServerVersion;
import java.time.Duration;
import java.time.Instant;
import java.util.BitSet;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out whether a source shard has come back without writes that the target has, before a full copy would remove them there. Confined
 * to one thread.
 *
 * <p>The replication IDs and offsets decide where they can. Otherwise the keys are compared. {@code findEvidence} has the rules in order.
 */
public final class LossDetector {

    private static final Logger LOG = LoggerFactory.getLogger(LossDetector.class);

    /** Both find a loss if most keys are gone. STRICT also does if more keys differ than the source has changed since its start. */
    private enum Comparison {
        LENIENT,
        STRICT
    }

    private final TargetAccess targetAccess;
    private final CopyOptions options;
    private final Clocks clocks;
    private final TargetNodes target;
    private final TargetStore store;
    private final SourceLossGuard guard;

    LossDetector(
            TargetAccess targetAccess, CopyOptions options, Clocks clocks, TargetNodes target, SourceLossGuard guard) {
        this.targetAccess = targetAccess;
        this.options = options;
        this.clocks = clocks;
        this.target = target;
        this.store = new TargetStore(target);
        this.guard = guard;
    }

    /**
     * @param slots the slots that the copy takes from this primary
     * @throws SourceLostDataException if the source has lost writes, which is also recorded in the target
     */
    public void check(ServerConnection primary, BitSet slots) throws RetryLaterException, InterruptedException {
        if (guard.isLossAccepted()) {
            guard.clearLoss();
            return;
        }
        String loss = findLoss(primary, slots);
        if (loss != null) {
            throw guard.recordLoss(primary.node(), loss);
        }
    }

    /** Describes the loss and the ways out; null if there is none, or the user accepts it. Unlike {@link #check}, it records nothing. */
    public @Nullable String findLoss(ServerConnection primary, BitSet slots)
            throws RetryLaterException, InterruptedException {
        String evidence = guard.isLossAccepted() ? null : findEvidence(primary, slots);
        return evidence == null
                ? null
                : "The source " + primary + " has lost writes that the target has: " + evidence
                        + ". Sync has stopped, and the target is unchanged. To keep those writes, promote the target with"
                        + " lockstep cut-over --source-lost, or back it up. To discard them, restart sync with "
                        + guard.acceptOption();
    }

    /** Describes the keys of the target that the primary lacks, if those are most of its slots' keys; otherwise null. It only reads. */
    public @Nullable String findMostKeysMissing(ServerConnection primary, BitSet slots)
            throws RetryLaterException, InterruptedException {
        return compare(primary, primary.facts().version(), slots, Comparison.LENIENT);
    }

    /** Why the primary seems to have lost writes, as a clause for the user; null if it does not. */
    private @Nullable String findEvidence(ServerConnection primary, BitSet slots)
            throws RetryLaterException, InterruptedException {
        List<ShardRecord> records = store.readCopyRecord().shards().stream()
                .filter(record -> record.isKeywise() || slots.intersects(SlotRange.toSet(record.slots())))
                .toList();
        boolean wasLive = guard.wasLive()
                || records.stream()
                        .anyMatch(record ->
                                record.phase() == ShardRecord.Phase.LIVE || record.phase() == ShardRecord.Phase.BEHIND);
        if (records.isEmpty() && !wasLive && !guard.hasRecordedLoss()) {
            return null; // nothing has been copied
        }
        InfoText info = primary.call("INFO").info();
        SourceHistory history = SourceHistory.of(info);
        // The process that was primary when the copy was live still has its data, even if its replication ID changed
        // after repl-backlog-ttl without a replica. Without a record, though, slots may have come from a lost shard.
        if (!records.isEmpty()
                && !guard.hasRecordedLoss()
                && guard.primariesWhenLive().stream().anyMatch(history.process()::isContinuationOf)) {
            return null;
        }
        Relation relation = relate(history, records);
        if (relation == Relation.CONTINUOUS) {
            return null;
        }
        if (relation == Relation.ROLLED_BACK) {
            return "it has restarted from an older snapshot, or without one";
        }
        if (guard.hasRecordedLoss()) {
            return "an earlier run found that, and no server with those writes has taken over";
        }
        // Without a run ID, nothing shows whether the primary has restarted at all.
        boolean hasRunId = !history.process().runId().isEmpty();
        // Until the copy has been live, the target may still hold keys that the user wants replaced.
        if (!wasLive && (options.existing != Existing.FAIL || !hasRunId)) {
            return null;
        }
        // The relation is now FAILOVER or UNKNOWN. A failover may cost the last writes, which is no reason to stop.
        Comparison comparison =
                relation == Relation.FAILOVER || !wasLive || !hasRunId ? Comparison.LENIENT : Comparison.STRICT;
        LOG.info("Source node {} has a new history; checking that it has the target's data", primary);
        try {
            return compare(primary, ServerVersion.of(info), slots, comparison);
        } catch (ErrorReplyException e) {
            return "it has a new history, and its keys cannot be compared (" + e.error() + ")";
        }
    }

    /** Judges by the replication IDs and offsets alone. */
    private Relation relate(SourceHistory history, List<ShardRecord> records)
            throws RetryLaterException, InterruptedException {
        for (ShardRecord record : records) {
            if (history.knows(record)) {
                return history.relationTo(record, lastWriteOffset(record));
            }
        }
        // It knows none of the recorded IDs. That proves a loss if a restart without loss would have kept one.
        for (ShardRecord record : records) {
            Instant synced = new CopyMetadata(store, record.shardNumber()).readSyncedTime();
            if (synced != null
                    && history.shouldKnowHistoryFrom(Duration.ofMillis(clocks.nowMillis() - synced.toEpochMilli()))
                    && lastWriteOffset(record) >= 0) {
                return Relation.ROLLED_BACK;
            }
        }
        return Relation.UNKNOWN;
    }

    /** -1 if the target has taken no write from the stream. */
    private long lastWriteOffset(ShardRecord record) throws RetryLaterException, InterruptedException {
        return record.isKeywise()
                ? -1
                : store.readCheckpoints(record).values().stream()
                        .max(Long::compare)
                        .orElse(-1L);
    }

    /** Scans the target, and looks each key up at the primary. Returns the evidence of a loss; null if there is none. */
    private @Nullable String compare(
            ServerConnection primary, ServerVersion version, BitSet slots, Comparison comparison)
            throws RetryLaterException, InterruptedException {
        KeyComparison keys = new KeyComparison(primary, ExpiryQuery.of(version), targetAccess, clocks);
        // Only a strict comparison has counts, and checks the differences against them.
        ChangeCounts counts = comparison == Comparison.STRICT ? ChangeCounts.read(primary) : null;
        long targetKeys = target.keyCount();
        // Reading the values is pointless once the source's changes could explain all of them.
        boolean comparesValues = counts != null && counts.changes() < targetKeys;
        TargetKeyScan scan = TargetKeyScan.of(
                target,
                slots,
                options.selection,
                (node, database, names) -> keys.add(node.connection(), database, names, comparesValues));
        for (boolean hasMore = true; hasMore; ) {
            hasMore = scan.scanNextPage();
            if (counts != null && !explains(counts, keys)) {
                counts = ChangeCounts.read(primary); // applications write meanwhile
                if (!explains(counts, keys)) {
                    return describe(keys) + ", which is more than it has changed since it started (if it was written to"
                            + " while sync was away, it may have lost nothing)";
                }
            }
        }
        boolean areMostMissing = 2 * keys.missing() > keys.total();
        return areMostMissing ? describe(keys) : null;
    }

    private static boolean explains(ChangeCounts counts, KeyComparison keys) {
        return keys.missing() <= counts.removals() && keys.missing() + keys.changed() <= counts.changes();
    }

    private static String describe(KeyComparison keys) {
        return String.format(Locale.ROOT, "of %,d keys checked, it lacks %,d", keys.total(), keys.missing())
                + (keys.changed() == 0
                        ? ""
                        : String.format(Locale.ROOT, " and has another value for %,d", keys.changed()));
    }
}
