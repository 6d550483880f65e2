package dev.lockstep.topology.internal;

import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisCommandInterruptedException;
import io.lettuce.core.RedisCommandTimeoutException;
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
 * A connection for single commands to one server, as a switchover, a trial and the doctor send them. The first command opens it,
 * and the first command after a loss opens it again.
 *
 * <p>The {@code ask} methods block. Their exceptions name the server, the command, the answer and what to do. Not thread-safe.
 */
public final class AdminConnection {

    private static final Set<String> CONTAINERS = Set.of("ACL", "CLIENT", "CLUSTER", "CONFIG", "SENTINEL");
    private static final StringCodec UTF8 = StringCodec.UTF8;
    /** Lettuce's message for a command that it has certainly not sent. It may say so for a moment after it has connected. */
    private static final String NOT_SENT = "Currently not connected";

    private static final int MOST_TRIES = 5;
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
    private static final Executor AFTER_PAUSE = CompletableFuture.delayedExecutor(PAUSE_NANOS, TimeUnit.NANOSECONDS);

    private final String server;
    private final Supplier<CompletionStage<StatefulRedisConnection<String, String>>> opener;
    private final Duration timeout;
    private final Function<Throwable, String> explanation;
    private @Nullable CompletableFuture<StatefulRedisConnection<String, String>> opening;

    /**
     * A connection that is not open yet.
     *
     * @param server names the server in messages
     * @param timeout the longest wait for an answer, connecting included
     * @param explanation describes a failure that is no error reply
     */
    public AdminConnection(
            String server,
            Supplier<CompletionStage<StatefulRedisConnection<String, String>>> opener,
            Duration timeout,
            Function<Throwable, String> explanation) {
        this.server = server;
        this.opener = opener;
        this.timeout = timeout;
        this.explanation = explanation;
    }

