package dev.lockstep.drill;

import dev.lockstep.drill.internal.faults.EndpointModel;
import dev.lockstep.local.EndpointKind;

/**
 * The model of the address behind which a drill runs. The models were made from documents, and are not the services.
 *
 * @param id the {@link EndpointKind#label label} of a kind, whose address follows the primary; or {@code elasticache-reader}, which
 *     has a second address for the replicas; or {@code service}, which spreads connections over all nodes as a Kubernetes Service does
 */
public record DrillEndpoint(String id) {

    /** ElastiCache's primary endpoint. */
    public static final DrillEndpoint USUAL = new DrillEndpoint(EndpointKind.ELASTICACHE.label());

    /** Throws an IllegalArgumentException if there is no such model; the message lists the known ones. */
    public DrillEndpoint {
        var unused = EndpointModel.of(id);
    }
}
