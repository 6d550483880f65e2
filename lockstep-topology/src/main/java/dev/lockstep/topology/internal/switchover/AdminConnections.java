package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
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

    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

    private final Dialer dialer;
    private final RedisClient dataNodeClient;
    private final RedisClient sentinelClient;
    private final @Nullable String clientName;
    private final Map<NodeAddress, AdminConnection> dataNodes = new HashMap<>();
    private final Map<NodeAddress, AdminConnection> sentinels = new HashMap<>();

    /** @param clientName the name of data node connections in {@code CLIENT LIST}; null for the deployment's client name */
    public AdminConnections(
            Dialer dialer, RedisClient dataNodeClient, RedisClient sentinelClient, @Nullable String clientName) {
        this.dialer = dialer;
        this.dataNodeClient = dataNodeClient;
        this.sentinelClient = sentinelClient;
        this.clientName = clientName;
    }

    public Deployment deployment() {
        return dialer.deployment();
    }

    AdminConnection dataNode(NodeAddress address) {
        return dataNodes.computeIfAbsent(address, this::newConnection);
    }

    /** Creates an unshared connection to a data node, which the caller must close. */
    public AdminConnection newConnection(NodeAddress address) {
        RedisURI uri = deployment().dataNode(address);
        if (clientName != null) {
            uri.setClientName(clientName);
        }
        return create(
                Message.verbatim(address.toString()), dataNodeClient, uri, ConnectionStyle.toDataNode(deployment()));
    }

    public AdminConnection sentinel(NodeAddress address) {
        return sentinels.computeIfAbsent(
                address,
                a -> create(
                        Message.of("topology.server.sentinel", a),
                        sentinelClient,
                        deployment().sentinelNode(a),
                        ConnectionStyle.toSentinel(deployment())));
    }

    private AdminConnection create(Message server, RedisClient client, RedisURI uri, ConnectionStyle style) {
        // The connection lives only for seconds, and a re-authentication could send AUTH in the middle of a MULTI.
        Credentials.disableRenewal(uri);
        return new AdminConnection(
                server,
                () -> client.connectAsync(StringCodec.UTF8, uri),
                deployment().connectTimeout(),
                failure -> Problem.of(failure, style).message());
    }

    /** The sentinels for which a connection has been requested. */
    List<NodeAddress> sentinels() {
        return List.copyOf(sentinels.keySet());
    }

    @Override
    public void close() {
        List<AdminConnection> all = new ArrayList<>(dataNodes.values());
        all.addAll(sentinels.values());
        CompletableFuture.allOf(all.stream().map(AdminConnection::close).toArray(CompletableFuture<?>[]::new))
                .orTimeout(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .exceptionally(_ -> null)
                .join();
    }
}
