package dev.lockstep.sync.internal.verify.side;

import dev.lockstep.topology.internal.ErrorCode;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Finds out which of the quick pass's commands one server allows, by trying each once. Operators alert on refused commands, so it
 * tries no further command after the first refusal. Thread-safe.
 */
public final class CommandPermissions {

    private final Set<String> allowed = ConcurrentHashMap.newKeySet();
    private boolean wasRefused; // guarded by this

    /**
     * Returns whether the server allows commands of this name. If that is not known yet, it sends the command and waits for the reply.
     *
     * @throws io.lettuce.core.RedisException if the server does not answer
     */
    public boolean probe(ReadConnection connection, ReadCommand command) throws InterruptedException {
        return allowed.contains(command.name()) || probeOnce(connection, command);
    }

    private synchronized boolean probeOnce(ReadConnection connection, ReadCommand command) throws InterruptedException {
        if (!wasRefused && !allowed.contains(command.name())) {
            connection.execute(List.of(command));
            String refusal = command.refusal();
            // A server checks that a command exists and is permitted before it redirects it or postpones it.
            if (refusal == null || ErrorCode.of(refusal).isTransientForReads()) {
                allowed.add(command.name());
            } else {
                wasRefused = true;
            }
        }
        return allowed.contains(command.name());
    }
}
