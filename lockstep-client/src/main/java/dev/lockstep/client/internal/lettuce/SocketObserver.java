package dev.lockstep.client.internal.lettuce;

import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;

/** The first handler of a connection's pipeline, which sees when bytes arrive and how the socket ends. Confined to its event loop. */
final class SocketObserver extends ChannelDuplexHandler {

    private final Runnable onRead;
    private boolean failedOrClosedLocally;
    private boolean closedByPeer;

    SocketObserver(Runnable onRead) {
        this.onRead = onRead;
    }

    boolean wasClosedByPeer() {
        return closedByPeer;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        onRead.run();
        context.fireChannelRead(message);
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        failedOrClosedLocally = true;
        context.fireExceptionCaught(cause);
    }

    @Override
    public void close(ChannelHandlerContext context, ChannelPromise promise) {
        failedOrClosedLocally = true;
        context.close(promise);
    }

    @Override
    public void disconnect(ChannelHandlerContext context, ChannelPromise promise) {
        failedOrClosedLocally = true;
        context.disconnect(promise);
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        closedByPeer = !failedOrClosedLocally;
        context.fireChannelInactive();
    }
}
