package dev.lockstep.local;

import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;

/** One connection through a proxy: a caller, the server, and a flow of bytes each way. Used by one thread. */
final class Relay implements Passage {
    private final SelectionKey caller;
    private final SelectionKey server;
    private final LinkConnection connection;
    private final NodeProxy proxy;
    private final Flow requests;
    private final Flow replies;

    private Relay(SocketChannel caller, SocketChannel server, LinkConnection connection, NodeProxy proxy)
            throws IOException {
        this.connection = connection;
        this.proxy = proxy;
        this.requests = new Flow(caller, server);
        this.replies = new Flow(server, caller);
        this.caller = caller.register(proxy.selector(), 0, this);
        this.server = server.register(proxy.selector(), SelectionKey.OP_CONNECT, this);
    }

    /** Carries a caller's bytes to a port unchanged, under the faults of a link. */
    static Relay open(SocketChannel caller, int target, Link link, NodeProxy proxy) throws IOException {
        LinkConnection connection = new LinkConnection(link, caller.socket().getPort(), proxy);
        SocketChannel server = SocketChannel.open();
        try {
            for (SocketChannel channel : new SocketChannel[] {caller, server}) {
                channel.configureBlocking(false);
                channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            }
            server.connect(PortLease.loopback(target));
            Relay relay = new Relay(caller, server, connection, proxy);
            link.opened(connection);
            return relay;
        } catch (IOException e) {
            caller.close();
            server.close();
            throw e;
        }
    }

    @Override
    public long move(ByteBuffer buffer, long now) {
        if (!caller.isValid() || !server.isValid()) {
            return Long.MAX_VALUE;
        }
        try {
            if (connection.isReset()) {
                abort();
                return Long.MAX_VALUE;
            }
            SocketChannel target = (SocketChannel) server.channel();
            if (!target.finishConnect()) {
                return Long.MAX_VALUE;
            }
            boolean requestsHeld = connection.requestsHeld();
            boolean repliesHeld = connection.repliesHeld();
            long due = Math.min(
                    requests.move(buffer, requestsHeld, connection.delayNanos()),
                    replies.move(buffer, repliesHeld, connection.delayNanos()));
            if (requests.isFinished() && replies.isFinished()) {
                end();
                return Long.MAX_VALUE;
            }
            caller.interestOps(requests.readInterest(requestsHeld) | replies.writeInterest(repliesHeld));
            server.interestOps(replies.readInterest(repliesHeld) | requests.writeInterest(requestsHeld));
            return due;
        } catch (IOException e) {
            abort(); // one side is gone, so reset the other
            return Long.MAX_VALUE;
        }
    }

    /** Resets both sides: that is what closing a socket without lingering does. */
    @Override
    public void abort() {
        for (SelectionKey key : new SelectionKey[] {caller, server}) {
            try {
                ((SocketChannel) key.channel()).setOption(StandardSocketOptions.SO_LINGER, 0);
            } catch (IOException e) {
                key.cancel(); // already closed
            }
        }
        end();
    }

    private void end() {
        for (SelectionKey key : new SelectionKey[] {caller, server}) {
            try {
                key.channel().close();
            } catch (IOException e) {
                key.cancel();
            }
        }
        connection.link().closed(connection);
        proxy.forget(this);
    }
}
