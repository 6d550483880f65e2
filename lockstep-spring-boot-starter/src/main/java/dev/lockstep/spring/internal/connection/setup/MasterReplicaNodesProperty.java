package dev.lockstep.spring.internal.connection.setup;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import java.util.List;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;

/**
 * Backports Spring Boot 4's {@code spring.data.redis.masterreplica.nodes} to Spring Boot 3. It lists a primary and its replicas, such as a
 * managed service's reader endpoint.
 */
public final class MasterReplicaNodesProperty {

    private static final String PROPERTY = "spring.data.redis.masterreplica.nodes";

    private static final boolean IS_BOOT_4 = ClassUtils.isPresent(
            "org.springframework.boot.data.redis.autoconfigure.DataRedisProperties",
            MasterReplicaNodesProperty.class.getClassLoader());

    private MasterReplicaNodesProperty() {}

    /** Adds the listed nodes only to a standalone server that is itself listed, since other factories may use unrelated servers. */
    public static Deployment.Builder addTo(Deployment deployment, Environment environment) {
        Deployment.Builder builder = deployment.toBuilder();
        if (IS_BOOT_4
                || deployment.mode() != Deployment.Mode.STANDALONE
                || deployment.seeds().size() > 1) {
            return builder;
        }
        List<NodeAddress> listed =
                Binder.get(environment).bind(PROPERTY, Bindable.listOf(String.class)).orElseGet(List::of).stream()
                        .map(NodeAddress::parse)
                        .distinct()
                        .toList();
        return listed.containsAll(deployment.seeds()) ? builder.seeds(listed) : builder;
    }
}
