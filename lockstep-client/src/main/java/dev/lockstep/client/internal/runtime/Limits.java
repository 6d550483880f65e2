package dev.lockstep.client.internal.runtime;

import dev.lockstep.client.OnUncovered;
import java.time.Duration;

/** How much a client keeps for each shard, and how long its calls wait. The builder of the client documents each value. */
public record Limits(
        int heldCalls,
        long heldBytes,
        long journalBytes,
        Duration replicaPatience,
        OnUncovered uncovered,
        boolean waitForFailover,
        int maxWaitingThreads) {

    public static final int UNLIMITED = Integer.MAX_VALUE;
}
