package dev.lockstep.sync.internal.load;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.SearchCommands;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Asks the target for the true names of the commands that the source of the files had renamed, and for the keys of modules'
 * commands. Confined to one thread.
 */
final class CommandNames {

    /** Servers write these by themselves, always under their true names. So no other name is resolved to them. */
    private static final Set<ReplicatedCommand> FRAME =
            Set.of(ReplicatedCommand.MULTI, ReplicatedCommand.EXEC, ReplicatedCommand.SELECT);

    private final ServerConnection target;
    private final Map<String, String> trueNames = new HashMap<>();

    /** The name and the number of words of commands whose only key is their first argument. */
    private final Set<String> firstArgumentIsKey = new HashSet<>();

    CommandNames(ServerConnection target) {
        this.target = target;
    }

    /** The command under its true name; the same object unless the target has renamed a known command to this name. */
    CommandWords resolved(CommandWords words) throws RetryLaterException, InterruptedException {
        if (ReplicatedCommand.of(words) != null) {
            return words;
        }
        String trueName = trueName(words);
        if (trueName.equalsIgnoreCase(words.name())) {
            return words;
        }
        CommandWords named = words.with(0, ascii(trueName));
        ReplicatedCommand command = ReplicatedCommand.of(named);
        return command == null || FRAME.contains(command) ? words : named;
    }

    /** Those of a source's secret names that the target has too, by the true names of their commands. */
    Map<String, byte[]> shared(Set<String> secretNames) throws RetryLaterException, InterruptedException {
        Map<String, byte[]> shared = new HashMap<>();
        for (String secret : secretNames) {
            CommandWords words = CommandWords.of(secret);
            String trueName = trueName(words);
            if (!trueName.equalsIgnoreCase(secret)) {
                shared.put(trueName.toUpperCase(Locale.ROOT), words.bytes(0));
            }
        }
        return shared;
    }

    /** Empty for a command on a search index, and unless the target knows it as a command on keys. */
    List<byte[]> keysOf(CommandWords words) throws RetryLaterException, InterruptedException {
        if (SearchCommands.called(words) != null) {
            return List.of();
        }
        String form = words.name() + " " + words.count();
        if (firstArgumentIsKey.contains(form)) {
            return List.of(words.bytes(1));
        }
        List<byte[]> keys =
                target.askOrError(words.prefixedWith("COMMAND", "GETKEYS")).bulks();
        if (keys.size() == 1 && Arrays.equals(keys.get(0), words.bytes(1))) {
            firstArgumentIsKey.add(form);
        }
        return keys;
    }

    private String trueName(CommandWords words) throws RetryLaterException, InterruptedException {
        String trueName = trueNames.get(words.name());
        if (trueName == null) {
            Reply info = target.askOrError(CommandWords.of(ascii("COMMAND"), ascii("INFO"), words.bytes(0)));
            trueName = Objects.requireNonNullElse(info.element(0).element(0).string(), words.name());
            trueNames.put(words.name(), trueName);
        }
        return trueName;
    }
}
