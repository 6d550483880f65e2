package dev.lockstep.sync.internal.load;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.SearchCommands;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyText;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Passes on the commands of a file whose effect Lockstep does not know: those of modules, and the scripts that servers before 7.0
 * may write as they were called. Confined to one thread.
 */
final class ForeignWrites {
    /* The target names a command's keys. A command without keys is never sent, so a file cannot configure or stop a server. */

    private final TargetNodes primaries;
    private final CopyContext context;
    private final Selection selection;
    private final FileCommands commands;
    private final Map<String, byte[]> scripts;
    private final CommandNames names;

    /** @param scripts by their SHA-1; the files of one server share them */
    ForeignWrites(FilePass.Target target, FileCommands commands, CommandNames names, Map<String, byte[]> scripts) {
        this.names = names;
        this.primaries = target.primaries();
        this.context = target.context();
        this.selection = target.selection();
        this.commands = commands;
        this.scripts = scripts;
    }

    /** The keys that a script declares. */
    static List<byte[]> keysOfScript(CommandWords words) {
        return IntStream.range(3, 3 + Math.toIntExact(words.number(2)))
                .mapToObj(words::bytes)
                .toList();
    }

    /** Handles one command of a unit; false if it is not foreign. */
    boolean take(Unit unit, int index) throws RetryLaterException, InterruptedException {
        CommandWords words = unit.command(index);
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command == ReplicatedCommand.SCRIPT_LOAD) {
            storeScript(scripts, words.bytes(2));
        } else if (command == ReplicatedCommand.EVAL || command == ReplicatedCommand.EVALSHA) {
            script(unit, unit.database(index), command == ReplicatedCommand.EVAL ? words : withBody(scripts, words));
        } else if (command != null) {
            return false;
        } else if (selection.hasSourceDatabase(unit.database(index))) {
            forwardOfModule(unit, unit.database(index), words);
        }
        return true;
    }

    private void forwardOfModule(Unit unit, int database, CommandWords words)
            throws RetryLaterException, InterruptedException {
        String search = SearchCommands.called(words);
        if (search != null) {
            context.leftOut().accept(SearchCommands.leftOut(search));
            return;
        }
        List<byte[]> keys = keys(words);
        int slot = slot(database, words, keys);
        if (slot >= 0) {
            commands.forward(unit, slot, selection.databaseAtTarget(database), staged(words, keys));
        }
    }

    /** The same command with the private names of its keys, if they have any. */
    private CommandWords staged(CommandWords words, List<byte[]> keys) {
        if (keepNames(keys)) {
            return words;
        }
        int[] places = IntStream.range(
                        1, keys.size() == 1 && Arrays.equals(keys.get(0), words.bytes(1)) ? 2 : words.count())
                .filter(place -> keys.stream().anyMatch(key -> Arrays.equals(key, words.bytes(place))))
                .toArray();
        if (places.length != keys.size()) {
            throw needsRealNames(words);
        }
        CommandWords renamed = words;
        for (int place : places) {
            renamed = renamed.with(place, selection.nameAtTarget(words.bytes(place)));
        }
        return renamed;
    }

    private boolean keepNames(List<byte[]> keys) {
        return !selection.map().staging().all()
                && keys.stream().allMatch(key -> Arrays.equals(selection.nameAtTarget(key), key));
    }

    private static OperatorNeededException needsRealNames(CommandWords words) {
        return new OperatorNeededException(words.name() + " cannot run on the private names that this load needs."
                + " Load the files into a spare server, and use its snapshot");
    }

    private List<byte[]> keys(CommandWords words) throws RetryLaterException, InterruptedException {
        List<byte[]> keys = names.keysOf(words);
        if (keys.isEmpty()) {
            byte[] name = words.bytes(0);
            throw new OperatorNeededException("the target does not know '" + KeyText.brief(name)
                    + "' as a command on keys. If the source has renamed a command to this, give the target the same"
                    + " rename-command. If it is a module's, load that module at the target");
        }

        return keys;
    }

    /** The slot of the target for a command with these keys; -1 if none of them is loaded. */
    private int slot(int database, CommandWords words, List<byte[]> keys) {
        List<DatabaseKey> named =
                keys.stream().map(key -> DatabaseKey.of(database, key)).toList();
        long taken = named.stream().filter(selection::takesAtSource).count();
        if (!selection.hasSourceDatabase(database) || (taken == 0 && !keys.isEmpty())) {
            return -1;
        }
        if (taken < keys.size() || context.selection().map().renames() || (keys.isEmpty() && !selection.isAll())) {
            throw new OperatorNeededException(words.name() + " may write keys that are left out or renamed."
                    + " Load this file alone and whole into a single server, and copy from there");
        }
        if (selection.databaseAtTarget(database) >= context.databases()) {
            throw new OperatorNeededException(words.name() + " writes to database " + database + ", and the target has "
                    + context.databases() + ". Choose another target, or use --map-database");
        }
        Set<Integer> slots = keys.stream().map(KeySlot::of).collect(Collectors.toSet());
        if (primaries.isSharded() && slots.size() != 1) {
            throw new OperatorNeededException(words.name() + " does not name keys of one slot, as a cluster requires."
                    + " Load this file into a single server, and copy from there");
        }
        return primaries.isSharded() ? slots.iterator().next() : 0;
    }

    private void script(Unit unit, int database, CommandWords words) throws RetryLaterException, InterruptedException {
        storeScript(scripts, words.bytes(1));
        int slot = slot(database, words, keysOfScript(words));
        if (slot < 0) {
            return;
        }
        if (!keepNames(keysOfScript(words))) {
            throw needsRealNames(words);
        }
        context.leftOut()
                .accept(
                        "The files have scripts, which run again at the target. Expiry times that they set count from now");
        commands.script(unit, slot, selection.databaseAtTarget(database), words);
    }

    /** Turns EVALSHA into EVAL, since the script's body may have gone to another node of the target. */
    static CommandWords withBody(Map<String, byte[]> scripts, CommandWords evalsha) {
        byte[] body = scripts.get(evalsha.text(1).toLowerCase(Locale.ROOT));
        if (body == null) {
            throw new OperatorNeededException("EVALSHA calls a script that no earlier command has. Have a server load"
                    + " the file, and use its snapshot");
        }
        return evalsha.with(0, ascii("EVAL")).with(1, body);
    }

    static void storeScript(Map<String, byte[]> scripts, byte[] script) {
        try {
            scripts.put(
                    HexFormat.of().formatHex(MessageDigest.getInstance("SHA-1").digest(script)), script);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("Every JVM has SHA-1", e);
        }
    }
}
