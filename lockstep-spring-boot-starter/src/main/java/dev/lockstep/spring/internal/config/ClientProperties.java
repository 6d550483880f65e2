package dev.lockstep.spring.internal.config;

import dev.lockstep.spring.LockstepProperties;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * Further settings of the client. Separate from {@link LockstepProperties}, whose components are released.
 *
 * @param defaults Which set of defaults applies. With 2, calls wait out a failover, but leave the web server a quarter of its threads,
 *     all caches survive an outage and defer their evictions, and Redisson's connection factory is replaced if it can be.
 * @param waitForFailover Whether to raise lockstep.timeout to what a failover of this deployment needs.
 * @param maxWaitingThreads How many threads may wait for one unavailable shard. The calls of further threads fail at once. Default: no
 *     limit.
 * @param shareWaitingLimit Whether that limit is for all unavailable shards of a connection factory together.
 * @param holdWhenIsolated Whether calls wait while sentinels that this process cannot reach may have replaced its primary.
 * @param keepAliveTimeout How long the host of a server may acknowledge no packet, not even a keepalive probe, before a connection is closed.
 * @param keyTimeout How long a call may take whose first key begins with a prefix, if less than lockstep.timeout. The prefix stands in
 *     brackets, as in lockstep.key-timeout.[request_rate_limiter]=300ms.
 * @param preferReplicas Which replicas get a read first: subnet:CIDR, regex:PATTERN, zone:NAME or lowest-latency. Default: those that
 *     spring.data.redis.lettuce.read-from selects.
 * @param replaceRedissonFactory Whether templates, caches and listeners use Lockstep instead of Redisson's connection factory. Lockstep
 *     connects to the servers of the RedissonClient, which stays as it is.
 * @param selectClusterDatabase Whether spring.data.redis.database also applies to spring.data.redis.cluster.nodes, where Spring Boot
 *     ignores it. The cluster must have that database.
 */
@ConfigurationProperties("lockstep")
public record ClientProperties(
        @DefaultValue("1") int defaults,
        @DefaultValue("false") boolean waitForFailover,
        @Nullable Integer maxWaitingThreads,
        @DefaultValue("false") boolean shareWaitingLimit,
        @DefaultValue("false") boolean holdWhenIsolated,
        @DefaultValue("15s") Duration keepAliveTimeout,
        @DefaultValue Map<String, Duration> keyTimeout,
        @Nullable String preferReplicas,
        @DefaultValue("false") boolean replaceRedissonFactory,
        @DefaultValue("false") boolean selectClusterDatabase) {

    public ClientProperties {
        if (maxWaitingThreads != null && maxWaitingThreads < 1) {
            throw new IllegalArgumentException("lockstep.max-waiting-threads is " + maxWaitingThreads
                    + "; expected at least 1. Remove the property for no limit");
        }
        if (keepAliveTimeout.isZero() || keepAliveTimeout.isNegative()) {
            throw new IllegalArgumentException(
                    "lockstep.keep-alive-timeout is " + keepAliveTimeout.toMillis() + " ms; expected more than zero");
        }
    }
}
