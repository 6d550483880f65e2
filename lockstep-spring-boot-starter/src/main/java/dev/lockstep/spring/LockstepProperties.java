package dev.lockstep.spring;

import dev.lockstep.client.OnRollback;
import dev.lockstep.client.RepairPolicy;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.util.unit.DataSize;

/**
 * The {@code lockstep.*} properties, which complement {@code spring.data.redis.*}.
 *
 * @param enabled Whether Spring Data Redis uses Lockstep. If false, Spring Boot's default configuration applies.
 *     Switch database caches back to Spring's own cache first.
 * @param timeout Maximum duration of a call, including any wait for a failover. A blocking command gets its own time on top.
 *     Default: spring.data.redis.timeout, which is raised to outlast a failover while sentinels or the cluster can promote a replica.
 * @param socketTimeout How long a server may take to respond before Lockstep checks its health by other means. It never fails a
 *     call. Default: 250 ms, or spring.data.redis.timeout if that is shorter.
 * @param view Which servers serve reads. Default: the value of spring.data.redis.lettuce.read-from, otherwise the primary; with
 *     lockstep.session.propagation, any server that has the data the user has already seen.
 * @param staleness Maximum staleness: reads from any server see every acknowledged write older than this. An alternative to lockstep.view.
 * @param onRollback Action when a failover rolls back data that a session has seen: report it, or fail the next read once.
 * @param lostWrites Action when acknowledged writes are lost in a failover: report them, delete their keys
 *     (invalidate), or do nothing. Caches always delete the entries whose changes are lost.
 * @param durability How many replicas must confirm a write before its call returns.
 * @param held Calls that wait for a primary.
 * @param session Session consistency across processes.
 * @param waitForFailover Whether the timeout of calls is always raised to what a failover needs (true), or never (false). Default: see
 *     lockstep.timeout.
 * @param maxWaitingThreads How many platform threads may wait for unavailable shards of one connection factory. Calls from additional
 *     threads fail immediately. Default: three quarters of the embedded web server's pool, divided among the factories that wait; else no limit.
 * @param shareWaitingLimit Whether lockstep.max-waiting-threads is for all unavailable shards together, instead of for each.
 * @param holdWhenIsolated Whether calls wait while sentinels that this process cannot reach may have replaced its primary.
 * @param keepAliveTimeout How long packets, including keepalive probes, may go unacknowledged before a connection is closed.
 * @param keyTimeout Timeout for calls whose first key starts with a prefix, if shorter than lockstep.timeout. Put the prefix in
 *     brackets, as in [request_rate_limiter].
 * @param preferReplicas Preferred replicas for reads: subnet:CIDR, regex:PATTERN, zone:NAME or lowest-latency. Default: those that
 *     spring.data.redis.lettuce.read-from selects.
 * @param replaceRedissonFactory Whether templates, caches and listeners use Lockstep instead of Redisson's connection factory. Lockstep
 *     connects to the servers of the RedissonClient, which is not affected. If it cannot copy their settings, they stay on Redisson, or the
 *     start fails if you have set this property.
 * @param selectClusterDatabase Whether spring.data.redis.database also applies to spring.data.redis.cluster.nodes, where Spring Boot
 *     ignores it. It needs a Valkey 9 cluster with that database. opsForCluster() and Spring's emulation of commands across slots
 *     then throw, and plain() stays in database 0.
 */
