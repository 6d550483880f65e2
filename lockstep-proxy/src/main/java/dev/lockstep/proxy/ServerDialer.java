package dev.lockstep.proxy;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.NameResolver;
import dev.lockstep.topology.internal.TcpKeepAlive;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.resolver.AddressResolverGroup;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;

/** Opens connections to data nodes, either with the proxy's own client certificate or with what it lends to clients. */
final class ServerDialer {
    private final Bootstrap bootstrap;
    private final @Nullable TlsContext tls;
    private final TcpKeepAlive keepAlive;

    ServerDialer(Deployment deployment, boolean withCertificate, EventLoop loop, AddressResolverGroup<?> resolver) {
        tls = TlsContext.toServers(deployment, withCertificate);
        keepAlive = TcpKeepAlive.of(deployment);
        bootstrap = new Bootstrap()
                .group(loop)
                .channelFactory((ChannelFactory<Channel>) Transport::newSocket)
                .resolver(resolver)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, (int)
                        Math.min(Integer.MAX_VALUE, deployment.connectTimeout().toMillis()));
    }

    /** @param node has the name that the server's certificate must match */
    ChannelFuture connect(NodeAddress node, SocketAddress address, ChannelHandler handler) {
        return bootstrap
                .clone()
                .handler(new ChannelInitializer<>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        keepAlive.applyTo(channel);
                        if (address instanceof InetSocketAddress name && name.isUnresolved()) {
                            NameResolver.observe(channel);
                        }
                        if (tls != null) {
                            channel.pipeline().addLast(tls.connecting(channel, node));
                        }
                        channel.pipeline().addLast(handler);
                    }
                })
                .connect(address);
    }
}
