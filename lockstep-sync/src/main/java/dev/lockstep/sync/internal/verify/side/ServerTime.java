package dev.lockstep.sync.internal.verify.side;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A server's clock before and after some commands, in milliseconds since 1970. A reading is 0 unless the server has answered it. */
public final class ServerTime {

    private static final long MICROS_PER_MILLI = 1_000;

    private final Reading before = new Reading();
    private final Reading after = new Reading();

    /** Adds TIME as the first and the last of these commands. */
    public void surround(List<ReadCommand> commands) {
        commands.addFirst(before.command);
        commands.add(after.command);
    }

    public List<ReadCommand> commands() {
        return List.of(before.command, after.command);
    }

    public long beforeMillis() {
        return before.millis;
    }

    public long afterMillis() {
        return after.millis;
    }

    private static final class Reading {
        final ReadCommand command = ReadCommand.of(this::onPart, "TIME");
        long millis;

        private void onPart(@Nullable ByteBuffer text, int depth, int index) {
            long number = Long.parseLong(ReadConnection.text(text));
            // TIME returns seconds, then microseconds.
            millis = index == 0 ? TimeUnit.SECONDS.toMillis(number) : millis + number / MICROS_PER_MILLI;
        }
    }
}
