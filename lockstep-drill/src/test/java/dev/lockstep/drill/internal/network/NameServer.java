package dev.lockstep.drill.internal.network;

import dev.lockstep.drill.internal.faults.Daemons;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.ConcurrentHashMap;

/** The hosts' DNS server, on the router. It has one A record for each host. */
final class NameServer {
    private static final int TTL_SECONDS = 5;
    private static final int HEADER_BYTES = 12;
    private static final short TYPE_A = 1;
    private static final short CLASS_IN = 1;
    private static final int AUTHORITATIVE_REPLY = 0x8580;
    private static final int NXDOMAIN = 3;

    private final Map<String, String> ipsByName = new ConcurrentHashMap<>();
    private final DatagramSocket socket = new DatagramSocket(53);
    private volatile List<String> ignoredIps = List.of();

    NameServer() throws IOException {
        Daemons.start("dns", this::serve);
    }

    void add(Host host) {
        ipsByName.put(host.dnsName(), host.ip);
    }

    /** From now on, exactly these hosts get no reply. */
    void ignore(Collection<Host> hosts) {
        ignoredIps = hosts.stream().map(host -> host.ip).toList();
    }

    private void serve() {
        try {
            while (true) {
                DatagramPacket packet = new DatagramPacket(new byte[512], 512);
                socket.receive(packet);
                if (!ignoredIps.contains(packet.getAddress().getHostAddress())) {
                    packet.setLength(turnIntoReply(ByteBuffer.wrap(packet.getData())));
                    socket.send(packet);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the length of the reply, which keeps the query's ID and question (RFC 1035, 4.1). */
    private int turnIntoReply(ByteBuffer message) throws IOException {
        StringJoiner name = new StringJoiner(".");
        for (int length = message.position(HEADER_BYTES).get(); length > 0; length = message.get()) {
            byte[] label = new byte[length];
            message.get(label);
            name.add(new String(label, StandardCharsets.US_ASCII));
        }
        String ip = ipsByName.get(name.toString().toLowerCase(Locale.ROOT));
        boolean hasAnswer = message.getInt() >> 16 == TYPE_A && ip != null;
        message.putShort(2, (short) (AUTHORITATIVE_REPLY | (ip == null ? NXDOMAIN : 0)))
                .putShort(6, (short) (hasAnswer ? 1 : 0))
                .putInt(8, 0);
        if (hasAnswer) {
            message.putShort((short) (0xC000 | HEADER_BYTES)) // points to the question's name
                    .putShort(TYPE_A)
                    .putShort(CLASS_IN)
                    .putInt(TTL_SECONDS)
                    .putShort((short) 4)
                    .put(InetAddress.getByName(ip).getAddress());
        }
        return message.position();
    }
}
