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
public record ClientProperties(
        @Nullable Boolean waitForFailover,
        @Nullable Integer maxWaitingThreads,
        @DefaultValue("true") boolean shareWaitingLimit,
        @DefaultValue("true") boolean holdWhenIsolated,
        @DefaultValue("15s") Duration keepAliveTimeout,
        @DefaultValue Map<String, Duration> keyTimeout,
        @Nullable String preferReplicas,
        @DefaultValue("true") boolean replaceRedissonFactory,
        @DefaultValue("false") boolean selectClusterDatabase) {

    public ClientProperties {
        if (maxWaitingThreads != null && maxWaitingThreads < 1) {
            throw new IllegalArgumentException("lockstep.max-waiting-threads must be at least 1, but was "
                    + maxWaitingThreads + ". Remove the property for the default");
        }
        if (keepAliveTimeout.isZero() || keepAliveTimeout.isNegative()) {
            throw new IllegalArgumentException(
                    "lockstep.keep-alive-timeout must be positive, but was " + keepAliveTimeout.toMillis() + " ms");
        }
    }
}
