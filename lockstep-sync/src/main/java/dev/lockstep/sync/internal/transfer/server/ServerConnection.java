package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.command.RespBuffer;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Keyspace;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A blocking wrapper around an asynchronous connection to one server ({@code ServerLink}). It never reconnects. Callers can rely on
 * database 0 being selected, and must leave it selected. Confined to one thread.
 *
 * <p>{@code send} does not wait, {@code await} waits for what was sent, and {@code call} does both. Error replies are thrown, except by the
 * methods that end in {@code OrError} or {@code All}, which return them.
 */
public final class ServerConnection implements Primaries.Connection {

    /** How many times per timeout {@link #awaitAll} checks whether any bytes were sent or received. */
    private static final int PROGRESS_CHECKS = 10;

    private final ServerLink link;
    private final Duration timeout;

    /** @param timeout how long it waits for a reply */
    public ServerConnection(ServerLink link, Duration timeout) {
        this.link = link;
        this.timeout = timeout;
    }

    public NodeAddress node() {
        return link.node();
    }

    public boolean isLost() {
        return link.isLost();
    }

    @Override
    public RoundTripTime roundTripTime() {
        return link.roundTripTime();
    }

    /** The command with which expiry times are read from this server: PEXPIRETIME, or PTTL before Redis 7.0. */
    public ExpiryQuery expiryQuery() {
        return link.expiryQuery();
    }

    public CompletableFuture<Reply> send(RespCommand command) {
        return link.call(command);
    }

    /**
     * Waits for the reply to a command that was sent.
     *
     * @throws RetryLaterException if it does not come, or is a transient error
     * @throws ErrorReplyException if it is another error
     */
    public Reply await(CompletableFuture<Reply> reply, RespCommand command)
            throws RetryLaterException, InterruptedException {
        return requireSuccess(awaitOrError(reply, command), command);
    }

    public Reply awaitOrError(CompletableFuture<Reply> reply, RespCommand command)
            throws RetryLaterException, InterruptedException {
        try {
            return reply.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw new RetryLaterException(
                    Message.of("sync.server.command-timeout", node(), command.name(), timeout.toMillis()));
        } catch (ExecutionException e) {
            throw RetryLaterException.of(e);
        }
    }

    /** Returns a reply that has arrived, or throws as {@link #await} does if it is an error. */
    public Reply requireSuccess(Reply reply, RespCommand command) throws RetryLaterException {
        if (reply instanceof Reply.Failure failure) {
            throw failure.toRetryOrThrow(
                    Message.of("sync.server.rejected", node(), command.name(), failure.text()),
                    advice(command, failure));
        }
        return reply;
    }

    /** Throws if the reply is a transient error. Other errors are left to the caller. */
    public void throwIfTransient(Reply reply, RespCommand command) throws RetryLaterException {
        if (reply instanceof Reply.Failure failure && failure.isTransient()) {
            requireSuccess(failure, command);
        }
    }

    /** Advice for a NOPERM error. An EXECABORT that quotes NOPERM gets none, since another command may lack the permission. */
    static String advice(RespCommand command, Reply.Failure failure) {
        if (!failure.text().startsWith("NOPERM")) {
            return "";
        }
        if (failure.text().matches("(?s).*access.* keys?\\b.*")) {
            return "; grant the user access to the data keys and to Lockstep's metadata keys (~lockstep:*)";
        }
        String name =
                command.argEquals(0, "CLIENT") && command.argCount() > 1 ? "CLIENT " + command.text(1) : command.name();
        return "; grant the user permission to run " + name;
    }

    public Reply call(RespCommand command) throws RetryLaterException, InterruptedException {
        return await(send(command), command);
    }

    public Reply call(String... args) throws RetryLaterException, InterruptedException {
        return call(RespCommand.of(args));
    }

    /** The value of a string key; null if there is none. */
    public @Nullable String get(String key) throws RetryLaterException, InterruptedException {
        return call("GET", key).string();
    }

    public Reply callOrError(RespCommand command) throws RetryLaterException, InterruptedException {
        return awaitOrError(send(command), command);
    }

    public Reply callOrError(String... args) throws RetryLaterException, InterruptedException {
        return callOrError(RespCommand.of(args));
    }

    /** Sends commands, at least one, as a pipeline. All but the last go in one write. */
    public CompletableFuture<List<Reply>> sendAll(List<RespCommand> commands) {
        List<Reply> replies = new ArrayList<>();
        List<RespCommand> allButLast = commands.subList(0, commands.size() - 1);
        if (!allButLast.isEmpty()) {
            ByteBuf out = link.buffer(
                    allButLast.stream().mapToInt(RespCommand::maxEncodedBytes).sum());
            RespBuffer encodeBuffer = new RespBuffer();
            allButLast.forEach(command -> command.writeTo(encodeBuffer, out));
            encodeBuffer.drainTo(out);
            link.send(out, allButLast.size(), replies::add);
        }
        // Only link.call() reports a lost connection, so the last command goes that way.
        return link.call(commands.getLast()).thenApply(last -> {
            replies.add(last);
            return replies;
        });
    }

