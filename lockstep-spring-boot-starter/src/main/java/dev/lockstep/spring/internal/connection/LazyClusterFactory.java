package dev.lockstep.spring.internal.connection;

import dev.lockstep.topology.Deployment;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * Lazily creates a plain Spring Data cluster factory, for a Redis Cluster that the application has configured as a standalone server. The
 * application's factory can neither emulate cross-slot commands nor address single nodes. Thread-safe.
 */
public final class LazyClusterFactory implements AutoCloseable {

    private final Deployment deployment;
    private final LettuceConnectionFactory standaloneFactory;
    private @Nullable LettuceConnectionFactory clusterFactory;
    private boolean closed;

    /** @param standaloneFactory the application's factory, whose settings this one takes */
    public LazyClusterFactory(Deployment deployment, LettuceConnectionFactory standaloneFactory) {
        this.deployment = deployment;
        this.standaloneFactory = standaloneFactory;
    }

    public synchronized LettuceConnectionFactory get() {
        if (closed) {
            throw new IllegalStateException("The connection factory was destroyed, and cannot be used any more");
        }
        if (clusterFactory == null) {
            RedisClusterConfiguration nodes = new RedisClusterConfiguration();
            deployment.seeds().forEach(seed -> nodes.clusterNode(seed.host(), seed.port()));
            nodes.setUsername(deployment.username());
            nodes.setPassword(deployment.password());
            LettuceConnectionFactory factory = new LettuceConnectionFactory(nodes, clientConfiguration());
            factory.afterPropertiesSet();
            factory.start();
            clusterFactory = factory;
        }
        return clusterFactory;
    }

    /** The application's client configuration, with its ClientOptions converted to the ClusterClientOptions that Spring Data requires. */
    private LettuceClientConfiguration clientConfiguration() {
        LettuceClientConfiguration original = standaloneFactory.getClientConfiguration();
        return InterfaceProxy.of(
                LettuceClientConfiguration.class,
                (method, arguments) -> method.getName().equals("getClientOptions")
                        ? original.getClientOptions().map(LazyClusterFactory::forCluster)
                        : InterfaceProxy.invokeOn(original, method, arguments));
    }

    /** Enables topology refresh, since a rarely used client would otherwise miss failovers. */
    public static ClientOptions forCluster(ClientOptions options) {
        return ClusterClientOptions.builder(options)
                .topologyRefreshOptions(ClusterTopologyRefreshOptions.enabled())
                .build();
    }

    @Override
    public synchronized void close() {
        closed = true;
        if (clusterFactory != null) {
            clusterFactory.destroy();
        }
    }
}
