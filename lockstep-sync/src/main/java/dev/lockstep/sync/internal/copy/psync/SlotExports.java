package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SlotImport;
import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.sync.internal.transfer.source.PrimaryTimeline;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.util.BitSet;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Keeps the keys of atomically migrated slots in the target, although their former shard deletes them. Confined to one thread. */
final class SlotExports {

    /* After an atomic migration, the exporting shard deletes the moved keys (the cleanup). Valkey replicates that as one DEL or UNLINK
     * per key, without a marker. Such a command is an ordinary deletion if the shard still owned the slot after the command had run, or
     * if another write to the slot follows.
     *
     * The remaining (trailing) deletions are the last ordinary ones, followed by the cleanup. The new owner's stream separates them: a
     * key that it has imported and not deleted existed at the handoff, so the cleanup has begun by that key. If only a sample of the
     * imported keys is known, the keys before the first match become suspect. They are few, since import and cleanup go through the
     * slots in order. */

    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final long POLL_MILLIS = 10;
    private static final long SOURCE_RETRY_MILLIS = 200;

    private final CopySession session;
    private final Generation generation;
    private final SlotCoverage coverage;
    private final SourceNodes nodes;
    private final SuspectKeys suspectKeys;
    private final SlotTakeover.TakeoverCallbacks callbacks;

    private @Nullable Ownership ownership;

    /** A view of the shard's slots, and what has been found out since about those that it has given away. */
    private static final class Ownership {
        final SlotView view;
        final long offset;

        /** The view was read after all units up to this offset had run. */
        long validUntilOffset;

        @Nullable
        TrailingDeletes trailingDeletes;

        /** The slots whose trailing deletions are skipped from now on. */
        final BitSet keptSlots = new BitSet();

        /** The slots that have migrated key by key. */
        final BitSet nonAtomicSlots = new BitSet();

        Ownership(SourceNodes.SlotsAtPosition sample, long receivedOffset) {
            view = sample.slots();
            offset = sample.position().offset();
            validUntilOffset = receivedOffset;
        }
    }

    SlotExports(
            CopySession session,
            Generation generation,
            SlotCoverage coverage,
            SourceNodes nodes,
            SuspectKeys suspectKeys,
            SlotTakeover.TakeoverCallbacks callbacks) {
        this.session = session;
        this.generation = generation;
        this.coverage = coverage;
        this.nodes = nodes;
        this.suspectKeys = suspectKeys;
        this.callbacks = callbacks;
    }

    /** Whether to skip a Valkey shard's unit, because it deletes a key that may only have moved. Units must come in stream order. */
    boolean decideSkip(ReplicationUnit unit) throws RetryLaterException, InterruptedException, IOException {
        if (!TrailingDeletes.isSingleDelete(unit)) {
            return false;
        }
        int slot = unit.command(0).slot(1);
        // Only a leaving slot has a cleanup. The polls can tell, since the unit has waited for one after its offset.
        if (coverage.holder(slot) != session.shardNumber()
                || session.source().polls().slots().migrationAt(slot, unit.endOffset()) == null) {
            return false;
        }
        Ownership current = awaitOwnership(unit);
        if (current.view.owned().get(slot)) {
            return false;
        }
        ImportedKeys imported = resolveImport(current, slot);
        if (current.nonAtomicSlots.get(slot) || !trailingDeletes(current, unit).contains(slot, unit.endOffset())) {
            return false;
        }
        if (imported == null) {
            return true; // the slot is among the kept ones
        }
        DatabaseKey key = DatabaseKey.of(unit.database(0), unit.command(0).bytes(1));
        if (imported.contains(key)) { // the cleanup has begun
            current.keptSlots.or(imported.slots());
            return true;
        }
        if (imported.isComplete()) {
            return false; // an ordinary deletion before the handoff
        }
        suspectKeys.addSourceKey(key);
        return true;
    }

    /** Retries until the shard's primary answers. Failing would end the session, and the next would not know which keys have grace. */
    private Ownership awaitOwnership(ReplicationUnit unit) throws RetryLaterException, InterruptedException {
        while (true) {
            try {
                return ownershipAfter(unit);
            } catch (RetryLaterException e) {
                callbacks.onWaiting();
                Thread.sleep(SOURCE_RETRY_MILLIS);
            }
        }
    }

    /** Whether a unit that was just skipped is the last of a cleanup. */
    boolean endsCleanup(ReplicationUnit unit) {
        return ownership != null
                && ownership.trailingDeletes != null
                && ownership.trailingDeletes.lastOffset() == unit.endOffset();
    }

    /**
     * Handles Redis' marker of a successful export.
     *
     * @throws SlotsMovedException if the new owner's stream lacks the import, as after a failover to a lagging replica
     */
    void requireImported(SlotImport export, ReplicationUnit marker) throws RetryLaterException, InterruptedException {
        BitSet slots = export.slotSet();
        slots.and(coverage.slots(session.shardNumber()));
        int slot = slots.nextSetBit(0);
        if (slot >= 0 && coverage.completedImportOf(slot) == null) {
            Ownership current = ownershipAfter(marker);
            if (resolveImport(current, slot) == null && !current.keptSlots.get(slot)) {
                throw new SlotsMovedException(Message.of("sync.slots.import-missing", slot));
            }
        }
    }

