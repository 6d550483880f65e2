package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisCommandInterruptedException;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisException;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.output.ListOfMapsOutput;
import io.lettuce.core.output.MapOutput;
import io.lettuce.core.output.NestedMultiOutput;
import io.lettuce.core.output.ValueListOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.ProtocolKeyword;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A connection to one server for administrative commands. It is opened by the first command, and reopened by the first command after a
 * loss.
 *
 * <p>The {@code execute} methods block. Their exceptions name the server, the command, the reply and what to do. Not thread-safe.
 */
public final class AdminConnection {

    private static final Set<String> CONTAINER_COMMANDS = Set.of("ACL", "CLIENT", "CLUSTER", "CONFIG", "SENTINEL");
    private static final StringCodec UTF8 = StringCodec.UTF8;
    /** Lettuce's message for a command that it has certainly not sent. This error can also occur just after connecting. */
    private static final String NOT_SENT_MESSAGE = "Currently not connected";

    private static final int MAX_ATTEMPTS = 5;
    private static final long RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
    private static final Executor RETRY_EXECUTOR =
            CompletableFuture.delayedExecutor(RETRY_DELAY_NANOS, TimeUnit.NANOSECONDS);

    private final Message server;
    private final Supplier<CompletionStage<StatefulRedisConnection<String, String>>> opener;
    private final Duration timeout;
    private final Function<Throwable, Message> failureDescriber;
    private @Nullable CompletableFuture<StatefulRedisConnection<String, String>> connectionFuture;

    /**
     * A connection that is not open yet.
     *
     * @param server names the server in messages
     * @param timeout the longest wait for an answer, connecting included
     * @param failureDescriber describes a failure that is no error reply
     */
    public AdminConnection(
            Message server,
            Supplier<CompletionStage<StatefulRedisConnection<String, String>>> opener,
            Duration timeout,
            Function<Throwable, Message> failureDescriber) {
        this.server = server;
        this.opener = opener;
        this.timeout = timeout;
        this.failureDescriber = failureDescriber;
    }

