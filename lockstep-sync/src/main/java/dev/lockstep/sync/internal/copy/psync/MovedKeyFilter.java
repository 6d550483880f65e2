package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.source.PrimaryPolls;
import dev.lockstep.sync.internal.transfer.source.SlotHistory;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Removes from one cluster shard's stream the deletions of keys that have only moved to another shard, so that these keys never leave the
 * target. Confined to one thread.
 *
 * <p>MIGRATE is replicated as RESTORE-ASKING by the new shard, and as an ordinary DEL by the old one. So a deletion waits until a poll of
 * the primary has shown whether its slot was leaving at that offset. If it was, the new shard's stream decides:
 *
 * <ul>
 *   <li>The key has moved if that stream restores it, and this stream does not use it again.
 *   <li>It was deleted if that stream lacks it up to a poll that was sent after the deletion had run.
 * </ul>
 */
final class MovedKeyFilter {

    /** How long a deletion waits for a copied shard that imports its slot. A new shard's copy begins much sooner. */
    private static final Duration NO_IMPORTER_TIMEOUT = Duration.ofSeconds(10);

    /** If the stream still grows after the polls have failed for this long, it comes through a replica, and deletions stop waiting. */
    private static final Duration UNREACHABLE_TIMEOUT = Duration.ofSeconds(10);

    private static final long MAX_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private enum Verdict {
        DELETED,
        MOVED,
        /** The key stays in the target, and is copied again once its slot has arrived. */
        SUSPECT,
        UNDECIDED
    }

    private final CopySession session;
    private final Generation generation;
    private final SlotCoverage coverage;
    private final SuspectKeys suspectKeys;
    private final PrimaryPolls polls;
    private final BooleanSupplier hasUnmarkedCleanups;
    private final ReusedKeys reusedKeys;
    private final Map<Integer, IncomingKeys> incomingByShard = new HashMap<>();

    /** The source keys that were removed from the units that are not queued yet, by the units' end offsets. */
    private final Map<Long, List<DatabaseKey>> keptKeys = new HashMap<>();

    /** When a poll first found a slot leaving that no copied shard imports; null once an importer is found. */
    private @Nullable Long noImporterSinceNanos;

    /** The end of the spool when the primary was first found silent; -1 while it answers. */
    private long silentSinceOffset = -1;

    private Message waitReason = Message.EMPTY;

    /** @param hasUnmarkedCleanups whether the shard also replicates the end of an atomic migration as deletions */
    MovedKeyFilter(
            CopySession session,
            Generation generation,
            SlotCoverage coverage,
            SuspectKeys suspectKeys,
            BooleanSupplier hasUnmarkedCleanups) {
        this.session = session;
        this.generation = generation;
        this.coverage = coverage;
        this.suspectKeys = suspectKeys;
        this.polls = session.source().polls();
        this.hasUnmarkedCleanups = hasUnmarkedCleanups;
        this.reusedKeys = new ReusedKeys(generation, polls.slots());
    }

    /**
     * Units must come in stream order.
     *
     * @return the unit without the moved keys; null if it must be passed again later
     */
    @Nullable
    ReplicationUnit filter(ReplicationUnit unit) throws RetryLaterException, InterruptedException, IOException {
        if (!mayBeMigration(unit)) {
            return unit;
        }
        waitReason = Message.EMPTY;
        if (!checkPolled(unit.endOffset())) {
            session.source().pollSoon();
            return null;
        }
        ReplicationUnit filtered = unit;
        List<DatabaseKey> kept = new ArrayList<>();
        for (int i = 0; i < unit.commandCount(); i++) {
            RespCommand args = unit.command(i);
            SlotHistory.Migration migration = migrationOf(args, unit);
            if (migration == null) {
                continue;
            }
            List<byte[]> remaining = new ArrayList<>(List.of(args.bytes(0)));
            for (int index = 1; index < args.argCount(); index++) {
                DatabaseKey key = DatabaseKey.of(unit.database(i), args.bytes(index));
                switch (classify(key, args.slot(index), unit, migration)) {
                    case DELETED -> remaining.add(key.bytes());
                    case MOVED -> kept.add(key);
                    case SUSPECT -> {
                        kept.add(key);
                        suspectKeys.addSourceKey(key);
                    }
                    case UNDECIDED -> {
                        return null;
                    }
                }
            }
            filtered = filtered.withCommand(
                    i,
                    remaining.size() == 1 // only the command's name
                            ? AtomicMigrationFilter.NO_OP
                            : RespCommand.of(remaining.toArray(byte[][]::new)));
        }
        if (!kept.isEmpty()) {
            keptKeys.put(unit.endOffset(), kept);
            incomingByShard.values().forEach(incoming -> kept.forEach(incoming::remove));
        }
        return filtered;
    }

    /** Whether the unit only deletes keys, and a migration may have caused that. MIGRATE makes a transaction if it finds expired keys. */
    private boolean mayBeMigration(ReplicationUnit unit) {
        boolean found = false;
        for (RespCommand args : unit.commands()) {
            if (!ReplicatedCommand.isDelete(args)) {
                return false;
            }
            found |= isInHeldSlot(args) && (args.argEquals(0, "DEL") || hasUnmarkedCleanups.getAsBoolean());
        }
        return found;
    }

    private boolean isInHeldSlot(RespCommand delete) {
        return delete.argCount() > 1 && coverage.holder(delete.slot(1)) == session.shardNumber();
    }

