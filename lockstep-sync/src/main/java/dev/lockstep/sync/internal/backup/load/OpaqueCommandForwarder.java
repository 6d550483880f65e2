package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.SearchCommands;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.internal.KeySlot;
import dev.lockstep.topology.internal.Plural;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Forwards the AOF commands whose effect Lockstep cannot analyze: module commands, and the scripts that Redis before 7.0 may log verbatim.
 * The target tells a module command's keys, by {@code COMMAND GETKEYS}. An unknown command without keys is never sent, so a file cannot
 * reconfigure or stop a server. Confined to one thread.
 */
final class OpaqueCommandForwarder {
    private static final int NOT_SELECTED = -1;

    private final TargetNodes primaries;
    private final TargetAccess targetAccess;
    private final Consumer<String> warnings;
    private final KeySelection selection;
    private final AofCommandApplier applier;
    private final ScriptCache scripts;
    private final CommandResolver resolver;

    /** @param scripts shared by all files of one server */
    OpaqueCommandForwarder(
            FilePass.Target target, AofCommandApplier applier, CommandResolver resolver, ScriptCache scripts) {
        this.resolver = resolver;
        this.primaries = target.primaries();
        this.targetAccess = target.targetAccess();
        this.warnings = target.warnings();
        this.selection = target.selection();
        this.applier = applier;
        this.scripts = scripts;
    }

    /** The declared keys of {@code EVAL script numkeys key...}. */
    static List<byte[]> keysOfScript(RespCommand args) {
        return IntStream.range(3, 3 + Math.toIntExact(args.number(2)))
                .mapToObj(args::bytes)
                .toList();
    }

    /** Handles one command of a unit. Returns false for an ordinary command, which the caller must apply. */
    boolean tryForward(ReplicationUnit unit, int index) throws RetryLaterException, InterruptedException {
        RespCommand args = unit.command(index);
        // Null for a command that Lockstep does not know, which is treated as a module command.
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == ReplicatedCommand.SCRIPT_LOAD) {
            scripts.add(args.bytes(2));
        } else if (command == ReplicatedCommand.EVAL || command == ReplicatedCommand.EVALSHA) {
            forwardScript(unit, unit.database(index), scripts.toEval(command, args));
        } else if (command != null) {
            return false;
        } else if (selection.hasSourceDatabase(unit.database(index))) {
            forwardModuleCommand(unit, unit.database(index), args);
        }
        return true;
    }

    private void forwardModuleCommand(ReplicationUnit unit, int database, RespCommand args)
            throws RetryLaterException, InterruptedException {
        // Commands of the search module that change no key, such as index definitions, are skipped with a warning.
        String searchCommand = SearchCommands.clientCommandName(args);
        if (searchCommand != null) {
            warnings.accept(SearchCommands.skippedWarning(searchCommand));
            return;
        }
        List<byte[]> keys = requireKeys(args);
        int slot = targetSlot(database, args, keys);
        if (slot != NOT_SELECTED) {
            applier.forward(unit, slot, selection.databaseAtTarget(database), withStagedNames(args, keys));
        }
    }

    /** Returns the command with its keys replaced by their staged (temporary) names. */
    private RespCommand withStagedNames(RespCommand args, List<byte[]> keys) {
        if (areNamesUnchanged(keys)) {
            return args;
        }
        // Find the key arguments by value. If the only key is the first argument, the others are not searched. More
        // matches than keys are ambiguous.
        boolean isFirstArgument = keys.size() == 1 && Arrays.equals(keys.getFirst(), args.bytes(1));
        int[] keyIndexes = IntStream.range(1, isFirstArgument ? 2 : args.argCount())
                .filter(index -> keys.stream().anyMatch(key -> Arrays.equals(key, args.bytes(index))))
                .toArray();
        if (keyIndexes.length != keys.size()) {
            throw stagingUnsupported(args);
        }
        RespCommand renamed = args;
        for (int index : keyIndexes) {
            renamed = renamed.withArg(index, selection.nameAtTarget(args.bytes(index)));
        }
        return renamed;
    }

    private boolean areNamesUnchanged(List<byte[]> keys) {
        return !selection.mapping().staging().stagesAllKeys()
                && keys.stream().allMatch(key -> Arrays.equals(selection.nameAtTarget(key), key));
    }

    private static OperatorNeededException stagingUnsupported(RespCommand args) {
        return new OperatorNeededException(args.name()
                + " needs the real key names, but the load builds keys under temporary names. If no client uses the target, add"
                + " --in-place, which does not work with --existing keep. Otherwise load the files into a spare server that way, and then"
                + " load that server's RDB snapshot into the target");
    }

    private List<byte[]> requireKeys(RespCommand args) throws RetryLaterException, InterruptedException {
        List<byte[]> keys = resolver.keysOf(args);
        if (keys.isEmpty()) {
            throw new OperatorNeededException("the target does not recognize '" + KeyText.excerpt(args.bytes(0))
                    + "' as a command that operates on keys. If it is a renamed command, configure the same"
                    + " rename-command on the target. If it is a module command, load that module on the target");
        }
        return keys;
    }

    /**
     * Returns the target slot for a command with these keys, or {@link #NOT_SELECTED} if the user has selected none of them. Throws if the
     * command would have to be split or rewritten, which is impossible without knowing its effect.
     */
    private int targetSlot(int database, RespCommand args, List<byte[]> keys) {
        long selectedCount = keys.stream()
                .filter(key -> selection.selectsSourceKey(DatabaseKey.of(database, key)))
                .count();
        if (!selection.hasSourceDatabase(database) || (selectedCount == 0 && !keys.isEmpty())) {
            return NOT_SELECTED;
        }
        if (selectedCount < keys.size()
                || targetAccess.selection().mapping().renamesKeys()
                || (keys.isEmpty() && !selection.withStaging(Staging.NONE).isAll())) {
            throw new OperatorNeededException(args.name()
                    + " may write keys that are excluded or renamed. Load only this AOF, unfiltered, into"
                    + " a standalone server, and then sync from that server");
        }
        if (selection.databaseAtTarget(database) >= targetAccess.databaseCount()) {
            throw new OperatorNeededException(args.name() + " writes to database " + database
                    + ", but the target has only " + Plural.of(targetAccess.databaseCount(), "database")
                    + ". Choose another target, or use --map-database");
        }
        Set<Integer> slots = keys.stream().map(KeySlot::of).collect(Collectors.toSet());
        if (primaries.isSharded() && slots.size() != 1) {
            throw new OperatorNeededException("the keys of " + args.name()
                    + " do not hash to a single slot, as a cluster requires. Load this AOF into a"
                    + " standalone server, and then sync from that server");
        }
        return primaries.isSharded() ? slots.iterator().next() : 0;
    }

    private void forwardScript(ReplicationUnit unit, int database, RespCommand args)
            throws RetryLaterException, InterruptedException {
        List<byte[]> keys = keysOfScript(args);
        int slot = targetSlot(database, args, keys);
        if (slot == NOT_SELECTED) {
            return;
        }
        // A script may also write keys that it does not declare.
        if (!areNamesUnchanged(keys) || (keys.isEmpty() && !selection.isAll())) {
            throw stagingUnsupported(args);
        }
        warnings.accept("The files contain scripts, which are run again on the target. TTLs set by these"
                + " scripts count from the time of the load, so keys may expire late");
        applier.forwardScript(unit, slot, selection.databaseAtTarget(database), args);
    }
}
