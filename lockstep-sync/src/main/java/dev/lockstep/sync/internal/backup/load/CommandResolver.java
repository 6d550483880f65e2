package dev.lockstep.sync.internal.backup.load;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.SearchCommands;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Resolves unknown commands in AOF files with the target's help: {@code COMMAND INFO} gives the standard name of a command renamed by
 * {@code rename-command}, and {@code COMMAND GETKEYS} the keys of a module command. Confined to one thread.
 */
final class CommandResolver {

    /** Servers generate these themselves, always under their standard names. So no other name is resolved to them. */
    private static final Set<ReplicatedCommand> FRAMING_COMMANDS =
            Set.of(ReplicatedCommand.MULTI, ReplicatedCommand.EXEC, ReplicatedCommand.SELECT);

    private final ServerConnection target;
    private final Map<String, String> standardNames = new HashMap<>();

    /** Caches the name and argument count of commands whose only key is their first argument. */
    private final Set<String> firstArgumentIsKey = new HashSet<>();

    CommandResolver(ServerConnection target) {
        this.target = target;
    }

    /** Returns the command under its standard name; the same object unless the target has renamed a known command to this name. */
    RespCommand resolve(RespCommand args) throws RetryLaterException, InterruptedException {
        if (ReplicatedCommand.of(args) != null) {
            return args;
        }
        String standardName = standardName(args);
        if (standardName.equalsIgnoreCase(args.name())) {
            return args;
        }
        RespCommand renamed = args.withArg(0, ascii(standardName));
        ReplicatedCommand command = ReplicatedCommand.of(renamed);
        return command == null || FRAMING_COMMANDS.contains(command) ? args : renamed;
    }

    /**
     * Finds the commands that source and target have renamed alike.
     *
     * @param secretNames the names that the source has assigned with {@code rename-command}
     * @return the names that the target also knows, keyed by the command's standard name
     */
    Map<String, byte[]> findSharedRenames(Set<String> secretNames) throws RetryLaterException, InterruptedException {
        Map<String, byte[]> secretByStandardName = new HashMap<>();
        for (String secret : secretNames) {
            RespCommand args = RespCommand.of(secret);
            String standardName = standardName(args);
            if (!standardName.equalsIgnoreCase(secret)) {
                secretByStandardName.put(standardName.toUpperCase(Locale.ROOT), args.bytes(0));
            }
        }
        return secretByStandardName;
    }

    /**
     * Returns the command's keys according to the target. The list is empty for a search index command, and for a command that the target
     * does not know or that has no keys.
     */
    List<byte[]> keysOf(RespCommand args) throws RetryLaterException, InterruptedException {
        if (SearchCommands.clientCommandName(args) != null) {
            return List.of();
        }
        String signature = args.name() + " " + args.argCount();
        if (firstArgumentIsKey.contains(signature)) {
            return List.of(args.bytes(1));
        }
        List<byte[]> keys =
                target.callOrError(args.prefixedWith("COMMAND", "GETKEYS")).bulks();
        if (keys.size() == 1 && Arrays.equals(keys.getFirst(), args.bytes(1))) {
            firstArgumentIsKey.add(signature);
        }
        return keys;
    }

    private String standardName(RespCommand args) throws RetryLaterException, InterruptedException {
        String standardName = standardNames.get(args.name());
        if (standardName == null) {
            Reply info = target.callOrError(RespCommand.of(ascii("COMMAND"), ascii("INFO"), args.bytes(0)));
            standardName = Objects.requireNonNullElse(info.element(0).element(0).string(), args.name());
            standardNames.put(args.name(), standardName);
        }
        return standardName;
    }
}