    /**
     * Runs several commands without blocking, all within one timeout.
     *
     * @param otherwise makes the result from the explanation of a failure
     */
    public <T> CompletableFuture<T> query(
            Function<RedisAsyncCommands<String, String>, CompletionStage<T>> commands, Function<String, T> otherwise) {
        return connection()
                .thenCompose(open -> commands.apply(open.async()))
                .orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS)
                .exceptionally(failure -> otherwise.apply(explanation.apply(failure)));
    }

    /** Repeats a command of a {@link #query} after any failure but an error reply. The command must change nothing. */
    public static <T> CompletableFuture<T> retried(Supplier<CompletionStage<T>> command) {
        return retried(command, 1);
    }

    private static <T> CompletableFuture<T> retried(Supplier<CompletionStage<T>> command, int tries) {
        return command.get()
                .toCompletableFuture()
                .exceptionallyCompose(failure -> tries == MOST_TRIES || ErrorReplies.of(failure) != null
                        ? CompletableFuture.failedFuture(failure)
                        : CompletableFuture.runAsync(() -> {}, AFTER_PAUSE)
                                .thenCompose(paused -> retried(command, tries + 1)));
    }

    /** Sends a command whose reply is one text. Commands that are sent one after another arrive in that order while no connection is lost. */
    public CompletableFuture<String> send(String... words) {
        return send(new TextOutput(), words);
    }

    /** As {@link #send}, for a reply of texts. */
    public CompletableFuture<List<String>> sendForList(String... words) {
        return send(new ValueListOutput<>(UTF8), words);
    }

    /**
     * Sends a command and waits for its reply, one text.
     *
     * @throws RedisException if the server refuses, does not answer in time, or cannot be reached
     */
    public String ask(String... words) {
        return insist(() -> send(words), words);
    }

    /** As {@link #ask}, for a reply of names and values. */
    public Map<String, String> askForMap(String... words) {
        return insist(() -> send(new MapOutput<>(UTF8), words), words);
    }

    /** As {@link #ask}, for a reply of texts. */
    public List<String> askForList(String... words) {
        return insist(() -> sendForList(words), words);
    }

    /** As {@link #ask}, for a reply of several maps. */
    public List<Map<String, String>> askForMaps(String... words) {
        return insist(() -> send(new ListOfMapsOutput<>(UTF8), words), words);
    }

    /** As {@link #ask}, for a command that may well be refused: the error that the server answers; null if there is none. */
    public @Nullable String refusal(String... words) {
        try {
            insist(() -> send(new NestedMultiOutput<>(UTF8), words), words); // takes a reply of any type
            return null;
        } catch (RedisCommandExecutionException e) {
            return ErrorReplies.of(e.getCause());
        }
    }

    private <T> CompletableFuture<T> send(CommandOutput<String, String, T> output, String... words) {
        return connection().thenCompose(open -> dispatch(open.async(), output, words));
    }

    /** Sends a command whose reply is one text. */
    public static CompletableFuture<String> text(RedisAsyncCommands<String, String> commands, String... words) {
        return dispatch(commands, new TextOutput(), words);
    }

    /** Sends a command for which Lettuce has no method. */
    public static <T> CompletableFuture<T> dispatch(
            RedisAsyncCommands<String, String> commands, CommandOutput<String, String, T> output, String... words) {
        CommandArgs<String, String> args = new CommandArgs<>(UTF8);
        for (int i = 1; i < words.length; i++) {
            args.add(words[i]);
        }
        return commands.dispatch(new Keyword(words[0]), output, args).toCompletableFuture();
    }

    private CompletableFuture<StatefulRedisConnection<String, String>> connection() {
        CompletableFuture<StatefulRedisConnection<String, String>> now = opening;
        boolean lost = now != null
                && now.isDone()
                && (now.isCompletedExceptionally() || !now.join().isOpen());
        if (now == null || lost) {
            CompletableFuture<Void> unused = close();
            now = opener.get().toCompletableFuture();
            opening = now;
        }
        return now;
    }

    /**
     * Repeats a command only if Lettuce did not send it. Unlike {@link #retried}, it does so on the caller's thread: an order must
     * not go out after its caller has given up.
     */
    private <T> T insist(Supplier<CompletableFuture<T>> question, String... words) {
        for (int tries = 1; ; tries++) {
            try {
                return await(question.get(), words);
            } catch (RedisConnectionException e) {
                if (tries == MOST_TRIES || !Causes.rootText(e).contains(NOT_SENT)) {
                    throw e;
                }
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        }
    }

    private <T> T await(CompletableFuture<T> reply, String... words) {
        try {
            return reply.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw new RedisCommandTimeoutException(
                    this + " did not answer " + name(words) + " within " + timeout.toMillis() + " ms");
        } catch (ExecutionException e) {
            throw explained(e, words);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // only in a trial: a switchover has its own thread
            throw new RedisCommandInterruptedException(e);
        }
    }

    /** Describes a command's failure for people. An error reply keeps its type, {@link RedisCommandExecutionException}. */
    public RedisException explained(Throwable failure, String... words) {
        String reply = ErrorReplies.of(failure);
        if (reply != null) {
            String next = ErrorCode.of(reply) == ErrorCode.NOPERM
                    ? "; grant its user +" + name(words).replace(' ', '|').toLowerCase(Locale.ROOT)
                    : "";
            return new RedisCommandExecutionException(
                    this + " answered " + name(words) + " with: " + reply + next, failure);
        }
        return new RedisConnectionException(
                this + " could not be asked " + name(words) + ": " + explanation.apply(failure), failure);
    }

    /** The command's name without its arguments, which would not help a reader, or would show secrets. */
    private static String name(String... words) {
        return CONTAINERS.contains(words[0]) ? words[0] + " " + words[1] : words[0];
    }

    @Override
    public String toString() {
        return server;
    }

    public CompletableFuture<Void> close() {
        CompletableFuture<StatefulRedisConnection<String, String>> old = opening;
        opening = null;
        return old == null
                ? CompletableFuture.completedFuture(null)
                : old.thenCompose(StatefulRedisConnection::closeAsync).exceptionally(neverOpened -> null);
    }

    /** A status, a text or a number. */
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

    /** A command's name. In lower case, so that Lettuce passes MULTI on as it is instead of collecting what follows. */
    private record Keyword(String text) implements ProtocolKeyword {
        @Override
        @SuppressWarnings("deprecation") // abstract in Lettuce 6.3 and 6.4
        public String name() {
            return toString();
        }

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
