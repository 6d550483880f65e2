package dev.lockstep.sync.internal.transfer.server;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The command that reads a key's expiry time. Before Redis 7.0 a server reports only the time left, so its clock is read too. The result is
 * then exact to some milliseconds, like the times that such a server sends to its replicas.
 */
public enum ExpiryQuery {
    ABSOLUTE("PEXPIRETIME"),
    RELATIVE("PTTL");

    /** The expiry time that Redis reports for a key that does not exist. */
    public static final long NO_SUCH_KEY = -2;

    private final String command;

    ExpiryQuery(String command) {
        this.command = command;
    }

    /** How a server of this version is asked. */
    public static ExpiryQuery of(ServerVersion version) {
        return version.isRedisBefore(7, 0) ? RELATIVE : ABSOLUTE;
    }

    public byte[] command() {
        return ascii(command);
    }

    public RespCommand commandFor(byte[] key) {
        return RespCommand.of(command(), key);
    }

    /** The query, and TIME if its reply is relative. */
    public List<RespCommand> commandsFor(byte[] key) {
        return this == RELATIVE ? List.of(commandFor(key), RespCommand.TIME) : List.of(commandFor(key));
    }

    /** As {@link #toEpochMillis}, from replies that begin with those to {@link #commandsFor}. */
    public long parseEpochMillis(List<Reply> replies) {
        return toEpochMillis(replies.get(0), this == RELATIVE ? parseTimeMillis(replies.get(1)) : 0);
    }

    /** An expiry time whose query has been sent. */
    @FunctionalInterface
    public interface PendingExpiry {
        /** Waits for the time in epoch milliseconds; -1 if the key does not expire, -2 if it does not exist. */
        long awaitMillis() throws RetryLaterException, InterruptedException;
    }

    /** Sends the query. The clock is read right after each key, or the time would be off by the network latency. */
    public PendingExpiry send(ServerConnection node, byte[] key) {
        RespCommand query = commandFor(key);
        CompletableFuture<Reply> expiry = node.send(query);
        CompletableFuture<Reply> clock = this == RELATIVE ? node.send(RespCommand.TIME) : null;
        return () -> toEpochMillis(
                node.await(expiry, query), clock == null ? 0 : parseTimeMillis(node.await(clock, RespCommand.TIME)));
    }

    /** Reads the seconds and microseconds of a reply to TIME; 0 for any other reply. */
    public static long parseTimeMillis(Reply time) {
        List<Reply> parts = time.elements();
        return parts.size() < 2
                ? 0
                : Long.parseLong(String.valueOf(parts.get(0).string())) * 1_000
                        + Long.parseLong(String.valueOf(parts.get(1).string())) / 1_000;
    }

    /** Milliseconds since 1970; -1 for a key that does not expire, -2 for none. */
    public long toEpochMillis(Reply reply, long serverNowMillis) {
        long millis = reply.number(NO_SUCH_KEY);
        return millis < 0 || this == ABSOLUTE ? millis : serverNowMillis + millis;
    }
}
