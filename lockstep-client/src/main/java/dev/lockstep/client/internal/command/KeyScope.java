package dev.lockstep.client.internal.command;

import io.lettuce.core.protocol.RedisCommand;

/** Which keys a command may read or change. */
public enum KeyScope {
    NONE,
    /** Only the keys among its arguments. */
    DECLARED,
    ANY;

    public static KeyScope of(RedisCommand<?, ?, ?> command) {
        String name = CommandNames.of(command.getType());
        return switch (name) {
            case "PING", "ECHO", "TIME", "INFO", "ROLE", "COMMAND", "CLIENT", "CLUSTER" -> NONE;
            case "PUBLISH", "SPUBLISH", "PUBSUB", "MULTI", "DISCARD", "UNWATCH" -> NONE;
            // Redis does not confine a script to its KEYS.
            case "EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO", "FCALL", "FCALL_RO" -> ANY;
            case "SORT", "SORT_RO", "STRALGO", "CLUSTERSCAN" -> ANY;
            default ->
                name.startsWith("FT.")
                                || KeySpec.of(command.getType()) == KeySpec.NONE
                                || !CommandTraits.of(command).isKnown()
                        ? ANY
                        : DECLARED;
        };
    }
}
