package dev.lockstep.proxy;

import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.RedisCredentials;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/**
 * A connection for the proxy's own commands, whose replies are lines or bulk strings. Unlike Lettuce's, it sends no handshake, completes on
 * the proxy's event loop, and tells which IP address it has reached.
 */
final class ControlConnection {
    /** Longer than the 5 s after which a server that runs a script replies BUSY. */
    private static final long REPLY_TIMEOUT_SECONDS = 7;

    private final Queue<CompletableFuture<String>> replies = new ArrayDeque<>();
    private final ChannelFuture connected;
    private @Nullable Throwable failure;

    ControlConnection(ServerDialer dialer, NodeAddress node, SocketAddress address) {
        connected = dialer.connect(node, address, new ReplyDecoder());
    }

    /** The reply is the content of a bulk string, or a line with its type, such as {@code -NOAUTH ...}. */
    CompletableFuture<String> send(String... command) {
        if (failure != null) {
            return CompletableFuture.failedFuture(failure);
        }
        StringBuilder request = new StringBuilder("*" + command.length + "\r\n");
        for (String word : command) {
            request.append('$')
                    .append(ByteBufUtil.utf8Bytes(word))
                    .append("\r\n")
                    .append(word)
                    .append("\r\n");
        }
        CompletableFuture<String> reply = new CompletableFuture<>();
        replies.add(reply);
        if (connected.isDone()) {
            write(request, reply);
        } else {
            connected.addListener(_ -> write(request, reply));
        }
        return reply;
    }

    /** The reply is empty if there is no password. A server without a password answers with an error, but takes commands. */
    CompletableFuture<String> logIn(RedisCredentials login) {
        if (!login.hasPassword()) {
            return CompletableFuture.completedFuture("");
        }
        String password = new String(login.getPassword());
        return login.hasUsername() ? send("AUTH", login.getUsername(), password) : send("AUTH", password);
    }

    private void write(CharSequence request, CompletableFuture<String> reply) {
        if (!connected.isSuccess()) {
            fail(connected.cause());
            return;
        }
        Channel channel = connected.channel();
        Future<?> timeout = channel.eventLoop()
                .schedule(
                        () -> fail(new TimeoutException("the server is not responding")),
                        REPLY_TIMEOUT_SECONDS,
                        TimeUnit.SECONDS);
        reply.whenComplete((_, _) -> timeout.cancel(false));
        channel.writeAndFlush(Unpooled.copiedBuffer(request, StandardCharsets.UTF_8));
    }

    SocketAddress remoteAddress() {
        return connected.channel().remoteAddress();
    }

    /** Null without TLS. */
    @Nullable
    SSLSession tlsSession() {
        SslHandler tls = connected.channel().pipeline().get(SslHandler.class);
        return tls == null ? null : tls.engine().getSession();
    }

    boolean isClosed() {
        return failure != null;
    }

    void close() {
        fail(new IOException("the connection was closed"));
    }

    private void fail(Throwable cause) {
        if (failure == null) {
            failure = cause;
            if (connected.channel().isRegistered()) {
                connected.channel().close();
            }
            while (!replies.isEmpty()) {
                replies.remove().completeExceptionally(cause);
            }
        }
    }

    private final class ReplyDecoder extends ByteToMessageDecoder {
        @Override
        protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
            int lineBytes = in.bytesBefore((byte) '\n') + 1;
            if (lineBytes == 0) {
                return;
            }
            String text = in.toString(in.readerIndex(), lineBytes, StandardCharsets.UTF_8)
                    .strip();
            int bulkBytes = text.startsWith("$") ? Integer.parseInt(text.substring(1)) + 2 : 0;
            if (in.readableBytes() < lineBytes + bulkBytes) {
                return;
            }
            in.skipBytes(lineBytes);
            if (bulkBytes > 0) {
                text = in.readCharSequence(bulkBytes, StandardCharsets.UTF_8).toString();
            }
            if (replies.isEmpty()) {
                fail(new IOException("the server sent an unsolicited reply: " + text));
            } else {
                replies.remove().complete(text);
            }
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) throws Exception {
            super.channelInactive(context);
            close();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            fail(cause);
        }
    }
}
