package dev.lockstep.sync.internal.server;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.Words;
import dev.lockstep.sync.internal.trouble.Setback;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Asks a server when keys expire, in the way that it knows. One before Redis 7.0 says only how much time is left, so its clock is
 * asked for too; that is exact to some milliseconds, as the times are that it sends to its replicas.
 */
public enum ExpiryTimes {
    ABSOLUTE("PEXPIRETIME"),
    LEFT("PTTL");

    private static final Words TIME = Words.of("TIME");

    private final String command;

    ExpiryTimes(String command) {
        this.command = command;
    }

    /** @param version as a node's topology tells it, such as {@code redis 6.2.11} */
    public static ExpiryTimes of(@Nullable String version) {
        return version != null && version.matches("redis [1-6]\\..*") ? LEFT : ABSOLUTE;
    }

    /** The command that asks for it. */
    public byte[] command() {
        return ascii(command);
    }

    public Words about(byte[] key) {
        return Words.of(command(), key);
    }

    /** What the server's clock says, as far as that is needed, to be asked right before. */
    public long clock(Replies node) throws Setback, InterruptedException {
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
