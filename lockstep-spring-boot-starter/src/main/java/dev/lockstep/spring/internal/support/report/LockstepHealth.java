package dev.lockstep.spring.internal.support.report;

import dev.lockstep.client.Lockstep;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.internal.connection.setup.RedissonConfiguration;
import dev.lockstep.spring.internal.support.EffectiveSettings;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.data.redis.connection.RedisClusterConnection;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/**
 * The Redis health of an application. It is derived from the client's state, so it does not wait for a failover. Commands are sent only to
 * ping factories that do not use Lockstep, and to ask a cluster that lacks a primary for its state.
 *
 * @param isUp whether all factories can send commands; to a cluster, at least for some of its slots
 * @param details the state of each shard, the guarantees that the endpoint cannot provide, and the {@link ConfigurationReport}
 */
public record LockstepHealth(boolean isUp, Map<String, String> details) {

    private static final Duration CLUSTER_INFO_TIMEOUT = Duration.ofSeconds(1);

    public static LockstepHealth of(ListableBeanFactory beans) {
        Map<String, RedisConnectionFactory> factories =
                new LinkedHashMap<>(beans.getBeansOfType(RedisConnectionFactory.class));
        // Skip a replaced Redisson factory: its replacement covers its servers, and a PING would block in a failover.
        factories.values().removeIf(factory -> RedissonConfiguration.isReplaced(factory.getClass(), beans));
        Map<String, String> details = new LinkedHashMap<>();
        boolean up = true;
        for (Map.Entry<String, RedisConnectionFactory> entry : factories.entrySet()) {
            if (entry.getValue() instanceof LockstepConnectionFactory factory) {
                String prefix = factories.size() == 1 ? "" : entry.getKey() + " ";
                factory.client().initialConnection().await(); // waits only in the first seconds after the start
                String problem = factory.lockstep().problem();
                details.putAll(describe(factory.lockstep(), problem, prefix));
                up &= problem == null || isClusterStateOk(factory.lockstep());
            } else {
                String problem = pingFailure(entry.getValue());
                up &= problem == null;
                details.put(
                        factories.size() == 1 ? "server" : entry.getKey(),
                        (problem == null ? "reachable" : problem) + ", without Lockstep");
            }
        }
        beans.getBeanProvider(EffectiveSettings.class).forEach(settings -> details.putAll(settings.healthDetails()));
        beans.getBean(ConfigurationReport.class)
                .entries()
                .forEach((subject, text) -> details.merge(subject, text, ConfigurationReport::join));
        return new LockstepHealth(up, details);
    }

    /** Like Spring Boot, counts a cluster as up while it reports so, since one dead shard would otherwise take all pods out of service. */
    private static boolean isClusterStateOk(Lockstep lockstep) {
        try {
            return lockstep.isCluster()
                    && !lockstep.isDown()
                    && lockstep.primary()
                            .within(CLUSTER_INFO_TIMEOUT)
                            .sync()
                            .clusterInfo()
                            .contains("cluster_state:ok");
        } catch (RedisException e) {
            return false;
        }
    }

    /** Why a factory that does not use Lockstep gets no reply; null if it gets one. */
    private static @Nullable String pingFailure(RedisConnectionFactory factory) {
        try (RedisConnection connection = factory.getConnection()) {
            // Like Spring Boot, use the cluster state instead of PING, since a single node may be down.
            if (connection instanceof RedisClusterConnection cluster) {
                String state = cluster.clusterGetClusterInfo().getState();
                return "ok".equals(state) ? null : "cluster_state is " + state;
            }
            connection.ping();
            return null;
        } catch (RuntimeException e) {
            return NestedExceptionUtils.getMostSpecificCause(e).toString();
        }
    }

    /** The details of one client, under keys with this prefix. */
    private static Map<String, String> describe(Lockstep lockstep, @Nullable String problem, String prefix) {
        Map<String, String> details = new LinkedHashMap<>();
        Topology topology = lockstep.topology();
        topology.shards().forEach(shard -> details.put(prefix + shard.name(), describe(shard)));
        if (topology.shards().isEmpty()) {
            details.put(prefix + "primary", "not discovered yet");
        }
        if (problem != null) {
            details.put(prefix + "trouble", problem);
        }
        String isolation = lockstep.isolation(); // non-null if unreachable sentinels may have replaced the primary
        if (isolation != null) {
            details.put(prefix + "isolation", isolation);
        }
        if (!topology.unkeptPromises().isEmpty()) {
            details.put(prefix + "unkeptPromises", Promise.describe(topology.unkeptPromises()));
        }
        return details;
    }

    private static String describe(Shard shard) {
        Node primary = shard.primary();
        long reachable = shard.replicas().stream().filter(Node::reachable).count();
        // Hidden replicas are unreachable from here, but in sync with their primary.
        long hidden = shard.replicas().stream()
                .filter(replica -> !replica.reachable() && shard.hasInStep(replica))
                .count();
        return (primary == null ? "no primary" : describe(primary)) + ", " + reachable + " of "
                + (shard.replicas().size() - hidden) + " replicas reachable"
                + (hidden == 0 ? "" : ", plus " + hidden + " in sync but unreachable from this process");
    }

    private static String describe(Node primary) {
        String name = "primary " + primary.address();
        if (!primary.reachable()) {
            return name + " (" + primary.problem() + ")";
        }
        return primary.version() == null ? name : name + " " + primary.version();
    }
}
