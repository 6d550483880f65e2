package dev.lockstep.sync.internal.transfer.apply;

import dev.lockstep.format.internal.command.CommandAdapter;
import dev.lockstep.format.internal.command.CommandEffect;
import dev.lockstep.format.internal.command.CommandFilter;
import dev.lockstep.format.internal.command.CrossSlotRule;
import dev.lockstep.format.internal.command.ExpectedReply;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.SlotCommand;
import dev.lockstep.format.internal.command.TargetCapabilities;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.format.internal.failure.StreamStopsException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.sync.internal.transfer.spool.ArrivalTimes;
import dev.lockstep.sync.internal.transfer.target.ExpiryGrace;
import dev.lockstep.topology.Message;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Turns each unit (one command or one transaction) of a replication stream into an {@code ApplyPlan}: the steps that reproduce it at a
 * target, which may differ from the source in version and sharding. The planner drops the keys that the user has not selected, adapts
 * commands to the target's version, and groups them by slot. For a cluster, {@code MSET a 1 b 2} thus becomes one MSET per slot. Each
 * planned command has an expected reply; any other reply shows that the target's data differs. Confined to one thread.
 *
 * <p>If the source is itself the target of another (<em>upstream</em>) copy, the stream has that copy's metadata keys, which are dropped.
 * The upstream copy also builds large values and the inputs of cross-slot commands under metadata keys. A command that turns those into a
 * user's key therefore cannot be replayed, and that key is read from the source again instead.
 */
public final class ApplyPlanner {

    /** {@link #delayExpiry} does not apply to the times of hash fields, neither in these commands nor in a RESTORE payload. */
    private static final Set<ReplicatedCommand> FIELD_EXPIRY_COMMANDS =
            Set.of(ReplicatedCommand.HPEXPIREAT, ReplicatedCommand.HSETEX);

    /** What an upstream copy may run on a temporary key in the transaction that renames it. */
    private static final Set<String> FINISHING_COMMANDS = Set.of("PEXPIREAT", "HDEL", "SREM");

    private static final byte[] METADATA_PREFIX = MetadataKeys.prefixBytes();
    private static final int XCLAIM_FIRST_ID_INDEX = 5;
    private static final int RESTORE_PAYLOAD_INDEX = 3;
    private static final String NO_ADVICE = "";

    /**
     * Which side is older than Redis 7.0, whose XCLAIM keeps a deleted entry pending while later versions drop it. The two sides may thus
     * diverge, so the reply to XCLAIM is checked.
     */
    public enum LegacyXclaim {
        NEITHER,
        /** An empty reply of the target reveals that it has dropped an entry that the source kept. */
        SOURCE,
        /** The target's reply reveals a deleted entry only without JUSTID. */
        TARGET_ONLY
    }

    private final TargetCapabilities target;
    private final CommandAdapter adapter;
    private final KeySelection selection;
    private final LongSupplier wallClockMillis;
    private final LongFunction<ArrivalTimes.Part> arrivals;
    /** The part of the stream that contained the previous unit. Cached, since consecutive units usually arrive together. */
    private ArrivalTimes.Part lastArrival = new ArrivalTimes.Part(0, OptionalLong.empty());

    private boolean delaysExpiry;
    private LegacyXclaim legacyXclaim = LegacyXclaim.NEITHER;
    private Supplier<List<String>> extraMetadataKeys = List::of;

    /** @param arrivals gives the part of the stream at an offset, with its time */
    public ApplyPlanner(
            CommandAdapter adapter,
            KeySelection selection,
            LongSupplier wallClockMillis,
            LongFunction<ArrivalTimes.Part> arrivals) {
        this.arrivals = arrivals;
        this.target = adapter.capabilities();
        this.adapter = adapter;
        this.selection = selection;
        this.wallClockMillis = wallClockMillis;
    }

    /** Sets whether {@link ExpiryGrace#GRACE_MILLIS} is added to expiry times, so that keys do not expire while the target lags. */
    public void delayExpiry(boolean enabled) {
        delaysExpiry = enabled;
    }

    /** The copy's metadata keys must stay in database 0, so they are moved back after a SWAPDB. This adds more such keys. */
    public void keepInDatabaseZero(Supplier<List<String>> keys) {
        extraMetadataKeys = keys;
    }

    public void setLegacyXclaim(LegacyXclaim side) {
        legacyXclaim = side;
    }

    public boolean delaysExpiry() {
        return delaysExpiry;
    }

