package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NameResolver;
import dev.lockstep.topology.internal.TcpKeepAlive;
import dev.lockstep.topology.internal.config.TimeoutDefaults;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;

/** Prepares each channel of a Lettuce client, before the application's own customizer does. Thread-safe. */
public final class SocketCustomizer implements NettyCustomizer {

    private final NettyCustomizer delegate;
    private final HandshakeTimeouts handshakeTimeouts = new HandshakeTimeouts();
    private volatile TcpKeepAlive keepAlive = TcpKeepAlive.of(TimeoutDefaults.KEEP_ALIVE_TIMEOUT);

    public SocketCustomizer(NettyCustomizer delegate) {
        this.delegate = delegate;
    }

    public void applyTimeouts(Deployment deployment) {
        keepAlive = TcpKeepAlive.of(deployment);
        if (!deployment.hasConnectTimeout()) {
            handshakeTimeouts.enableBackoff();
        }
    }

    @Override
    public void afterBootstrapInitialized(Bootstrap bootstrap) {
        delegate.afterBootstrapInitialized(bootstrap);
    }

    @Override
    public void afterChannelInitialized(Channel channel) {
        keepAlive.applyTo(channel);
        NameResolver.observe(channel);
        handshakeTimeouts.applyTo(channel);
        delegate.afterChannelInitialized(channel);
    }
}
