package dev.lockstep.sync.internal.transfer.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.sync.internal.transfer.source.Received;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import io.netty.channel.EventLoopGroup;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** How a link handles a peer that answers as no server would. */
class ServerLinkTest {

    private final EventLoopGroup loops = ServerLinkOpener.loops("link", 1);
    private final List<Message> lost = new CopyOnWriteArrayList<>();

    @AfterEach
    void end() {
        loops.shutdownGracefully(0, 2, TimeUnit.SECONDS).syncUninterruptibly();
    }

    private ServerLink open(Peer peer) {
        return new ServerLinkOpener(Deployment.parse("redis://127.0.0.1"))
                .open(loops, peer.address(), "link-test", lost::add)
                .join();
    }

    private static String answer(String command, String toPing) {
        return command.equals("PING") ? toPing : "+OK\r\n";
    }

    @Test
    void aRefusedConnectionNamesItsAddressOnce() throws IOException {
        try (Socket notListening = new Socket()) {
            notListening.bind(new InetSocketAddress("127.0.0.1", 0));
            NodeAddress address = new NodeAddress("127.0.0.1", notListening.getLocalPort());
            assertThatThrownBy(() -> new ServerLinkOpener(Deployment.parse("redis://" + address))
                            .open(loops, address, "link-test", lost::add)
                            .join())
                    .message()
                    .contains("Connection refused")
                    .containsOnlyOnce(address.toString());
        }
    }

    @Test
    void aReplyToNothingEndsIt() throws IOException {
        try (Peer peer = new Peer(command -> answer(command, "+PONG\r\n:1\r\n"))) {
            ServerLink link = open(peer);
            assertThat(link.call(RespCommand.of("PING")).join()).isEqualTo(new Reply.Status("PONG"));
            Received.until("the loss", () -> !lost.isEmpty());
            assertThat(lost).singleElement().asString().contains("unsolicited reply");
        }
    }

    @Test
    void whatIsNoReplyEndsItAndAllCalls() throws IOException {
        try (Peer peer = new Peer(command -> answer(command, "HTTP/1.1 200 OK\r\n"))) {
            ServerLink link = open(peer);
            assertThatThrownBy(() -> link.call(RespCommand.of("PING")).join())
                    .hasMessageContaining("no response from " + peer.address())
                    .hasMessageContaining("a RESP2 reply");
            Received.until("the loss", () -> !lost.isEmpty()); // reported after the calls have failed
            assertThat(lost).singleElement().asString().contains("a RESP2 reply");
        }
    }

    @Test
    void allBytesBehindTheRepliesThatAreDueGoToWhoAskedForThem() throws IOException {
        StringBuffer bytes = new StringBuffer();
        try (Peer peer = new Peer(command -> answer(command, "+PONG\r\n"))) {
            ServerLink link = open(peer);
            List<Reply> replies = new CopyOnWriteArrayList<>();
            link.sendCommand(RespCommand.of("PING"), replies::add);
            link.stream(RespCommand.of("X"), some -> bytes.append(some.toString(StandardCharsets.UTF_8)));
            link.sendCommand(RespCommand.of("PING"), replies::add);
            Received.until("all of it", () -> bytes.toString().equals("+OK\r\n+PONG\r\n"));
            assertThat(replies).containsExactly(new Reply.Status("PONG"));
            link.close();
            Received.until("the loss", () -> lost.size() == 1);
        }
    }
}
