package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.config.Credentials;
import dev.lockstep.topology.internal.connect.ConnectionStyle;
import dev.lockstep.topology.internal.connect.Dialer;
import dev.lockstep.topology.internal.connect.Problem;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** One {@link AdminConnection} to each server of a deployment, opened when it is first used. Not thread-safe. */
public final class AdminConnections implements AutoCloseable {

    private static final Duration CLOSED = Duration.ofSeconds(1);

    private final Dialer dialer;
    private final RedisClient dataNodeClient;
    private final RedisClient sentinelClient;
    private final @Nullable String name;
    private final Map<NodeAddress, AdminConnection> dataNodes = new HashMap<>();
    private final Map<NodeAddress, AdminConnection> sentinels = new HashMap<>();

    /** @param name what data nodes show of these connections in {@code CLIENT LIST}; null for the deployment's own name */
    public AdminConnections(
            Dialer dialer, RedisClient dataNodeClient, RedisClient sentinelClient, @Nullable String name) {
        this.dialer = dialer;
        this.dataNodeClient = dataNodeClient;
        this.sentinelClient = sentinelClient;
        this.name = name;
    }

    public Deployment deployment() {
        return dialer.deployment();
    }

    AdminConnection dataNode(NodeAddress address) {
        return dataNodes.computeIfAbsent(address, this::another);
    }

    /** A further connection to a data node, which the caller closes. */
    public AdminConnection another(NodeAddress address) {
        RedisURI uri = deployment().dataNode(address);
        if (name != null) {
            uri.setClientName(name);
        }
        return connection(address.toString(), dataNodeClient, uri, ConnectionStyle.toDataNode(deployment()));
    }

    public AdminConnection sentinel(NodeAddress address) {
        return sentinels.computeIfAbsent(
                address,
                a -> connection(
                        "sentinel " + a,
                        sentinelClient,
                        deployment().sentinelNode(a),
                        ConnectionStyle.toSentinel(deployment())));
    }

    private AdminConnection connection(String server, RedisClient client, RedisURI uri, ConnectionStyle style) {
        // The connection lives for seconds. Credentials that are renewed meanwhile would be sent into its transactions.
        Credentials.neverRenew(uri);
        return new AdminConnection(
                server,
                () -> client.connectAsync(StringCodec.UTF8, uri),
                deployment().connectTimeout(),
                failure -> Problem.of(failure, style).text());
    }

    /** The sentinels that were asked so far. */
    List<NodeAddress> sentinels() {
        return List.copyOf(sentinels.keySet());
    }

    @Override
    public void close() {
        List<AdminConnection> all = new ArrayList<>(dataNodes.values());
        all.addAll(sentinels.values());
        CompletableFuture.allOf(all.stream().map(AdminConnection::close).toArray(CompletableFuture<?>[]::new))
                .orTimeout(CLOSED.toMillis(), TimeUnit.MILLISECONDS)
                .exceptionally(late -> null)
                .join();
    }
}
