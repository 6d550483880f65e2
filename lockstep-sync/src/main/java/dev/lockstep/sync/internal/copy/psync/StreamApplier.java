package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.CommandEffect;
import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.ExpectedReply;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.KeyDiffersException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.transfer.apply.ApplyPlan;
import dev.lockstep.sync.internal.transfer.apply.ApplyPlanner;
import dev.lockstep.sync.internal.transfer.apply.CrossSlotApplier;
import dev.lockstep.sync.internal.transfer.apply.NonBlockingRewriter;
import dev.lockstep.sync.internal.transfer.apply.TargetCommand;
import dev.lockstep.sync.internal.transfer.proof.KeyChangeNotifier;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.target.LargeCommandBudget;
import dev.lockstep.sync.internal.transfer.target.MemoryBudget;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Applies a source shard's replication stream to the target, unit by unit. Confined to one thread.
 *
 * <p>The target may be sharded differently, and a command such as INCR must not run twice after a reconnect. So each target slot gets its
 * commands in transactions that also store its checkpoint. After a reconnect (a new session), the stream is read again from an offset that
 * all slots have passed, and each slot skips the units up to its checkpoint.
 *
 * <p>This class only marks suspect keys; they are copied again later.
 */
final class StreamApplier {
    /* Each batch of units passes the filters for slot migrations, or the flush guard. Each unit is then mapped to the target's key
     * names, planned, and added to the queues of its target slots, from which it is sent.
     *
     * A cross-slot command, such as RENAME, must find its keys as the source had them. So all earlier commands are applied to its slots
     * first. If one of its keys is suspect, the keys that it writes become suspect too. */

    /** In a cluster, a long queue gives each slot's transaction several commands, which costs the target less. */
    private static final int MAX_QUEUE_BYTES = 32 << 20;

    /** An unsharded target with low latency needs only a few queued transactions. More would only burden the garbage collector. */
    private static final int MAX_UNSHARDED_QUEUE_BYTES = 2 << 20;

    private static final long IDLE_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final UnitBatchReader unitReader;
    /** Drops the keys that are not copied, adapts commands to the target's version, and groups them by target slot. */
    private final ApplyPlanner planner;
    /** Emulates a command whose keys are in several target slots, by one write per slot. */
    private final CrossSlotApplier crossSlots;

    private final NonBlockingRewriter rewriter; // keeps large values from blocking the target, as by UNLINK for DEL
    private final ApplyQueue<TargetNode> queue;
    private final TargetNodes primaries;
    private final MemoryBudget memory;
    private final CommandStream stream;
    /** This shard's part of the heap that all shards share for very large commands. */
    private final LargeCommandBudget.Reservation reservation;

    private final ShardReceiver receiver;
    private final TransactionSender sender;
    private final SuspectKeys suspectKeys;

    private final LateWriteDetector lateWrites;
    /** Tracks the keys whose expiry times get grace. */
    private final CatchUp catchUp;
    /** Stops a flush that ran on a source server which the application no longer uses after a failover. */
    private final FlushGuard flushGuard;
    /** Makes writes to an arriving slot wait for its holder's. This and the two filters are null if the source is not a cluster. */
    private final @Nullable SlotGate slotGate;

    private final @Nullable AtomicMigrationFilter migrationFilter;
    private final @Nullable MovedKeyFilter movedKeys;

    private final UnknownCommandResolver unknownCommands;
    /** Reports changed keys to the listeners of the whole copy, such as a running comparison of source and target. */
    private final ChangedKeyReporter sharedChangeReporter;

    private final KeyChangeNotifier changedKeys = new KeyChangeNotifier();
    /** Reports the same keys to {@code changedKeys}, whose listener repairs this shard's suspect keys. */
    private final ChangedKeyReporter shardChangeReporter;

    private final KeyTranslator translator;
    private final LongSupplier nanoClock;
    /** The database that is selected from an offset on. */
    private final TreeMap<Long, Integer> databaseByOffset = new TreeMap<>();

