package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.DrillEndpoint;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.local.EndpointKind;
import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.MaintNotificationsConfig;
import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.RedisClusterURIUtil;
import io.lettuce.core.cluster.api.StatefulRedisClusterConnection;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import io.lettuce.core.masterreplica.StatefulRedisMasterReplicaConnection;
import io.lettuce.core.protocol.ProtocolVersion;
import io.lettuce.core.resource.ClientResources;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Plain Lettuce connections to a drill's deployment, configured as Lettuce's documentation advises for the topology.
 *
 * @param primary sends commands to the primaries
 * @param replicas reads from replicas where it can
 * @param settings the non-default settings, one line each
 * @param closeAction closes the connections and shuts down the client
 */
public record LettuceConnections(
        RedisClusterCommands<String, String> primary,
        RedisClusterCommands<String, String> replicas,
        List<String> settings,
        Runnable closeAction) {

    private static final String CLUSTER_SCHEME = "redis-cluster:";
    private static final String TWO_CONNECTIONS =
            "one connection with ReadFrom.MASTER and one with ReadFrom.REPLICA_PREFERRED";
    private static final Duration TOPOLOGY_REFRESH_PERIOD = Duration.ofSeconds(5);
    private static final int MAX_CONNECT_ATTEMPTS = 10;

    /**
     * @param timeout of each call
     * @param resources are shut down together with the connections, and also if connecting fails
     */
    public static LettuceConnections open(String uri, Duration timeout, ClientResources resources) {
        return uri.startsWith(CLUSTER_SCHEME)
                ? openCluster(uri, timeout, resources)
                : openSentinel(uri, timeout, resources);
    }

    /**
     * Connects through a simulated proxy or managed service. The first address leads to the primary, and an optional second address to the
     * replicas.
     */
    public static LettuceConnections openThroughEndpoint(
            DrillEndpoint endpoint, List<String> addresses, Duration timeout, ClientResources resources) {
        EndpointKind kind = EndpointModel.of(endpoint.id()).kind();
        return openEach(addresses, kind, "RedisClient, one connection to each address", timeout, resources);
    }

    /** As {@link #open}, with Lettuce's ordinary connection to the primary that the Sentinels name. It reads from no replica. */
    public static LettuceConnections primaryOnly(String uri, Duration timeout, ClientResources resources) {
        return openEach(List.of(uri), EndpointKind.PLAIN, "RedisClient.connect, one connection", timeout, resources);
    }

    private static LettuceConnections openEach(
            List<String> addresses, EndpointKind kind, String setup, Duration timeout, ClientResources resources) {
        RedisClient client = RedisClient.create(resources);
        Runnable closeAction = () -> shutdown(client, resources);
        try {
            List<RedisURI> uris = addresses.stream().map(RedisURI::create).toList();
            uris.forEach(uri -> uri.setTimeout(timeout));
            ClientOptions.Builder options = ClientOptions.builder().timeoutOptions(TimeoutOptions.enabled(timeout));
            List<String> settings = describeSettings(timeout, setup);
            if (kind == EndpointKind.TWEMPROXY) {
                options.protocolVersion(ProtocolVersion.RESP2)
                        .maintNotificationsConfig(MaintNotificationsConfig.disabled());
                uris.getFirst().setLibraryName("");
                uris.getFirst().setLibraryVersion("");
                settings.add(
                        "RESP2, with no CLIENT commands in the handshake, because twemproxy does not support them");
            }
            client.setOptions(options.build());
            List<RedisCommands<String, String>> connections = uris.stream()
                    .map(uri -> connectWithRetries(() -> client.connect(uri)).sync())
                    .toList();
            return new LettuceConnections(connections.getFirst(), connections.getLast(), settings, closeAction);
        } catch (RuntimeException e) {
            closeAction.run();
            throw e;
        }
    }

    private static LettuceConnections openSentinel(String address, Duration timeout, ClientResources resources) {
        RedisURI uri = RedisURI.create(address);
        uri.setTimeout(timeout);
        RedisClient client = RedisClient.create(resources);
        client.setOptions(ClientOptions.builder()
                .timeoutOptions(TimeoutOptions.enabled(timeout))
                .build());
        try {
            StatefulRedisMasterReplicaConnection<String, String> primary =
                    connectWithRetries(() -> MasterReplica.connect(client, StringCodec.UTF8, uri));
            primary.setReadFrom(ReadFrom.MASTER);
            StatefulRedisMasterReplicaConnection<String, String> replicas =
                    connectWithRetries(() -> MasterReplica.connect(client, StringCodec.UTF8, uri));
            replicas.setReadFrom(ReadFrom.REPLICA_PREFERRED);
            List<String> settings = describeSettings(primary.getTimeout(), "MasterReplica.connect, " + TWO_CONNECTIONS);
            return new LettuceConnections(
                    primary.sync(), replicas.sync(), settings, () -> shutdown(client, resources, primary, replicas));
        } catch (RuntimeException e) {
            shutdown(client, resources);
            throw e;
        }
    }

    private static LettuceConnections openCluster(String address, Duration timeout, ClientResources resources) {
        List<RedisURI> uris =
                RedisClusterURIUtil.toRedisURIs(URI.create(address.replaceFirst(CLUSTER_SCHEME, "redis:")));
        uris.forEach(uri -> uri.setTimeout(timeout));
        RedisClusterClient client = RedisClusterClient.create(resources, uris);
        client.setOptions(ClusterClientOptions.builder()
                .timeoutOptions(TimeoutOptions.enabled(timeout))
                .topologyRefreshOptions(ClusterTopologyRefreshOptions.builder()
                        .enablePeriodicRefresh(TOPOLOGY_REFRESH_PERIOD)
                        .build())
                .build());
        try {
            StatefulRedisClusterConnection<String, String> primary =
                    connectWithRetries(() -> client.connect(StringCodec.UTF8));
            primary.setReadFrom(ReadFrom.MASTER);
            StatefulRedisClusterConnection<String, String> replicas =
                    connectWithRetries(() -> client.connect(StringCodec.UTF8));
            replicas.setReadFrom(ReadFrom.REPLICA_PREFERRED);
            List<String> settings = describeSettings(
                    primary.getTimeout(),
                    "RedisClusterClient, " + TWO_CONNECTIONS,
                    "topology refresh every " + Formats.duration(TOPOLOGY_REFRESH_PERIOD)
                            + " and on all adaptive triggers (the default)");
            return new LettuceConnections(
                    primary.sync(), replicas.sync(), settings, () -> shutdown(client, resources, primary, replicas));
        } catch (RuntimeException e) {
            shutdown(client, resources);
            throw e;
        }
    }

    /** Lettuce gives a handshake only the timeout of a call, which a cold JVM on a busy machine can exceed. */
    private static <C> C connectWithRetries(Supplier<C> connect) {
        for (int attempt = 1; ; attempt++) {
            try {
                return connect.get();
            } catch (RedisException e) {
                if (attempt == MAX_CONNECT_ATTEMPTS || Thread.currentThread().isInterrupted()) {
                    throw e;
                }
            }
        }
    }

    private static List<String> describeSettings(Duration timeout, String... first) {
        List<String> settings = new ArrayList<>(List.of(first));
        settings.add("timeout " + Formats.duration(timeout));
        settings.add("TimeoutOptions.enabled");
        return settings;
    }

    private static void shutdown(
            AbstractRedisClient client, ClientResources resources, StatefulConnection<?, ?>... connections) {
        List.of(connections).forEach(StatefulConnection::close);
        client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
        // Without the quiet period, a cluster client that is refreshing its topology would complain.
        resources.shutdown(200, 2_000, TimeUnit.MILLISECONDS).awaitUninterruptibly(5, TimeUnit.SECONDS);
    }
}
