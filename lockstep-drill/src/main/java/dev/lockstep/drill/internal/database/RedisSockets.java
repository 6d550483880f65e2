package dev.lockstep.drill.internal.database;

import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;
import java.net.InetSocketAddress;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** The sockets that the clients of one pod have opened to Redis, so that a {@link RedisCut} can tell them from others. Thread-safe. */
final class RedisSockets implements NettyCustomizer {
    private final Set<Channel> open = ConcurrentHashMap.newKeySet();

    @Override
    public void afterChannelInitialized(Channel channel) {
        open.add(channel);
        channel.closeFuture().addListener(closed -> open.remove(channel));
    }

    /** Their local ports. */
    Set<Integer> ports() {
        Set<Integer> ports = new HashSet<>();
        for (Channel channel : open) {
            // Channel.localAddress would remember its answer, even for a socket that has no port yet.
            if (channel.unsafe().localAddress() instanceof InetSocketAddress address) {
                ports.add(address.getPort());
            }
        }
        return ports;
    }
}
