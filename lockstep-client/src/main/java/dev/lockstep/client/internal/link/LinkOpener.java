package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.Patience;
import io.lettuce.core.RedisLoadingException;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Opens links. It connects, and asks the server who it is before any call goes there. */
public final class LinkOpener {

    /** A connection that no lane uses yet, and what its server said first. */
    public record Greeted(
            NodeAddress address, Connection connection, LinkIdentity identity, ReplicationInfo greeting) {}

    private final Environment environment;
    private final SettingsCheck settings;

    public LinkOpener(Environment environment) {
        this.environment = environment;
        this.settings = new SettingsCheck(environment.events());
    }

    public CompletionStage<NodeLink> open(NodeAddress address, NodeLink.Traffic traffic) {
        return connect(address).thenApply(greeted -> link(greeted, traffic));
    }

    /** A link on which a node of a Redis Cluster answers reads although it is a replica. */
    public CompletionStage<NodeLink> openForReads(NodeAddress address, NodeLink.Traffic traffic) {
        if (environment.topology().slots() == 0) {
            return open(address, traffic);
        }
        return connect(address)
                .thenCompose(greeted -> prepare(greeted, traffic, OwnCommand.text(CommandType.READONLY)));
    }

    /**
     * A link on which the server sends invalidations.
     *
     * @param changes see {@link Connection#onInvalidation}
     */
    public CompletionStage<NodeLink> openTracked(
            NodeAddress address, NodeLink.Traffic traffic, Consumer<@Nullable List<ByteBuffer>> changes) {
        return connect(address).thenCompose(greeted -> {
            greeted.connection().onInvalidation(changes);
            return prepare(greeted, traffic, OwnCommand.text(CommandType.CLIENT, "TRACKING", "ON"));
        });
    }

    /** See {@link SettingsCheck}. */
    public void checkSettings(NodeLink link) {
        settings.ask(link);
    }

    private CompletionStage<NodeLink> prepare(
            Greeted greeted, NodeLink.Traffic traffic, Command<byte[], byte[], String> command) {
        Connection connection = greeted.connection();
        return inTime(connection, ask(connection, command)).thenApply(done -> link(greeted, traffic));
    }

    private NodeLink link(Greeted greeted, NodeLink.Traffic traffic) {
        long socketTimeout = environment.deployment().socketTimeout().toNanos();
        NodeLink link = new NodeLink(greeted, traffic, socketTimeout, environment.scheduler());
        link.start();
        return link;
    }

    public CompletionStage<Greeted> connect(NodeAddress address) {
        return environment.network().apply(address).thenCompose(connection -> greet(address, connection));
    }

    private CompletionStage<Greeted> greet(NodeAddress address, Connection connection) {
        var loaded = ask(connection, OwnCommand.text(CommandType.PING)); // fails while the server loads its data
        return inTime(
                connection,
                identify(address, connection, loaded)
                        .exceptionallyCompose(failure -> isForbidden(loaded)
                                ? identify(address, connection, loadedWithoutPing(connection))
                                : CompletableFuture.failedFuture(failure)));
    }

    private static boolean isForbidden(CompletableFuture<?> reply) {
        return reply.handle((answer, failure) ->
                        failure != null && String.valueOf(failure.getMessage()).startsWith("NOPERM"))
                .getNow(false);
    }

    private static CompletableFuture<?> loadedWithoutPing(Connection connection) {
        return ask(connection, OwnCommand.text(CommandType.INFO, "persistence")).thenAccept(info -> {
            if (new InfoText(info).number("loading", 0) != 0) {
                throw new RedisLoadingException("LOADING the server is loading its data");
            }
        });
    }

    /** @param loaded asked first, since what a server says of its history counts only once it has loaded its data */
    private static CompletableFuture<Greeted> identify(
            NodeAddress address, Connection connection, CompletableFuture<?> loaded) {
        var id = ask(connection, OwnCommand.number(CommandType.CLIENT, "ID"));
        var server = ask(connection, OwnCommand.text(CommandType.INFO, "server"));
        var replication = ask(connection, OwnCommand.text(CommandType.INFO, "replication"));
        return CompletableFuture.allOf(loaded, id, server, replication)
                .thenApply(done -> new Greeted(
                        address,
                        connection,
                        new LinkIdentity(new InfoText(server.join()).required("run_id"), id.join()),
                        ReplicationInfo.parse(replication.join())));
    }

    private static <T> CompletableFuture<T> ask(Connection connection, Command<byte[], byte[], T> command) {
        AsyncCommand<byte[], byte[], T> reply = new AsyncCommand<>(command);
        connection.write(reply);
        return reply;
    }

    /** Closes the connection if the step fails, or if the server does not answer within the connect timeout. */
    private <T> CompletionStage<T> inTime(Connection connection, CompletableFuture<T> step) {
        Patience.expect(
                step,
                environment.deployment().connectTimeout().toNanos(),
                (nanos, next) -> environment.scheduler().later(nanos, () -> {
                    if (!step.isDone()) {
                        onEventLoop(connection, next, step);
                    }
                }),
                () -> step.completeExceptionally(new TimeoutException("it does not answer in time")));
        return step.whenComplete((done, failure) -> {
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