    /** Null unless the polls show that the deletion's slot may have been leaving when the unit ran. */
    private SlotHistory.@Nullable Migration migrationOf(RespCommand delete, ReplicationUnit unit) {
        return isInHeldSlot(delete) ? polls.slots().migrationAt(delete.slot(1), unit.endOffset()) : null;
    }

    /** Returns whether a poll has passed this offset, or no poll can be expected. Also notes when the primary fell silent. */
    private boolean checkPolled(long offset) {
        if (polls.timeline().silenceMillis() < UNREACHABLE_TIMEOUT.toMillis()) {
            silentSinceOffset = -1;
        } else if (silentSinceOffset < 0) {
            silentSinceOffset = generation.endOffset();
        } else if (generation.endOffset() > silentSinceOffset) {
            return true;
        }
        Position polled = polls.slots().position();
        return polled != null
                && polled.offset() >= offset
                && (polled.replicationId().equals(generation.replicationId())
                        || polled.replicationId().equals(generation.replicationIdAt(offset)));
    }

    private Verdict classify(DatabaseKey key, int slot, ReplicationUnit unit, SlotHistory.Migration migration)
            throws RetryLaterException, InterruptedException, IOException {
        Verdict verdict = findAtOtherShards(key, slot, unit.endOffset());
        boolean wasSeenLeaving = unit.endOffset() > migration.seenOffset();
        if (verdict == Verdict.DELETED || wasSeenLeaving) {
            return verdict;
        }
        // The slot may not have been leaving yet. Then the key may have been deleted, created again, and moved later.
        boolean isComplete = reusedKeys.readAhead(unit, migration.seenOffset());
        if (reusedKeys.isUsedAfter(key, unit.endOffset())) {
            return Verdict.DELETED;
        }
        return isComplete ? verdict : Verdict.UNDECIDED;
    }

    private Verdict findAtOtherShards(DatabaseKey key, int slot, long offset)
            throws RetryLaterException, InterruptedException {
        List<Integer> importers = coverage.importersOf(slot, session.shardNumber());
        if (importers.isEmpty()) {
            return decideWithoutImporter(slot);
        }
        noImporterSinceNanos = null;
        Verdict verdict = Verdict.DELETED;
        for (int shard : importers) {
            if (coverage.isReplacedBySnapshot(shard, slot)) {
                return Verdict.MOVED; // if it was deleted instead, copying the snapshot removes it
            }
            IncomingKeys incoming = incomingKeysOf(shard);
            Long ranBeforeNanos = polls.timeline().ranBeforeNanos(offset);
            if (incoming != null && incoming.readUntil(key, ranBeforeNanos)) {
                return Verdict.MOVED;
            }
            if (incoming == null || ranBeforeNanos == null || !incoming.hasReadPast(ranBeforeNanos)) {
                coverage.views(shard).pollSoon();
                waitReason = Message.of("sync.lag.awaits-moved-keys", coverage.shardName(shard));
                verdict = Verdict.UNDECIDED;
            }
        }
        return verdict;
    }

    /** The migration was called off, or the slot goes to a node that is not copied yet, or cannot be reached. */
    private Verdict decideWithoutImporter(int slot) {
        if (polls.slots().isStaying(slot)) {
            return Verdict.DELETED;
        }
        // The timeout counts by the polls' times, so that it does not run out once the source is lost.
        long polledAtNanos = polls.slots().polledAtNanos();
        if (noImporterSinceNanos == null) {
            noImporterSinceNanos = polledAtNanos;
        }
        return polledAtNanos - noImporterSinceNanos > NO_IMPORTER_TIMEOUT.toNanos()
                ? Verdict.SUSPECT
                : Verdict.UNDECIDED;
    }

    /** The reader of the keys that have arrived at an importing shard; null while that shard has no stream that could be read. */
    private @Nullable IncomingKeys incomingKeysOf(int shard) throws RetryLaterException, InterruptedException {
        IncomingKeys.Start start = coverage.resumePoint(shard);
        PrimaryPolls theirPolls = coverage.views(shard).polls();
        if (start == null || theirPolls == null) {
            return null;
        }
        IncomingKeys incoming = incomingByShard.get(shard);
        if (incoming == null || incoming.isOvertakenBy(start)) {
            incoming = new IncomingKeys(
                    start,
                    theirPolls.timeline(),
                    slot -> coverage.holder(slot) == session.shardNumber()
                            && !coverage.isReplacedBySnapshot(shard, slot));
            incomingByShard.put(shard, incoming);
        }
        return incoming;
    }

    /** Returns the keys that were removed from a unit, under their target names. */
    List<DatabaseKey> takeKeptKeys(ReplicationUnit unit) {
        List<DatabaseKey> kept = keptKeys.isEmpty() ? null : keptKeys.remove(unit.endOffset());
        KeySelection selection = session.parts().selection();
        return kept == null
                ? List.of()
                : kept.stream()
                        .filter(selection::selectsSourceKey)
                        .map(selection::toTargetKey)
                        .toList();
    }

    /** Which other shard the last undecided unit waits for; empty if none. */
    Message waitReason() {
        return waitReason;
    }

    /** Waits briefly before an undecided unit is passed again. */
    void awaitEvidence(long waitNanos) throws InterruptedException {
        polls.slots().awaitPoll(Math.min(waitNanos, MAX_WAIT_NANOS));
    }
}
