package dev.lockstep.format.internal.command;

import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.Plural;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Maps a replicated command to the {@link CommandEffect} that reproduces it at a target. The command is first put into
 * {@link CanonicalForm} (no conditions, absolute expiry times), and then classified by the target slots of its keys. A pure function.
 */
public final class EffectDecision {

    private static final int MAX_NAME_LENGTH = 40;

    private static final String NEW_COPY_OR_UNSHARDED_TARGET =
            "Start a new full copy. If the source uses this command again, choose a target that is not sharded";

    private static final String COPY_KEY_BY_KEY = "To copy without PSYNC, delete sync's progress keys (lockstep:ck:*,"
            + " or lockstep:ck:NAME:* with --copy-name) from the target, and restart with --way key-by-key --existing replace";

    private EffectDecision() {}

    /**
     * Returns {@link CommandEffect.Unknown} for an unknown command, and {@link CommandEffect.Refused} for a malformed one.
     *
     * @param database the selected database
     * @param executedAtMillis the best estimate of the epoch time at which the source ran the command; needed for the relative expiry times
     *     of Redis before 7.0
     */
    public static CommandEffect of(RespCommand args, int database, TargetCapabilities target, long executedAtMillis) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == null) {
            return new CommandEffect.Unknown(
                    args,
                    printableName(args)
                            + " is not a command that Lockstep recognizes, so the keys that it changes are unknown. It may"
                            + " be a module command",
                    COPY_KEY_BY_KEY);
        }
        try {
            return of(command, args, database, target, executedAtMillis);
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            return malformed(args, e);
        }
    }

    /** A known command has unexpected arguments if the stream is corrupt, or the server is newer than this program. */
    static CommandEffect malformed(RespCommand args, RuntimeException e) {
        return new CommandEffect.Refused(
                requireKnown(args).commandName() + " has unexpected arguments (argc=" + args.argCount() + "): "
                        + describeArgumentError(e)
                        + ". The source may be newer than this version of Lockstep supports",
                "Upgrade Lockstep, or start a new full copy");
    }

    private static String describeArgumentError(RuntimeException e) {
        String text = e.getMessage();
        return switch (e) {
            case NumberFormatException _ -> "an argument is not a number";
            case ArithmeticException _ -> "a number is out of range";
            case ArrayIndexOutOfBoundsException _ -> "an argument is missing";
            default ->
                text == null || text.isEmpty()
                        ? "an argument is invalid"
                        : Character.toLowerCase(text.charAt(0)) + text.substring(1);
        };
    }

    private static CommandEffect of(
            ReplicatedCommand command,
            RespCommand args,
            int database,
            TargetCapabilities target,
            long executedAtMillis) {
        // Servers normally replicate some commands only by their outcome, such as SPOP as SREM.
        String replacement = command.replicatedAs();
        if (replacement != null) {
            return new CommandEffect.Refused(
                    command.commandName() + " was replicated verbatim; expected " + replacement
                            + ". Replaying the command on the target could give a different result",
                    "Start a new full copy"
                            + (command == ReplicatedCommand.EVAL || command == ReplicatedCommand.EVALSHA
                                    ? ". Before you start it, set lua-replicate-commands to yes on the source"
                                    : ""));
        }
        return switch (command) {
            case PING, REPLCONF, OPINFO, SCRIPT_LOAD, SCRIPT_FLUSH, CLUSTER_SETSLOT, PUBLISH, SPUBLISH ->
                new CommandEffect.NoOp();
            case SELECT, MULTI, EXEC -> new CommandEffect.Framing(args);
            case FLUSHALL -> new CommandEffect.Flush(args, /* allDatabases= */ true);
            case FLUSHDB -> new CommandEffect.Flush(args, /* allDatabases= */ false);
            case SFLUSH, TRIMSLOTS -> new CommandEffect.FlushSlots(slotRanges(args));
            case CLUSTER_FLUSHSLOT -> new CommandEffect.FlushSlots(List.of(slotRange(args.number(2), args.number(2))));
            case CLUSTER_SYNCSLOTS -> new CommandEffect.SlotEvent(args);
            case SWAPDB -> swapEffect(args, target);
            case FUNCTION_LOAD, FUNCTION_RESTORE, FUNCTION_FLUSH ->
                new CommandEffect.Functions(
                        CanonicalForm.of(command, args, database, executedAtMillis), /* mayFail= */ false);
            case FUNCTION_DELETE -> new CommandEffect.Functions(args, /* mayFail= */ true);
            default ->
                keyCommandEffect(command, args, target, CanonicalForm.of(command, args, database, executedAtMillis));
        };
    }

    private static CommandEffect swapEffect(RespCommand args, TargetCapabilities target) {
        int first = Math.toIntExact(args.number(1));
        int second = Math.toIntExact(args.number(2));
        if (target.sharded() || Math.max(first, second) >= target.databaseCount()) {
            return new CommandEffect.Refused("SWAPDB swaps databases " + first + " and " + second
                    + ", but the target is sharded or lacks one of them. Use a non-sharded target"
                    + " that has both databases, or copy only one database");
        }
        return new CommandEffect.SwapDatabases(args, first, second);
    }

    /** The slots of {@code SFLUSH first last …} or {@code TRIMSLOTS RANGES count first last …}. */
    public static List<SlotRange> slotRanges(RespCommand args) {
        List<SlotRange> ranges = new ArrayList<>();
        int first = args.argEquals(0, "TRIMSLOTS") ? 3 : 1;
        for (int i = first; i < args.argCount() && !args.argEquals(i, "ASYNC") && !args.argEquals(i, "SYNC"); i += 2) {
            ranges.add(slotRange(args.number(i), args.number(i + 1)));
        }
        return List.copyOf(ranges);
    }

    private static SlotRange slotRange(long first, long last) {
        return new SlotRange(Math.toIntExact(first), Math.toIntExact(last));
    }

    private static CommandEffect keyCommandEffect(
            ReplicatedCommand original, RespCommand args, TargetCapabilities target, RespCommand canonical) {
        ReplicatedCommand command = canonical == args ? original : requireKnown(canonical);
        int[] keyIndexes = command.keyPositions().indexesIn(canonical);
        CommandExpiry.expireAtMillis(command, canonical); // fails early if the expiry time is not a number
        if (!target.supports(command)) {
            return downgrade(command, canonical, target);
        }
        int slot = target.slot(canonical, keyIndexes[0]);
        boolean sameSlot = true;
        for (int i = 1; i < keyIndexes.length; i++) {
            sameSlot &= target.slot(canonical, keyIndexes[i]) == slot;
        }
        if (command == ReplicatedCommand.SORT && target.sharded() && readsUnnamedKeys(canonical)) {
            return new CommandEffect.Refused(
                    "the source ran SORT with BY or GET, which a sharded target does not support",
                    NEW_COPY_OR_UNSHARDED_TARGET);
        }
        if (!sameSlot) {
            return crossSlotEffect(command, canonical, keyIndexes, target);
        }
        int destinationDatabase = destinationDatabaseOf(command, canonical);
        if (destinationDatabase >= target.databaseCount()) {
            return new CommandEffect.Refused(command.commandName() + " writes to database " + destinationDatabase
                    + ", but the target has only " + Plural.of(target.databaseCount(), "database")
                    + ". Use a target that has this database");
        }
        return new CommandEffect.SingleSlot(new SlotCommand(command, canonical, slot));
    }

    /**
     * Rewrites a command that the target lacks into equivalent older commands. Without an equivalent, the effect is {@code Unknown}, which
     * makes the caller copy the command's keys again from the source.
     */
    private static CommandEffect downgrade(
            ReplicatedCommand command, RespCommand canonical, TargetCapabilities target) {
        List<SlotCommand> commands = new ArrayList<>();
        for (RespCommand args : CommandDowngrade.rewrite(command, canonical, target)) {
            commands.add(new SlotCommand(requireKnown(args), args, target.slot(args, 1)));
        }
        if (!commands.isEmpty()) {
            return new CommandEffect.Split(List.copyOf(commands));
        }
        String reason = "the target does not support " + command.commandName();
        // Keys are copied again only in the selected database, which misses a write to another one.
        return destinationDatabaseOf(command, canonical) < 0
                ? new CommandEffect.Unknown(canonical, reason)
                : new CommandEffect.Refused(reason + " to another database", COPY_KEY_BY_KEY);
    }

    private static ReplicatedCommand requireKnown(RespCommand canonical) {
        ReplicatedCommand command = ReplicatedCommand.of(canonical);
        if (command == null) {
            throw new IllegalArgumentException("the arguments cannot be converted to a supported command");
        }
        return command;
    }

    /** The database that a command writes to: the one that a MOVE or COPY names, or else the selected one. */
    public static int writtenDatabaseOf(ReplicatedCommand command, RespCommand canonical, int selected) {
        int destination = destinationDatabaseOf(command, canonical);
        return destination < 0 ? selected : destination;
    }

    /** The database that a MOVE or COPY names; -1 if there is none. */
    public static int destinationDatabaseOf(ReplicatedCommand command, RespCommand canonical) {
        return switch (command) {
            case MOVE -> Math.toIntExact(canonical.number(2));
            case COPY -> {
                int database = -1;
                for (int i = 3; i + 1 < canonical.argCount(); i++) {
                    if (canonical.argEquals(i, "DB")) {
                        database = Math.toIntExact(canonical.number(i + 1));
                    }
                }
                yield database;
            }
            default -> -1;
        };
    }

    /** Whether a SORT reads keys that it does not name: by a {@code GET} other than {@code GET #}, or a {@code BY} with a star. */
    public static boolean readsUnnamedKeys(RespCommand sort) {
        for (int i = 2; i < sort.argCount(); i++) {
            if (sort.argEquals(i, "LIMIT")) {
                i += 2;
            } else if (sort.argEquals(i, "STORE") || (sort.argEquals(i, "GET") && sort.argEquals(i + 1, "#"))) {
                i++;
            } else if (sort.argEquals(i, "GET")
                    || (sort.argEquals(i, "BY") && sort.text(++i).indexOf('*') >= 0)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Handles a command whose keys are in several target slots, according to how the keys relate: INDEPENDENT as in MSET, RELOCATED as in
     * RENAME, DUPLICATED as in COPY, TRANSFERRED as in LMOVE, and COMPUTED as in ZUNIONSTORE.
     */
    private static CommandEffect crossSlotEffect(
            ReplicatedCommand command, RespCommand canonical, int[] keyIndexes, TargetCapabilities target) {
        return switch (command.crossSlotRule()) {
            case INDEPENDENT -> split(command, canonical, keyIndexes, target);
            case RELOCATED -> relocation(canonical, keyIndexes, target, /* keepsSource= */ false);
            case DUPLICATED ->
                destinationDatabaseOf(command, canonical) < target.databaseCount()
                        ? relocation(canonical, keyIndexes, target, /* keepsSource= */ true)
                        : refusedAcrossSlots(command.commandName() + " to another database");
            // Only a server with both keys knows which elements move, if there are several. Unknown copies the keys.
            case TRANSFERRED ->
                command.movesSeveralElements()
                        ? new CommandEffect.Unknown(
                                canonical,
                                command.commandName() + " uses keys that hash to different slots on the target. Use a"
                                        + " target that is not sharded")
                        : new CommandEffect.Transfer(
                                canonical,
                                target.slot(canonical, keyIndexes[0]),
                                target.slot(canonical, keyIndexes[1]));
            case COMPUTED -> computation(command, canonical, keyIndexes, target);
            case ONE_SLOT -> refusedAcrossSlots(command.commandName());
        };
    }

    private static CommandEffect refusedAcrossSlots(String commandName) {
        return new CommandEffect.Refused(
                commandName + " uses keys that hash to different slots on the target", NEW_COPY_OR_UNSHARDED_TARGET);
    }

    private static CommandEffect relocation(
            RespCommand canonical, int[] keyIndexes, TargetCapabilities target, boolean keepsSource) {
        return new CommandEffect.Relocation(
                new CommandEffect.SlotKey(canonical, keyIndexes[0], target.slot(canonical, keyIndexes[0])),
                new CommandEffect.SlotKey(canonical, keyIndexes[1], target.slot(canonical, keyIndexes[1])),
                keepsSource);
    }

    private static CommandEffect computation(
            ReplicatedCommand command, RespCommand canonical, int[] keyIndexes, TargetCapabilities target) {
        int destination = command.keyPositions().destinationIndex(keyIndexes);
        int slot = target.slot(canonical, destination);
        List<Integer> keysInOtherSlots = new ArrayList<>();
        for (int keyIndex : keyIndexes) {
            if (target.slot(canonical, keyIndex) != slot) {
                keysInOtherSlots.add(keyIndex);
            }
        }
        return new CommandEffect.Computation(canonical, slot, destination, List.copyOf(keysInOtherSlots));
    }

    /** The same command once for each slot, with that slot's keys in their order. */
    private static CommandEffect split(
            ReplicatedCommand command, RespCommand canonical, int[] keyIndexes, TargetCapabilities target) {
        Map<Integer, List<Integer>> bySlot = new TreeMap<>();
        for (int keyIndex : keyIndexes) {
            bySlot.computeIfAbsent(target.slot(canonical, keyIndex), slot -> new ArrayList<>())
                    .add(keyIndex);
        }
        List<SlotCommand> commands = new ArrayList<>();
        bySlot.forEach((slot, slotKeys) -> commands.add(
                new SlotCommand(command, MultiKeySubset.of(command, canonical, keyIndexes, slotKeys), slot)));
        return new CommandEffect.Split(List.copyOf(commands));
    }

    /** The name for a message. A corrupted stream may have any bytes there. */
    private static String printableName(RespCommand args) {
        String name = args.name();
        return name.length() <= MAX_NAME_LENGTH && name.matches("[\\w.|-]+")
                ? name
                : "<invalid name, " + Plural.of(args.view(0).remaining(), "byte") + ">";
    }
}