    /** Handles a command that cannot be replayed, by copying its keys again from the source. */
    @FunctionalInterface
    public interface UnknownCommandHandler {
        /** Returns whether it has handled the command, which is then skipped. */
        boolean tryHandle(int database, RespCommand command) throws RetryLaterException, InterruptedException;
    }

    /** @throws OperatorNeededException if the unit has a command that cannot be applied */
    public ApplyPlan plan(ReplicationUnit unit, UnknownCommandHandler unknownCommands)
            throws RetryLaterException, InterruptedException {
        if (unit.endOffset() > lastArrival.endOffset()) {
            lastArrival = arrivals.apply(unit.endOffset());
        }
        // Relative expiry times are made absolute from when the source ran the unit, which is about when it arrived.
        long sentAtMillis = lastArrival.arrivalMillis().orElseGet(wallClockMillis);
        return new PlanBuilder(unit, unknownCommands).build(sentAtMillis);
    }

    /** Whether the last planned unit has no arrival time that approximates when the source ran it. */
    public boolean isSendTimeUnknown() {
        return lastArrival.arrivalMillis().isEmpty();
    }

    /**
     * Builds the plan of one unit. Each command is filtered, and classified as a {@link CommandEffect}. Consecutive single-slot
     * commands form one step, and each cross-slot command forms its own.
     */
    private final class PlanBuilder {

        private final ReplicationUnit unit;
        private final UnknownCommandHandler unknownCommands;
        private final List<ApplyPlan.Step> steps = new ArrayList<>(1);

        /** The commands of the current step. Most units have one command, so this is a small immutable map until a second is added. */
        private Map<Integer, List<TargetCommand>> commandsBySlot = Map.of();

        private boolean isMapMutable;

        /** The database of the command being planned. */
        private int database;

        PlanBuilder(ReplicationUnit unit, UnknownCommandHandler unknownCommands) {
            this.unit = unit;
            this.unknownCommands = unknownCommands;
        }

        ApplyPlan build(long sentAtMillis) throws RetryLaterException, InterruptedException {
            for (int i = 0; i < unit.commandCount(); i++) {
                database = unit.database(i);
                if (!unlinksForUpstreamValue(i)) {
                    addCommand(unit.command(i), sentAtMillis);
                }
            }
            endSlotLocalStep();
            return new ApplyPlan(steps.size() == 1 ? List.of(steps.getFirst()) : steps);
        }

        private void addCommand(RespCommand command, long sentAtMillis)
                throws RetryLaterException, InterruptedException {
            if (renamesFromMetadataKey(command) || computesFromMetadataKeys(command)) {
                String reason = command.name() + " reads from one of Lockstep's metadata keys, which are not copied";
                recopyKeysOrStop(command, reason, NO_ADVICE);
                return;
            }
            switch (CommandFilter.filter(command, database, selection)) {
                case CommandFilter.Send send ->
                    addEffect(adapter.effectOf(send.args(), database, sentAtMillis), send.mayExistAlready());
                case CommandFilter.Recopy recopy -> {
                    String reason = command.name() + " uses both a copied and an excluded key. Change the key and"
                            + " database filters so that both keys are copied, or both are excluded";
                    recopyKeysOrStop(recopy.args(), reason, NO_ADVICE);
                }
                case CommandFilter.Refused refused -> throw streamStopped(refused.reason(), NO_ADVICE);
                case CommandFilter.Dropped _ -> {}
            }
        }

        /**
         * Whether this is the first command of an upstream copy's {@code UNLINK key, ..., RENAME temporaryKey key}. That UNLINK is skipped,
         * so that the old value stays until the key has been read again.
         */
        private boolean unlinksForUpstreamValue(int index) {
            RespCommand unlink = unit.command(index);
            if (unlink.argCount() != 2 || !unlink.argEquals(0, "UNLINK")) {
                return false;
            }
            for (int i = index + 1; i < unit.commandCount() && unit.database(i) == database; i++) {
                RespCommand next = unit.command(i);
                if (!FINISHING_COMMANDS.contains(next.name()) || !next.argStartsWith(1, METADATA_PREFIX)) {
                    return renamesFromMetadataKey(next) && next.view(2).equals(unlink.view(1));
                }
            }
            return false;
        }

        /** Whether an upstream copy renames a large value from its temporary metadata key to a selected key. */
        private boolean renamesFromMetadataKey(RespCommand args) {
            return args.argCount() == 3
                    && args.argStartsWith(1, METADATA_PREFIX)
                    && args.argEquals(0, "RENAME")
                    && !selection.selectsUserKey(new DatabaseKey(database, args.view(1)))
                    && selection.selectsUserKey(new DatabaseKey(database, args.view(2)));
        }

