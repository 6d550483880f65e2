package dev.lockstep.local;

import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.util.function.Consumer;

/**
 * One connection through a test proxy that forwards bytes unchanged in both directions, subject to the injected network faults. Used by one
 * thread.
 */
final class Relay implements ProxyConnection {
    private final SelectionKey client;
    private final SelectionKey server;
    private final LinkConnection connection;
    private final NodeProxy proxy;
    private final BytePump requests;
    private final BytePump replies;

    /** Connects an accepted client to a port, under the faults of the connection's link. */
    Relay(
            SocketChannel client,
            int targetPort,
            LinkConnection connection,
            Consumer<ByteBuffer> requestObserver,
            NodeProxy proxy)
            throws IOException {
        SocketChannel server = SocketChannel.open();
        this.connection = connection;
        this.proxy = proxy;
        this.requests = new BytePump(client, server, requestObserver);
        this.replies = new BytePump(server, client, _ -> {});
        try {
            for (SocketChannel channel : new SocketChannel[] {client, server}) {
                channel.configureBlocking(false);
                channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            }
            server.connect(PortLease.loopback(targetPort));
            this.client = client.register(proxy.selector(), 0, this);
            this.server = server.register(proxy.selector(), SelectionKey.OP_CONNECT, this);
            connection.link().onOpened(connection);
        } catch (IOException e) {
            client.close();
            server.close();
            throw e;
        }
    }

    @Override
    public long pump(ByteBuffer buffer, long nowNanos) {
        if (!client.isValid() || !server.isValid()) {
            return Long.MAX_VALUE;
        }
        try {
            if (connection.isReset()) {
                abort();
                return Long.MAX_VALUE;
            }
            SocketChannel serverChannel = (SocketChannel) server.channel();
            if (!serverChannel.finishConnect()) {
                return Long.MAX_VALUE;
            }
            boolean requestsHeld = connection.requestsHeld();
            long requestsDueNanos = requests.pump(buffer, requestsHeld, connection.delayNanos());
            boolean repliesHeld = connection.repliesHeld(); // a request may have moved the connection to another link
            long nextDueNanos = Math.min(requestsDueNanos, replies.pump(buffer, repliesHeld, connection.delayNanos()));
            if (requests.isFinished() && replies.isFinished()) {
                close();
                return Long.MAX_VALUE;
            }
            client.interestOps(requests.readInterest(requestsHeld) | replies.writeInterest(repliesHeld));
            server.interestOps(replies.readInterest(repliesHeld) | requests.writeInterest(requestsHeld));
            return nextDueNanos;
        } catch (IOException _) {
            abort(); // one side is gone, so reset the other
            return Long.MAX_VALUE;
        }
    }

    /** Resets both sides: that is what closing a socket without lingering does. */
    @Override
    public void abort() {
        for (SelectionKey key : new SelectionKey[] {client, server}) {
            try {
                ((SocketChannel) key.channel()).setOption(StandardSocketOptions.SO_LINGER, 0);
            } catch (IOException _) {
                key.cancel(); // already closed
            }
        }
        close();
    }

    private void close() {
        for (SelectionKey key : new SelectionKey[] {client, server}) {
            try {
                key.channel().close();
            } catch (IOException _) {
                key.cancel();
            }
        }
        connection.link().onClosed(connection);
        proxy.removeConnection(this);
    }
}
