package dev.lockstep.drill.internal.database;

import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;
import java.net.InetSocketAddress;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Tracks the sockets that this process has opened to Redis, so that a drill can partition them without affecting other processes.
 * Thread-safe.
 */
final class RedisSockets implements NettyCustomizer {
    private final Set<Channel> openChannels = ConcurrentHashMap.newKeySet();

    @Override
    public void afterChannelInitialized(Channel channel) {
        openChannels.add(channel);
        channel.closeFuture().addListener(_ -> openChannels.remove(channel));
    }

    Set<Integer> localPorts() {
        Set<Integer> localPorts = new HashSet<>();
        for (Channel channel : openChannels) {
            // Channel.localAddress would cache its result, even for a socket that has no port yet.
            if (channel.unsafe().localAddress() instanceof InetSocketAddress address) {
                localPorts.add(address.getPort());
            }
        }
        return localPorts;
    }
}
