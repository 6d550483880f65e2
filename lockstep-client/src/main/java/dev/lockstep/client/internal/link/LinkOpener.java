package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.PollBudget;
import dev.lockstep.topology.internal.StallAwareTimeout;
import io.lettuce.core.RedisLoadingException;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Opens links. A handshake of PING, CLIENT ID and INFO identifies the server before any application command is sent. */
public final class LinkOpener {

    /**
     * A new, unused connection and what its handshake returned.
     *
     * @param reachedServer the server's run ID, role and replication state, as far as it reports them
     * @param killFilter identifies the connection in a later {@code CLIENT KILL}; null if the server reports no client ID or run ID
     */
    public record Handshake(
            Connection connection, ReachedServer reachedServer, LinkIdentity.@Nullable KillFilter killFilter) {

        public LinkIdentity toIdentity(String serverId) {
            return new LinkIdentity(serverId, reachedServer.runId(), killFilter);
        }
    }

    /** Decides whether a new connection has found the right server. */
    @FunctionalInterface
    public interface ServerVerifier {
        /** Returns the server's ID; null if the connection must not be used. */
        @Nullable
        String verify(ReachedServer reachedServer);
    }

    private static final class WrongServerException extends IllegalStateException {
        WrongServerException(ReachedServer reachedServer) {
            super(
                    reachedServer.isPrimary()
                            ? "the address points to a different server than expected"
                            : "the server reports that it is a replica");
        }
    }

    private static final Pattern PEER = Pattern.compile("\\baddr=(\\S+)");

    private final Environment environment;
    private final SettingsCheck settings;

    public LinkOpener(Environment environment) {
        this.environment = environment;
        this.settings = new SettingsCheck(environment.events());
    }

    public CompletionStage<NodeLink> open(NodeAddress address, ServerVerifier verifier, NodeLink.Handler handler) {
        return connect(address)
                .thenApply(handshake -> startLink(handshake, verifyOrThrow(handshake, verifier), handler));
    }

    private String verifyOrThrow(Handshake handshake, ServerVerifier verifier) {
        String serverId = verifier.verify(handshake.reachedServer());
        if (serverId == null) {
            closeLater(handshake);
            throw new WrongServerException(handshake.reachedServer());
        }
        return serverId;
    }

    /**
     * Closes a connection that has reached the wrong server, after a delay. If it were closed at once, a least-connections load balancer
     * would pick the same server again.
     */
    public void closeLater(Handshake handshake) {
        environment.scheduler().schedule(PollBudget.MISMATCH_LINGER_NANOS, handshake.connection()::drop);
    }

    /** Opens a link for reads from a replica. In a Redis Cluster, that requires {@code READONLY}. */
    public CompletionStage<NodeLink> openForReads(
            NodeAddress address, ServerVerifier verifier, NodeLink.Handler handler) {
        if (environment.topology().slotCount() == 0) {
            return open(address, verifier, handler);
        }
        return connect(address)
                .thenCompose(handshake ->
                        initialize(handshake, verifier, handler, InternalCommands.text(CommandType.READONLY)));
    }

    /**
     * A link on which the server sends invalidations.
     *
     * @param onInvalidation see {@link Connection#onInvalidation}
     */
    public CompletionStage<NodeLink> openTracked(
            NodeAddress address,
            ServerVerifier verifier,
            NodeLink.Handler handler,
            Consumer<@Nullable List<ByteBuffer>> onInvalidation) {
        return environment
                .trackingConnector()
                .apply(address)
                .thenCompose(connection -> performHandshake(address, connection))
                .thenCompose(handshake -> {
                    handshake.connection().onInvalidation(onInvalidation);
                    return initialize(
                            handshake, verifier, handler, InternalCommands.text(CommandType.CLIENT, "TRACKING", "ON"));
                });
    }

    /** Warns of server settings that make replication offsets unreliable. */
    public void checkSettings(NodeLink link) {
        if (link.initialReplicationInfo != null) {
            settings.checkOnce(link);
        }
    }

    private CompletionStage<NodeLink> initialize(
            Handshake handshake,
            ServerVerifier verifier,
            NodeLink.Handler handler,
            Command<byte[], byte[], String> command) {
        String serverId = verifyOrThrow(handshake, verifier);
        Connection connection = handshake.connection();
        return withConnectTimeout(connection, connection.query(command))
                .thenApply(_ -> startLink(handshake, serverId, handler));
    }

    private NodeLink startLink(Handshake handshake, String serverId, NodeLink.Handler handler) {
        long socketTimeoutNanos = environment.deployment().socketTimeout().toNanos();
        NodeLink link = new NodeLink(handshake, serverId, handler, socketTimeoutNanos, environment.scheduler());
        link.start();
        return link;
    }

