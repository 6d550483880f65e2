package dev.lockstep.sync.internal.server;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.util.List;
import org.jspecify.annotations.Nullable;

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

    /** @param version as the topology reports it, such as {@code redis 6.2.11} */
    public static ExpiryTimes of(@Nullable String version) {
        return version != null && version.matches("redis [1-6]\\..*") ? LEFT : ABSOLUTE;
    }

    public byte[] command() {
        return ascii(command);
    }

    public CommandWords about(byte[] key) {
        return CommandWords.of(command(), key);
    }

    /** The server's clock if {@link #LEFT} needs it, else 0. Call it right before asking for expiry times. */
    public long clock(Replies node) throws RetryLaterException, InterruptedException {
        return this == LEFT ? millis(node.ask(TIME)) : 0;
    }

    /** The reply to TIME in milliseconds. */
    public static long millis(Reply time) {
        List<Reply> told = Replies.elements(time);
        return told.size() < 2
                ? 0
                : Long.parseLong(String.valueOf(Replies.text(told.get(0)))) * 1_000
                        + Long.parseLong(String.valueOf(Replies.text(told.get(1)))) / 1_000;
    }

    /** Milliseconds since 1970; -1 for a key that does not expire, -2 for none. */
    public long of(Reply reply, long clock) {
        long told = Replies.number(reply, -2);
        return told < 0 || this == ABSOLUTE ? told : clock + told;
    }
}
