package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.CommandEffect;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.KeyDiffersException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.internal.backup.memory.MemoryGuard;
import dev.lockstep.sync.internal.transfer.apply.ApplyPlan;
import dev.lockstep.sync.internal.transfer.apply.CrossSlotApplier;
import dev.lockstep.sync.internal.transfer.apply.DryRunSink;
import dev.lockstep.sync.internal.transfer.apply.NonBlockingRewriter;
import dev.lockstep.sync.internal.transfer.apply.SnapshotWriter;
import dev.lockstep.sync.internal.transfer.apply.TargetCommand;
import dev.lockstep.sync.internal.transfer.apply.ValueProgress;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Replays the commands of an AOF file into the target, or in a dry run passes them to a {@code DryRunSink}. It needs no transactions or
 * checkpoints: no application reads these keys yet, and after a failure the caller loads all files again. Confined to one thread.
 */
final class AofCommandApplier implements AutoCloseable {

    private final TargetNodes primaries;
    /** Filters and maps a command's keys, and splits the command into steps that either stay within slots or cross them. */
    private final FilePlanner planner;

    private final CrossSlotApplier crossSlotApplier;
    /** Rewrites commands that would block the target on a large value, such as DEL to UNLINK, or a large RESTORE to pieces. */
    private final NonBlockingRewriter rewriter;

    private final @Nullable DryRunSink dryRunSink;
    /** Whether a missing key is tolerated, because the target may have evicted it. */
    private final boolean ignoresMissingKeys;

    private final Lock tempKeyLock;
    /** Delays or stops the load before a target node reaches its maxmemory. */
    private final MemoryGuard memoryGuard;
    /** One pipelining writer per target node. Despite its name, it sends AOF commands too. */
    private final Map<TargetNode, SnapshotWriter> writers = new HashMap<>();

    private final Consumer<String> warnings;
    private final Queue<Reply.Failure> failedScripts = new ConcurrentLinkedQueue<>();
    /** The file position of the current command, for error messages. */
    private long commandOffset;

    AofCommandApplier(FilePass.Target target, FilePlanner planner) {
        this.primaries = target.primaries();
        this.warnings = target.warnings();
        this.planner = planner;
        this.memoryGuard = target.memoryGuard();
        this.dryRunSink = target.dryRun();
        this.ignoresMissingKeys = target.allowsEviction();
        this.tempKeyLock = target.tempKeyLock();
        this.rewriter = new NonBlockingRewriter(
                primaries, target.selection(), target.targetAccess(), target.warnings(), this::flushAndAwait);
        rewriter.setAdmission(memoryGuard);
        this.crossSlotApplier =
                new CrossSlotApplier(primaries, SlotSets::all, target.selection(), /* onLibraryChange= */ () -> {});
    }

    /** Sets the receiver for the progress of a RESTORE that goes in pieces. */
    void setValueProgress(ValueProgress progress) {
        rewriter.setValueProgress(progress);
    }

    /** Applies one command of a unit. {@code nameAtTarget} is the command's name if the target has renamed it, and otherwise null. */
    void apply(ReplicationUnit unit, int index, byte @Nullable [] nameAtTarget)
            throws RetryLaterException, InterruptedException {
        commandOffset = unit.startOffset();
        for (ApplyPlan.Step step :
                planner.plan(unit, index, nameAtTarget != null).steps()) {
            switch (step) {
                case ApplyPlan.Step.SlotLocal local -> applySlotLocal(local, unit, index, nameAtTarget);
                case ApplyPlan.Step.CrossSlot crossSlot -> applyCrossSlot(crossSlot);
            }
        }
    }

    private void applySlotLocal(
            ApplyPlan.Step.SlotLocal step, ReplicationUnit unit, int index, byte @Nullable [] nameAtTarget)
            throws RetryLaterException, InterruptedException {
        for (Map.Entry<Integer, List<TargetCommand>> slot : step.bySlot().entrySet()) {
            for (TargetCommand command : slot.getValue()) {
                RespCommand args = planner.withProvisionalTimes(command.args());
                if (nameAtTarget != null
                        && args.argEquals(0, unit.command(index).name())) {
                    args = args.withArg(0, nameAtTarget);
                }
                if (dryRunSink == null && NonBlockingRewriter.mayBlock(args)) {
                    TargetCommand blocking = new TargetCommand(command.database(), args, command.expected());
                    writeRewritten(slot.getKey(), List.of(blocking));
                } else {
                    forward(unit, slot.getKey(), command.database(), args);
                }
            }
        }
    }

