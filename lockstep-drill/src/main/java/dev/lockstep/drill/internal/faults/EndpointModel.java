package dev.lockstep.drill.internal.faults;

import dev.lockstep.local.EndpointKind;
import java.util.Map;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The routing behaviour of a simulated service endpoint in front of a drill's servers.
 *
 * @param hasReader whether a second address leads to the replicas
 * @param loadBalanced whether the address spreads connections over all nodes, instead of following the primary
 */
public record EndpointModel(String id, EndpointKind kind, boolean hasReader, boolean loadBalanced) {

    private static final Map<String, EndpointModel> BY_ID = Stream.concat(
                    Stream.of(EndpointKind.values()).map(kind -> new EndpointModel(kind.label(), kind, false, false)),
                    Stream.of(
                            new EndpointModel("elasticache-reader", EndpointKind.ELASTICACHE, true, false),
                            new EndpointModel("service", EndpointKind.PLAIN, false, true)))
            .collect(Collectors.toMap(EndpointModel::id, model -> model));

    /** @throws IllegalArgumentException if there is no such model; the message lists the known ones */
    public static EndpointModel of(String id) {
        EndpointModel model = BY_ID.get(id);
        if (model == null) {
            throw new IllegalArgumentException("Unknown endpoint '" + id + "'. Valid endpoints: "
                    + String.join(", ", new TreeSet<>(BY_ID.keySet())));
        }
        return model;
    }
}
