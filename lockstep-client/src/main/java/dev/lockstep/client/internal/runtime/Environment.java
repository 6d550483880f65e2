package dev.lockstep.client.internal.runtime;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.resource.ClientResources;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * The client's external dependencies: clock, servers and listeners. All I/O except Pub/Sub goes through them, so that tests can simulate
 * it.
 *
 * @param connector opens an authenticated connection to a data node
 * @param trackingConnector does the same for client tracking, which needs RESP3 even if the application has chosen RESP2
 */
public record Environment(
        Deployment deployment,
        ClientResources resources,
        Scheduler scheduler,
        Function<NodeAddress, CompletionStage<? extends Connection>> connector,
        Function<NodeAddress, CompletionStage<? extends Connection>> trackingConnector,
        TopologySource topology,
        Events events) {

    /** A full stop and the reason why no primary was ever found, to end a message with. Empty once a primary was found. */
    public String discoveryErrorSuffix() {
        String error = topology.discoveryError();
        return error.isEmpty() ? "" : ". " + error;
    }
}