    private int selectedDatabase;

    private long unitCount;
    private long crossSlotNanos;
    private long enqueuedOffset;

    /** Whether a drain has come to a unit whose order among the shards' streams only the source could tell. The drain ends there. */
    private boolean isOrderUnknown;

    /** @param record the shard's stored progress, which gives the offset and database at which to begin */
    StreamApplier(
            CopySession session,
            CommandStream stream,
            LargeCommandBudget.Reservation reservation,
            ShardRecord record,
            ApplyPlanner planner,
            TransactionSender sender,
            SuspectKeys suspectKeys,
            LateWriteDetector lateWrites,
            CatchUp catchUp,
            FlushGuard flushGuard,
            @Nullable SlotMigrationCoordinator migrations)
            throws RetryLaterException, InterruptedException {
        CopyParts parts = session.parts();
        this.translator = new KeyTranslator(session.reader(), parts.selection());
        this.planner = planner;
        this.crossSlots = new CrossSlotApplier(
                session.primaries(), session.slots(), parts.selection(), parts.libraries()::onStreamChange);
        this.primaries = session.primaries();
        this.rewriter = new NonBlockingRewriter(
                primaries, parts.selection(), parts.targetAccess(), parts.warnings(), sender::commitAll);
        rewriter.removeLeftovers(session.slots().get()::get);
        this.memory = parts.targetAccess().memory();
        this.stream = stream;
        this.reservation = reservation;
        this.receiver = session.source();
        // Twice the bytes, since the unit is copied out of the buffer.
        stream.setGrowthLimit((bytes, waitNanos) -> reservation.growTo(2L * bytes, waitNanos));
        this.sender = sender;
        this.queue = sender.queue();
        this.suspectKeys = suspectKeys;
        this.lateWrites = lateWrites;
        this.catchUp = catchUp;
        this.flushGuard = flushGuard;
        this.slotGate = migrations == null ? null : migrations.slotGate();
        this.migrationFilter = migrations == null ? null : migrations.newFilter();
        this.movedKeys = migrations == null ? null : migrations.newMovedKeyFilter();
        this.unknownCommands = new UnknownCommandResolver(session.reader(), parts.warnings());
        this.sharedChangeReporter = new ChangedKeyReporter(parts.changedKeys(), parts.selection());
        this.shardChangeReporter = new ChangedKeyReporter(changedKeys, parts.selection());
        this.unitReader = new UnitBatchReader(stream, unknownCommands, session.primaries(), movedKeys);
        this.nanoClock = parts::nowNanos;
        this.enqueuedOffset = record.offset();
        this.selectedDatabase = record.database();
        databaseByOffset.put(enqueuedOffset, selectedDatabase);
    }

    /** The end of the last unit that has been read, and is applied or queued. */
    long enqueuedOffset() {
        return enqueuedOffset;
    }

    /** Holds back the units that end after this offset, until {@link #releaseHold}. */
    void holdAfter(long offset) {
        unitReader.holdAfter(offset);
    }

    void releaseHold() {
        unitReader.holdAfter(Long.MAX_VALUE);
    }

    /** Whether all units that end at or before an offset have been queued. */
    boolean hasPassed(long offset) {
        return enqueuedOffset >= offset || unitReader.nextEndsAfter(offset);
    }

    /** The offset up to which all slots have applied the stream. Suspect keys may still differ. */
    long appliedOffset() {
        return queue.appliedOffset();
    }

    /** Whether all is applied that the spool held at the last {@link #applyAvailable}, up to any unit that {@link #needsSource}. */
    boolean hasAppliedAll() {
        return queue.isEmpty() && (isOrderUnknown || (unitReader.isExhausted() && !unitReader.holdsUnitBack()));
    }

