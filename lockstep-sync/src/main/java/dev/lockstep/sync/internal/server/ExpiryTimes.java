package dev.lockstep.sync.internal.server;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * How a server is asked when a key expires. Before Redis 7.0 it reports only the time left, so its clock is read too. The result is
 * then exact to some milliseconds, like the times that such a server sends to its replicas.
 */
public enum ExpiryTimes {
    ABSOLUTE("PEXPIRETIME"),
    LEFT("PTTL");

    private static final CommandWords TIME = CommandWords.of("TIME");

    private final String command;

    ExpiryTimes(String command) {
        this.command = command;
    }

    /** How a server of this version is asked. */
    public static ExpiryTimes of(ServerVersion version) {
        return version.isRedisBefore(7, 0) ? LEFT : ABSOLUTE;
    }

    public byte[] command() {
        return ascii(command);
    }

    public CommandWords about(byte[] key) {
        return CommandWords.of(command(), key);
    }

    /** An expiry time that has been asked for. */
    @FunctionalInterface
    public interface Asked {
        /** Waits for it, and returns it as {@link ExpiryTimes#of(Reply, long)} does. */
        long await() throws RetryLaterException, InterruptedException;
    }

    /** Asks when a key expires. The clock is read right after each key, or the time would be wrong by the distance. */
    public Asked ask(ServerConnection node, byte[] key) {
        CommandWords question = about(key);
        CompletableFuture<Reply> time = node.send(question);
        CompletableFuture<Reply> clock = this == LEFT ? node.send(TIME) : null;
        return () -> of(node.await(time, question), clock == null ? 0 : millis(node.await(clock, TIME)));
    }

    /** The reply to TIME in milliseconds. */
    public static long millis(Reply time) {
        List<Reply> parts = time.elements();
        return parts.size() < 2
                ? 0
                : Long.parseLong(String.valueOf(parts.get(0).string())) * 1_000
                        + Long.parseLong(String.valueOf(parts.get(1).string())) / 1_000;
    }

    /** Milliseconds since 1970; -1 for a key that does not expire, -2 for none. */
    public long of(Reply reply, long clock) {
        long millis = reply.number(-2);
        return millis < 0 || this == ABSOLUTE ? millis : clock + millis;
    }
}
