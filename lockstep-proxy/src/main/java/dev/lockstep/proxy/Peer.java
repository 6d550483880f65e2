package dev.lockstep.proxy;

import dev.lockstep.topology.internal.Causes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.ChannelOutputShutdownEvent;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.SslCloseCompletionEvent;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.NetUtil;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One socket of a relayed connection. Its two directions end independently, with or without TLS. */
final class Peer extends ChannelInboundHandlerAdapter {
    private static final Logger LOG = LoggerFactory.getLogger(Peer.class);
    private static final long LINGER_SECONDS = 2;

    interface Listener {
        /** The socket is connected, and its TLS handshake is complete. */
        void onOpen(Peer peer);

        /** The TLS handshake has failed, and the socket will close. */
        void onHandshakeFailure(Peer peer, String reason);

        /** The kernel has given the socket up, because the other host acknowledged nothing. The input then ends. */
        void onTimeout(Peer peer);

        /** The listener must release the bytes. */
        void onBytes(Peer peer, ByteBuf bytes);

        /** No more bytes will arrive. */
        void onEndOfInput(Peer peer);

        void onWritabilityChanged();
    }

    private final Listener listener;

    @SuppressWarnings("NullAway.Init") // set when the channel is created, before any event
    private SocketChannel channel;

    private @Nullable SslHandler tls;
    private boolean inputEnded;
    private boolean outputEnded;
    private boolean outputFlushed;

    Peer(Listener listener) {
        this.listener = listener;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext context) {
        channel = (SocketChannel) context.channel();
        tls = context.pipeline().get(SslHandler.class);
        // A failed write must not discard what the peer sent before it closed.
        channel.config().setAllowHalfClosure(true).setAutoClose(false);
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        if (tls == null) {
            listener.onOpen(this);
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
        listener.onBytes(this, (ByteBuf) bytes);
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        listener.onWritabilityChanged();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof SslHandshakeCompletionEvent handshake) {
            if (handshake.isSuccess()) {
                listener.onOpen(this);
            } else {
                // A health check that only connects causes another exception.
                if (handshake.cause() instanceof SSLException cause) {
                    // The message of this exception may quote the bytes, and so a password.
                    listener.onHandshakeFailure(
                            this,
                            cause instanceof NotSslRecordException
                                    ? "the peer does not use TLS"
                                    : Causes.rootMessage(cause));
                }
                channel.close();
            }
        } else if (event instanceof ChannelInputShutdownEvent || event instanceof SslCloseCompletionEvent) {
            endInput();
        } else if (event instanceof ChannelOutputShutdownEvent) {
            outputEnded = true;
            listener.onWritabilityChanged();
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        outputEnded = true;
        endInput();
        listener.onWritabilityChanged();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        if (cause instanceof Error) {
            LOG.warn("The connection with {} failed: {}", channel.remoteAddress(), cause.toString());
        } else if (cause instanceof IOException
                && String.valueOf(cause.getMessage()).contains("Connection timed out")) {
            listener.onTimeout(this);
        } else {
            LOG.debug("The connection with {} failed", channel.remoteAddress(), cause);
        }
        // After an I/O error, Netty ends only the direction that has failed.
        if (!(cause instanceof IOException)) {
            channel.close();
        }
    }

    private void endInput() {
        if (!inputEnded) {
            inputEnded = true;
            listener.onEndOfInput(this);
            if (outputFlushed) {
                channel.close();
            }
        }
    }

    /** Sends the bytes, or discards them if the peer has gone. */
    void write(ByteBuf bytes) {
        if (outputEnded) {
            bytes.release();
        } else {
            channel.writeAndFlush(bytes, channel.voidPromise());
        }
    }

    String remoteAddress() {
        return text(channel.remoteAddress());
    }

    String localAddress() {
        return text(channel.localAddress());
    }

    static String text(@Nullable SocketAddress address) {
        return address instanceof InetSocketAddress inet ? NetUtil.toSocketAddressString(inet) : "unknown";
    }

    EventLoop eventLoop() {
        return channel.eventLoop();
    }

    boolean isCongested() {
        return !outputEnded && !channel.isWritable();
    }

    void setReading(boolean reading) {
        channel.config().setAutoRead(reading);
    }

    /** Sends all that was written, and then the end of the stream. */
    void endOutput() {
        endOutput(() -> {});
    }

    private void endOutput(Runnable then) {
        outputEnded = true;
        channel.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(flushed -> {
            ChannelFuture notified =
                    tls == null || !flushed.isSuccess() ? channel.newSucceededFuture() : tls.closeOutbound();
            notified.addListener(_ -> {
                channel.shutdownOutput();
                then.run();
            });
        });
    }

    /** Closes after all that was written. It reads on for a while, since unread bytes cause a reset, which can destroy the last reply. */
    void closeGracefully() {
        setReading(true);
        endOutput(() -> {
            outputFlushed = true;
            if (inputEnded) {
                channel.close();
            } else {
                Future<?> linger = channel.eventLoop().schedule(this::close, LINGER_SECONDS, TimeUnit.SECONDS);
                channel.closeFuture().addListener(_ -> linger.cancel(false));
            }
        });
    }

    void close() {
        channel.close();
    }

    /** Closes at once, and discards unsent bytes, which the kernel would otherwise deliver when a partition heals. */
    void reset() {
        if (channel.isOpen()) {
            channel.config().setSoLinger(0);
            channel.pipeline().firstContext().close(); // bypasses TLS, which would flush first
        }
    }

    void whenClosed(Runnable action) {
        channel.closeFuture().addListener(_ -> action.run());
    }
}