    /** Whether the next unit cannot be applied without the source, because slots may have been moving. */
    boolean needsSource() {
        return isOrderUnknown || unitReader.isUndecided();
    }

    /** Which other shard the next unit waits for; empty if none. */
    Message waitReason() {
        return movedKeys != null && unitReader.isUndecided() ? movedKeys.waitReason() : Message.EMPTY;
    }

    /** The offset up to which all keys are up to date. It stays behind the applied offset while a key is suspect. */
    long consistentOffset() {
        return suspectKeys.consistentOffset();
    }

    /** Notifies its listeners of the keys of each unit that is queued. */
    KeyChangeNotifier changedKeys() {
        return changedKeys;
    }

    long crossSlotNanos() {
        return crossSlotNanos;
    }

    /** How many units have been read. */
    long unitCount() {
        return unitCount;
    }

    /**
     * Queues one batch of units if the queue has room, sends queued commands, and processes replies. Call it in a loop.
     *
     * @param mayWait whether to wait briefly for new units if nothing is queued
     */
    void applyAvailable(boolean mayWait) throws RetryLaterException, InterruptedException, IOException {
        boolean hasQueued = !queue.isEmpty();
        long maxBytes = primaries.isSharded()
                ? MAX_QUEUE_BYTES
                : primaries.roundTripTime().scaleBatchSize(MAX_UNSHARDED_QUEUE_BYTES);
        long freeBytes = Math.min(maxBytes, memory.bytesPerShard(MemoryBudget.Use.QUEUE)) - queue.heapBytes();
        long waitNanos = hasQueued || !mayWait ? 0 : IDLE_WAIT_NANOS;
        if (isOrderUnknown && !receiver.isSuspended()) {
            throw new RetryLaterException(Message.of("sync.psync.promotion-ended"));
        } else if (isOrderUnknown) {
            TimeUnit.NANOSECONDS.sleep(waitNanos);
        } else if (freeBytes > 0) {
            enqueueUntilOrderUnknown(unitReader.read(freeBytes, waitNanos));
        }
        sender.sendAndReceive(/* mayReadMore= */ freeBytes > 0 && !isOrderUnknown && !unitReader.isExhausted());
        // Keep reserved only the memory that exceeds this shard's own budget.
        reservation.shrinkTo(Math.max(
                2L * stream.extraBufferBytes(), queue.heapBytes() - memory.bytesPerShard(MemoryBudget.Use.QUEUE)));
        if (queue.isEmpty() && stream.hasPartialUnit() && !receiver.isStreaming()) {
            releaseOverLimit();
        }
    }

    /** Gives up the right to exceed the memory for large commands, which only one shard has at a time. Call it while this shard waits. */
    void releaseOverLimit() {
        reservation.releaseOverLimit();
    }

    private void enqueueUntilOrderUnknown(List<ReplicationUnit> batch)
            throws RetryLaterException, InterruptedException, IOException {
        try {
            filterAndEnqueue(batch);
        } catch (SlotsMovedException e) {
            if (!receiver.isSuspended()) {
                throw e;
            }
            isOrderUnknown = true;
        }
    }

    /** Queues a batch, without the commands of atomic slot migrations. */
    private void filterAndEnqueue(List<ReplicationUnit> batch)
            throws RetryLaterException, InterruptedException, IOException {
        if (migrationFilter == null) {
            enqueueWithFlushGuard(batch); // only a standalone source needs that guard
            return;
        }
        long startNanos = nanoClock.getAsLong();
        List<ReplicationUnit> filtered = new ArrayList<>(batch.size());
        for (ReplicationUnit unit : batch) {
            if (AtomicMigrationFilter.completesImport(unit)) {
                applyAndClear(filtered);
            }
            try {
                filtered.add(migrationFilter.filter(unit));
            } catch (SlotsMovedException e) {
                enqueueAll(filtered); // a drain keeps all that precedes the unit
                throw e;
            }
            if (migrationFilter.isPositionDue()) {
                applyAndClear(filtered);
                awaitSuspectKeysStored();
                migrationFilter.storePosition(unit);
            }
        }
        if (!filtered.isEmpty()) {
            throwIfWaitedTooLong(startNanos);
        }
        enqueueAll(filtered);
    }

