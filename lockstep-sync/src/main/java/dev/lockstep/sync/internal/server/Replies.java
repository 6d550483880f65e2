package dev.lockstep.sync.internal.server;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.InfoText;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Sends single commands to one node, and waits for the replies. Confined to one thread. */
public final class Replies {

    private static final CommandWords MULTI = CommandWords.of("MULTI");
    private static final CommandWords EXEC = CommandWords.of("EXEC");

    /** How often within the patience {@link #awaitWhileMoving} looks at the connection. */
    private static final int LOOKS = 10;

    private final ServerLink link;
    private final Duration patience;

    public Replies(ServerLink link, Duration patience) {
        this.link = link;
        this.patience = patience;
    }

    public CompletableFuture<Reply> send(CommandWords command) {
        return link.call(command);
    }

    public ExpiryTimes expiries() {
        return link.expiries();
    }

    /** Sends a command and waits for its reply, which may be a refusal. */
    public Reply askOrError(CommandWords command) throws RetryLaterException, InterruptedException {
        return awaitOrError(send(command), command);
    }

    /** Sends a command and waits for its reply. */
    public Reply ask(CommandWords command) throws RetryLaterException, InterruptedException {
        return await(send(command), command);
    }

    /** Selects a database. A connection has database 0 selected, and {@link #leave} restores that. */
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

    /** Sends commands in one transaction, and waits for their replies. */
    public List<Reply> together(CommandWords... commands) throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Reply>> queued = new ArrayList<>();
        queued.add(send(MULTI));
        for (CommandWords command : commands) {
            queued.add(send(command));
        }
        Reply told = ask(EXEC);
        for (CompletableFuture<Reply> each : queued) {
            await(each, EXEC);
        }
        List<Reply> replies = elements(told);
        for (int i = 0; i < replies.size(); i++) {
            await(CompletableFuture.completedFuture(replies.get(i)), commands[i]);
        }
        return replies;
    }

    /**
     * Waits for the reply to a command that was sent.
     *
     * @throws RetryLaterException if it does not come, or is a refusal that may pass
     * @throws OperatorNeededException if it is another refusal
     */
    public Reply await(CompletableFuture<Reply> reply, CommandWords command)
            throws RetryLaterException, InterruptedException {
        Reply told = awaitOrError(reply, command);
        if (told instanceof Reply.Failure failure) {
            String why = link.node() + " answered " + command.name() + " with: " + failure.text();
            if (PassingErrors.isPassing(failure)) {
                throw new RetryLaterException(why);
            }
            throw new OperatorNeededException(why + advice(command, failure));
        }
        return told;
    }

    /** As {@link #await}, but returns an error reply instead of throwing. */
    public Reply awaitOrError(CompletableFuture<Reply> reply, CommandWords command)
            throws RetryLaterException, InterruptedException {
        try {
            return reply.get(patience.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw new RetryLaterException(
                    link.node() + " did not answer " + command.name() + " within " + patience.toMillis() + " ms");
        } catch (ExecutionException e) {
            throw RetryLaterException.of(e);
        }
    }

    /** As {@link #awaitOrError}, but waits for as long as bytes move, since a large value may need longer than any timeout. */
    Reply awaitWhileMoving(CompletableFuture<Reply> reply) throws RetryLaterException, InterruptedException {
        for (int still = 0; still < LOOKS; still = link.hasMoved() ? 0 : still + 1) {
            try {
                return reply.get(patience.toNanos() / LOOKS, TimeUnit.NANOSECONDS);
            } catch (TimeoutException e) {
                // the loop looks whether bytes have moved meanwhile
            } catch (ExecutionException e) {
                throw RetryLaterException.unanswered(
                        String.valueOf(RetryLaterException.of(e).getMessage()));
            }
        }
        throw RetryLaterException.unanswered(link.node() + " has not answered for " + patience.toMillis() + " ms");
    }

    @Override
    public String toString() {
        return link.node().toString();
    }

    private static String advice(CommandWords command, Reply.Failure failure) {
        if (failure.is("NOPERM") && failure.text().matches("(?s).*access.* keys?\\b.*")) {
            return "; let its user access the keys of the data, and those of Lockstep with ~lockstep:*";
        }
        String name = command.is(0, "CLIENT") && command.count() > 1 ? "CLIENT " + command.text(1) : command.name();
        return failure.is("NOPERM") ? "; grant its user the permission to call " + name : "";
    }

    /** The bytes of a bulk string; null for any other reply. */
    public static byte @Nullable [] bytes(Reply reply) {
        return reply instanceof Reply.Bulk bulk ? bulk.bytes() : null;
    }

    /** The text of a status or a bulk string; null for any other reply. */
    public static @Nullable String text(Reply reply) {
        byte[] bytes = bytes(reply);
        return reply instanceof Reply.Status status
                ? status.text()
                : bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
    }

    /** A reply to {@code INFO}. It has no fields if the server refused. */
    public static InfoText info(Reply reply) {
        return new InfoText(Objects.requireNonNullElse(text(reply), ""));
    }

    /** The integer, or {@code otherwise} for any other reply. */
    public static long number(Reply reply, long otherwise) {
        return reply instanceof Reply.Count count ? count.value() : otherwise;
    }

    public static List<Reply> elements(Reply reply) {
        return reply instanceof Reply.Many many ? many.elements() : List.of();
    }

    /** The position in a reply to {@code INFO replication}; null unless the server is a primary. */
    public static @Nullable Position ofPrimary(Reply info) {
        ReplicationInfo told = replication(info);
        return told != null && told.role() == Role.PRIMARY ? told.position() : null;
    }

    /** The parsed reply to {@code INFO replication}; null if it cannot be parsed. */
    public static @Nullable ReplicationInfo replication(Reply info) {
        try {
            return ReplicationInfo.parse(String.valueOf(text(info)));
        } catch (IllegalArgumentException e) {
            return null;
        }
    }
}
