package dev.lockstep.client.internal.lettuce;

import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.topology.internal.StallAwareTimeout;
import io.lettuce.core.StatefulRedisConnectionImpl;
import io.lettuce.core.api.push.PushListener;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.protocol.DefaultEndpoint;
import io.lettuce.core.protocol.PushHandler;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.channel.EventLoop;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A Lettuce connection to one node that never reconnects. It accepts fully built commands of any codec. Only the event
 * loop may set hooks or call {@code writeTogether}.
 *
 * <p>When the socket is lost, the loss hook runs first. Lettuce then fails the unanswered commands in order.
 */
public final class NodeConnection extends StatefulRedisConnectionImpl<byte[], byte[]> implements Connection {

    private final NodeWriter writer;
    private volatile @Nullable EventLoop eventLoop;
    private @Nullable Runnable onLoss;
    private boolean lost;
    private @Nullable CompletableFuture<Void> closing;

    NodeConnection(DefaultEndpoint endpoint, Duration timeout) {
        this(new NodeWriter(endpoint), endpoint, timeout);
    }

    private NodeConnection(NodeWriter writer, PushHandler pushes, Duration timeout) {
        super(writer, pushes, ByteArrayCodec.INSTANCE, timeout);
        this.writer = writer;
    }

    /** The socket's event loop. It is known once the socket is connected, and never changes. */
    public EventLoop eventLoop() {
        EventLoop cached = eventLoop;
        if (cached == null) {
            cached = writer.eventLoop();
            eventLoop = cached;
        }
        return cached;
    }

    @Override
    public void execute(Runnable task) {
        eventLoop().execute(task);
    }

    /**
     * Runs the task after the event loop has read any pending input, unless the socket has closed. A delay of 0 suffices, since Netty polls
     * its sockets before it runs scheduled tasks.
     */
    @Override
    public void afterReading(Runnable task) {
        StallAwareTimeout.schedulerOf(eventLoop()).schedule(0, () -> {
            if (writer.isActive()) {
                task.run();
            }
        });
    }

    @Override
    public boolean isEventLoop(Thread thread) {
        return eventLoop().inEventLoop(thread);
    }

    @Override
    public void onRead(Runnable hook) {
        writer.onRead(hook);
    }

    @Override
    public boolean wasClosedByPeer() {
        return writer.wasClosedByPeer();
    }

    @Override
    public void onLoss(Runnable hook) {
        if (lost) {
            hook.run();
        } else {
            onLoss = hook;
        }
    }

    @Override
    public void onInvalidation(Consumer<@Nullable List<ByteBuffer>> hook) {
        PushListener listener = message -> {
            if (message.getType().equals("invalidate")) {
                hook.accept(keysIn(message.getContent()));
            }
        };
        addListener(listener);
    }

    /** The keys of an invalidation message; null if the message has no list of keys. */
    private static @Nullable List<ByteBuffer> keysIn(List<?> content) {
        if (content.size() != 2 || !(content.get(1) instanceof List<?> elements)) {
            return null;
        }
        List<ByteBuffer> keys = new ArrayList<>();
        for (Object key : elements) {
            if (!(key instanceof ByteBuffer bytes)) {
                return null;
            }
            keys.add(bytes);
        }
        return keys;
    }

    @Override
    public void write(RedisCommand<?, ?, ?> command) {
        writer.write(command);
    }

    @Override
    public void writeTogether(List<? extends RedisCommand<?, ?, ?>> commands, int length) {
        writer.writeTogether(commands, length, this::drop);
    }

    @Override
    public void flush() {
        writer.flush();
    }

    @Override
    public void drop() {
        closeAsync();
    }

    /** Closes the socket only once. Lettuce's client closes all connections at its shutdown, and would warn of a second close. */
    @Override
    public synchronized CompletableFuture<Void> closeAsync() {
        if (closing == null) {
            closing = super.closeAsync();
        }
        return closing;
    }

    @Override
    public void deactivated() {
        super.deactivated();
        lost = true;
        Runnable hook = onLoss;
        onLoss = null;
        if (hook != null) {
            hook.run();
        }
        // Lettuce's client keeps a connection until it is closed. First it must fail the unanswered commands.
        try {
            execute(this::drop);
        } catch (RejectedExecutionException | IllegalStateException shutDownOrNeverActive) {
            // the client closes it
        }
    }
}