    private void applyAndClear(List<ReplicationUnit> units) throws RetryLaterException, InterruptedException {
        enqueueAll(units);
        units.clear();
        applyQueued();
    }

    /** Ends the session after a long wait for another shard, so that the next one adds grace. Otherwise keys could expire too early. */
    private void throwIfWaitedTooLong(long waitStartNanos) throws RetryLaterException {
        if (slotGate != null && !planner.delaysExpiry() && slotGate.hasWaitedLong(waitStartNanos)) {
            throw new RetryLaterException(Message.of("sync.slots.waited-too-long"));
        }
    }

    /** Queues a batch. Before a flush, applies all earlier units and runs the guard, which may pause the copy by throwing. */
    private void enqueueWithFlushGuard(List<ReplicationUnit> batch) throws RetryLaterException, InterruptedException {
        int from = 0;
        for (int i = 0; i < batch.size(); i++) {
            if (flushGuard.appliesTo(batch.get(i))) {
                enqueueAll(batch.subList(from, i));
                from = i;
                applyQueued();
                flushGuard.check();
            }
        }
        enqueueAll(batch.subList(from, batch.size()));
    }

    private void enqueueAll(List<ReplicationUnit> units) throws RetryLaterException, InterruptedException {
        if (!units.isEmpty()) {
            List<ReplicationUnit> mapped = translator.toTarget(units);
            unknownCommands.prefetchKeys(mapped);
            catchUp.inspect(mapped);
            sender.persistSuspectKeys();
            for (int i = 0; i < units.size(); i++) {
                enqueue(mapped.get(i), units.get(i));
            }
            sender.persistSuspectKeys();
        }
    }

    void awaitSuspectKeysStored() throws RetryLaterException, InterruptedException {
        sender.awaitSuspectKeysStored();
    }

    /** Waits until the target has committed all that has been read. */
    void applyQueued() throws RetryLaterException, InterruptedException {
        sender.commitAll();
    }

    /** @param sourceUnit the same unit under the source's key names, which determine its source slots */
    private void enqueue(ReplicationUnit unit, ReplicationUnit sourceUnit)
            throws RetryLaterException, InterruptedException {
        unitCount++;
        enqueuedOffset = unit.endOffset();
        if (selectedDatabase != unit.databaseAfter()) {
            selectedDatabase = unit.databaseAfter();
            databaseByOffset.put(unit.endOffset(), unit.databaseAfter());
        }
        ApplyPlan plan = plan(unit);
        reportKeys(unit, sourceUnit);
        // The unit uses a migrating slot, so wait for the other source shard's earlier writes.
        if (slotGate != null && !slotGate.usesOnlyOwnSlots(sourceUnit) && !isAlreadyApplied(unit, plan)) {
            long startNanos = nanoClock.getAsLong();
            if (!slotGate.awaitAdmission(sourceUnit)) {
                queue.add(unit.endOffset(), Map.of()); // skips the unit, and only advances the offset
                return;
            }
            throwIfWaitedTooLong(startNanos);
        }
        if (plan.isSlotLocal()) {
            reportReplayed(unit.endOffset(), plan.commandsBySlot());
            rewriter.rewrite(
                    withMovedKeys(plan.commandsBySlot(), unit),
                    slot -> queue.hasApplied(slot, unit.endOffset()),
                    bySlot -> queue.add(unit.endOffset(), bySlot));
        } else {
            enqueueSteps(unit, plan);
        }
    }

