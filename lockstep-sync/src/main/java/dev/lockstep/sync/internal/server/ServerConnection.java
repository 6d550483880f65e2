package dev.lockstep.sync.internal.server;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.RespBytes;
import dev.lockstep.sync.internal.failure.ErrorReplyException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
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
 * Sends commands to one server, and waits for the replies. It never reconnects. Between two uses it has database 0 selected. Confined
 * to one thread.
 */
public final class ServerConnection implements AutoCloseable {

    private static final CommandWords MULTI = CommandWords.of("MULTI");
    private static final CommandWords EXEC = CommandWords.of("EXEC");

    /** How often within the timeout {@link #awaitAll} checks that bytes move. */
    private static final int CHECKS = 10;

    private static final int PAGE_KEYS = 1_000;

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

    public Distance distance() {
        return link.distance();
    }

    public ExpiryTimes expiries() {
        return link.expiries();
    }

    public CompletableFuture<Reply> send(CommandWords command) {
        return link.call(command);
    }

    /**
     * Waits for the reply to a command that was sent.
     *
     * @throws RetryLaterException if it does not come, or is an error that may pass
     * @throws ErrorReplyException if it is another error
     */
    public Reply await(CompletableFuture<Reply> reply, CommandWords command)
            throws RetryLaterException, InterruptedException {
        return accepted(awaitOrError(reply, command), command);
    }

    /** As {@link #await}, but returns an error reply instead of throwing. */
    public Reply awaitOrError(CompletableFuture<Reply> reply, CommandWords command)
            throws RetryLaterException, InterruptedException {
        try {
            return reply.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw new RetryLaterException(
                    node() + " did not answer " + command.name() + " within " + timeout.toMillis() + " ms");
        } catch (ExecutionException e) {
            throw RetryLaterException.of(e);
        }
    }

    /** Returns a reply that has arrived, or throws as {@link #await} does if it is an error. */
    public Reply accepted(Reply reply, CommandWords command) throws RetryLaterException {
        if (reply instanceof Reply.Failure failure) {
            throw failure.retryOrStop(
                    node() + " answered " + command.name() + " with: " + failure.text(), advice(command, failure));
        }
        return reply;
    }

    /** None if a discarded transaction gives NOPERM as its reason: the right that is missing may be that of another command. */
    static String advice(CommandWords command, Reply.Failure failure) {
        if (!failure.text().startsWith("NOPERM")) {
            return "";
        }
        if (failure.text().matches("(?s).*access.* keys?\\b.*")) {
            return "; let its user access the keys of the data, and those of Lockstep with ~lockstep:*";
        }
        String name = command.is(0, "CLIENT") && command.count() > 1 ? "CLIENT " + command.text(1) : command.name();
        return "; grant its user the permission to call " + name;
    }

    /** Sends a command, and waits as {@link #await} does. */
    public Reply ask(CommandWords command) throws RetryLaterException, InterruptedException {
        return await(send(command), command);
    }

    public Reply ask(String... words) throws RetryLaterException, InterruptedException {
        return ask(CommandWords.of(words));
    }

    /** Sends a command and waits for its reply, which may be an error. */
    public Reply askOrError(CommandWords command) throws RetryLaterException, InterruptedException {
        return awaitOrError(send(command), command);
    }

    public Reply askOrError(String... words) throws RetryLaterException, InterruptedException {
        return askOrError(CommandWords.of(words));
    }

