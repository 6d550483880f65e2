package dev.lockstep.format.internal.command;

import dev.lockstep.topology.internal.Plural;
import java.util.Set;

/**
 * The properties of a target deployment that decide how a replicated command is applied there.
 *
 * @param sharded whether the keys of one command must be in one slot, as in a Redis Cluster
 * @param unsupportedCommands the commands that the target's version lacks
 */
public record TargetCapabilities(boolean sharded, int databaseCount, Set<ReplicatedCommand> unsupportedCommands) {

    /** A target that knows every command. */
    public TargetCapabilities(boolean sharded, int databaseCount) {
        this(sharded, databaseCount, Set.of());
    }

    boolean supports(ReplicatedCommand command) {
        return !unsupportedCommands.contains(command);
    }

    /** The slot of a key; the same for all if the target is not sharded. */
    int slot(RespCommand command, int keyIndex) {
        return sharded ? command.slot(keyIndex) : 0;
    }

    /** Why a target lacks a database, and what to do; continues a sentence after "and". */
    public static String missingDatabaseText(boolean sharded, int databaseCount) {
        return sharded && databaseCount == 1
                ? "the target cluster has only database 0; copy to a non-cluster target, or set cluster-databases"
                        + " (Valkey 9)"
                : "the target has only " + Plural.of(databaseCount, "database") + ". Increase the '"
                        + (sharded ? "cluster-databases" : "databases") + "' setting in its configuration";
    }
}