    /** Reports the unit's keys as changed, and as suspect if its effect on them may not be exact. */
    private void reportKeys(ReplicationUnit unit, ReplicationUnit sourceUnit)
            throws RetryLaterException, InterruptedException {
        suspectKeys.noteUpstreamValues(unit, sourceUnit);
        sharedChangeReporter.report(unit);
        shardChangeReporter.report(unit);
        // A checkpoint inside the unit shows that an earlier session applied it in steps (see StepOffsets).
        if (queue.hasStepWithin(unit.startOffset(), unit.endOffset())) {
            suspectKeys.onReplayedInSteps(unit);
            sender.persistSuspectKeys();
        }
        // Redis before 7.0 replicates relative TTLs, which are exact only if it is known when they were sent.
        if (planner.isSendTimeUnknown()) {
            suspectKeys.addKeysWithRelativeExpiry(unit);
        }
    }

    /**
     * Reports the moved keys whose deletion was filtered out of the unit, and adds their slots without commands. Those slots need the
     * unit's checkpoint: if the unit is replayed, the other shard's spool may no longer show that the keys have moved.
     */
    private Map<Integer, List<TargetCommand>> withMovedKeys(
            Map<Integer, List<TargetCommand>> bySlot, ReplicationUnit unit) {
        List<DatabaseKey> keys = movedKeys == null ? List.of() : movedKeys.takeKeptKeys(unit);
        if (keys.isEmpty()) {
            return bySlot;
        }
        Map<Integer, List<TargetCommand>> all = new HashMap<>(bySlot);
        for (DatabaseKey key : keys) {
            all.putIfAbsent(primaries.isSharded() ? KeySlot.of(key.bytes()) : 0, List.of());
            // A repair must not write what it has read before the move.
            shardChangeReporter.report(key.database(), List.of(key.bytes()));
            sharedChangeReporter.report(key.database(), List.of(key.bytes()));
        }
        return all;
    }

    /** Plans a unit. If the planner refuses it, all earlier units are applied before the exception stops the copy. */
    private ApplyPlan plan(ReplicationUnit unit) throws RetryLaterException, InterruptedException {
        try {
            return planner.plan(unit, this::onUnknownCommand);
        } catch (OperatorNeededException refusal) {
            sender.persistSuspectKeys();
            applyQueued();
            throw refusal;
        }
    }

    /** Marks the keys of an unknown command as suspect, so that they are copied again. Returns false if the source cannot name the keys. */
    private boolean onUnknownCommand(int database, RespCommand command)
            throws RetryLaterException, InterruptedException {
        List<byte[]> keys = unknownCommands.keys(command);
        if (keys == null) {
            return false;
        }
        if (ReplicatedCommand.of(command) == null) { // its arguments still have the source's key names
            keys = translator.targetNames(keys);
        }
        sharedChangeReporter.report(database, keys);
        shardChangeReporter.report(database, keys);
        keys.forEach(key -> suspectKeys.add(DatabaseKey.of(database, key)));
        return true;
    }

    /** Whether the unit was applied before. Its slot may have moved to another shard since. */
    private boolean isAlreadyApplied(ReplicationUnit unit, ApplyPlan plan) {
        return plan.isSlotLocal()
                && !plan.commandsBySlot().isEmpty()
                && plan.commandsBySlot().keySet().stream().allMatch(slot -> queue.hasApplied(slot, unit.endOffset()));
    }

    /** Reports the commands that their slots applied in an earlier session. They are not sent again, so no reply will confirm them. */
    private void reportReplayed(long offset, Map<Integer, List<TargetCommand>> bySlot) throws InterruptedException {
        if (!queue.mayHaveApplied(offset)) {
            return;
        }
        for (Map.Entry<Integer, List<TargetCommand>> each : bySlot.entrySet()) {
            if (queue.hasApplied(each.getKey(), offset)) {
                for (TargetCommand command : each.getValue()) {
                    suspectKeys.onReplayed(command.database(), command.args());
                    lateWrites.onReplayed(command);
                }
            }
        }
    }

