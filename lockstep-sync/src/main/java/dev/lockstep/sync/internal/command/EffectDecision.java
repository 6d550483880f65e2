package dev.lockstep.sync.internal.command;

import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Decides how a command of a replication stream is applied to a target. A pure function. */
public final class EffectDecision {

    private static final int MAX_NAME = 40;

    private EffectDecision() {}

    /**
     * Decides on any command. An unknown one is {@link Effect.Unknown}, a malformed one {@link Effect.Refused}.
     *
     * @param database the selected one
     * @param now when the source executed the command, as well as is known, in milliseconds since 1970; needed for the relative
     *     times of servers before 7.0
     */
    public static Effect of(CommandWords words, int database, TargetShape target, long now) {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command == null) {
            return new Effect.Unknown(
                    words,
                    name(words) + " is not a command that is known to be sent to replicas, so sync cannot tell which"
                            + " keys it changes. If it is a module's, the copy has to do without that module");
        }
        try {
            return of(command, words, database, target, now);
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            return malformed(words, e);
        }
    }

    /** The words of a known command do not fit if the stream is corrupted, or the server is newer than this table. */
    static Effect malformed(CommandWords words, RuntimeException e) {
        return new Effect.Refused(known(words).words() + " with " + words.count() + " words is not as it is known: "
                + (e instanceof NumberFormatException ? "a word is not a number" : e.getMessage())
                + ". Is the source newer than this program?");
    }

    private static Effect of(
            ReplicatedCommand command, CommandWords words, int database, TargetShape target, long now) {
        String instead = command.sentInstead();
        if (instead != null) {
            return new Effect.Refused(command.words() + " was sent as it is, where servers send " + instead
                    + ". What it does elsewhere need not be what it did at the source. A script or a"
                    + " function: set lua-replicate-commands to yes at the source. Then start a new full copy");
        }
        return switch (command) {
            case PING, REPLCONF, OPINFO, SCRIPT_LOAD, SCRIPT_FLUSH, CLUSTER_SETSLOT -> new Effect.Nothing();
            case SELECT, MULTI, EXEC -> new Effect.Framing(words);
            case PUBLISH, SPUBLISH -> new Effect.Nothing();
            case FLUSHALL -> new Effect.Flush(words, true);
            case FLUSHDB -> new Effect.Flush(words, false);
            case SFLUSH -> new Effect.FlushSlots(slotRanges(words));
            case CLUSTER_FLUSHSLOT -> new Effect.FlushSlots(List.of(slots(words.number(2), words.number(2))));
            case TRIMSLOTS, CLUSTER_SYNCSLOTS -> new Effect.SlotEvent(words);
            case SWAPDB -> swap(words, target);
            case FUNCTION_LOAD, FUNCTION_RESTORE, FUNCTION_FLUSH ->
                new Effect.Functions(PlainForm.of(command, words, database, now), false);
            case FUNCTION_DELETE -> new Effect.Functions(words, true);
            default -> onKeys(command, words, target, PlainForm.of(command, words, database, now));
        };
    }

    private static Effect swap(CommandWords words, TargetShape target) {
        int one = Math.toIntExact(words.number(1));
        int other = Math.toIntExact(words.number(2));
        if (target.sharded() || Math.max(one, other) >= target.databases()) {
            return new Effect.Refused("SWAPDB exchanges the databases " + one + " and " + other
                    + ", and the target cannot do that. Start a new full copy to one that has them, or one"
                    + " database only");
        }
        return new Effect.SwapDatabases(words, one, other);
    }

    private static List<SlotRange> slotRanges(CommandWords words) {
        List<SlotRange> ranges = new ArrayList<>();
        for (int i = 1; i < words.count() && !words.is(i, "ASYNC") && !words.is(i, "SYNC"); i += 2) {
            ranges.add(slots(words.number(i), words.number(i + 1)));
        }
        return List.copyOf(ranges);
    }

    private static SlotRange slots(long first, long last) {
        return new SlotRange(Math.toIntExact(first), Math.toIntExact(last));
    }

    private static Effect onKeys(ReplicatedCommand sent, CommandWords words, TargetShape target, CommandWords plain) {
        ReplicatedCommand command = plain == words ? sent : known(plain);
        int[] keys = command.keys().of(plain);
        CommandExpiry.of(command, plain); // a time that is no number is noticed now
        if (!target.knows(command)) {
            return inOlderWords(command, plain, target);
        }
        int slot = target.slot(plain, keys[0]);
        boolean together = true;
        for (int i = 1; i < keys.length; i++) {
            together &= target.slot(plain, keys[i]) == slot;
        }
        if (command == ReplicatedCommand.SORT && target.sharded() && readsUnnamedKeys(plain)) {
            return new Effect.Refused(
                    "SORT with BY or GET reads keys that it does not name, and a sharded target does not"
                            + " do that. Start a new full copy. If the source uses this command again, choose a"
                            + " target that is not sharded");
        }
        if (!together) {
            return acrossSlots(command, plain, keys, target);
        }
        int other = otherDatabase(command, plain);
        if (other >= target.databases()) {
            return new Effect.Refused(command.words() + " to database " + other + ", and the target has "
                    + target.databases() + ". Start a new full copy to a target that has it");
        }
        return new Effect.OneSlot(new SlotCommand(command, plain, slot));
    }

    private static Effect inOlderWords(ReplicatedCommand command, CommandWords plain, TargetShape target) {
        List<SlotCommand> commands = new ArrayList<>();
        for (CommandWords words : OlderCommands.of(command, plain, target)) {
            commands.add(new SlotCommand(known(words), words, target.slot(words, 1)));
        }
        if (!commands.isEmpty()) {
            return new Effect.Split(List.copyOf(commands));
        }
        String reason = "the target does not know " + command.words();
        // Only keys of the selected database are read again at the source.
        return otherDatabase(command, plain) < 0
                ? new Effect.Unknown(plain, reason)
                : new Effect.Refused(reason
                        + " to another database. Delete the target's keys lockstep:ck:*, and use --way key-by-key");
    }

    private static ReplicatedCommand known(CommandWords plain) {
        ReplicatedCommand command = ReplicatedCommand.of(plain);
        if (command == null) {
            throw new IllegalArgumentException("its plain form is not known");
        }
        return command;
    }

    /** The database that a MOVE or COPY names; -1 if there is none. */
    public static int otherDatabase(ReplicatedCommand command, CommandWords plain) {
        return switch (command) {
            case MOVE -> Math.toIntExact(plain.number(2));
            case COPY -> {
                int database = -1;
                for (int i = 3; i + 1 < plain.count(); i++) {
                    database = plain.is(i, "DB") ? Math.toIntExact(plain.number(i + 1)) : database;
                }
                yield database;
            }
            default -> -1;
        };
    }

    /** Whether a SORT reads keys that it does not name. */
    public static boolean readsUnnamedKeys(CommandWords sort) {
        for (int i = 2; i < sort.count(); i++) {
            if (sort.is(i, "LIMIT")) {
                i += 2;
            } else if (sort.is(i, "STORE")) {
                i++;
            } else if (sort.is(i, "GET") && sort.is(i + 1, "#")) {
                i++;
            } else if (sort.is(i, "GET") || (sort.is(i, "BY") && sort.text(++i).indexOf('*') >= 0)) {
                return true;
            }
        }
        return false;
    }

    private static Effect acrossSlots(ReplicatedCommand command, CommandWords plain, int[] keys, TargetShape target) {
        return switch (command.span()) {
            case INDEPENDENT -> split(command, plain, keys, target);
            case RELOCATED -> relocation(plain, keys, target, false);
            case DUPLICATED ->
                otherDatabase(command, plain) < 0
                        ? relocation(plain, keys, target, true)
                        : refusedAcrossSlots(command.words() + " to another database");
            case TRANSFERRED ->
                command.movesSeveral()
                        ? new Effect.Unknown(plain, command.words() + " has keys in several slots of the target")
                        : new Effect.Transfer(plain, target.slot(plain, keys[0]), target.slot(plain, keys[1]));
            case COMPUTED -> computation(command, plain, keys, target);
            case ONE_SLOT -> refusedAcrossSlots(command.words());
        };
    }

    private static Effect refusedAcrossSlots(String what) {
        return new Effect.Refused(
                what + " has keys in several slots of the target. Start a new full copy. If the source uses this"
                        + " command again, choose a target that is not sharded");
    }

    private static Effect relocation(CommandWords plain, int[] keys, TargetShape target, boolean keepsSource) {
        return new Effect.Relocation(
                new Effect.SlotKey(plain, keys[0], target.slot(plain, keys[0])),
                new Effect.SlotKey(plain, keys[1], target.slot(plain, keys[1])),
                keepsSource);
    }

    private static Effect computation(ReplicatedCommand command, CommandWords plain, int[] keys, TargetShape target) {
        int destination = command.keys().destination(keys);
        int slot = target.slot(plain, destination);
        List<Integer> keysInOtherSlots = new ArrayList<>();
        for (int key : keys) {
            if (target.slot(plain, key) != slot) {
                keysInOtherSlots.add(key);
            }
        }
        return new Effect.Computation(plain, slot, destination, List.copyOf(keysInOtherSlots));
    }

    /** The same command once for each slot, with that slot's keys in their order. */
    private static Effect split(ReplicatedCommand command, CommandWords plain, int[] keys, TargetShape target) {
        Map<Integer, List<Integer>> bySlot = new TreeMap<>();
        for (int key : keys) {
            bySlot.computeIfAbsent(target.slot(plain, key), slot -> new ArrayList<>())
                    .add(key);
        }
        List<SlotCommand> commands = new ArrayList<>();
        bySlot.forEach((slot, slotKeys) ->
                commands.add(new SlotCommand(command, CommandPart.of(command, plain, keys, slotKeys), slot)));
        return new Effect.Split(List.copyOf(commands));
    }

    /** The name for a message. A corrupted stream may have any bytes there. */
    private static String name(CommandWords words) {
        String name = words.name();
        return name.length() <= MAX_NAME && name.matches("[\\w.|-]+")
                ? name
                : "A word that cannot be a command's name, of " + words.view(0).remaining() + " bytes,";
    }
}
