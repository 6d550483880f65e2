package dev.lockstep.drill;

import dev.lockstep.drill.internal.faults.EndpointModel;
import dev.lockstep.local.EndpointKind;
import java.io.Serializable;

/**
 * Selects the simulated managed service or proxy through which a drill's clients connect. The models are based on
 * documentation, and are not the real services.
 *
 * @param id the {@link EndpointKind#label label} of an endpoint kind, whose address follows the primary; or {@code elasticache-reader},
 *     which has a second address for the replicas; or {@code service}, which spreads connections over all nodes as a Kubernetes Service
 *     does
 */
public record DrillEndpoint(String id) implements Serializable {

    /** The default: ElastiCache's primary endpoint. */
    public static final DrillEndpoint USUAL = new DrillEndpoint(EndpointKind.ELASTICACHE.label());

    /** Throws an IllegalArgumentException if there is no such model; the message lists the known ones. */
    public DrillEndpoint {
        var _ = EndpointModel.of(id);
    }
}