        /** Whether an upstream copy runs a command such as ZUNIONSTORE on temporary copies of its inputs, which are metadata keys. */
        private boolean computesFromMetadataKeys(RespCommand args) {
            // A key mapping gives excluded keys the metadata prefix, so the prefix then proves nothing.
            boolean prefixIsAmbiguous = !selection.mapping().isIdentity();
            if (database != 0 || !unit.isTransaction() || prefixIsAmbiguous) {
                return false;
            }
            ReplicatedCommand command = ReplicatedCommand.of(args);
            return command != null
                    && command.crossSlotRule() == CrossSlotRule.COMPUTED
                    && Arrays.stream(command.keyPositions().indexesOrEmpty(args))
                            .anyMatch(keyIndex -> args.argStartsWith(keyIndex, METADATA_PREFIX));
        }

        /** @param mayExistAlready whether the filter has reduced an SMOVE to an SADD, which may correctly reply that it added nothing */
        private void addEffect(CommandEffect effect, boolean mayExistAlready)
                throws RetryLaterException, InterruptedException {
            switch (effect) {
                case CommandEffect.SingleSlot(SlotCommand command) -> addSingle(command, mayExistAlready);
                case CommandEffect.Split(List<SlotCommand> commands) ->
                    commands.forEach(command -> add(command, command.expectedReply()));
                case CommandEffect.SwapDatabases swap -> addSwap(swap);
                case CommandEffect.Functions functions -> addCrossSlot(withConvertedPayload(functions));
                case CommandEffect.CrossSlot crossSlot -> addCrossSlot(crossSlot);
                case CommandEffect.NoOp _ -> {}
                case CommandEffect.Unknown(RespCommand args, String reason, String advice) ->
                    recopyKeysOrStop(args, reason, advice);
                case CommandEffect.Refused(String reason, String advice) -> throw streamStopped(reason, advice);
                case CommandEffect.SlotEvent _ ->
                    throw new SlotsMovedException(Message.of("sync.slots.atomic-migration", unit.endOffset()));
                case CommandEffect.Framing framing ->
                    throw new IllegalStateException(
                            "Internal error: unexpected SELECT, MULTI or EXEC in a parsed transaction: " + framing);
            }
        }

        private void addSingle(SlotCommand command, boolean mayExistAlready) {
            if (legacyXclaim != LegacyXclaim.NEITHER && command.type() == ReplicatedCommand.XCLAIM) {
                SlotCommand claim = legacyXclaim == LegacyXclaim.TARGET_ONLY ? withoutJustId(command) : command;
                add(claim, ExpectedReply.NON_EMPTY);
            } else {
                add(command, mayExistAlready ? ExpectedReply.ANY : command.expectedReply());
            }
        }

        /** Removes JUSTID from an XCLAIM. The delivery count is unaffected, since a primary replicates XCLAIM with RETRYCOUNT. */
        private static SlotCommand withoutJustId(SlotCommand claim) {
            RespCommand args = claim.args();
            byte[][] kept = IntStream.range(0, args.argCount())
                    .filter(index -> index < XCLAIM_FIRST_ID_INDEX || !args.argEquals(index, "JUSTID"))
                    .mapToObj(args::bytes)
                    .toArray(byte[][]::new);
            return new SlotCommand(claim.type(), RespCommand.of(kept), claim.slot());
        }

        /** Swaps the databases, and moves this copy's metadata keys back to database 0. */
        private void addSwap(CommandEffect.SwapDatabases swap) {
            // A named copy shares the target with other copies, whose keys a SWAPDB would move too. The exception leads
            // to a new full copy.
            if (selection.metadataKeys().isNamed() && swap.first() != swap.second()) {
                throw new DivergenceException(
                        "the source ran SWAPDB, which cannot be replayed because other syncs share the target");
            }
            // SWAPDB exists only outside a cluster, where everything counts as slot 0.
            List<TargetCommand> commands = mutableCommandsOf(0);
            commands.add(TargetCommand.withAnyReply(/* database= */ 0, swap.args()));
            if (swap.first() != swap.second() && (swap.first() == 0 || swap.second() == 0)) {
                int otherDatabase = Math.max(swap.first(), swap.second());
                List<String> keys = new ArrayList<>(selection.metadataKeys().persistentUnshardedKeys());
                keys.addAll(extraMetadataKeys.get());
                for (String key : keys) {
                    commands.add(TargetCommand.withAnyReply(otherDatabase, RespCommand.of("MOVE", key, "0")));
                }
            }
        }