    /**
     * Runs several commands without blocking, all within one timeout.
     *
     * @param fallback makes the result from the explanation of a failure
     */
    public <T> CompletableFuture<T> query(
            Function<RedisAsyncCommands<String, String>, CompletionStage<T>> commands, Function<Message, T> fallback) {
        return connection()
                .thenCompose(open -> commands.apply(open.async()))
                .orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS)
                .exceptionally(failure -> fallback.apply(failureDescriber.apply(failure)));
    }

    /** Repeats a command of a {@link #query} after any failure but an error reply. The command must change nothing. */
    public static <T> CompletableFuture<T> withRetries(Supplier<CompletionStage<T>> command) {
        return withRetries(command, 1);
    }

    private static <T> CompletableFuture<T> withRetries(Supplier<CompletionStage<T>> command, int attempt) {
        return command.get()
                .toCompletableFuture()
                .exceptionallyCompose(failure -> attempt == MAX_ATTEMPTS || ErrorReplies.of(failure) != null
                        ? CompletableFuture.failedFuture(failure)
                        : CompletableFuture.runAsync(() -> {}, RETRY_EXECUTOR)
                                .thenCompose(_ -> withRetries(command, attempt + 1)));
    }

    /** Sends a command with a string reply, without blocking. Commands arrive in the order sent, unless the connection is lost. */
    public CompletableFuture<String> send(String... command) {
        return send(new TextOutput(), command);
    }

    /** As {@link #send}, for an array reply. */
    public CompletableFuture<List<String>> sendForList(String... command) {
        return send(new ValueListOutput<>(UTF8), command);
    }

    /**
     * Sends a command and waits for its string reply.
     *
     * @throws RedisException if the server replies with an error, times out, or cannot be reached
     */
    public String execute(String... command) {
        return executeRetryingUnsent(() -> send(command), command);
    }

    /** As {@link #execute}, for a reply of names and values. */
    public Map<String, String> executeForMap(String... command) {
        return executeRetryingUnsent(() -> send(new MapOutput<>(UTF8), command), command);
    }

    /** As {@link #execute}, for an array reply. */
    public List<String> executeForList(String... command) {
        return executeRetryingUnsent(() -> sendForList(command), command);
    }

    /** As {@link #execute}, for a reply of several maps. */
    public List<Map<String, String>> executeForMaps(String... command) {
        return executeRetryingUnsent(() -> send(new ListOfMapsOutput<>(UTF8), command), command);
    }

    /** As {@link #execute}, for a reply of any type. Arrays and maps become lists. */
    public List<Object> executeForNested(String... command) {
        return executeRetryingUnsent(() -> send(new NestedMultiOutput<>(UTF8), command), command);
    }

    /** Runs a command that may be rejected. Returns the server's error reply, or null on success. */
    public @Nullable String executeForError(String... command) {
        try {
            executeForNested(command);
            return null;
        } catch (RedisCommandExecutionException e) {
            return ErrorReplies.of(e.getCause());
        }
    }

    private <T> CompletableFuture<T> send(CommandOutput<String, String, T> output, String... command) {
        return connection().thenCompose(open -> dispatch(open.async(), output, command));
    }

    /** Sends a command with a string reply. */
    public static CompletableFuture<String> dispatchForText(
            RedisAsyncCommands<String, String> commands, String... command) {
        return dispatch(commands, new TextOutput(), command);
    }

    /** Sends a command for which Lettuce has no method. */
    public static <T> CompletableFuture<T> dispatch(
            RedisAsyncCommands<String, String> commands, CommandOutput<String, String, T> output, String... command) {
        CommandArgs<String, String> args = new CommandArgs<>(UTF8);
        for (int i = 1; i < command.length; i++) {
            args.add(command[i]);
        }
        return commands.dispatch(new Keyword(command[0]), output, args).toCompletableFuture();
    }

    private CompletableFuture<StatefulRedisConnection<String, String>> connection() {
        CompletableFuture<StatefulRedisConnection<String, String>> current = connectionFuture;
        boolean lost = current != null
                && current.isDone()
                && (current.isCompletedExceptionally() || !current.join().isOpen());
        if (current == null || lost) {
            var _ = close();
            current = opener.get().toCompletableFuture();
            connectionFuture = current;
        }
        return current;
    }

    /**
     * Retries only if Lettuce did not send the command. Unlike {@link #withRetries}, it does so on the caller's thread: a command with side
     * effects must not be sent after its caller has given up.
     */
    private <T> T executeRetryingUnsent(Supplier<CompletableFuture<T>> sender, String... command) {
        for (int attempt = 1; ; attempt++) {
            try {
                return await(sender.get(), command);
            } catch (RedisConnectionException e) {
                if (attempt == MAX_ATTEMPTS || !Causes.rootMessage(e).contains(NOT_SENT_MESSAGE)) {
                    throw e;
                }
                LockSupport.parkNanos(RETRY_DELAY_NANOS);
            }
        }
    }

    private <T> T await(CompletableFuture<T> reply, String... command) {
        try {
            return reply.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException _) {
            throw new Failures.TimedOut(
                    Message.of("topology.command.timeout", server, commandName(command), timeout.toMillis()));
        } catch (ExecutionException e) {
            throw translateFailure(e, command);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // never in a switchover, which has its own thread
            throw new RedisCommandInterruptedException(e);
        }
    }

    /** Describes a command's failure for people. An error reply keeps its type, {@link RedisCommandExecutionException}. */
    public RedisException translateFailure(Throwable failure, String... command) {
        String reply = ErrorReplies.of(failure);
        if (reply != null) {
            String permission = commandName(command).replace(' ', '|').toLowerCase(Locale.ROOT);
            return new Failures.Rejected(
                    ErrorCode.of(reply) == ErrorCode.NOPERM
                            ? Message.of("topology.command.forbidden", server, commandName(command), reply, permission)
                            : Message.of("topology.command.rejected", server, commandName(command), reply),
                    failure);
        }
        return new Failures.ConnectionFailed(
                Message.of("topology.command.not-sent", server, commandName(command), failureDescriber.apply(failure)),
                failure);
    }

    /** The command's name without its arguments, which would not help a reader, or would show secrets. */
    private static String commandName(String... command) {
        return CONTAINER_COMMANDS.contains(command[0]) ? command[0] + " " + command[1] : command[0];
    }

    @Override
    public String toString() {
        return server.toString();
    }

    public CompletableFuture<Void> close() {
        CompletableFuture<StatefulRedisConnection<String, String>> old = connectionFuture;
        connectionFuture = null;
        return old == null
                ? CompletableFuture.completedFuture(null)
                : old.thenCompose(StatefulRedisConnection::closeAsync).exceptionally(_ -> null);
    }

    /** Decodes a status, bulk string or integer reply as a string. */
    private static final class TextOutput extends CommandOutput<String, String, String> {
        TextOutput() {
            super(UTF8, "");
        }

        @Override
        public void set(@Nullable ByteBuffer bytes) {
            if (bytes != null) {
                // Copied first, since a decoder reads a network buffer byte by byte. INFO and CLUSTER NODES are long.
                byte[] text = new byte[bytes.remaining()];
                bytes.get(text);
                output = new String(text, StandardCharsets.UTF_8);
            }
        }

        @Override
        public void set(long integer) {
            output = Long.toString(integer);
        }
    }

    /** A command's name. {@code toString()} is in lower case, so that Lettuce does not recognize MULTI and enter its transaction mode. */
    private record Keyword(String text) implements ProtocolKeyword {

        @Override
        public byte[] getBytes() {
            return text.getBytes(StandardCharsets.US_ASCII);
        }

        @Override
        public String toString() {
            return text.toLowerCase(Locale.ROOT);
        }
    }
}