    private Ownership ownershipAfter(ReplicationUnit unit) throws RetryLaterException, InterruptedException {
        if (ownership == null || unit.endOffset() > ownership.validUntilOffset) {
            long receivedOffset = generation.endOffset();
            ownership = new Ownership(viewOf(session.shardNumber()), receivedOffset);
        }
        return ownership;
    }

    private SourceNodes.SlotsAtPosition viewOf(int shardNumber) throws RetryLaterException, InterruptedException {
        ShardViews views = coverage.views(shardNumber);
        return callbacks.isSuspended() ? views.lastKnown() : views.read(nodes);
    }

    /** Reads the stream ahead from this unit to the offset of the view, once for each view. */
    private TrailingDeletes trailingDeletes(Ownership current, ReplicationUnit first)
            throws RetryLaterException, InterruptedException, IOException {
        if (current.trailingDeletes != null) {
            return current.trailingDeletes;
        }
        BitSet lostSlots = coverage.slots(session.shardNumber());
        lostSlots.andNot(current.view.owned());
        TrailingDeletes deletes = new TrailingDeletes(lostSlots);
        deletes.append(first);
        CommandStream ahead = generation.commandsFrom(first.endOffset(), first.databaseAfter());
        long progressNanos = session.parts().nowNanos();
        for (long offset = first.endOffset(); offset < current.offset; ) {
            ReplicationUnit unit = ahead.next(0);
            if (unit == null) {
                awaitStream(progressNanos);
            } else {
                deletes.append(unit);
                offset = unit.endOffset();
                progressNanos = session.parts().nowNanos();
            }
        }
        current.validUntilOffset = Math.max(current.validUntilOffset, current.offset);
        current.trailingDeletes = deletes;
        return deletes;
    }

    /**
     * Finds the atomic import of a slot that has left, in its new owner's stream. If there is none, it returns null, and the slot is
     * afterwards among the {@code keptSlots} or the {@code nonAtomicSlots}.
     */
    private @Nullable ImportedKeys resolveImport(Ownership current, int slot)
            throws RetryLaterException, InterruptedException {
        if (current.keptSlots.get(slot) || current.nonAtomicSlots.get(slot)) {
            return null;
        }
        ImportedKeys known = coverage.completedImportOf(slot);
        if (known != null) {
            return known;
        }
        BitSet slotsOfOwner = current.view.others().values().stream()
                .filter(slots -> slots.get(slot))
                .findFirst()
                .orElseThrow(() -> new SlotsMovedException(Message.of("sync.slots.unowned", slot)));
        for (int other : coverage.shardNames().keySet()) {
            BitSet theirSlots =
                    current.view.others().getOrDefault(coverage.views(other).primaryId(), new BitSet());
            boolean mayBeOwner = theirSlots.isEmpty() || theirSlots.get(slot); // empty if its node ID is not known
            if (other == session.shardNumber() || !mayBeOwner) {
                continue;
            }
            ImportLog log = coverage.importLog(other);
            SourceNodes.SlotsAtPosition sample = viewOf(other);
            if (sample.slots().ownsOrImports(slot) && readUpTo(log, sample.position())) {
                // The owner's log is up to date now, so its slots without an import have migrated key by key.
                slotsOfOwner.stream()
                        .filter(each -> log.completedImportOf(each) == null)
                        .forEach(current.nonAtomicSlots::set);
                return log.completedImportOf(slot);
            }
        }
        current.keptSlots.or(slotsOfOwner); // the owner is a new shard, whose snapshot will replace them
        return null;
    }

    /** Advances another shard's log to a position, waiting for its stream. Returns false if that shard still awaits its snapshot. */
    private boolean readUpTo(ImportLog log, Position end) throws RetryLaterException, InterruptedException {
        long progressNanos = session.parts().nowNanos();
        long offset = log.offset();
        while (!log.readAhead(end)) {
            if (offset != log.offset()) {
                offset = log.offset();
                progressNanos = session.parts().nowNanos();
            }
            if (log.awaitsSnapshot()) {
                return false;
            }
            awaitStream(progressNanos);
        }
        return true;
    }

    private void awaitStream(long sinceNanos) throws RetryLaterException, InterruptedException {
        callbacks.onWaiting();
        boolean hasTimedOut = session.parts().nowNanos() - sinceNanos > TIMEOUT_NANOS;
        // If the source is silent, only retry: a new full copy would discard the records that a promotion needs.
        if (hasTimedOut && session.source().timeline().silenceMillis() > PrimaryTimeline.OVERDUE_MILLIS) {
            throw new RetryLaterException(Message.of("sync.slots.migration-end-missing"));
        }
        if (hasTimedOut || callbacks.isSuspended()) {
            throw new SlotsMovedException(Message.of("sync.slots.migration-end-missing"));
        }
        Thread.sleep(POLL_MILLIS);
    }
}
