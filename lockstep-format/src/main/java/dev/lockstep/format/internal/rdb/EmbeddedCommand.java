package dev.lockstep.format.internal.rdb;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * A RESP command between the keys of a snapshot. When Valkey sends a snapshot without forking, and a client writes a key that was sent
 * already, it embeds that write. The replica saves this as its {@code dump.rdb}. Valid only until the snapshot's cursor advances.
 */
final class EmbeddedCommand {

    static final RdbFormat SINCE = new RdbFormat(81);

    private static final int MAX_DIGITS = 10;

    /** @param from relative to the command's start */
    private record Argument(long from, int length) {}

    private final SnapshotBytes bytes;
    private final List<Argument> arguments;

    private EmbeddedCommand(SnapshotBytes bytes, List<Argument> arguments) {
        this.bytes = bytes;
        this.arguments = arguments;
    }

    /** Skips the command at the cursor of a window over {@code snapshot}. */
    static EmbeddedCommand skip(RdbWindow window, SnapshotBytes snapshot) throws IOException, InterruptedException {
        long start = window.position();
        window.pin(); // keeps the following bytes in the window's buffer, if they fit
        List<Argument> arguments = new ArrayList<>();
        for (int left = readHeader(window, '*', /* min= */ 1); left > 0; left--) {
            int length = readHeader(window, '$', /* min= */ 0);
            arguments.add(new Argument(window.position() - start, length));
            window.skip(length);
            require(window.readUnsignedByte() == '\r' && window.readUnsignedByte() == '\n', window);
        }
        SnapshotBytes bytes = window.pinnedIndex() >= 0
                ? SnapshotBytes.of(window.data(), window.pinnedIndex(), window.index())
                : snapshot.slice(start, window.position());
        return new EmbeddedCommand(bytes, arguments);
    }

    private static int readHeader(RdbWindow window, char type, int min) throws IOException, InterruptedException {
        require(window.readUnsignedByte() == type, window);
        long number = 0;
        int digits = 0;
        for (int next = window.readUnsignedByte(); next != '\r'; next = window.readUnsignedByte()) {
            require(next >= '0' && next <= '9' && ++digits <= MAX_DIGITS, window);
            number = 10 * number + (next - '0');
        }
        require(
                window.readUnsignedByte() == '\n' && digits > 0 && number >= min && number <= Integer.MAX_VALUE,
                window);
        return (int) number;
    }

    private static void require(boolean isValid, RdbWindow window) {
        if (!isValid) {
            throw new RdbDamageException("malformed command before byte " + window.position());
        }
    }

    byte[][] arguments() throws IOException, InterruptedException {
        byte[][] read = new byte[arguments.size()][];
        for (int i = 0; i < read.length; i++) {
            read[i] = new byte[arguments.get(i).length()];
            bytes.readFully(arguments.get(i).from(), ByteBuffer.wrap(read[i]));
        }
        return read;
    }
}
