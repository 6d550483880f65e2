package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.Patience;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.NestedMultiOutput;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens a watcher's connections to data nodes. It finds out whether the endpoint is a proxy that must not be greeted, as twemproxy, which
 * closes the connection at {@code HELLO}. Thread-safe.
 */
public final class Dialer {

    /* A load balancer without a server closes new connections too, and taking it for such a proxy would drop promises for good. So the
     * proof is a connection that answers PING and then ends at the greeting, twice in a row. An endpoint that has taken the greeting
     * once is never tried. */

    private static final Logger LOG = LoggerFactory.getLogger(Dialer.class);

    private final AsyncClient client;
    private final UnaryOperator<Deployment> toCluster;
    private final UnaryOperator<Deployment> disableHandshake;
    private volatile Deployment spoken;
    private volatile boolean settled;

    /** @param tries whether an endpoint may turn out to be such a proxy */
    public Dialer(
            Deployment deployment,
            AsyncClient client,
            boolean tries,
            UnaryOperator<Deployment> toCluster,
            UnaryOperator<Deployment> disableHandshake) {
        this.client = client;
        this.toCluster = toCluster;
        this.disableHandshake = disableHandshake;
        this.spoken = deployment;
        this.settled = !tries;
        client.setOptions(deployment.clientOptions());
        client.allowSlowHandshakes(deployment);
    }

    /** The deployment with the settings that its endpoint takes. */
    public Deployment deployment() {
        return spoken;
    }

    /** The endpoint has turned out to be a node of a Redis Cluster. */
    public void becomeCluster() {
        spoken = toCluster.apply(spoken);
    }

    public CompletableFuture<StatefulRedisConnection<String, String>> connect(NodeAddress address) {
        if (settled) {
            return open(spoken, address);
        }
        return open(spoken, address)
                .thenApply(connection -> {
                    settled = true;
                    return connection;
                })
                .exceptionallyCompose(failure -> withoutGreeting(address, failure));
    }

    private CompletableFuture<StatefulRedisConnection<String, String>> withoutGreeting(
            NodeAddress address, Throwable failure) {
        boolean refused = ErrorReplies.isNotOffered(ErrorReplies.of(failure));
        if (!refused && !Problem.isClosing(failure)) {
            return CompletableFuture.failedFuture(failure);
        }
        Deployment plain = disableHandshake.apply(spoken);
        Deployment tried = plain.toBuilder().database(0).build();
        return minds(tried, address, refused)
                .thenCompose(once -> once ? minds(tried, address, refused) : CompletableFuture.completedFuture(false))
                // An error reply, such as one about the password, says more than a closed connection.
                .exceptionallyCompose(
                        why -> CompletableFuture.failedFuture(ErrorReplies.of(why) == null ? failure : why))
                .thenCompose(twice -> {
                    if (!twice || settled) {
                        return CompletableFuture.failedFuture(failure);
                    }
                    spoken = plain;
                    LOG.debug("{} rejects the handshake, and is treated as a proxy: no HELLO, CLIENT or INFO", address);
                    settled = true;
                    return connect(address);
                });
    }

    /** Whether the endpoint answers PING, and minds a greeting. */
    private CompletableFuture<Boolean> minds(Deployment plain, NodeAddress address, boolean refused) {
        return open(plain, address).thenCompose(connection -> {
            CompletableFuture<Boolean> minds = send(connection, "PING")
                    .thenCompose(
                            pong -> refused ? CompletableFuture.completedFuture(true) : endsAtGreeting(connection));
            Patience.expect(
                    minds,
                    3 * plain.connectTimeout().toNanos(),
                    Patience.on(client.eventLoopOf(connection)),
                    () -> minds.complete(false));
            return minds.whenComplete((result, failure) -> {
                CompletableFuture<Void> unused = connection.closeAsync();
            });
        });
    }

    private static CompletableFuture<Boolean> endsAtGreeting(StatefulRedisConnection<String, String> connection) {
        return endsAt(connection, "HELLO", "2")
                .thenCompose(ended ->
                        ended ? CompletableFuture.completedFuture(true) : endsAt(connection, "CLIENT", "GETNAME"));
    }

    private static CompletableFuture<Boolean> endsAt(
            StatefulRedisConnection<String, String> connection, String... words) {
        return send(connection, words).handle((reply, failure) -> failure != null && ErrorReplies.of(failure) == null);
    }

    private static CompletableFuture<?> send(StatefulRedisConnection<String, String> connection, String... words) {
        return AdminConnection.dispatch(connection.async(), new NestedMultiOutput<>(StringCodec.UTF8), words);
    }

    /** Lettuce reads the client's options before {@code connectAsync} returns. */
    private synchronized CompletableFuture<StatefulRedisConnection<String, String>> open(
            Deployment as, NodeAddress address) {
        if (as.isGreeted() != (client.getOptions().getConfiguredProtocolVersion() == null)) {
            client.setOptions(as.clientOptions());
        }
        return client.connectAsync(StringCodec.UTF8, as.dataNode(address)).toCompletableFuture();
    }
}
