package dev.lockstep.sync.verify;

import dev.lockstep.topology.internal.ErrorCode;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Finds out which of the {@link QuickPass}'s commands one server allows, by trying each once. Operators alert on refused commands, so it
 * tries no further command after the first refusal. Thread-safe.
 */
final class CommandPermissions {

    private final Set<String> allowed = ConcurrentHashMap.newKeySet();
    private boolean wasRefused; // guarded by this

    boolean isKnownToAllow(String commandName) {
        return allowed.contains(commandName);
    }

    /**
     * Whether the server allows a command. If that is not known yet, it sends {@code probe}.
     *
     * @throws io.lettuce.core.RedisException if the server does not answer
     */
    synchronized boolean allows(ReadConnection connection, ReadCommand probe) throws InterruptedException {
        if (!wasRefused && !allowed.contains(probe.commandName())) {
            connection.execute(List.of(probe));
            String refusal = probe.refusal();
            // A server checks that a command exists and is permitted before it redirects it or postpones it.
            if (refusal == null || ErrorCode.of(refusal).isTransientForReads()) {
                allowed.add(probe.commandName());
            } else {
                wasRefused = true;
            }
        }
        return allowed.contains(probe.commandName());
    }
}