    /** Sends commands, at least one, as a pipeline. All but the last go in one write. */
    public CompletableFuture<List<Reply>> sendAll(List<CommandWords> commands) {
        List<Reply> replies = new ArrayList<>();
        List<CommandWords> first = commands.subList(0, commands.size() - 1);
        if (!first.isEmpty()) {
            ByteBuf out = link.buffer(
                    first.stream().mapToInt(CommandWords::encodedBytes).sum());
            RespBytes collected = new RespBytes();
            first.forEach(command -> command.writeTo(collected, out));
            collected.moveTo(out);
            link.send(out, first.size(), replies::add);
        }
        // Only call() fails when the connection is lost; send() would stay silent.
        return link.call(commands.get(first.size())).thenApply(last -> {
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
        for (int idleChecks = 0; idleChecks < CHECKS; idleChecks = link.hasMoved() ? 0 : idleChecks + 1) {
            try {
                return replies.get(timeout.toNanos() / CHECKS, TimeUnit.NANOSECONDS);
            } catch (TimeoutException e) {
                // the loop checks whether bytes have moved meanwhile
            } catch (ExecutionException e) {
                throw RetryLaterException.unanswered(
                        String.valueOf(RetryLaterException.of(e).getMessage()));
            }
        }
        throw RetryLaterException.unanswered(node() + " has not answered for " + timeout.toMillis() + " ms");
    }

    /** {@link #sendAll} and {@link #awaitAll}. */
    public List<Reply> askAll(List<CommandWords> commands) throws RetryLaterException, InterruptedException {
        return awaitAll(sendAll(commands));
    }

    /** Asks several servers the same, in one round trip. It throws each error as {@link #await} does. */
    public static List<Reply> askEach(List<ServerConnection> servers, CommandWords command)
            throws RetryLaterException, InterruptedException {
        return askEach(servers, place -> command);
    }

    /** @param question gives the command for the server at a place of the list */
    public static List<Reply> askEach(List<ServerConnection> servers, IntFunction<CommandWords> question)
            throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Reply>> sent = new ArrayList<>();
        for (int i = 0; i < servers.size(); i++) {
            sent.add(servers.get(i).send(question.apply(i)));
        }
        List<Reply> replies = new ArrayList<>();
        for (int i = 0; i < servers.size(); i++) {
            replies.add(servers.get(i).await(sent.get(i), question.apply(i)));
        }
        return replies;
    }

    /** Runs commands in a database, in one round trip. It throws each error as {@link #await} does, unless that is tolerated. */
    public List<Reply> askIn(int database, List<CommandWords> commands, Predicate<Reply.Failure> tolerated)
            throws RetryLaterException, InterruptedException {
        CommandWords select = CommandWords.select(database);
        CompletableFuture<Reply> selected = database == 0 ? null : send(select);
        List<CompletableFuture<Reply>> sent = commands.stream().map(this::send).toList();
        if (selected != null) {
            send(CommandWords.select(0));
            await(selected, select);
        }
        List<Reply> replies = new ArrayList<>();
        for (int i = 0; i < sent.size(); i++) {
            Reply reply = awaitOrError(sent.get(i), commands.get(i));
            boolean isTolerated = reply instanceof Reply.Failure failure && tolerated.test(failure);
            replies.add(isTolerated ? reply : accepted(reply, commands.get(i)));
        }
        return replies;
    }

    /** Runs commands in one transaction, and returns their replies. It throws each error as {@link #await} does. */
    public List<Reply> askInTransaction(CommandWords... commands) throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Reply>> queued = new ArrayList<>();
        queued.add(send(MULTI));
        for (CommandWords command : commands) {
            queued.add(send(command));
        }
        List<Reply> replies = ask(EXEC).elements();
        for (CompletableFuture<Reply> each : queued) {
            await(each, EXEC);
        }
        for (int i = 0; i < replies.size(); i++) {
            accepted(replies.get(i), commands[i]);
        }
        return replies;
    }

    /** Selects a database until {@link #leave}. If an exception comes in between, close the connection or call that too. */
    public void enter(int database) throws RetryLaterException, InterruptedException {
        if (database != 0) {
            ask(CommandWords.select(database));
        }
    }

    public void leave(int database) throws RetryLaterException, InterruptedException {
        if (database != 0) {
            ask(CommandWords.select(0));
        }
    }

    /** About 1,000 keys of a database, from a cursor on. */
    public ScanPage scan(int database, String cursor) throws RetryLaterException, InterruptedException {
        return scan(database, cursor, PAGE_KEYS);
    }

    /** As {@link #scan(int, String)}, for a scan of all keys: the farther the server, the more keys a page has. */
    public ScanPage scanAll(int database, String cursor) throws RetryLaterException, InterruptedException {
        return scan(database, cursor, distance().batch(PAGE_KEYS));
    }

    private ScanPage scan(int database, String cursor, int keys) throws RetryLaterException, InterruptedException {
        CommandWords scan = ScanPage.command(cursor, keys, null);
        return ScanPage.of(askIn(database, List.of(scan), error -> false).get(0), node());
    }

    /** The databases that have keys. */
    public List<Keyspace> keyspace() throws RetryLaterException, InterruptedException {
        return Keyspace.of(ask("INFO", "keyspace").info());
    }

    /** The value of a setting; null if the server does not show it, as managed services do not. */
    public @Nullable String setting(String name) throws RetryLaterException, InterruptedException {
        List<Reply> pair = askOrError("CONFIG", "GET", name).elements();
        return pair.size() == 2 ? pair.get(1).string() : null;
    }

    /** The facts that cost the server nothing: INFO and these settings, as far as the user may read them. */
    public ServerFacts facts(String... settings) throws RetryLaterException, InterruptedException {
        Map<String, String> config = new HashMap<>();
        for (String name : settings) {
            String value = setting(name);
            if (value != null) {
                config.put(name, value);
            }
        }
        return ServerFacts.of(node(), askOrError("INFO"), config);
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
