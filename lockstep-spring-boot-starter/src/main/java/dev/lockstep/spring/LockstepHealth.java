package dev.lockstep.spring;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.data.redis.connection.RedisClusterConnection;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/**
 * Whether each shard has a primary that answers. It comes from the known topology, without a command or a wait. Only factories that
 * do not use Lockstep are sent a command.
 *
 * @param isUp whether all have one
 * @param details what is known of each shard, for people
 */
record LockstepHealth(boolean isUp, Map<String, String> details) {

    static LockstepHealth of(ListableBeanFactory beans) {
        Map<String, RedisConnectionFactory> factories = beans.getBeansOfType(RedisConnectionFactory.class);
        Map<String, String> details = new LinkedHashMap<>();
        boolean up = true;
        for (Map.Entry<String, RedisConnectionFactory> entry : factories.entrySet()) {
            if (entry.getValue() instanceof LockstepConnectionFactory factory) {
                String prefix = factories.size() == 1 ? "" : entry.getKey() + " ";
                List<Shard> shards = factory.lockstep().topology().shards();
                up &= !shards.isEmpty() && shards.stream().allMatch(LockstepHealth::hasPrimary);
                shards.forEach(shard -> details.put(prefix + shard.name(), text(shard)));
                if (shards.isEmpty()) {
                    details.put(prefix + "primary", "none was found yet");
                }
            } else {
                String problem = problem(entry.getValue());
                up &= problem == null;
                details.put(
                        factories.size() == 1 ? "server" : entry.getKey(),
                        (problem == null ? "answers" : problem) + ", without Lockstep");
            }
        }
        return new LockstepHealth(up, details);
    }

    /** Why a factory that does not use Lockstep gets no reply; null if it gets one. */
    private static @Nullable String problem(RedisConnectionFactory factory) {
        try (RedisConnection connection = factory.getConnection()) {
            if (connection instanceof RedisClusterConnection cluster) { // as Spring Boot asks: one node may be away
                String state = cluster.clusterGetClusterInfo().getState();
                return "ok".equals(state) ? null : "cluster_state is " + state;
            }
            connection.ping();
            return null;
        } catch (RuntimeException e) {
            return NestedExceptionUtils.getMostSpecificCause(e).toString();
        }
    }

    private static boolean hasPrimary(Shard shard) {
        Node primary = shard.primary();
        return primary != null && primary.reachable();
    }

    private static String text(Shard shard) {
        Node primary = shard.primary();
        long reachable = shard.replicas().stream().filter(Node::reachable).count();
        return (primary == null
                        ? "no primary"
                        : "primary " + primary.address() + " "
                                + (primary.reachable() ? primary.version() : "(" + primary.problem() + ")"))
                + ", " + reachable + " of " + shard.replicas().size() + " replicas reachable";
    }
}