    /**
     * Waits for the replies to {@link #sendAll}, which may be errors. It waits for as long as bytes move, since a large value may need
     * longer than any timeout.
     */
    public List<Reply> awaitAll(CompletableFuture<List<Reply>> replies)
            throws RetryLaterException, InterruptedException {
        int idleChecks = 0;
        while (idleChecks < PROGRESS_CHECKS) {
            try {
                return replies.get(timeout.toNanos() / PROGRESS_CHECKS, TimeUnit.NANOSECONDS);
            } catch (TimeoutException e) {
                idleChecks = link.pollProgress() ? 0 : idleChecks + 1;
            } catch (ExecutionException e) {
                throw RetryLaterException.unanswered(Message.from(RetryLaterException.of(e)));
            }
        }
        throw RetryLaterException.unanswered(Message.of("sync.server.silent", node(), timeout.toMillis()));
    }

    public List<Reply> callAll(List<RespCommand> commands) throws RetryLaterException, InterruptedException {
        return awaitAll(sendAll(commands));
    }

    /** Sends the same command to several servers, in one round trip. It throws each error as {@link #await} does. */
    public static List<Reply> callEach(List<ServerConnection> servers, RespCommand command)
            throws RetryLaterException, InterruptedException {
        return callEach(servers, index -> command);
    }

    /** @param commandFor gives the command for the server at an index of the list */
    public static List<Reply> callEach(List<ServerConnection> servers, IntFunction<RespCommand> commandFor)
            throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Reply>> sent = new ArrayList<>();
        for (int i = 0; i < servers.size(); i++) {
            sent.add(servers.get(i).send(commandFor.apply(i)));
        }
        List<Reply> replies = new ArrayList<>();
        for (int i = 0; i < servers.size(); i++) {
            replies.add(servers.get(i).await(sent.get(i), commandFor.apply(i)));
        }
        return replies;
    }

    /** Runs commands in one round trip. It throws each error as {@link #await} does. */
    public List<Reply> callAllOrThrow(List<RespCommand> commands) throws RetryLaterException, InterruptedException {
        return callInDatabase(0, commands, _ -> false);
    }

    /** Runs commands in a database, in one round trip. It throws each error as {@link #await} does, unless that is tolerated. */
    public List<Reply> callInDatabase(int database, List<RespCommand> commands, Predicate<Reply.Failure> tolerated)
            throws RetryLaterException, InterruptedException {
        RespCommand select = RespCommand.select(database);
        CompletableFuture<Reply> selected = database == 0 ? null : send(select);
        List<CompletableFuture<Reply>> sent = commands.stream().map(this::send).toList();
        if (selected != null) {
            send(RespCommand.select(0));
            await(selected, select);
        }
        List<Reply> replies = new ArrayList<>();
        for (int i = 0; i < sent.size(); i++) {
            Reply reply = awaitOrError(sent.get(i), commands.get(i));
            boolean isTolerated = reply instanceof Reply.Failure failure && tolerated.test(failure);
            replies.add(isTolerated ? reply : requireSuccess(reply, commands.get(i)));
        }
        return replies;
    }

    /** Runs commands in one transaction, and returns their replies. It throws each error as {@link #await} does. */
    public List<Reply> callInTransaction(RespCommand... commands) throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Reply>> queued = new ArrayList<>();
        queued.add(send(RespCommand.MULTI));
        for (RespCommand command : commands) {
            queued.add(send(command));
        }
        List<Reply> replies = call(RespCommand.EXEC).elements();
        for (CompletableFuture<Reply> each : queued) {
            await(each, RespCommand.EXEC);
        }
        for (int i = 0; i < replies.size(); i++) {
            requireSuccess(replies.get(i), commands[i]);
        }
        return replies;
    }

    /** Selects a database. The caller must later call {@code resetDatabase} or close the connection, even after an exception. */
    public void selectDatabase(int database) throws RetryLaterException, InterruptedException {
        if (database != 0) {
            call(RespCommand.select(database));
        }
    }

    /** Returns to database 0 from this database. */
    public void resetDatabase(int database) throws RetryLaterException, InterruptedException {
        if (database != 0) {
            call(RespCommand.select(0));
        }
    }

    /** The databases that have keys. */
    public List<Keyspace> keyspace() throws RetryLaterException, InterruptedException {
        return Keyspace.of(call("INFO", "keyspace").info());
    }

    /** The value of a setting; null if CONFIG GET does not return it, as on many managed services. */
    public @Nullable String setting(String name) throws RetryLaterException, InterruptedException {
        List<Reply> pair = callOrError("CONFIG", "GET", name).elements();
        return pair.size() == 2 ? pair.get(1).string() : null;
    }

    /** Reads INFO and the given settings. Whatever the server refuses is left out. */
    public ServerFacts facts(String... settings) throws RetryLaterException, InterruptedException {
        Map<String, String> config = new HashMap<>();
        for (String name : settings) {
            String value = setting(name);
            if (value != null) {
                config.put(name, value);
            }
        }
        return ServerFacts.of(node(), callOrError("INFO"), config);
    }

    @Override
    public void close() {
        link.close();
    }

    @Override
    public String toString() {
        return node().toString();
    }
}