@ConfigurationProperties("lockstep")
public record LockstepProperties(
        @DefaultValue("true") boolean enabled,
        @Nullable Duration timeout,
        @Nullable Duration socketTimeout,
        @Nullable Reads view,
        @Nullable Duration staleness,
        @DefaultValue("report") OnRollback onRollback,
        @DefaultValue("report") RepairPolicy lostWrites,
        @DefaultValue Durability durability,
        @DefaultValue Held held,
        @DefaultValue Session session,
        @Nullable Boolean waitForFailover,
        @Nullable Integer maxWaitingThreads,
        @DefaultValue("true") boolean shareWaitingLimit,
        @DefaultValue("true") boolean holdWhenIsolated,
        @DefaultValue("15s") Duration keepAliveTimeout,
        @DefaultValue Map<String, Duration> keyTimeout,
        @Nullable String preferReplicas,
        @DefaultValue("true") boolean replaceRedissonFactory,
        @DefaultValue("false") boolean selectClusterDatabase) {

    public LockstepProperties {
        checkPositive("timeout", timeout);
        checkPositive("socket-timeout", socketTimeout);
        checkPositive("staleness", staleness);
        checkPositive("keep-alive-timeout", keepAliveTimeout);
        if (maxWaitingThreads != null && maxWaitingThreads < 1) {
            throw new IllegalArgumentException("lockstep.max-waiting-threads must be at least 1, but was "
                    + maxWaitingThreads + ". Remove the property for the default");
        }
    }

    /** Validates a duration here, so that the message names the exact property. The client's own check would use another name. */
    private static void checkPositive(String name, @Nullable Duration value) {
        if (value != null && (value.isZero() || value.isNegative())) {
            throw new IllegalArgumentException(
                    "lockstep." + name + " must be positive, but was " + value.toMillis() + " ms");
        }
    }

    /** Which servers serve reads. A replica qualifies only if it has everything that the session has written or read. */
    public enum Reads {
        /** The primary. */
        PRIMARY,
        /** Any server that has everything the session has written or read. */
        SESSION,
        /** A qualifying replica; the primary only if no replica qualifies. */
        REPLICA,
        /** The primary; while it is unavailable, a qualifying replica. */
        PRIMARY_PREFERRED
    }

    /** How the session token, which records the replication positions that a user has seen, is sent with HTTP requests. */
    public enum Propagation {
        /** The token is not sent. */
        NONE,
        /** In the cookie LOCKSTEP. */
        COOKIE,
        /** In the header Lockstep-Session. */
        HEADER
    }

    /**
     * How many replicas must confirm a write before its call returns.
     *
     * @param replicas How many replicas must confirm a write before its call returns: a number, or "all". With 0 it returns once the
     *     primary has executed it.
     * @param timeout Maximum time that a write waits for replicas. Default: the call timeout.
     */
    public record Durability(
            @DefaultValue("0") String replicas, @Nullable Duration timeout) {

        public Durability {
            checkPositive("durability.timeout", timeout);
            policy(replicas.strip()); // validates the value
        }

        /** Whether writes wait for any replica. */
        public boolean isEnabled() {
            return !replicas.strip().matches("0+");
        }

        /** The same, as the client's setting. */
        public dev.lockstep.client.Durability policy() {
            dev.lockstep.client.Durability policy = policy(replicas.strip());
            return timeout == null || replicas.strip().equals("0") ? policy : policy.within(timeout);
        }

        private static dev.lockstep.client.Durability policy(String count) {
            if (count.equalsIgnoreCase("all")) {
                return dev.lockstep.client.Durability.allReplicas();
            }
            if (!count.matches("[0-9]{1,4}")) {
                throw new IllegalArgumentException(
                        "lockstep.durability.replicas is '" + count + "'; expected a number such as 1, or all");
            }
            int replicas = Integer.parseInt(count);
            return replicas == 0
                    ? dev.lockstep.client.Durability.none()
                    : dev.lockstep.client.Durability.replicas(replicas);
        }
    }

    /**
     * Calls that wait for a primary.
     *
     * @param calls How many calls may wait for a primary, per shard. Additional calls fail immediately and are not executed.
     *     Default: one for each 4 KiB of the heap, and at least 65,536.
     * @param size Maximum total size of the calls waiting for a primary, per shard. Default: an eighth of the heap, and at least 64 MB.
     */
    public record Held(@Nullable Integer calls, @Nullable DataSize size) {

        public Held {
            if (calls != null && calls < 1) {
                throw new IllegalArgumentException("lockstep.held.calls must be at least 1, but was " + calls);
            }
            if (size != null && size.toBytes() < 1) {
                throw new IllegalArgumentException("lockstep.held.size must be at least 1B, but was " + size);
            }
        }
    }

    /**
     * Session consistency across processes.
     *
     * @param propagation How the session token is sent with a user's requests, so that each request sees the writes of the
     *     previous one, whichever process handles it.
     */
    public record Session(@DefaultValue("none") Propagation propagation) {}
}
