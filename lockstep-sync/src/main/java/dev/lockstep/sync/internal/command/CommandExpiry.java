package dev.lockstep.sync.internal.command;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import java.util.OptionalLong;
import java.util.function.LongUnaryOperator;

/** The expiry time that a command in its {@link PlainForm} sets, in milliseconds since 1970. */
public final class CommandExpiry {

    private CommandExpiry() {}

    /** Empty if the command sets no time. Ignores the times of hash fields in the payload of a RESTORE. */
    public static OptionalLong of(ReplicatedCommand command, CommandWords plain) {
        int place = place(command, plain);
        return place < 0 ? OptionalLong.empty() : OptionalLong.of(plain.number(place));
    }

    /** The same command with a later time; the same object if it sets none, or the sum would overflow. */
    static CommandWords later(ReplicatedCommand command, CommandWords plain, long millis) {
        int place = place(command, plain);
        if (place < 0) {
            return plain;
        }
        long at = plain.number(place);
        return at > Long.MAX_VALUE - millis ? plain : plain.with(place, ascii(Long.toString(at + millis)));
    }

    /** The same command with another time; the same object if it sets none. */
    public static CommandWords changed(ReplicatedCommand command, CommandWords plain, LongUnaryOperator times) {
        int place = place(command, plain);
        return place < 0 ? plain : plain.with(place, ascii(Long.toString(times.applyAsLong(plain.number(place)))));
    }

    private static int place(ReplicatedCommand command, CommandWords plain) {
        return switch (command) {
            case PEXPIREAT, HPEXPIREAT -> 2;
            case RESTORE -> plain.number(2) == 0 ? -1 : 2;
            case SET -> behindPxat(plain, 3);
            case HSETEX -> behindPxat(plain, 2);
            case MSETEX -> behindPxat(plain, Math.toIntExact(2 + 2 * plain.number(1)));
            default -> -1;
        };
    }

    private static int behindPxat(CommandWords plain, int place) {
        return place < plain.count() && plain.is(place, "PXAT") ? place + 1 : -1;
    }
}
