package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.Patience;
import dev.lockstep.topology.internal.PollBudget;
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
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Opens links. It connects, and asks the server who it is before any call goes there. */
public final class LinkOpener {

    /** A connection that no lane uses yet, and what its server said first. */
    public record Greeted(Connection connection, Landing landing, LinkIdentity.@Nullable Handle handle) {

        public LinkIdentity as(String process) {
            return new LinkIdentity(process, landing.runId(), handle);
        }
    }

    /** Decides whether a new connection has found the right server. */
    @FunctionalInterface
    public interface Check {
        /** Returns the {@link LinkIdentity#process} of the connection; null if the connection must not be used. */
        @Nullable
        String admit(Landing landing);
    }

    /** The failure of a connection that has found another server than the expected one. */
    private static final class Elsewhere extends IllegalStateException {
        private static final long serialVersionUID = 1L;

        Elsewhere(Landing landing) {
            super(
                    landing.isPrimary()
                            ? "it leads to another server than the expected one"
                            : "it says that it is a replica");
        }
    }

    private static final Pattern PEER = Pattern.compile("\\baddr=(\\S+)");

    private final Environment environment;
    private final SettingsCheck settings;

    public LinkOpener(Environment environment) {
        this.environment = environment;
        this.settings = new SettingsCheck(environment.events());
    }

    public CompletionStage<NodeLink> open(NodeAddress address, Check check, NodeLink.Traffic traffic) {
        return connect(address).thenApply(greeted -> link(greeted, admitted(greeted, check), traffic));
    }

    private String admitted(Greeted greeted, Check check) {
        String process = check.admit(greeted.landing());
        if (process == null) {
            leave(greeted);
            throw new Elsewhere(greeted.landing());
        }
        return process;
    }

    /** Closes a connection that has found the wrong server; see {@link PollBudget#MISS_STAYS}. */
    public void leave(Greeted missed) {
        environment.scheduler().later(PollBudget.MISS_STAYS, missed.connection()::drop);
    }

    /** A link on which a node of a Redis Cluster answers reads although it is a replica. */
    public CompletionStage<NodeLink> openForReads(NodeAddress address, Check check, NodeLink.Traffic traffic) {
        if (environment.topology().slots() == 0) {
            return open(address, check, traffic);
        }
        return connect(address)
                .thenCompose(greeted -> prepare(greeted, check, traffic, OwnCommand.text(CommandType.READONLY)));
    }

    /**
     * A link on which the server sends invalidations.
     *
     * @param changes see {@link Connection#onInvalidation}
     */
    public CompletionStage<NodeLink> openTracked(
            NodeAddress address, Check check, NodeLink.Traffic traffic, Consumer<@Nullable List<ByteBuffer>> changes) {
        return connect(address).thenCompose(greeted -> {
            greeted.connection().onInvalidation(changes);
            return prepare(greeted, check, traffic, OwnCommand.text(CommandType.CLIENT, "TRACKING", "ON"));
        });
    }

    /** See {@link SettingsCheck}. */
    public void checkSettings(NodeLink link) {
        if (link.greeting != null) {
            settings.ask(link);
        }
    }

    private CompletionStage<NodeLink> prepare(
            Greeted greeted, Check check, NodeLink.Traffic traffic, Command<byte[], byte[], String> command) {
        String process = admitted(greeted, check);
        Connection connection = greeted.connection();
        return inTime(connection, ask(connection, command)).thenApply(done -> link(greeted, process, traffic));
    }

    private NodeLink link(Greeted greeted, String process, NodeLink.Traffic traffic) {
        long socketTimeout = environment.deployment().socketTimeout().toNanos();
        NodeLink link = new NodeLink(greeted, process, traffic, socketTimeout, environment.scheduler());
        link.start();
        return link;
    }

    public CompletionStage<Greeted> connect(NodeAddress address) {
        return environment.network().apply(address).thenCompose(connection -> greet(address, connection));
    }

    private CompletionStage<Greeted> greet(NodeAddress address, Connection connection) {
        var loaded = ask(connection, OwnCommand.text(CommandType.PING)); // fails while the server loads its data
        if (!environment.topology().isGreeted()) {
            return inTime(
                    connection,
                    loaded.thenApply(pong -> new Greeted(connection, Landing.of(address, null, null), null)));
        }
        return inTime(
                connection,
                identify(address, connection, loaded)
                        .exceptionallyCompose(failure -> isForbidden(loaded)
                                ? identify(address, connection, loadedWithoutPing(connection))
                                : CompletableFuture.failedFuture(failure)));
    }

    private static boolean isForbidden(CompletableFuture<?> reply) {
        return reply.handle((answer, failure) -> ErrorReplies.isForbidden(ErrorReplies.of(failure)))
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
        var id = ErrorReplies.ifOffered(ask(connection, OwnCommand.number(CommandType.CLIENT, "ID")));
        var server = ErrorReplies.ifOffered(ask(connection, OwnCommand.text(CommandType.INFO, "server")));
        var replication = ErrorReplies.ifOffered(ask(connection, OwnCommand.text(CommandType.INFO, "replication")));
        return CompletableFuture.allOf(loaded, id, server, replication).thenCompose(done -> {
            Landing landing = Landing.of(address, server.join(), replication.join());
            Long number = id.join();
            if (number == null || landing.runId() == null) {
                return CompletableFuture.completedFuture(new Greeted(connection, landing, null));
            }
            return peer(connection, landing)
                    .thenApply(peer -> new Greeted(connection, landing, new LinkIdentity.Handle(number, peer)));
        });
    }

    /** An endpoint without a history may be one of several proxies, each of which counts its connections by itself. */
    private static CompletableFuture<@Nullable String> peer(Connection connection, Landing landing) {
        if (landing.standing().info() != null) {
            return CompletableFuture.completedFuture(null);
        }
        return ask(connection, OwnCommand.text(CommandType.CLIENT, "INFO")).handle((line, refused) -> {
            Matcher peer = PEER.matcher(line == null ? "" : line);
            return peer.find() ? peer.group(1) : null;
        });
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
