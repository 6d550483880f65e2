package dev.lockstep.local;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Queue;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A pipelined connection to one cluster node that takes part in a slot move. It bypasses the fault-injecting proxies. */
final class SlotPeer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SlotPeer.class);
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(5);

    /** A command that awaits its reply, described for error messages. */
    private record PendingCommand(int slot, String description) {}

    private final SlotMove move;
    private final LocalServer server;
    private final RespConnection connection;
    private final Queue<PendingCommand> pending = new ArrayDeque<>();

    SlotPeer(SlotMove move, LocalServer server) {
        this.move = move;
        this.server = server;
        try {
            connection = server.spec().endpoint().connect(COMMAND_TIMEOUT).binarySafe();
        } catch (IOException e) {
            throw new LocalRedisException("Cannot move slots: cannot connect to " + server, e);
        }
    }

    /** Sends a command, reads all outstanding replies, and returns this command's reply. The slot is used only in error messages. */
    @Nullable
    Object call(int slot, String... command) {
        send(slot, command);
        Object reply = null;
        while (!pending.isEmpty()) {
            reply = receive();
        }
        return reply;
    }

    void send(int slot, String... command) {
        try {
            connection.send(command);
            pending.add(new PendingCommand(slot, describe(command)));
        } catch (IOException e) {
            throw failure(slot, "became unreachable during " + describe(command) + ": " + e.getMessage(), e);
        }
    }

    private @Nullable Object receive() {
        PendingCommand oldest = pending.remove();
        try {
            return connection.receive();
        } catch (RespConnection.ErrorReply e) {
            throw failure(oldest.slot(), "rejected " + oldest.description() + ": " + e.getMessage(), e);
        } catch (IOException e) {
            throw failure(oldest.slot(), "did not respond to " + oldest.description() + ": " + e.getMessage(), e);
        }
    }

    void awaitReplies() {
        while (!pending.isEmpty()) {
            receive();
        }
    }

    /** Returns whether the command could be sent. If not, the node learns of the change over the cluster bus. */
    boolean trySend(int slot, String... command) {
        return runOrClose(() -> {
            awaitReplies();
            send(slot, command);
        });
    }

    boolean tryAwaitReplies() {
        return runOrClose(this::awaitReplies);
    }

    private boolean runOrClose(Runnable action) {
        try {
            action.run();
            return true;
        } catch (LocalRedisException e) {
            LOG.debug("Cannot notify {} of the new slot owner", server, e);
            close();
            return false;
        }
    }

    private LocalRedisException failure(int slot, String problem, IOException cause) {
        return new LocalRedisException(
                "Migration of slot " + slot + " failed: " + server + " " + problem + ". Moved " + move.moved() + " of "
                        + move + ". To move the remaining slots, retry the move with the current primaries"
                        + " of both shards",
                cause);
    }

    @Override
    public void close() {
        try {
            connection.close();
        } catch (IOException e) {
            LOG.debug("Cannot close the connection to {}", server, e);
        }
    }

    /** Leaves out the arguments of MIGRATE, because they include a password. */
    private static String describe(String... command) {
        return command[0].equals("CLUSTER") ? String.join(" ", command) : command[0];
    }
}
