package dev.lockstep.sync.internal.copy.psync;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.SearchCommands;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Asks the source about replicated commands that Lockstep's table, {@code ReplicatedCommand}, lacks. Confined to one thread.
 *
 * <p>Such a command may be a known command under another name ({@code rename-command}); this class then finds its default name. Or it
 * belongs to a module or a later release; this class then finds its keys.
 */
final class UnknownCommandResolver {
    /* If the positions of a command's keys are fixed, the source is queried once per name, otherwise once per command. No server reports
     * what the command does to its keys, so they are copied again one by one. */

    /** The reply to COMMAND INFO. A server reports the default name even for a renamed command. */
    private record CommandInfo(String defaultName, KeyRange keyRange) {}

    /**
     * A command's key positions as in COMMAND INFO: the first argument is 1, a {@code first} of 0 means no keys, and a negative
     * {@code last} counts from the end.
     */
    private record KeyRange(int first, int last, int step, boolean hasMovableKeys) {}

    private static final KeyRange NO_KEYS = new KeyRange(0, 0, 0, /* hasMovableKeys= */ false);

    private final SourceReader source;
    private final Consumer<String> warnings;
    private final Map<String, CommandInfo> infoByName = new HashMap<>();
    private final IdentityHashMap<RespCommand, Reply> prefetchedKeys = new IdentityHashMap<>();

    /** @param warnings receives a warning for each command that is not copied */
    UnknownCommandResolver(SourceReader source, Consumer<String> warnings) {
        this.source = source;
        this.warnings = warnings;
    }

    ReplicationUnit withDefaultNames(ReplicationUnit unit) throws RetryLaterException, InterruptedException {
        ReplicationUnit named = unit;
        for (int i = 0; i < unit.commandCount(); i++) {
            RespCommand args = unit.command(i);
            // Neither in the command table, nor one of the FT.* commands that change only search indexes.
            if (ReplicatedCommand.of(args) == null && SearchCommands.clientCommandName(args) == null) {
                String defaultName = infoOf(args.name()).defaultName();
                if (!defaultName.equals(args.name())) {
                    named = named.withCommand(i, args.withArg(0, ascii(defaultName)));
                }
            }
        }
        return named;
    }

    /** Asks for the keys of all unknown commands whose key positions vary, in one round trip, and keeps the replies for {@link #keys}. */
    void prefetchKeys(List<ReplicationUnit> units) throws RetryLaterException, InterruptedException {
        prefetchedKeys.clear();
        if (infoByName.isEmpty()) {
            return;
        }
        List<RespCommand> commands = new ArrayList<>();
        for (ReplicationUnit unit : units) {
            for (RespCommand args : unit.commands()) {
                CommandInfo info = ReplicatedCommand.of(args) == null ? infoByName.get(args.name()) : null;
                if (info != null && info.keyRange().hasMovableKeys()) {
                    commands.add(args);
                }
            }
        }
        List<Reply> replies = source.callAll(
                commands.stream().map(UnknownCommandResolver::getKeysCommand).toList());
        for (int i = 0; i < commands.size(); i++) {
            prefetchedKeys.put(commands.get(i), replies.get(i));
        }
    }

    private static RespCommand getKeysCommand(RespCommand args) {
        return args.prefixedWith("COMMAND", "GETKEYS");
    }

    /** The keys of a command; empty if it is known to change none; null if the source cannot name any. */
    @Nullable
    List<byte[]> keys(RespCommand args) throws RetryLaterException, InterruptedException {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command != null) {
            return Arrays.stream(command.keyPositions().indexesIn(args))
                    .mapToObj(args::bytes)
                    .toList();
        }
        // Not null for an FT.* command that changes only search indexes. It is skipped with a warning.
        String defaultName = SearchCommands.clientCommandName(args);
        if (defaultName != null) {
            warnings.accept(SearchCommands.skippedWarning(defaultName));
            return List.of();
        }
        KeyRange keyRange = infoOf(args.name()).keyRange();
        if (keyRange.hasMovableKeys()) {
            return movableKeys(args);
        }
        if (keyRange.first() == 0) {
            return null;
        }
        List<byte[]> keys = new ArrayList<>();
        int last = keyRange.last() < 0 ? args.argCount() + keyRange.last() : keyRange.last();
        for (int i = keyRange.first(); i <= Math.min(last, args.argCount() - 1); i += Math.max(1, keyRange.step())) {
            keys.add(args.bytes(i));
        }
        return Collections.unmodifiableList(keys);
    }

    private CommandInfo infoOf(String name) throws RetryLaterException, InterruptedException {
        CommandInfo info = infoByName.get(name);
        if (info == null) {
            info = queryInfo(name);
            infoByName.put(name, info);
        }
        return info;
    }

    private CommandInfo queryInfo(String name) throws RetryLaterException, InterruptedException {
        List<Reply> replies =
                source.call(RespCommand.of("COMMAND", "INFO", name)).elements();
        List<Reply> info = replies.isEmpty() ? List.of() : replies.get(0).elements();
        if (info.size() < 6) {
            return new CommandInfo(name, NO_KEYS);
        }
        // Elements: 0 name, 2 flags, 3 first key, 4 last key, 5 step.
        String defaultName = info.get(0).string();
        boolean hasMovableKeys = info.get(2).elements().stream().anyMatch(flag -> "movablekeys".equals(flag.string()));
        return new CommandInfo(
                defaultName == null ? name : defaultName.toUpperCase(Locale.ROOT),
                new KeyRange(number(info.get(3)), number(info.get(4)), number(info.get(5)), hasMovableKeys));
    }

    private static int number(Reply reply) {
        return (int) reply.number(0);
    }

    private @Nullable List<byte[]> movableKeys(RespCommand args) throws RetryLaterException, InterruptedException {
        Reply prefetched = prefetchedKeys.get(args);
        List<byte[]> keys = (prefetched != null ? prefetched : source.call(getKeysCommand(args))).bulks();
        return keys.isEmpty() ? null : keys;
    }
}