    public CompletionStage<Handshake> connect(NodeAddress address) {
        return environment.connector().apply(address).thenCompose(connection -> performHandshake(address, connection));
    }

    private CompletionStage<Handshake> performHandshake(NodeAddress address, Connection connection) {
        var loaded = connection.query(InternalCommands.text(CommandType.PING)); // fails while the server loads its data
        // Some proxies close the connection at an unknown command, so they get only the PING.
        if (!environment.topology().supportsHandshake()) {
            return withConnectTimeout(
                    connection,
                    loaded.thenApply(_ -> new Handshake(connection, ReachedServer.of(address, null, null), null)));
        }
        // If the user may not run PING, repeat the handshake with INFO persistence as the loading check.
        return withConnectTimeout(
                connection,
                identify(address, connection, loaded)
                        .exceptionallyCompose(failure -> isForbidden(loaded)
                                ? identify(address, connection, checkLoadedViaInfo(connection))
                                : CompletableFuture.failedFuture(failure)));
    }

    private static boolean isForbidden(CompletableFuture<?> reply) {
        return reply.handle((_, failure) -> ErrorReplies.isUnsupportedOrDenied(ErrorReplies.of(failure)))
                .getNow(false);
    }

    /** Yields null if the endpoint does not offer the section to this user. */
    private static CompletableFuture<@Nullable String> fetchInfo(Connection connection, String section) {
        return ErrorReplies.nullIfUnavailable(connection.query(InternalCommands.text(CommandType.INFO, section)));
    }

    private static CompletableFuture<?> checkLoadedViaInfo(Connection connection) {
        return fetchInfo(connection, "persistence").thenAccept(info -> {
            if (info != null && new InfoText(info).number("loading", 0) != 0) {
                throw new RedisLoadingException("LOADING the server is loading its data");
            }
        });
    }

    /** @param loaded the loading check, sent first, since a server's replication state is valid only once it has loaded its data */
    private CompletableFuture<Handshake> identify(
            NodeAddress address, Connection connection, CompletableFuture<?> loaded) {
        var id = ErrorReplies.nullIfUnavailable(connection.query(InternalCommands.number(CommandType.CLIENT, "ID")));
        var server = fetchInfo(connection, "server");
        var replication = fetchInfo(connection, "replication");
        return CompletableFuture.allOf(loaded, id, server, replication).thenCompose(_ -> {
            ReachedServer reachedServer = ReachedServer.of(address, server.join(), replication.join())
                    .asSeenIn(environment.topology().current());
            Long clientId = id.join();
            if (clientId == null || reachedServer.runId() == null) {
                return CompletableFuture.completedFuture(new Handshake(connection, reachedServer, null));
            }
            return fetchPeerAddress(connection, reachedServer)
                    .thenApply(peer ->
                            new Handshake(connection, reachedServer, new LinkIdentity.KillFilter(clientId, peer)));
        });
    }

    /**
     * An endpoint without replication info may be one of several proxies whose client IDs overlap, so CLIENT KILL needs the address too.
     */
    private static CompletableFuture<@Nullable String> fetchPeerAddress(
            Connection connection, ReachedServer reachedServer) {
        if (reachedServer.standing().info() != null) {
            return CompletableFuture.completedFuture(null);
        }
        return connection
                .query(InternalCommands.text(CommandType.CLIENT, "INFO"))
                .handle((line, _) -> {
                    Matcher peer = PEER.matcher(line == null ? "" : line);
                    return peer.find() ? peer.group(1) : null;
                });
    }

    /** Closes the connection if the step fails, or if the server does not answer within the connect timeout. */
    private <T> CompletionStage<T> withConnectTimeout(Connection connection, CompletableFuture<T> step) {
        // The timeout does not count pauses of this JVM. The first lambda schedules its checks on the event loop, and
        // the second runs when it expires.
        StallAwareTimeout.start(
                step,
                environment.deployment().connectTimeout().toNanos(),
                (nanos, next) -> environment.scheduler().schedule(nanos, () -> {
                    if (!step.isDone()) {
                        onEventLoop(connection, next, step);
                    }
                }),
                () -> step.completeExceptionally(new TimeoutException("the server did not respond in time")));
        return step.whenComplete((_, failure) -> {
            if (failure != null) {
                connection.drop();
            }
        });
    }

    private static void onEventLoop(Connection connection, Runnable action, CompletableFuture<?> step) {
        try {
            connection.execute(action);
        } catch (RejectedExecutionException | IllegalStateException lost) {
            step.completeExceptionally(lost);
        }
    }
}
