package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.Reply;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Resolves commands that the source has renamed with {@code rename-command} to their standard names. The replication stream uses the secret
 * names, which no other server would know. Thread-safe.
 */
final class RenamedCommandResolver {

    interface CommandInfoLookup {
        /** The reply to {@code COMMAND INFO name}. */
        Reply commandInfo(String name) throws RetryLaterException, InterruptedException;
    }

    private final CommandInfoLookup lookup;
    private final Map<String, String> standardNames = new ConcurrentHashMap<>();

    RenamedCommandResolver(CommandInfoLookup lookup) {
        this.lookup = lookup;
    }

    /**
     * Returns an unrecognized command under its standard name.
     *
     * @param onUnresolved runs if the source does not report that name
     */
    RespCommand resolve(RespCommand command, Runnable onUnresolved) throws InterruptedException {
        String streamName = command.name();
        String name = standardNames.get(streamName);
        if (name == null) {
            try {
                // The first field of the reply's first entry is the standard name.
                name = lookup.commandInfo(command.text(0)).element(0).element(0).string();
            } catch (RetryLaterException e) {
                onUnresolved.run(); // it may answer the next time
                return command;
            }
            if (name == null && !streamName.contains(".")) { // the commands of modules have a dot
                onUnresolved.run();
            }
            name = name == null ? streamName : name;
            standardNames.put(streamName, name);
        }
        return name.equalsIgnoreCase(streamName)
                ? command
                : command.withArg(0, name.toUpperCase(Locale.ROOT).getBytes(StandardCharsets.UTF_8));
    }
}
