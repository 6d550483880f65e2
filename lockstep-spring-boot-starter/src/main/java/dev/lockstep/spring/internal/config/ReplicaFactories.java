package dev.lockstep.spring.internal.config;

import dev.lockstep.topology.Deployment;
import io.lettuce.core.RedisClient;
import io.lettuce.core.codec.StringCodec;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/**
 * Recognizes an additional connection factory that reads from a replica, such as one for a managed service's reader endpoint. It must stay
 * on Lettuce, since Lockstep would wait for a primary at that address.
 */
public final class ReplicaFactories {

    private static final String ATTRIBUTE = ReplicaFactories.class.getName();
    private static final long TIMEOUT_SECONDS = 3;

    private ReplicaFactories() {}

    /** Asks the server, and records the answer for {@link #wasDetected}. False if the server does not answer. */
    public static boolean detect(ConfigurableListableBeanFactory beans, String name, Deployment deployment) {
        // The main factory is not checked: that would delay every start, and its address may only lag behind a
        // failover.
        boolean isAdditional = beans.containsBeanDefinition(name)
                && !beans.getBeanDefinition(name).isPrimary()
                && beans.getBeanNamesForType(RedisConnectionFactory.class, true, false).length > 1;
        boolean isOneAddress = deployment.mode() == Deployment.Mode.STANDALONE
                && deployment.seeds().size() == 1;
        if (!isAdditional || !isOneAddress || !isReplica(deployment)) {
            return false;
        }
        beans.getBeanDefinition(name).setAttribute(ATTRIBUTE, true);
        return true;
    }

    public static boolean wasDetected(ConfigurableListableBeanFactory beans, String name) {
        return beans.containsBeanDefinition(name)
                && beans.getBeanDefinition(name).hasAttribute(ATTRIBUTE);
    }

    private static boolean isReplica(Deployment deployment) {
        try (RedisClient client = RedisClient.create()) {
            client.setOptions(deployment.clientOptions());
            return client.connectAsync(
                            StringCodec.UTF8,
                            deployment.dataNode(deployment.seeds().get(0)))
                    .toCompletableFuture()
                    .thenCompose(connection -> connection.async().info("replication"))
                    .orTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS)
                    .join()
                    .contains("role:slave");
        } catch (CompletionException e) {
            return false; // the client reports the problem
        }
    }
}