    /** Applies a unit with cross-slot commands in steps. A step is one cross-slot command, or a group of single-slot commands. */
    private void enqueueSteps(ReplicationUnit unit, ApplyPlan plan) throws RetryLaterException, InterruptedException {
        StepOffsets steps = new StepOffsets();
        int stepsLeft = plan.steps().size();
        for (ApplyPlan.Step step : plan.steps()) {
            // Reserve MAX_PARTS_PER_STEP offsets for each step, just below the unit's end.
            steps.offset = unit.endOffset() - (long) StepOffsets.MAX_PARTS_PER_STEP * stepsLeft - 1;
            stepsLeft--;
            switch (step) {
                case ApplyPlan.Step.SlotLocal local -> {
                    reportReplayed(++steps.offset, local.bySlot());
                    steps.enqueue(local.bySlot());
                }
                case ApplyPlan.Step.CrossSlot crossSlotStep -> {
                    long startNanos = nanoClock.getAsLong();
                    applyCrossSlot(crossSlotStep, steps);
                    crossSlotNanos += nanoClock.getAsLong() - startNanos;
                }
            }
        }
        queue.add(unit.endOffset(), Map.of());
    }

    private void applyCrossSlot(ApplyPlan.Step.CrossSlot crossSlotStep, StepOffsets steps)
            throws RetryLaterException, InterruptedException {
        CommandEffect.KeyedCommand keyed = crossSlotStep.effect().keyedCommand();
        if (keyed == null) { // the command names no keys
            sender.commitAll();
            crossSlots.apply(crossSlotStep, steps);
            return;
        }
        sender.commitSlots(keyed.slots());
        TargetCommand command = new TargetCommand(crossSlotStep.database(), keyed.args(), ExpectedReply.ANY);
        suspectKeys.propagate(command.database(), command.args());
        if (queue.mayHaveApplied(steps.offset)) {
            lateWrites.onReplayed(command);
        }
        try {
            LateWriteDetector.PendingChecks checks = lateWrites.prepareCrossSlot(command);
            crossSlots.apply(crossSlotStep, steps);
            checks.complete();
        } catch (KeyDiffersException e) {
            suspectKeys.reportMismatch(command, new TargetCommand.Mismatch(String.valueOf(e.getMessage())));
            suspectKeys.addReported();
        }
    }

    /**
     * Commits a unit that is applied in several steps. A step has up to two parts, each a write to one slot. Every part needs its own
     * checkpoint, so it gets an artificial offset within the unit, which has many more bytes than parts. The offsets count back from the
     * unit's end, so they do not depend on how the bytes arrived.
     */
    private final class StepOffsets implements CrossSlotApplier.PartCommitter {
        static final int MAX_PARTS_PER_STEP = 2;

        private long offset;

        @Override
        public boolean beginNextPart(int slot) {
            return !queue.hasApplied(slot, ++offset);
        }

        @Override
        public boolean isApplied(int slot) {
            return queue.hasApplied(slot, offset);
        }

        @Override
        public void commit(int slot, List<TargetCommand> commands) throws RetryLaterException, InterruptedException {
            enqueue(slot, commands);
            sender.commitSlots(Set.of(slot));
        }

        @Override
        public void enqueue(int slot, List<TargetCommand> commands) throws RetryLaterException, InterruptedException {
            enqueue(Map.of(slot, commands));
        }

        void enqueue(Map<Integer, List<TargetCommand>> bySlot) throws RetryLaterException, InterruptedException {
            rewriter.rewrite(bySlot, this::isApplied, rewritten -> queue.addStep(offset, rewritten));
        }
    }

    /** The database that is selected at an offset. It forgets the smaller offsets, so later calls must not pass one. */
    int databaseAt(long offset) {
        Map.Entry<Long, Integer> before = databaseByOffset.floorEntry(offset);
        databaseByOffset.headMap(before.getKey()).clear();
        return before.getValue();
    }
}
