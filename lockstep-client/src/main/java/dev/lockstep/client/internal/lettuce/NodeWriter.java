package dev.lockstep.client.internal.lettuce;

import io.lettuce.core.RedisChannelWriter;
import io.lettuce.core.protocol.CommandEncoder;
import io.lettuce.core.protocol.CommandHandler;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ConnectionFacade;
import io.lettuce.core.protocol.DefaultEndpoint;
import io.lettuce.core.protocol.ProtocolKeyword;
import io.lettuce.core.protocol.RedisCommand;
import io.lettuce.core.resource.ClientResources;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.EventLoop;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Writes commands to the Netty channel of one Lettuce connection. It adds an efficient write of whole batches, and keeps Lettuce's
 * automatic AUTH out of transactions.
 */
final class NodeWriter implements RedisChannelWriter {
    /* Lettuce sends AUTH by itself when a provider gives new credentials. Between MULTI and EXEC the server would queue the AUTH, and
     * put its reply among those of the transaction. So the writer delays it until the transaction has ended. */

    /** The endpoint's channel. A subclass could read that field, but Lettuce before 7 does not let us create the endpoint. */
    private static final VarHandle CHANNEL;

    static {
        try {
            CHANNEL = MethodHandles.privateLookupIn(DefaultEndpoint.class, MethodHandles.lookup())
                    .findVarHandle(DefaultEndpoint.class, "channel", Channel.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    /** Extra bytes for the client's own commands, which the estimated length leaves out. */
    private static final int INTERNAL_COMMAND_BYTES = 256;

    private final DefaultEndpoint endpoint;

    // Confined to the event loop.
    private boolean inTransaction;
    private boolean writeFailed;
    private @Nullable SocketObserver observer;
    private @Nullable RedisCommand<?, ?, ?> waitingAuth;

    NodeWriter(DefaultEndpoint endpoint) {
        this.endpoint = endpoint;
    }

    private @Nullable Channel channel() {
        return channelOf(endpoint);
    }

    static @Nullable Channel channelOf(DefaultEndpoint endpoint) {
        return (Channel) CHANNEL.getVolatile(endpoint);
    }

    @Override
    public <K, V, T> RedisCommand<K, V, T> write(RedisCommand<K, V, T> command) {
        ProtocolKeyword type = command.getType();
        Channel channel = type == CommandType.AUTH ? channel() : null;
        if (channel != null) {
            channel.eventLoop().execute(() -> authenticate(command));
            return command;
        }
        trackTransaction(type);
        RedisCommand<K, V, T> written = endpoint.write(command);
        sendWaitingAuth();
        return written;
    }

    private void trackTransaction(ProtocolKeyword type) {
        if (type == CommandType.MULTI) {
            inTransaction = true;
        } else if (type == CommandType.EXEC || type == CommandType.DISCARD) {
            inTransaction = false;
        }
    }

    private void sendWaitingAuth() {
        RedisCommand<?, ?, ?> auth = waitingAuth;
        if (auth != null && !inTransaction) {
            waitingAuth = null;
            endpoint.write(auth);
        }
    }

    private void authenticate(RedisCommand<?, ?, ?> auth) {
        if (inTransaction) {
            waitingAuth = auth; // replaces an older one
        } else {
            endpoint.write(auth);
        }
    }

    @Override
    public <K, V> Collection<RedisCommand<K, V, ?>> write(Collection<? extends RedisCommand<K, V, ?>> commands) {
        return endpoint.write(commands);
    }

    /**
     * Writes the commands as one message, without a flush.
     *
     * @param length about how many bytes they take
     * @param onFailure runs if the write fails. The commands are not completed then
     */
    void writeTogether(List<? extends RedisCommand<?, ?, ?>> commands, int length, Runnable onFailure) {
        Channel channel = channel();
        if (channel == null || writeFailed) {
            onFailure.run();
            return;
        }
        ChannelFuture writing =
                endpoint.getClientResources().commandLatencyRecorder().isEnabled()
                        ? channel.write(commands)
                        : writeBypassingEncoder(channel, commands, length);
        writing.addListener(written -> {
            if (!written.isSuccess()) {
                writeFailed = true; // a later EXEC would run a part of its transaction
                onFailure.run();
            }
        });
        for (int i = 0; i < commands.size(); i++) {
            trackTransaction(commands.get(i).getType());
        }
        sendWaitingAuth();
    }

    /**
     * Does the work of Lettuce's handler and encoder for a list of commands. Those two would make a set of the commands and a listener
     * for each, which takes most of the event loop's time for a write.
     */
    private static ChannelFuture writeBypassingEncoder(
            Channel channel, List<? extends RedisCommand<?, ?, ?>> commands, int length) {
        ChannelHandlerContext encoder = channel.pipeline().context(CommandEncoder.class);
        CommandHandler handler = channel.pipeline().get(CommandHandler.class);
        if (encoder == null || handler == null) {
            return channel.write(commands); // the channel is closing, and Lettuce reports that
        }
        ByteBuf message;
        try {
            message = channel.alloc().ioBuffer(length + INTERNAL_COMMAND_BYTES);
        } catch (OutOfMemoryError e) { // Netty's own limit for direct buffers
            return channel.newFailedFuture(e);
        }
        for (int i = 0; i < commands.size(); i++) {
            commands.get(i).encode(message);
        }
        // Register the commands for their replies now, as Lettuce does, so that a later AUTH cannot be registered
        // before them.
        handler.getStack().addAll(commands);
        return encoder.write(message);
    }

    void flush() {
        Channel channel = channel();
        if (channel != null) {
            channel.flush();
        }
    }

    boolean isActive() {
        Channel channel = channel();
        return channel != null && channel.isActive();
    }

    /** Runs the hook on the event loop whenever bytes arrive. */
    void onRead(Runnable hook) {
        Channel channel = channel();
        if (channel != null) {
            observer = new SocketObserver(hook);
            channel.pipeline().addFirst(observer);
        }
    }

    boolean wasClosedByPeer() {
        return observer != null && observer.wasClosedByPeer() && !writeFailed;
    }

    EventLoop eventLoop() {
        Channel channel = channel();
        if (channel == null) {
            throw new IllegalStateException("The connection is not established or already lost");
        }
        return channel.eventLoop();
    }

    @Override
    public void close() {
        endpoint.close();
    }

    @Override
    public CompletableFuture<Void> closeAsync() {
        return endpoint.closeAsync();
    }

    @Override
    public void setConnectionFacade(ConnectionFacade facade) {
        endpoint.setConnectionFacade(facade);
    }

    @Override
    public void setAutoFlushCommands(boolean autoFlush) {
        endpoint.setAutoFlushCommands(autoFlush);
    }

    @Override
    public void flushCommands() {
        endpoint.flushCommands();
    }

    @Override
    public ClientResources getClientResources() {
        return endpoint.getClientResources();
    }
}
