package dev.lockstep.bench;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import java.util.HashSet;
import java.util.List;
import java.util.stream.Stream;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;
import org.redisson.config.ReadMode;
import redis.clients.jedis.ConnectionPoolConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.UnifiedJedis;

/**
 * The Redis clients that benchmarks compare with Lockstep (the "contenders"): Lettuce with one connection that all threads share, and
 * Redisson and Jedis with their pools. They use their defaults, except where this class changes them.
 */
final class OtherClients implements AutoCloseable {

    private static final int MAX_THREADS = 64;

    private final AbstractRedisClient lettuce;
    private final RedissonClient redisson;
    private final UnifiedJedis jedis;
    private final List<Contender> contenders;

    private OtherClients(
            AbstractRedisClient lettuce, Contender throughLettuce, RedissonClient redisson, UnifiedJedis jedis) {
        this.lettuce = lettuce;
        this.redisson = redisson;
        this.jedis = jedis;
        Calls buckets = new RedissonCalls(redisson);
        this.contenders = List.of(
                throughLettuce,
                new Contender("Redisson", window -> buckets),
                new Contender("Jedis", window -> new JedisCalls(jedis, window)));
    }

    /** Connects to one server, or to the primary of a Sentinel group. */
    static OtherClients onOneShard(LocalDeployment servers) {
        RedisClient lettuce = RedisClient.create(servers.uri());
        var connection = lettuce.connect();
        Config config = new Config().setCodec(StringCodec.INSTANCE);
        config.useSingleServer().setAddress(url(primary(servers)));
        return new OtherClients(
                lettuce,
                LettuceCalls.contender("Lettuce", connection.sync(), connection.async()),
                Redisson.create(config),
                redis.clients.jedis.RedisClient.builder()
                        .hostAndPort(primary(servers))
                        .poolConfig(pool())
                        .build());
    }

    /**
     * Connects to a cluster. For a fair comparison, Lettuce's command timeouts are enabled, as they are by default without a cluster, and
     * Redisson reads from primaries like the other clients.
     */
    static OtherClients onCluster(LocalDeployment servers) {
        List<HostAndPort> nodes = servers.dataNodes().stream()
                .map(node -> new HostAndPort(node.host(), node.port()))
                .toList();
        RedisClusterClient lettuce = RedisClusterClient.create(nodes.stream()
                .map(node -> RedisURI.create(node.getHost(), node.getPort()))
                .toList());
        lettuce.setOptions(ClusterClientOptions.builder()
                .timeoutOptions(TimeoutOptions.enabled())
                .build());
        var connection = lettuce.connect();
        Config config = new Config().setCodec(StringCodec.INSTANCE);
        config.useClusterServers()
                .setReadMode(ReadMode.MASTER)
                .addNodeAddress(nodes.stream().map(OtherClients::url).toArray(String[]::new));
        return new OtherClients(
                lettuce,
                LettuceCalls.contender("Lettuce", connection.sync(), connection.async()),
                Redisson.create(config),
                redis.clients.jedis.RedisClusterClient.builder()
                        .nodes(new HashSet<>(nodes))
                        .poolConfig(pool())
                        .build());
    }

    private static HostAndPort primary(LocalDeployment servers) {
        return new HostAndPort(servers.primary().host(), servers.primary().port());
    }

    private static String url(HostAndPort node) {
        return "redis://" + node;
    }

    /** Allows one connection for each calling thread, instead of 8. */
    private static ConnectionPoolConfig pool() {
        var pool = new ConnectionPoolConfig();
        pool.setMaxTotal(MAX_THREADS);
        pool.setMaxIdle(MAX_THREADS);
        return pool;
    }

    /** Lockstep's primary view first, and then these clients. */
    List<Contender> withLockstep(Lockstep cache) {
        return Stream.concat(Stream.of(LettuceCalls.contender("Lockstep", cache.primary())), contenders.stream())
                .toList();
    }

    @Override
    public void close() {
        lettuce.shutdown();
        redisson.shutdown();
        jedis.close();
    }
}
