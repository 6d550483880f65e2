package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.AllowedLosses;
import dev.lockstep.format.internal.command.CommandAdapter;
import dev.lockstep.format.internal.command.CommandExpiry;
import dev.lockstep.format.internal.command.CrossSlotRule;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.TargetCapabilities;
import dev.lockstep.format.internal.command.UnitMapping;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.format.internal.rdb.FieldGrace;
import dev.lockstep.format.internal.rdb.ProvisionalTimes;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.transfer.apply.ApplyPlan;
import dev.lockstep.sync.internal.transfer.apply.ApplyPlanner;
import dev.lockstep.sync.internal.transfer.spool.ArrivalTimes;
import dev.lockstep.sync.internal.transfer.target.ExpiryGrace;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;

/**
 * Plans what is sent to the target for each command of an AOF file. Expiry times are replaced by provisional ones far in the future, so
 * that no key expires during the load. Needs no server. Confined to one thread.
 */
public final class FilePlanner {

    private final TargetCapabilities capabilities;
    private final RdbFormat format;
    private final AllowedLosses losses;
    private final KeySelection selection;
    private final LongSupplier wallClockMillis;
    /** Drops the keys that are not selected, adapts a command to the target's version, and groups the result by slot. */
    private final ApplyPlanner planner;

    private final Map<ReplicatedCommand, ApplyPlanner> plannersForRenamed = new EnumMap<>(ReplicatedCommand.class);
    private final ProvisionalTimes keyTimes;
    private final ProvisionalTimes fieldTimes;
    private boolean wroteProvisionalFieldTimes;

    public FilePlanner(
            TargetCapabilities capabilities,
            RdbFormat format,
            AllowedLosses losses,
            KeySelection selection,
            LongSupplier wallClockMillis,
            ProvisionalTimes keyTimes,
            ProvisionalTimes fieldTimes) {
        this.capabilities = capabilities;
        this.format = format;
        this.losses = losses;
        this.selection = selection;
        this.wallClockMillis = wallClockMillis;
        this.keyTimes = keyTimes;
        this.fieldTimes = fieldTimes;
        this.planner = newPlanner(capabilities);
    }

    private ApplyPlanner newPlanner(TargetCapabilities target) {
        return new ApplyPlanner(
                new CommandAdapter(target, format, losses), selection, wallClockMillis, new ArrivalTimes()::partAt);
    }

    /**
     * Whether a command reads one of Lockstep's temporary keys. An AOF has such commands if its server was the target of a copy, which
     * builds values in those keys.
     */
    public static boolean readsCopyTempKey(RespCommand args) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        return command != null
                && (command == ReplicatedCommand.RENAME || command.crossSlotRule() == CrossSlotRule.COMPUTED)
                && Arrays.stream(command.keyPositions().indexesOrEmpty(args))
                        .anyMatch(keyIndex -> Staging.isCopyTempKey(args.bytes(keyIndex)));
    }

    public boolean wroteProvisionalFieldTimes() {
        return wroteProvisionalFieldTimes;
    }

    /** Plans one command of a unit only to throw {@link OperatorNeededException} if the target cannot reproduce it. */
    public void check(ReplicationUnit unit, int index) throws RetryLaterException, InterruptedException {
        for (ApplyPlan.Step step : plan(unit, index, /* isRenamed= */ false).steps()) {
            if (step instanceof ApplyPlan.Step.SlotLocal local) {
                local.bySlot()
                        .values()
                        .forEach(commands -> commands.forEach(planned -> withProvisionalTimes(planned.args())));
            }
        }
    }

    /**
     * Plans one command of a unit, after mapping its database and key names to those of the target.
     *
     * @param isRenamed whether the target knows the command under another name ({@code rename-command})
     */
    ApplyPlan plan(ReplicationUnit unit, int index, boolean isRenamed)
            throws RetryLaterException, InterruptedException {
        ReplicatedCommand renamed = isRenamed ? ReplicatedCommand.of(unit.command(index)) : null;
        ApplyPlanner chosen =
                renamed == null ? planner : plannersForRenamed.computeIfAbsent(renamed, this::plannerSupporting);
        ReplicationUnit mapped = UnitMapping.map(unit.withOnlyCommand(index), selection);
        return chosen.plan(mapped, /* unknownCommands= */ (_, _) -> false);
    }

    /** A planner for a target that has this command, although under another name. */
    private ApplyPlanner plannerSupporting(ReplicatedCommand command) {
        Set<ReplicatedCommand> unsupported = new HashSet<>(capabilities.unsupportedCommands());
        unsupported.remove(command);
        return newPlanner(new TargetCapabilities(capabilities.sharded(), capabilities.databaseCount(), unsupported));
    }

    /**
     * Returns a planned command with provisional expiry times, and notes for {@link #wroteProvisionalFieldTimes} if hash fields got any.
     */
    @SuppressWarnings("ReferenceEquality")
    RespCommand withProvisionalTimes(RespCommand args) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == null) {
            return args;
        }
        boolean setsFieldExpiry = command == ReplicatedCommand.HPEXPIREAT || command == ReplicatedCommand.HSETEX;
        // If the files' server was the target of a copy, its keys may expire late by a grace period, which is removed.
        RespCommand rewritten = CommandExpiry.mapExpiry(
                command,
                args,
                setsFieldExpiry
                        ? fieldTimes::provisionalMillis
                        : millis -> keyTimes.provisionalMillis(ExpiryGrace.withoutUpstreamGrace(millis)));
        wroteProvisionalFieldTimes |= setsFieldExpiry && rewritten != args;
        if (command != ReplicatedCommand.RESTORE) {
            return rewritten;
        }
        // A RESTORE payload (argument 3) may contain expiry times of hash fields. FieldGrace makes them provisional
        // too, and returns the same array if nothing changes.
        byte[] payload = args.bytes(3);
        byte[] rewrittenPayload = FieldGrace.apply(payload, format, fieldTimes);
        wroteProvisionalFieldTimes |= rewrittenPayload != payload;
        return rewrittenPayload == payload ? rewritten : rewritten.withArg(3, rewrittenPayload);
    }
}
