package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.runtime.Connection;
import io.lettuce.core.protocol.RedisCommand;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes commands with one flush. They are grouped into Netty messages of limited size, since each message needs one buffer. Only for the
 * connection's event loop.
 */
public final class WriteBatch {

    private static final int MAX_MESSAGE_BYTES = 64 << 10;

    private final Connection connection;
    private List<RedisCommand<?, ?, ?>> message = new ArrayList<>();
    private int bytes;

    public WriteBatch(Connection connection) {
        this.connection = connection;
    }

    /** @param length about how many bytes the command takes */
    public void add(RedisCommand<?, ?, ?> command, int length) {
        message.add(command);
        bytes += length;
        if (bytes > MAX_MESSAGE_BYTES) {
            connection.writeTogether(message, bytes);
            message = new ArrayList<>();
            bytes = 0;
        }
    }

    /** Ends the batch. */
    public void flush() {
        if (!message.isEmpty()) {
            connection.writeTogether(message, bytes);
        }
        connection.flush();
    }
}
