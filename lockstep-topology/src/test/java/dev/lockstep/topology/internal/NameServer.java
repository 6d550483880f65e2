package dev.lockstep.topology.internal;

import io.lettuce.core.resource.Transports;
import io.netty.channel.socket.SocketChannel;
import io.netty.resolver.ResolvedAddressTypes;
import io.netty.resolver.dns.DnsAddressResolverGroup;
import io.netty.resolver.dns.DnsNameResolverBuilder;
import io.netty.resolver.dns.SingletonDnsServerAddressStreamProvider;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;

/** A DNS server on loopback that gives one answer to every query, with a TTL of 0. */
final class NameServer implements AutoCloseable {

    static final int SERVFAIL = 2;
    static final int NXDOMAIN = 3;
    static final int SILENT = -1;

    private static final int HEADER_BYTES = 12;

    private record Answer(int code, List<String> addresses) {}

    private final DatagramSocket socket;
    private volatile Answer answer = new Answer(NXDOMAIN, List.of());
    private volatile Duration delay = Duration.ZERO;

    NameServer() {
        try {
            socket = new DatagramSocket(0, InetAddress.getLoopbackAddress());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        new Thread(this::serve, "name-server").start();
    }

    void answer(String... addresses) {
        answer = new Answer(0, List.of(addresses));
    }

    void delay(Duration next) {
        delay = next;
    }

    void fail(int code) {
        answer = new Answer(code, List.of());
    }

    DnsAddressResolverGroup resolvers(Duration queryTimeout) {
        return new DnsAddressResolverGroup(new DnsNameResolverBuilder()
                .datagramChannelType(Transports.datagramChannelClass())
                .socketChannelType(Transports.socketChannelClass().asSubclass(SocketChannel.class))
                .nameServerProvider(
                        new SingletonDnsServerAddressStreamProvider((InetSocketAddress) socket.getLocalSocketAddress()))
                .resolvedAddressTypes(ResolvedAddressTypes.IPV4_ONLY)
                .searchDomains(List.of())
                .queryTimeoutMillis(queryTimeout.toMillis()));
    }

    private void serve() {
        try {
            while (true) {
                DatagramPacket query = new DatagramPacket(new byte[512], 512);
                socket.receive(query);
                Answer current = answer;
                if (current.code != SILENT) {
                    Thread.sleep(delay.toMillis());
                    ByteBuffer reply = reply(query.getData(), current);
                    socket.send(new DatagramPacket(reply.array(), reply.position(), query.getSocketAddress()));
                }
            }
        } catch (IOException | InterruptedException closed) {
            // the test has ended
        }
    }

    private static ByteBuffer reply(byte[] query, Answer answer) throws IOException {
        int nameEnd = HEADER_BYTES;
        while (query[nameEnd] != 0) {
            nameEnd += query[nameEnd] + 1;
        }
        ByteBuffer reply = ByteBuffer.allocate(512).put(query, 0, 2).putShort((short) (0x8580 | answer.code));
        reply.putShort((short) 1).putShort((short) answer.addresses.size()).putInt(0);
        reply.put(query, HEADER_BYTES, nameEnd + 5 - HEADER_BYTES);
        for (String address : answer.addresses) {
            // A pointer to the question's name, type A, class IN, TTL 0, and four bytes of data.
            reply.putShort((short) 0xC00C).putInt(0x0001_0001).putInt(0).putShort((short) 4);
            reply.put(InetAddress.getByName(address).getAddress());
        }
        return reply;
    }

    @Override
    public void close() {
        socket.close();
    }
}
