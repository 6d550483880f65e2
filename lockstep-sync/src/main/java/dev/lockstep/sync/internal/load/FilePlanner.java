package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.apply.Plan;
import dev.lockstep.sync.internal.apply.Planner;
import dev.lockstep.sync.internal.command.AllowedLosses;
import dev.lockstep.sync.internal.command.CommandExpiry;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.CrossSlotRule;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.TargetFit;
import dev.lockstep.sync.internal.command.TargetShape;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.command.UnitMapping;
import dev.lockstep.sync.internal.key.Staging;
import dev.lockstep.sync.internal.rdb.FieldGrace;
import dev.lockstep.sync.internal.rdb.ProvisionalTimes;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.spool.ArrivalTimes;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;

/** Decides what a target is sent for each command of a file. It needs no server. Confined to one thread. */
public final class FilePlanner {

    private final TargetShape shape;
    private final RdbFormat format;
    private final AllowedLosses losses;
    private final Selection selection;
    private final LongSupplier wallClock;
    private final Planner planner;
    private final Map<ReplicatedCommand, Planner> ofRenamed = new EnumMap<>(ReplicatedCommand.class);
    private final ProvisionalTimes keys;
    private final ProvisionalTimes fields;
    private boolean timedFields;

    public FilePlanner(
            TargetShape shape,
            RdbFormat format,
            AllowedLosses losses,
            Selection selection,
            LongSupplier wallClock,
            ProvisionalTimes keys,
            ProvisionalTimes fields) {
        this.shape = shape;
        this.format = format;
        this.losses = losses;
        this.selection = selection;
        this.wallClock = wallClock;
        this.keys = keys;
        this.fields = fields;
        this.planner = planner(shape);
    }

    private Planner planner(TargetShape target) {
        return new Planner(new TargetFit(target, format, losses), selection, wallClock, new ArrivalTimes());
    }

    /** Whether a command makes a key from a value that a copy has built under one of its own keys. */
    public static boolean readsPartKey(CommandWords words) {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        return command != null
                && (command == ReplicatedCommand.RENAME || command.span() == CrossSlotRule.COMPUTED)
                && Arrays.stream(command.keys().ifAny(words)).anyMatch(place -> Staging.isPart(words.bytes(place)));
    }

    /** Whether a hash field has got a provisional time. */
    public boolean timedFields() {
        return timedFields;
    }

    /** @throws OperatorNeededException if the target cannot do what this command of the unit does */
    public void check(Unit unit, int index) throws RetryLaterException, InterruptedException {
        for (Plan.Step step : plan(unit, index, false).steps()) {
            if (step instanceof Plan.Step.Local local) {
                local.bySlot()
                        .values()
                        .forEach(commands -> commands.forEach(each -> withProvisionalTimes(each.words())));
            }
        }
    }

    /** @param isRenamed whether the target knows the command under another name */
    Plan plan(Unit unit, int index, boolean isRenamed) throws RetryLaterException, InterruptedException {
        ReplicatedCommand renamed = isRenamed ? ReplicatedCommand.of(unit.command(index)) : null;
        return (renamed == null ? planner : ofRenamed.computeIfAbsent(renamed, this::knowing))
                .plan(UnitMapping.of(unit.only(index), selection), (database, command) -> false);
    }

    /** A planner for a target that has this command, although under another name. */
    private Planner knowing(ReplicatedCommand command) {
        Set<ReplicatedCommand> unknown = new HashSet<>(shape.unknown());
        unknown.remove(command);
        return planner(new TargetShape(shape.sharded(), shape.databases(), unknown));
    }

    /** A planned command with provisional expiry times. */
    CommandWords withProvisionalTimes(CommandWords words) {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command == null) {
            return words;
        }
        boolean ofFields = command == ReplicatedCommand.HPEXPIREAT || command == ReplicatedCommand.HSETEX;
        CommandWords timed = CommandExpiry.changed(command, words, ofFields ? fields::of : keys::of);
        timedFields |= ofFields && timed != words;
        if (command != ReplicatedCommand.RESTORE) {
            return timed;
        }
        byte[] payload = words.bytes(3);
        byte[] later = FieldGrace.of(payload, format, fields);
        timedFields |= later != payload;
        return later == payload ? timed : timed.with(3, later);
    }
}
