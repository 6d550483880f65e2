package dev.lockstep.sync.verify;

import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** One reading of a server's clock. */
final class ServerTime {

    private static final long MICROS_PER_MILLI = 1_000;

    final ReadCommand command = ReadCommand.of(this::onPart, "TIME");

    private long millis;

    /** Milliseconds since 1970; 0 unless the server has answered {@link #command}. */
    long millis() {
        return millis;
    }

    private void onPart(@Nullable ByteBuffer text, int depth, int index) {
        long number = Long.parseLong(ReadConnection.text(text));
        // TIME returns seconds, then microseconds.
        millis = index == 0 ? TimeUnit.SECONDS.toMillis(number) : millis + number / MICROS_PER_MILLI;
    }
}
