package dev.lockstep.local;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * Injects network faults into a local test deployment, through a TCP proxy in front of each server. Faults are set on a {@link Link}: all
 * connections between two servers, or between the application and a server. A test can cut or delay each link separately.
 *
 * <p>To assign a connection to its link, a proxy must know who opened it. Each server therefore connects from its own loopback address,
 * 127.0.x.y, and unknown addresses count as the application. This works only on Linux, because other systems have just 127.0.0.1. With
 * {@link LocalRedis#replicationLinks}, a proxy instead recognizes replicas by their handshake, and cannot tell other callers apart.
 */
final class Network implements AutoCloseable {
    static final String APPLICATION = "app";
    /**
     * A client that binds to this local address gets separate links, named "near", so the faults and latency of the application's links do
     * not affect it.
     */
    static final String FAULT_BYPASS_ADDRESS = "127.0.0.2";

    private final Map<String, String> namesByAddress = new ConcurrentHashMap<>();
    private final Map<String, Link> links = new ConcurrentHashMap<>();
    private final List<NodeProxy> proxies = new CopyOnWriteArrayList<>();
    private final Map<Integer, String> namesByPort = new ConcurrentHashMap<>();
    private final boolean replicationOnly;

    Network(boolean replicationOnly) {
        this.replicationOnly = replicationOnly;
    }

    /** Whether this machine has more loopback addresses than 127.0.0.1. */
    static boolean hasSourceAddresses() {
        try (Socket probe = new Socket()) {
            probe.bind(new InetSocketAddress(InetAddress.ofLiteral("127.0.1.2"), 0));
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    /** Allocates and registers the loopback address from which the named server will connect to other servers. */
    synchronized String allocateSourceAddress(String server) {
        int number = namesByAddress.size() + 1;
        String address = "127.0." + (1 + number / 250) + "." + (1 + number % 250);
        namesByAddress.put(address, server);
        return address;
    }

    /** Creates a proxy that accepts connections on {@code port}, and forwards them to the server's {@code targetPort}. */
    NodeProxy createProxy(String threadName, String server, int port, int targetPort) {
        try {
            NodeProxy proxy =
                    new NodeProxy(threadName, port, (caller, owner) -> relay(server, targetPort, caller, owner));
            namesByPort.put(port, server);
            proxies.add(proxy);
            return proxy;
        } catch (IOException e) {
            throw new LocalRedisException("Cannot create a proxy for " + server, e);
        }
    }

    private Relay relay(String server, int targetPort, SocketChannel caller, NodeProxy proxy) throws IOException {
        LinkConnection connection =
                new LinkConnection(linkOf(server, caller), caller.socket().getPort(), proxy);
        Consumer<ByteBuffer> observer = !replicationOnly
                ? _ -> {}
                : new ReplicaHandshake(
                        port -> connection.moveTo(link(namesByPort.getOrDefault(port, APPLICATION), server)));
        return new Relay(caller, targetPort, connection, observer, proxy);
    }

    private Link linkOf(String server, SocketChannel caller) {
        String address = caller.socket().getInetAddress().getHostAddress();
        String nonServerName = address.equals(FAULT_BYPASS_ADDRESS) ? "near" : APPLICATION;
        return link(namesByAddress.getOrDefault(address, nonServerName), server);
    }

    /** Returns the link between two named parties, in either order, and creates it on first use. */
    Link link(String one, String other) {
        String name = one.compareTo(other) < 0 ? one + " - " + other : other + " - " + one;
        return links.computeIfAbsent(name, n -> new Link(n, () -> proxies.forEach(NodeProxy::onFaultsChanged)));
    }

    @Override
    public void close() {
        proxies.forEach(NodeProxy::close);
    }
}