    /**
     * Emulates a command whose keys are in several slots of the target. A computation such as ZUNIONSTORE uses temporary keys, whose names
     * parallel loads share, so it runs under a lock.
     */
    private void applyCrossSlot(ApplyPlan.Step.CrossSlot crossSlot) throws RetryLaterException, InterruptedException {
        if (dryRunSink != null) {
            dryRunSink.onCrossSlotCommand(crossSlot.database(), crossSlot.effect());
            return;
        }
        flushAndAwait();
        if (!(crossSlot.effect() instanceof CommandEffect.Computation)) {
            runCrossSlot(crossSlot);
            return;
        }
        tempKeyLock.lockInterruptibly();
        try {
            runCrossSlot(crossSlot);
            flushAndAwait();
        } finally {
            tempKeyLock.unlock();
        }
    }

    private void runCrossSlot(ApplyPlan.Step.CrossSlot crossSlot) throws RetryLaterException, InterruptedException {
        try {
            crossSlotApplier.apply(crossSlot, new DirectCommitter());
        } catch (KeyDiffersException e) {
            if (!ignoresMissingKeys) {
                throw e;
            }
        }
    }

    private void writeRewritten(int slot, List<TargetCommand> commands)
            throws RetryLaterException, InterruptedException {
        rewriter.rewrite(Map.of(slot, commands), /* isApplied= */ _ -> false, bySlot -> {
            for (TargetCommand command : bySlot.getOrDefault(slot, List.of())) {
                awaitMemoryAndGetWriter(slot, command.database(), command.args())
                        .writeCommand(commandOffset, command.database(), command.args());
            }
        });
    }

    /** Sends a command unchanged. */
    void forward(ReplicationUnit unit, int slot, int database, RespCommand args)
            throws RetryLaterException, InterruptedException {
        if (dryRunSink == null) {
            awaitMemoryAndGetWriter(slot, database, args).writeCommand(unit.startOffset(), database, args);
        } else {
            dryRunSink.onAofCommand(slot, database, args);
        }
    }

    /** Sends a script unchanged. The file also has scripts that failed after writing, so a failure only causes a warning. */
    void forwardScript(ReplicationUnit unit, int slot, int database, RespCommand args)
            throws RetryLaterException, InterruptedException {
        if (dryRunSink == null) {
            awaitMemoryAndGetWriter(slot, database, args)
                    .writeScript(unit.startOffset(), database, args, failedScripts::add);
            warnOfFailedScripts();
        } else {
            dryRunSink.onAofCommand(slot, database, args);
        }
    }

    private void warnOfFailedScripts() {
        for (Reply.Failure failure = failedScripts.poll(); failure != null; failure = failedScripts.poll()) {
            warnings.accept("A script from the AOF failed when it was replayed on the target: " + failure.text());
        }
    }

    /** Returns the slot's writer, once the target has memory for the command. */
    private SnapshotWriter awaitMemoryAndGetWriter(int slot, int database, RespCommand args)
            throws RetryLaterException, InterruptedException {
        TargetNode primary = primaries.nodeOf(slot);
        SnapshotWriter writer = writers.computeIfAbsent(primary, node -> new SnapshotWriter(node, ignoresMissingKeys));
        if (memoryGuard.appliesTo(primary)) {
            // Charge the command's size, and then what it allocates beyond that, as COPY does. The guard runs the
            // callback before it measures the node's memory.
            memoryGuard.admitCommand(primary, args, () -> writer.flushAndAwait(commandOffset));
            memoryGuard.admitGrowth(primary, database, args, () -> writer.flushAndAwait(commandOffset));
        }
        return writer;
    }

    /** Waits until the target has answered all commands, and selects database 0 again. */
    void flushAndAwait() throws RetryLaterException, InterruptedException {
        for (SnapshotWriter writer : writers.values()) {
            writer.flushAndAwait(commandOffset);
        }
        warnOfFailedScripts();
    }

    @Override
    public void close() {
        writers.values().forEach(SnapshotWriter::discard);
    }

    /**
     * Sends the single-slot parts into which a cross-slot command is split. A load never resumes, so no part is skipped as already applied.
     * The parts' values come from the target, so their expiry times are provisional already.
     */
    private final class DirectCommitter implements CrossSlotApplier.PartCommitter {
        @Override
        public boolean beginNextPart(int slot) {
            return true;
        }

        @Override
        public boolean isApplied(int slot) {
            return false;
        }

        @Override
        public void commit(int slot, List<TargetCommand> commands) throws RetryLaterException, InterruptedException {
            writeRewritten(slot, commands);
        }

        @Override
        public void enqueue(int slot, List<TargetCommand> commands) throws RetryLaterException, InterruptedException {
            writeRewritten(slot, commands);
        }
    }
}
