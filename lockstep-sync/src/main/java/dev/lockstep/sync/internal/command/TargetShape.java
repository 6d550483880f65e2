package dev.lockstep.sync.internal.command;

import java.util.Set;

/**
 * The properties of a target that decide how a command is applied there.
 *
 * @param sharded whether the keys of one command must be in one slot, as in a Redis Cluster
 * @param databases how many there are, counted from 0
 * @param unknown the commands that the target's release lacks
 */
public record TargetShape(boolean sharded, int databases, Set<ReplicatedCommand> unknown) {

    /** A target that knows every command. */
    public TargetShape(boolean sharded, int databases) {
        this(sharded, databases, Set.of());
    }

    boolean knows(ReplicatedCommand command) {
        return !unknown.contains(command);
    }

    /** The slot of a key; the same for all if the target is not sharded. */
    int slot(CommandWords words, int place) {
        return sharded ? words.slot(place) : 0;
    }
}
