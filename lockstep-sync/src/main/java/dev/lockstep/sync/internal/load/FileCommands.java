package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.apply.CrossSlots;
import dev.lockstep.sync.internal.apply.Plan;
import dev.lockstep.sync.internal.apply.Rehearsal;
import dev.lockstep.sync.internal.apply.SnapshotWriter;
import dev.lockstep.sync.internal.apply.TargetCommand;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Effect;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.memory.MemoryGuard;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.KeyDiffersException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Applies the commands of an append-only file to a target, or only rehearses that. Confined to one thread.
 *
 * <p>All expiry times are provisional, since the commands were written when the keys had not expired.
 */
final class FileCommands implements AutoCloseable {

    /* No application reads these keys yet, and after a failure the caller loads all files again. So this class needs no transactions
     * and no checkpoints. */

    private final TargetNodes primaries;
    private final FilePlanner planner;
    private final CrossSlots crossSlots;
    private final @Nullable Rehearsal rehearsal;
    private final boolean mayLackKeys;
    private final Lock temporaryKeys;
    private final MemoryGuard guard;
    private final Map<TargetNode, SnapshotWriter> writers = new HashMap<>();
    private final Consumer<String> leftOut;
    private final Queue<Reply.Failure> failedScripts = new ConcurrentLinkedQueue<>();
    private long commandOffset;

    FileCommands(FilePass.Target target, FilePlanner planner) {
        this.primaries = target.primaries();
        this.leftOut = target.context().leftOut();
        this.planner = planner;
        this.guard = target.guard();
        this.rehearsal = target.rehearsal();
        this.mayLackKeys = target.mayLackKeys();
        this.temporaryKeys = target.temporaryKeys();
        this.crossSlots = new CrossSlots(
                primaries, SlotSets::all, target.selection(), target.context().libraries());
    }

    /**
     * Applies one command of a unit.
     *
     * @param renamed the command's name at the target; null if it has its own
     * @throws OperatorNeededException if the target cannot do what the command does
     */
    void apply(Unit unit, int index, byte @Nullable [] renamed) throws RetryLaterException, InterruptedException {
        commandOffset = unit.from();
        for (Plan.Step step : planner.plan(unit, index, renamed != null).steps()) {
            if (step instanceof Plan.Step.Local local) {
                for (Map.Entry<Integer, List<TargetCommand>> slot :
                        local.bySlot().entrySet()) {
                    for (TargetCommand command : slot.getValue()) {
                        CommandWords words = planner.withProvisionalTimes(command.words());
                        if (renamed != null && words.is(0, unit.command(index).name())) {
                            words = words.with(0, renamed);
                        }
                        forward(unit, slot.getKey(), command.database(), words);
                    }
                }
            } else if (step instanceof Plan.Step.Crossing crossing) {
                cross(crossing);
            }
        }
    }

    private void cross(Plan.Step.Crossing crossing) throws RetryLaterException, InterruptedException {
        if (rehearsal != null) {
            rehearsal.crossing(crossing.database(), crossing.effect());
            return;
        }
        end();
        if (!(crossing.effect() instanceof Effect.Computation)) {
            apply(crossing);
            return;
        }
        temporaryKeys.lockInterruptibly();
        try {
            apply(crossing);
            end();
        } finally {
            temporaryKeys.unlock();
        }
    }

    private void apply(Plan.Step.Crossing crossing) throws RetryLaterException, InterruptedException {
        try {
            crossSlots.apply(crossing, new Parts());
        } catch (KeyDiffersException e) {
            if (!mayLackKeys) {
                throw e;
            }
        }
    }

    /** Sends a command as it is. */
    void forward(Unit unit, int slot, int database, CommandWords words)
            throws RetryLaterException, InterruptedException {
        if (rehearsal == null) {
            admit(slot, database, words).command(unit.from(), database, words);
        } else {
            rehearsal.command(slot, database, words);
        }
    }

    /** As {@link #forward}. A script that failed after it had written is in the file too, so its failure does not end the load. */
    void script(Unit unit, int slot, int database, CommandWords words)
            throws RetryLaterException, InterruptedException {
        if (rehearsal == null) {
            admit(slot, database, words).script(unit.from(), database, words, failedScripts::add);
            warnOfFailedScripts();
        } else {
            rehearsal.command(slot, database, words);
        }
    }

    private void warnOfFailedScripts() {
        for (Reply.Failure failure = failedScripts.poll(); failure != null; failure = failedScripts.poll()) {
            leftOut.accept("A script failed at the target: " + failure.text());
        }
    }

    /** Returns the slot's writer, once the target has memory for the command. */
    private SnapshotWriter admit(int slot, int database, CommandWords words)
            throws RetryLaterException, InterruptedException {
        SnapshotWriter writer = writer(slot);
        TargetNode primary = primaries.of(slot);
        if (guard.watches(primary)) {
            guard.admitCommand(primary, words, () -> writer.end(commandOffset));
            guard.admitGrowth(primary, database, words, () -> writer.end(commandOffset));
        }
        return writer;
    }

    private SnapshotWriter writer(int slot) {
        return writers.computeIfAbsent(primaries.of(slot), primary -> new SnapshotWriter(primary, mayLackKeys));
    }

    /** Waits until the target has answered all commands, and selects database 0 again. */
    void end() throws RetryLaterException, InterruptedException {
        for (SnapshotWriter writer : writers.values()) {
            writer.end(commandOffset);
        }
        warnOfFailedScripts();
    }

    @Override
    public void close() {
        writers.values().forEach(SnapshotWriter::discard);
    }

    /** The parts of a command on several slots. Their values come from the target, so their times are provisional already. */
    private final class Parts implements CrossSlots.Parts {
        @Override
        public boolean next(int slot) {
            return true;
        }

        @Override
        public boolean isPast(int slot) {
            return false;
        }

        @Override
        public void commit(int slot, List<TargetCommand> commands) throws RetryLaterException, InterruptedException {
            for (TargetCommand command : commands) {
                admit(slot, command.database(), command.words())
                        .command(commandOffset, command.database(), command.words());
            }
        }

        @Override
        public void commitLater(int slot, List<TargetCommand> commands) {
            commands.forEach(command -> writer(slot).gather(commandOffset, command.database(), command.words()));
        }
    }
}
