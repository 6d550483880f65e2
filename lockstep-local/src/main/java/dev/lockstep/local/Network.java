package dev.lockstep.local;

import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * The proxies in front of one deployment's servers, and the links between all parties.
 *
 * <p>A proxy can hold the bytes between two servers only if it can identify the caller. So every server connects from its own loopback
 * address, 127.0.x.y, and any other address but {@link #NEAR_ADDRESS} is the application. This works only on Linux: other systems have
 * just 127.0.0.1.
 */
final class Network implements AutoCloseable {
    static final String APPLICATION = "app";
    /** A client that binds to this address bypasses the faults of the application's links. */
    static final String NEAR_ADDRESS = "127.0.0.2";

    private final Map<String, String> namesByAddress = new ConcurrentHashMap<>();
    private final Map<String, Link> links = new ConcurrentHashMap<>();
    private final List<NodeProxy> proxies = new CopyOnWriteArrayList<>();

    /** The address from which the server of this name calls others. */
    synchronized String sourceAddress(String server) {
        int number = namesByAddress.size() + 1;
        String address = "127.0." + (1 + number / 250) + "." + (1 + number % 250);
        namesByAddress.put(address, server);
        return address;
    }

    /** A proxy in front of one port of a server. Its thread is named after the port's purpose. */
    NodeProxy createProxy(String threadName, String server, int port, int targetPort) {
        try {
            NodeProxy proxy = new NodeProxy(
                    threadName,
                    port,
                    (caller, owningProxy) -> Relay.open(caller, targetPort, linkOf(server, caller), owningProxy));
            proxies.add(proxy);
            return proxy;
        } catch (IOException e) {
            throw new LocalRedisException("Cannot make a proxy for " + server, e);
        }
    }

    private Link linkOf(String server, SocketChannel caller) {
        String address = caller.socket().getInetAddress().getHostAddress();
        String nonServerName = address.equals(NEAR_ADDRESS) ? "near" : APPLICATION;
        return link(namesByAddress.getOrDefault(address, nonServerName), server);
    }

    /** The link between two names, in whichever order. */
    Link link(String one, String other) {
        String name = one.compareTo(other) < 0 ? one + " - " + other : other + " - " + one;
        return links.computeIfAbsent(name, n -> new Link(n, () -> proxies.forEach(NodeProxy::onFaultsChanged)));
    }

    @Override
    public void close() {
        proxies.forEach(NodeProxy::close);
    }
}
