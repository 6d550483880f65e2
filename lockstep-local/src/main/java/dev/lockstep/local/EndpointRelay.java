package dev.lockstep.local;

import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** One connection through an endpoint that reads the commands: a caller, and the server behind it, which a proxy may replace. */
final class EndpointRelay implements Passage {
    private static final long REDIAL_NANOS = Duration.ofMillis(100).toNanos();

    private final NodeProxy proxy;
    private final Supplier<LocalServer> nextServer;
    private final FrameChannel caller;
    private final Conversation conversation;
    private LocalServer server;
    private @Nullable FrameChannel behind;
    /** When a subscriber may dial again; null for at once. Other callers dial when they send a request. */
    private @Nullable Long redialAt;

    private boolean outlivesServer;
    private boolean ending;
    private boolean ended;

    EndpointRelay(SocketChannel socket, NodeProxy proxy, EndpointRules rules, Supplier<LocalServer> nextServer)
            throws IOException {
        this.proxy = proxy;
        this.nextServer = nextServer;
        this.outlivesServer = rules.keepsConnections;
        this.server = nextServer.get();
        this.caller = new FrameChannel(socket, FrameReader.ofRequests(), proxy.selector(), this);
        this.conversation = new Conversation(rules, caller::send, this::toServer);
        dial();
    }

    private void toServer(Frame frame) {
        if (behind != null) {
            behind.send(frame);
        }
    }

    private void dial() {
        try {
            behind = new FrameChannel(SocketChannel.open(), FrameReader.ofReplies(), proxy.selector(), this);
            behind.connect(server.port());
            conversation.serverFound();
        } catch (IOException e) {
            loseServer();
        }
    }

    /** Lets a proxy replace the server, unless it is one of these. */
    void leaveAllBut(List<LocalServer> servers) {
        if (outlivesServer && !servers.contains(server)) {
            loseServer();
            server = nextServer.get();
        }
        redialAt = null;
    }

    private void loseServer() {
        if (behind != null) {
            behind.close(true);
            behind = null;
        }
        if (outlivesServer) {
            conversation.serverLost();
        } else {
            ending = true;
        }
    }

    @Override
    public long move(ByteBuffer buffer, long now) {
        if (ended) {
            return Long.MAX_VALUE;
        }
        try {
            if (takesRequests()) {
                caller.read(buffer);
                passRequests();
            }
            if (lacksServer() && (redialAt == null || now - redialAt >= 0)) {
                redialAt = now + REDIAL_NANOS;
                dial();
            }
            if (behind != null) {
                exchange(behind, buffer);
            }
            caller.flush(buffer);
        } catch (IOException e) {
            abort(); // the caller is gone
            return Long.MAX_VALUE;
        }
        ending |= conversation.isOver() || (caller.hasEnded() && behind == null);
        if (ending && caller.isFlushed()) {
            end(false);
            return Long.MAX_VALUE;
        }
        caller.await(takesRequests());
        if (behind != null) {
            behind.await(takesReplies());
        }
        return lacksServer() ? (redialAt == null ? now : redialAt) : Long.MAX_VALUE;
    }

    private boolean lacksServer() {
        return behind == null && !ending && conversation.isSubscribed();
    }

    /** A caller may write a whole pipeline before it reads, so replies that wait for it must not hold up its requests. */
    private boolean takesRequests() {
        return !ending && conversation.isListening() && (behind == null || !behind.isFull());
    }

    private boolean takesReplies() {
        return !ending && !conversation.isOver() && !caller.isFull();
    }

    private void passRequests() {
        try {
            for (Frame frame = caller.next(); frame != null && conversation.isListening(); frame = caller.next()) {
                Request request = Request.of(frame);
                if (request.words().isEmpty()) {
                    continue;
                }
                if (behind == null && outlivesServer) {
                    dial();
                }
                if (conversation.request(request) && request.longName().equals("CLIENT KILL")) {
                    noteKill(request);
                }
                if (behind == null) {
                    loseServer();
                }
            }
        } catch (ProtocolException e) {
            conversation.malformed(e);
            if (behind == null) {
                loseServer();
            }
        }
    }

    /** A proxy hides that a server closes a connection. But a client that kills one means the caller's, too. */
    private void noteKill(Request request) {
        for (int i = 2; i + 1 < request.words().size(); i += 2) {
            for (Passage passage : request.keyword(i).equals("ID") ? proxy.passages() : List.<Passage>of()) {
                if (passage instanceof EndpointRelay other
                        && other.server.equals(server)
                        && other.conversation.clientId().equals(request.keyword(i + 1))) {
                    other.outlivesServer = false;
                }
            }
        }
    }

    private void exchange(FrameChannel channel, ByteBuffer buffer) {
        try {
            // Replies come first: a server that has closed the connection fails the write, but may have answered
            // before.
            if (takesReplies()) {
                channel.read(buffer);
                for (Frame frame = channel.next(); frame != null && !conversation.isOver(); frame = channel.next()) {
                    conversation.reply(frame);
                }
            }
            channel.flush(buffer);
            if (channel.hasEnded()) {
                loseServer();
            } else if (caller.hasEnded()) {
                channel.endOutput();
            }
        } catch (IOException e) {
            loseServer();
        }
    }

    @Override
    public void abort() {
        end(true);
    }

    private void end(boolean reset) {
        ended = true;
        caller.close(reset);
        if (behind != null) {
            behind.close(reset);
        }
        proxy.forget(this);
    }
}
