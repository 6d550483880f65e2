package dev.lockstep.sync.internal.apply;

import dev.lockstep.sync.internal.command.AllowedLosses;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.SlotCommand;
import dev.lockstep.sync.internal.command.TargetFit;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.command.UnitMapping;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.TargetNode;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.rdb.FieldGrace;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.spool.ArrivalTimes;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Applies the commands of an append-only file to a target, or only checks that it could. Confined to one thread.
 *
 * <p>All expiry times get a grace, since the commands were written when the keys had not expired.
 */
public final class FileCommands implements AutoCloseable {
    /* No application reads the target yet, and after a failure the caller loads all files again. So this class needs no transactions
     * and no checkpoints. */

    private final TargetNodes primaries;
    private final RdbFormat format;
    private final Selection selection;
    private final Planner planner;
    private final CrossSlots crossSlots;
    private final boolean sends;
    private final Map<TargetNode, SnapshotWriter> writers = new HashMap<>();
    private boolean timedFields;
    private long place;

    /** @param sends false to check only */
    public FileCommands(TargetNodes primaries, CopyContext context, Selection selection, boolean sends) {
        this.primaries = primaries;
        this.format = context.targetFormat();
        this.selection = selection;
        this.sends = sends;
        TargetFit fit = new TargetFit(context.shape(), format, new AllowedLosses(context.losses(), context.leftOut()));
        this.planner = new Planner(fit, selection, context.wallClock(), new ArrivalTimes());
        this.crossSlots = new CrossSlots(primaries, SlotSets::all, selection, context.libraries());
        planner.graceful(true);
    }

    /** Whether a hash field has got a time with {@link FieldGrace}. */
    public boolean timedFields() {
        return timedFields;
    }

    /**
     * Applies one command of a unit.
     *
     * @throws OperatorNeededException if the target cannot do what the command does
     */
    public void apply(Unit unit, int index) throws RetryLaterException, InterruptedException {
        place = unit.from();
        Plan plan = planner.plan(UnitMapping.of(unit.only(index), selection), (database, command) -> false);
        for (Plan.Step step : sends ? plan.steps() : List.<Plan.Step>of()) {
            if (step instanceof Plan.Step.Local local) {
                for (Map.Entry<Integer, List<TargetCommand>> slot :
                        local.bySlot().entrySet()) {
                    send(slot.getKey(), slot.getValue());
                }
            } else if (step instanceof Plan.Step.Crossing crossing) {
                end();
                crossSlots.apply(crossing, new Parts());
            }
        }
    }

    /** Sends a command as it is. */
    public void forward(Unit unit, int slot, int database, CommandWords words)
            throws RetryLaterException, InterruptedException {
        if (sends) {
            writer(slot).command(unit.from(), database, words);
        }
    }

    private void send(int slot, List<TargetCommand> commands) throws RetryLaterException, InterruptedException {
        for (TargetCommand command : commands) {
            writer(slot).command(place, command.database(), withFieldGrace(command.words()));
        }
    }

    private CommandWords withFieldGrace(CommandWords words) {
        CommandWords graced = words;
        if (words.is(0, "RESTORE")) {
            byte[] payload = words.bytes(3);
            byte[] later = FieldGrace.of(payload, format);
            graced = later == payload ? words : words.with(3, later);
        } else if (words.is(0, "HPEXPIREAT") || words.is(0, "HSETEX")) {
            graced = new SlotCommand(ReplicatedCommand.valueOf(words.name()), words, 0)
                    .withGrace(FieldGrace.GRACE)
                    .words();
        }
        timedFields |= graced != words;
        return graced;
    }

    private SnapshotWriter writer(int slot) {
        return writers.computeIfAbsent(primaries.of(slot), SnapshotWriter::new);
    }

    /** Waits until the target has answered all commands, and selects database 0 again. */
    public void end() throws RetryLaterException, InterruptedException {
        for (SnapshotWriter writer : writers.values()) {
            writer.end(place);
        }
    }

    @Override
    public void close() {
        writers.values().forEach(SnapshotWriter::discard);
    }

    /** The parts of a command on several slots. Their values come from the target, so they have their grace already. */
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
                writer(slot).command(place, command.database(), command.words());
            }
        }

        @Override
        public void commitLater(int slot, List<TargetCommand> commands) {
            commands.forEach(command -> writer(slot).gather(place, command.database(), command.words()));
        }
    }
}
