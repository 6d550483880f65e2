package dev.lockstep.client.internal.runtime;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.resource.ClientResources;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * Everything outside the client: the time, the servers, and the application's listeners. The client reaches the outside in no other way,
 * except for Pub/Sub.
 *
 * @param network opens an authenticated connection to a data node
 */
public record Environment(
        Deployment deployment,
        ClientResources resources,
        Scheduler scheduler,
        Function<NodeAddress, CompletionStage<? extends Connection>> network,
        TopologySource topology,
        Events events) {

    /** A colon and the reason why no primary was ever found, to end a message with. Empty once a primary was found. */
    public String problem() {
        String known = topology.problem();
        return known.isEmpty() ? "" : ": " + known;
    }
}
