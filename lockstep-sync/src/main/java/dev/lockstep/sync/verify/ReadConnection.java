package dev.lockstep.sync.verify;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.server.Distance;
import dev.lockstep.sync.internal.server.NoTouch;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.ServerVersion;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.ByteArrayCodec;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** One connection to one server, in one of its databases, on which only reading commands are sent. Thread-safe. */
final class ReadConnection implements AutoCloseable {

    static final String CLIENT_NAME = "lockstep-verify";

    private final NodeAddress address;
    private final StatefulRedisConnection<byte[], byte[]> connection;
    private final Duration patience;
    private final LongSupplier clock;
    private final AtomicBoolean closed = new AtomicBoolean();
    private volatile long roundTrip = Long.MAX_VALUE;
    private volatile long heardAt;
    private String runId = "";
    private ServerTraits traits = new ServerTraits(false, false, false, false, false);

    private ReadConnection(
            NodeAddress address,
            StatefulRedisConnection<byte[], byte[]> connection,
            Duration patience,
            LongSupplier clock) {
        this.address = address;
        this.connection = connection;
        this.patience = patience;
        this.clock = clock;
        this.heardAt = clock.getAsLong();
    }

    /**
     * Connects, and asks for the server's run id and the commands that it supports.
     *
     * @throws RedisException if it cannot be reached, does not answer in time, or refuses
     */
    static ReadConnection open(
            RedisClient client, Deployment deployment, NodeAddress address, int database, LongSupplier clock)
            throws InterruptedException {
        RedisURI uri = deployment.dataNode(address);
        uri.setDatabase(database);
        if (uri.getClientName() == null) {
            uri.setClientName(CLIENT_NAME);
        }
        CompletableFuture<StatefulRedisConnection<byte[], byte[]>> opening =
                client.connectAsync(ByteArrayCodec.INSTANCE, uri).toCompletableFuture();
        try {
            Duration bound = deployment.connectTimeout().multipliedBy(2);
            ReadConnection node = new ReadConnection(
                    address,
                    opening.get(bound.toMillis(), TimeUnit.MILLISECONDS),
                    deployment.timeout().dividedBy(3),
                    clock);
            node.identify();
            return node;
        } catch (ExecutionException | TimeoutException e) {
            opening.thenAccept(StatefulRedisConnection::closeAsync);
            throw new RedisException("no connection to " + address + ": " + Causes.rootText(e), e);
        }
    }

    private void identify() throws InterruptedException {
        StringBuilder info = new StringBuilder();
        boolean[] knows = new boolean[3];
        ReadCommand server = ReadCommand.of((bytes, depth, index) -> info.append(text(bytes)), "INFO", "server");
        ReadCommand commands = ReadCommand.of(
                new StreamedReply.Tokens() {
                    @Override
                    public void text(@Nullable ByteBuffer bytes, int depth, int index) {}

                    @Override
                    public void number(long number, int depth, int index) {}

                    @Override
                    public void end(int depth, int index) {
                        if (depth == 1) {
                            knows[index] = true; // a null stands for a command that it does not know
                        }
                    }
                },
                "COMMAND",
                "INFO",
                "PEXPIRETIME",
                "HPEXPIRETIME",
                "FUNCTION");
        ask(List.of(server, commands));
        for (ReadCommand asked : List.of(server, commands)) {
            if (asked.refusal() != null) {
                close();
                String why = address + " refuses " + asked.commandName() + ": " + asked.refusal();
                throw ErrorCode.of(asked.refusal())
                                == ErrorCode.NOPERM // waiting does not help, and writes may be paused
                        ? new SyncException(why + ". Grant what the user reader has in docs/permissions.md")
                        : new RedisException(why);
            }
        }
        InfoText fields = new InfoText(info.toString());
        if (NoTouch.isSafe(fields)) {
            ask(List.of(ReadCommand.ifAllowed((text, depth, index) -> {}, "CLIENT", "NO-TOUCH", "ON")));
        }
        runId = Objects.requireNonNullElse(fields.field("run_id"), "");
        ServerVersion version = ServerVersion.asRedis(fields);
        traits = new ServerTraits(knows[0], knows[1], version.atLeast(7, 0), version.atLeast(7, 2), knows[2]);
    }

    static String text(@Nullable ByteBuffer bytes) {
        return bytes == null ? "" : new String(copy(bytes), StandardCharsets.UTF_8);
    }

    static byte[] copy(ByteBuffer bytes) {
        byte[] copy = new byte[bytes.remaining()];
        bytes.duplicate().get(copy);
        return copy;
    }

    NodeAddress address() {
        return address;
    }

    /** The id of the process, new at each start. */
    String runId() {
        return runId;
    }

    ServerTraits traits() {
        return traits;
    }

    /** By the shortest time to an answer so far, since a busy server is no farther. */
    Distance distance() {
        return new Distance(TimeUnit.NANOSECONDS.toMillis(roundTrip));
    }

    boolean isOpen() {
        return !closed.get() && connection.isOpen();
    }

    /**
     * Sends commands together, and waits until each has ended.
     *
     * @throws RedisException as {@link Sent#await} does
     */
    void ask(List<ReadCommand> commands) throws InterruptedException {
        if (!commands.isEmpty()) {
            send(commands).await();
        }
    }

    /** Sends commands together, at least one. */
    Sent send(List<ReadCommand> commands) {
        Sent sent = new Sent(commands);
        Runnable ended = sent::oneEnded;
        commands.forEach(command -> command.ends(ended));
        connection.dispatch(commands);
        return sent;
    }

    /** Commands that are on their way. */
    final class Sent {
        private final List<ReadCommand> commands;
        private final CountDownLatch open;
        private final long sentAt = clock.getAsLong();

        private Sent(List<ReadCommand> commands) {
            this.commands = commands;
            this.open = new CountDownLatch(commands.size());
        }

        private void oneEnded() {
            if (open.getCount() == 1) {
                long now = clock.getAsLong();
                heardAt = now;
                roundTrip = Math.min(roundTrip, now - sentAt);
            }
            open.countDown();
        }

        /** Returns when all have ended, or so many milliseconds after they were sent. */
        void awaitAtMost(long millis) throws InterruptedException {
            boolean unused = open.await(
                    sentAt + TimeUnit.MILLISECONDS.toNanos(millis) - clock.getAsLong(), TimeUnit.NANOSECONDS);
        }

        /**
         * Waits until all have ended. That may take long over a slow link, as long as the server answers earlier commands.
         *
         * @throws RedisException if one of them was not answered: the connection is lost, or was closed because of the silence
         */
        void await() throws InterruptedException {
            while (!open.await(patienceLeft(), TimeUnit.NANOSECONDS)) {
                if (patienceLeft() <= 0) {
                    close();
                    throw new RedisException(address + " did not answer within " + patience.toMillis() + " ms");
                }
            }
            for (ReadCommand ask : commands) {
                Throwable loss = ask.loss();
                if (loss != null) {
                    close();
                    throw new RedisException(
                            "the connection to " + address + " was lost: " + Causes.rootText(loss), loss);
                }
            }
        }

        private long patienceLeft() {
            long now = clock.getAsLong();
            return patience.toNanos() - Math.min(now - sentAt, now - heardAt);
        }
    }

    /** Closes the connection, which fails the unanswered commands. */
    @Override
    public void close() {
        if (closed.compareAndSet(false, true)) {
            CompletableFuture<Void> unused = connection.closeAsync();
        }
    }
}