        private void addCrossSlot(CommandEffect.CrossSlot effect) {
            endSlotLocalStep();
            steps.add(new ApplyPlan.Step.CrossSlot(effect, database));
        }

        /** For a command that cannot be replayed: has its keys read from the source again, or stops the copy if that is not possible. */
        private void recopyKeysOrStop(RespCommand command, String reason, String syncAdvice)
                throws RetryLaterException, InterruptedException {
            if (!unknownCommands.tryHandle(database, command)) {
                throw streamStopped(reason, syncAdvice);
            }
        }

        private void endSlotLocalStep() {
            if (!commandsBySlot.isEmpty()) {
                steps.add(new ApplyPlan.Step.SlotLocal(commandsBySlot));
                commandsBySlot = Map.of();
                isMapMutable = false;
            }
        }

        private List<TargetCommand> mutableCommandsOf(int slot) {
            if (!isMapMutable) {
                commandsBySlot = new LinkedHashMap<>(commandsBySlot);
                commandsBySlot.replaceAll((_, commands) -> new ArrayList<>(commands));
                isMapMutable = true;
            }
            return commandsBySlot.computeIfAbsent(slot, _ -> new ArrayList<>());
        }

        private OperatorNeededException streamStopped(String reason, String syncAdvice) {
            return new StreamStopsException(
                    "Sync stopped before offset " + unit.endOffset() + " of the source's replication stream. " + reason
                            + (syncAdvice.isEmpty() ? "" : ". " + syncAdvice),
                    unit.endOffset(),
                    reason);
        }

        /** Adds a command to the current step, with its payload converted and its expiry time delayed as needed. */
        private void add(SlotCommand command, ExpectedReply expected) {
            if (database >= target.databaseCount()) {
                throw new OperatorNeededException("Cannot apply a write to database " + database + ": "
                        + TargetCapabilities.missingDatabaseText(target.sharded(), target.databaseCount()));
            }
            // An upstream copy's bookkeeping is dropped.
            if (database == 0 && writesMetadataKey(command)) {
                return;
            }
            SlotCommand written = command.type() == ReplicatedCommand.RESTORE ? withConvertedPayload(command) : command;
            if (delaysExpiry && !FIELD_EXPIRY_COMMANDS.contains(command.type())) {
                written = written.mapExpiry(
                        millis -> ExpiryGrace.needsGrace(millis) ? millis + ExpiryGrace.GRACE_MILLIS : millis);
            }
            TargetCommand planned = new TargetCommand(database, written.args(), expected);
            if (commandsBySlot.isEmpty()) {
                commandsBySlot = Collections.singletonMap(command.slot(), List.of(planned));
            } else {
                mutableCommandsOf(command.slot()).add(planned);
            }
        }
    }

    /** The same RESTORE with a payload that the target accepts. */
    @SuppressWarnings("ReferenceEquality")
    private SlotCommand withConvertedPayload(SlotCommand command) {
        byte[] payload = command.args().bytes(RESTORE_PAYLOAD_INDEX);
        byte[] key = command.args().bytes(1);
        byte[] converted = convertPayload(payload, "the key '" + KeyText.abbreviate(Staging.finalNameOf(key)) + "'");
        return converted == payload
                ? command
                : new SlotCommand(
                        command.type(), command.args().withArg(RESTORE_PAYLOAD_INDEX, converted), command.slot());
    }

    private CommandEffect.Functions withConvertedPayload(CommandEffect.Functions functions) {
        RespCommand args = functions.args();
        if (!args.argEquals(1, "RESTORE")) {
            return functions;
        }
        byte[] converted = convertPayload(args.bytes(2), "the function libraries");
        return new CommandEffect.Functions(args.withArg(2, converted), functions.mayFail());
    }

    private byte[] convertPayload(byte[] payload, String description) {
        try {
            return adapter.convertPayload(payload);
        } catch (OperatorNeededException e) {
            throw new OperatorNeededException(
                    "The source's RESTORE of " + description + " cannot be replayed: " + e.getMessage(), e);
        }
    }

    private static boolean writesMetadataKey(SlotCommand command) {
        for (int keyIndex : command.type().keyPositions().indexesIn(command.args())) {
            if (command.args().argStartsWith(keyIndex, METADATA_PREFIX)) {
                return true;
            }
        }
        return false;
    }
}
