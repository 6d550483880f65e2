package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.StallAwareTimeout;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.NestedMultiOutput;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens a topology watcher's connections to data nodes. It detects proxies such as twemproxy that reject the handshake ({@code HELLO},
 * {@code CLIENT}), and connects to them without it. Thread-safe.
 */
public final class Dialer {

    /* A load balancer without a backend also closes new connections, and mistaking it for such a proxy would permanently disable client
     * guarantees. So detection requires, twice in a row, a connection that answers PING and is then closed on a handshake command. An
     * endpoint that has accepted the handshake once is never tested. */

    private static final Logger LOG = LoggerFactory.getLogger(Dialer.class);

    private final AsyncClient client;
    private final UnaryOperator<Deployment> toCluster;
    private final UnaryOperator<Deployment> disableHandshake;
    private volatile Deployment effectiveDeployment;
    private volatile boolean detectionDone;

    /**
     * @param detectProxy whether to test for a proxy that rejects the handshake
     * @param toCluster copies a deployment with the mode CLUSTER
     * @param disableHandshake copies a deployment with the handshake disabled
     */
    public Dialer(
            Deployment deployment,
            AsyncClient client,
            boolean detectProxy,
            UnaryOperator<Deployment> toCluster,
            UnaryOperator<Deployment> disableHandshake) {
        this.client = client;
        this.toCluster = toCluster;
        this.disableHandshake = disableHandshake;
        this.effectiveDeployment = deployment;
        this.detectionDone = !detectProxy;
        client.setOptions(deployment.clientOptions());
        client.applyTimeouts(deployment);
    }

    /** The deployment, with its settings adapted to the endpoint. */
    public Deployment deployment() {
        return effectiveDeployment;
    }

    /** The endpoint has turned out to be a node of a Redis Cluster. */
    public void switchToClusterMode() {
        effectiveDeployment = toCluster.apply(effectiveDeployment);
    }

    public CompletableFuture<StatefulRedisConnection<String, String>> connect(NodeAddress address) {
        if (detectionDone) {
            return open(effectiveDeployment, address);
        }
        return open(effectiveDeployment, address)
                .thenApply(connection -> {
                    detectionDone = true;
                    return connection;
                })
                .exceptionallyCompose(failure -> retryWithoutHandshake(address, failure));
    }

    private CompletableFuture<StatefulRedisConnection<String, String>> retryWithoutHandshake(
            NodeAddress address, Throwable failure) {
        String error = ErrorReplies.of(failure);
        // Some proxies take a password only by AUTH, and answer any other first command with NOAUTH.
        boolean rejectedWithError = ErrorReplies.isUnsupported(error)
                || (ErrorCode.of(error) == ErrorCode.NOAUTH && effectiveDeployment.password() != null);
        if (!rejectedWithError && !Problem.isClosedDuringHandshake(failure)) {
            return CompletableFuture.failedFuture(failure);
        }
        Deployment noHandshake = disableHandshake.apply(effectiveDeployment);
        Deployment testSettings = noHandshake.toBuilder().database(0).build();
        return testHandshakeRejected(testSettings, address, rejectedWithError)
                .thenCompose(rejectedOnce -> rejectedOnce
                        ? testHandshakeRejected(testSettings, address, rejectedWithError)
                        : CompletableFuture.completedFuture(false))
                // An error reply, such as one about the password, says more than a closed connection.
                .exceptionallyCompose(testFailure ->
                        CompletableFuture.failedFuture(ErrorReplies.of(testFailure) == null ? failure : testFailure))
                .thenCompose(rejectedTwice -> {
                    if (!rejectedTwice || detectionDone) {
                        return CompletableFuture.failedFuture(failure);
                    }
                    effectiveDeployment = noHandshake;
                    LOG.debug(
                            "{} rejected the handshake; treating it as a proxy and not sending HELLO, CLIENT or INFO",
                            address);
                    detectionDone = true;
                    return connect(address);
                });
    }

    /** Tests on a new connection whether the endpoint answers PING but rejects the handshake. */
    private CompletableFuture<Boolean> testHandshakeRejected(
            Deployment noHandshake, NodeAddress address, boolean rejectedWithError) {
        return open(noHandshake, address).thenCompose(connection -> {
            CompletableFuture<Boolean> rejected = send(connection, "PING")
                    .thenCompose(_ -> rejectedWithError
                            ? CompletableFuture.completedFuture(true)
                            : closesOnHandshake(connection));
            // A timeout that does not count time in which this process is stalled.
            StallAwareTimeout.start(
                    rejected,
                    3 * noHandshake.connectTimeout().toNanos(),
                    StallAwareTimeout.schedulerOf(client.eventLoopOf(connection)),
                    () -> rejected.complete(false));
            return rejected.whenComplete((_, _) -> {
                var _ = connection.closeAsync();
            });
        });
    }

    private static CompletableFuture<Boolean> closesOnHandshake(StatefulRedisConnection<String, String> connection) {
        return closesOn(connection, "HELLO", "2")
                .thenCompose(closed ->
                        closed ? CompletableFuture.completedFuture(true) : closesOn(connection, "CLIENT", "GETNAME"));
    }

    private static CompletableFuture<Boolean> closesOn(
            StatefulRedisConnection<String, String> connection, String... command) {
        return send(connection, command).handle((_, failure) -> failure != null && ErrorReplies.of(failure) == null);
    }

    private static CompletableFuture<?> send(StatefulRedisConnection<String, String> connection, String... command) {
        return AdminConnection.dispatch(connection.async(), new NestedMultiOutput<>(StringCodec.UTF8), command);
    }

    /** Synchronized because it switches the shared client's options, which Lettuce reads before {@code connectAsync} returns. */
    private synchronized CompletableFuture<StatefulRedisConnection<String, String>> open(
            Deployment settings, NodeAddress address) {
        // Switch the options if they differ from the settings. An unset protocol version means that the client sends
        // the handshake.
        if (settings.supportsHandshake() != (client.getOptions().getConfiguredProtocolVersion() == null)) {
            client.setOptions(settings.clientOptions());
        }
        // No CLIENT SETINFO, which a minimal user would have in its ACL LOG.
        RedisURI uri = settings.dataNode(address);
        uri.setLibraryName("");
        uri.setLibraryVersion("");
        return client.connectAsync(StringCodec.UTF8, uri).toCompletableFuture();
    }
}
