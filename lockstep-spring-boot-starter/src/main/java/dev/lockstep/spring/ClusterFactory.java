package dev.lockstep.spring;

import dev.lockstep.topology.Deployment;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * Spring's own factory for a cluster that the application has named as a single server. The application's factory cannot compose
 * commands across slots, nor address single nodes. Connects on first use. Thread-safe.
 */
final class ClusterFactory implements AutoCloseable {

    private final Deployment deployment;
    private final LettuceConnectionFactory single;
    private @Nullable LettuceConnectionFactory made;
    private boolean closed;

    /** @param single the application's factory, whose settings this one takes */
    ClusterFactory(Deployment deployment, LettuceConnectionFactory single) {
        this.deployment = deployment;
        this.single = single;
    }

    synchronized LettuceConnectionFactory get() {
        if (closed) {
            throw new IllegalStateException("This factory was destroyed, and cannot be used any more");
        }
        if (made == null) {
            RedisClusterConfiguration nodes = new RedisClusterConfiguration();
            deployment.seeds().forEach(seed -> nodes.clusterNode(seed.host(), seed.port()));
            nodes.setUsername(deployment.username());
            nodes.setPassword(deployment.password());
            LettuceConnectionFactory factory = new LettuceConnectionFactory(nodes, settings());
            factory.afterPropertiesSet();
            factory.start();
            made = factory;
        }
        return made;
    }

    /** The application's settings, but Spring Data refuses a single server's options for a cluster. */
    private LettuceClientConfiguration settings() {
        LettuceClientConfiguration given = single.getClientConfiguration();
        return InterfaceProxy.of(
                LettuceClientConfiguration.class,
                (method, arguments) -> method.getName().equals("getClientOptions")
                        ? given.getClientOptions().map(ClusterFactory::forCluster)
                        : InterfaceProxy.pass(given, method, arguments));
    }

    /** This client is seldom used, so it must find out by itself that a primary has changed. */
    static ClientOptions forCluster(ClientOptions options) {
        return ClusterClientOptions.builder(options)
                .topologyRefreshOptions(ClusterTopologyRefreshOptions.enabled())
                .build();
    }

    @Override
    public synchronized void close() {
        closed = true;
        if (made != null) {
            made.destroy();
        }
    }
}
