package dev.lockstep.topology;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisCommandInterruptedException;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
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
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One server that a switchover or a trial speaks to: a connection, made again when it was lost, and commands whose answers are waited
 * for within a bound.
 *
 * <p>What fails says in its text which server was asked what, what it answered, and what to do. Not thread-safe.
 */
final class Wire {

    /** The name that data nodes show of a switchover's connections in {@code CLIENT LIST}. */
    static final String NAME = "lockstep-switchover";

    private static final Set<String> CONTAINERS = Set.of("ACL", "CLIENT", "CLUSTER", "CONFIG", "SENTINEL");
    private static final StringCodec UTF8 = StringCodec.UTF8;
    /** Lettuce's words for a command that it has certainly not sent. */
    private static final String NOT_TAKEN = "Currently not connected";

    private static final int MOST_TRIES = 5;
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final NodeAddress address;
    private final RedisClient client;
    private final RedisURI uri;
    private final Approach approach;
    private final Duration patience;
    private @Nullable CompletableFuture<StatefulRedisConnection<String, String>> opening;

    private Wire(NodeAddress address, RedisURI uri, Deployment deployment, RedisClient client, Approach approach) {
        this.address = address;
        this.uri = uri;
        // It lives for seconds. Credentials that are renewed meanwhile would be sent into its transactions.
        Credentials.neverRenew(uri);
        this.client = client;
        this.approach = approach;
        this.patience = deployment.connectTimeout();
    }

    static Wire toDataNode(NodeAddress address, Deployment deployment, RedisClient client, @Nullable String name) {
        RedisURI uri = deployment.dataNode(address);
        if (name != null) {
            uri.setClientName(name);
        }
        return new Wire(address, uri, deployment, client, Approach.toDataNode(deployment));
    }

    static Wire toSentinel(NodeAddress address, Deployment deployment, RedisClient client) {
        return new Wire(address, deployment.sentinelNode(address), deployment, client, Approach.toSentinel(deployment));
    }

    NodeAddress address() {
        return address;
    }

    /** How long an answer is waited for. */
    Duration patience() {
        return patience;
    }

    /** Sends a command whose reply is one text. Commands that are sent one after another arrive so while no connection is lost. */
    CompletableFuture<String> send(String... words) {
        return send(new TextOutput(), words);
    }

    /** As {@link #send}, for a reply of texts. */
    CompletableFuture<List<String>> sendForList(String... words) {
        return send(new ValueListOutput<>(UTF8), words);
    }

    /**
     * Sends a command and waits for its reply, one text.
     *
     * @throws RedisException if the server refuses, does not answer in time, or cannot be reached
     */
    String ask(String... words) {
        return insist(() -> send(words), words);
    }

    /** As {@link #ask}, for a reply of names and values. */
    Map<String, String> askForMap(String... words) {
        return insist(() -> send(new MapOutput<>(UTF8), words), words);
    }

    /** As {@link #ask}, for a reply of texts. */
    List<String> askForList(String... words) {
        return insist(() -> sendForList(words), words);
    }

    /** As {@link #ask}, for a reply of several maps. */
    List<Map<String, String>> askForMaps(String... words) {
        return insist(() -> send(new ListOfMapsOutput<>(UTF8), words), words);
    }

    /** As {@link #ask}, for a command that may well be refused: the error that the server answers; null if there is none. */
    @Nullable
    String refusal(String... words) {
        try {
            insist(() -> send(new NestedMultiOutput<>(UTF8), words), words); // takes a reply of any type
            return null;
        } catch (RedisCommandExecutionException e) {
            return reply(e.getCause());
        }
    }

    private <T> CompletableFuture<T> send(CommandOutput<String, String, T> output, String... words) {
        CommandArgs<String, String> args = new CommandArgs<>(UTF8);
        for (int i = 1; i < words.length; i++) {
            args.add(words[i]);
        }
        return connection()
                .thenCompose(connection -> connection
                        .async()
                        .dispatch(new Keyword(words[0]), output, args)
                        .toCompletableFuture());
    }

    private CompletableFuture<StatefulRedisConnection<String, String>> connection() {
        CompletableFuture<StatefulRedisConnection<String, String>> now = opening;
        boolean lost = now != null
                && now.isDone()
                && (now.isCompletedExceptionally() || !now.join().isOpen());
        if (now == null || lost) {
            CompletableFuture<Void> unused = close();
            now = client.connectAsync(UTF8, uri).toCompletableFuture();
            opening = now;
        }
        return now;
    }

    /** Asks again where Lettuce did not take the question, since the connection was not ready yet or had just been lost. */
    private <T> T insist(Supplier<CompletableFuture<T>> question, String... words) {
        for (int tries = 1; ; tries++) {
            try {
                return await(question.get(), words);
            } catch (RedisConnectionException e) {
                if (tries == MOST_TRIES || !String.valueOf(e.getMessage()).contains(NOT_TAKEN)) {
                    throw e;
                }
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        }
    }

    private <T> T await(CompletableFuture<T> reply, String... words) {
        try {
            return reply.get(patience.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw new RedisCommandTimeoutException(
                    this + " did not answer " + name(words) + " within " + patience.toMillis() + " ms");
        } catch (ExecutionException e) {
            throw explained(e, words);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // of a trial: a switchover has a thread of its own
            throw new RedisCommandInterruptedException(e);
        }
    }

    /** What went wrong with a command, in words for people; an error reply stays one by its type. */
    RedisException explained(Throwable failure, String... words) {
        String reply = reply(failure);
        if (reply != null) {
            String next = reply.startsWith("NOPERM")
                    ? "; grant its user +" + name(words).replace(' ', '|').toLowerCase(Locale.ROOT)
                    : "";
            return new RedisCommandExecutionException(
                    this + " answered " + name(words) + " with: " + reply + next, failure);
        }
        return new RedisConnectionException(
                this + " could not be asked " + name(words) + ": "
                        + Problem.of(failure, approach).text(),
                failure);
    }

    /** The error reply that is behind a failure; null if none is. */
    private static @Nullable String reply(@Nullable Throwable failure) {
        for (Throwable at = failure; at != null; at = at.getCause()) {
            if (at instanceof RedisCommandExecutionException) {
                return String.valueOf(at.getMessage());
            }
        }
        return null;
    }

    /** Without its arguments, which say nothing to a reader, or too much. */
    private static String name(String... words) {
        return CONTAINERS.contains(words[0]) ? words[0] + " " + words[1] : words[0];
    }

    @Override
    public String toString() {
        return (approach.sentinel() ? "sentinel " : "") + address;
    }

    /** Gives the connection up, if there is one. */
    CompletableFuture<Void> close() {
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
            output = bytes == null ? "" : UTF8.decodeValue(bytes);
        }

        @Override
        public void set(long integer) {
            output = Long.toString(integer);
        }
    }

    /** A command's name. In lower case, so that Lettuce passes MULTI on as it is instead of collecting what follows. */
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
