package dev.lockstep.proxy;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Tls;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.NameResolver;
import dev.lockstep.topology.internal.NetworkThreads;
import dev.lockstep.topology.internal.TcpKeepAlive;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.resolver.AddressResolverGroup;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.net.Inet4Address;
import java.net.Inet6Address;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One address for the primary of a Sentinel group or of plain replication. Each client gets its own connection to the
 * server, and its bytes pass unchanged. New connections wait while there is no primary, and those to a replaced primary are closed.
 * Thread-safe.
 */
public final class Proxy implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Proxy.class);

    /** The sentinels' flags change without an event of the topology. A sentinel needs 100 ms or more from the flag to the promotion. */
    private static final long UPDATE_MILLIS = 20;

    private static final Duration LAST_REPLIES_TIMEOUT = Duration.ofSeconds(1);

    private final EventLoop loop;
    private final Relays relays;
    private final RiskMonitor riskMonitor;
    private final Channel listener;
    private final InetSocketAddress address;
    /** Closes what has been opened, the latest first. */
    private final ArrayDeque<Runnable> closers;

    private volatile boolean hasClients;

    /**
     * Verifies the primary, and then listens.
     *
     * @throws TopologyException if there is no primary within the deployment's timeout
     * @throws ProxyException if the servers, the address or the certificates cannot be used with these settings
     */
    public static Proxy start(ProxySettings settings) throws InterruptedException {
        ArrayDeque<Runnable> closers = new ArrayDeque<>();
        try {
            return new Proxy(settings, closers);
        } catch (RuntimeException | InterruptedException e) {
            closers.forEach(Runnable::run);
            throw e;
        }
    }

    private Proxy(ProxySettings settings, ArrayDeque<Runnable> closers) throws InterruptedException {
        this.closers = closers;
        Deployment deployment = settings.deployment;
        if (settings.ipv4Only && !(settings.address.getAddress() instanceof Inet4Address)) {
            throw new ProxyException("--ipv4-only requires an IPv4 address, but the listen address is "
                    + Peer.text(settings.address) + ". Specify an IPv4 address such as 0.0.0.0");
        }
        if (settings.exposesPlaintext()) {
            throw new ProxyException(
                    "The deployment uses TLS, but clients on other hosts would send their passwords and"
                            + " data to " + Peer.text(settings.address)
                            + " unencrypted. Add --tls-cert and --tls-key, or bind"
                            + " to 127.0.0.1. If the network encrypts the traffic, as a service mesh does, add --allow-plaintext");
        }
        TlsContext clientTls = settings.clientTls == null ? null : TlsContext.fromClients(settings.clientTls);
        NetworkThreads threads = NetworkThreads.start(2);
        closers.push(threads::close);
        EventLoopGroup group =
                new MultiThreadIoEventLoopGroup(1, new DefaultThreadFactory("lockstep-proxy"), Transport.ioHandler());
        closers.push(() -> group.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly(5, TimeUnit.SECONDS));
        loop = group.next();
        // A client's schedule, since there may be a proxy beside each of hundreds of applications.
        TopologyWatcher watcher = TopologyWatcher.openForProxy(
                withPrimaryAsSeed(deployment, threads), threads.resources(), () -> hasClients);
        closers.push(watcher::close);
        requireSinglePrimary(watcher);

        AddressResolverGroup<?> resolver = NameResolver.of(threads.resources());
        Tls tls = deployment.tls();
        ServerDialer ownDialer = new ServerDialer(deployment, true, loop, resolver);
        relays = new Relays(
                new PrimaryVerifier.Context(
                        watcher,
                        loop,
                        ownDialer,
                        new ServerDialer(deployment, settings.lendCertificate, loop, resolver),
                        settings.needsPassword(),
                        tls != null && tls.keyFile() != null && !settings.lendCertificate),
                new WaitLimits(settings),
                settings.maxConnections);
        closers.push(() -> loop.submit(relays::close).awaitUninterruptibly(5, TimeUnit.SECONDS));
        watcher.addListener((_, _) -> loop.execute(this::update));
        loop.scheduleWithFixedDelay(this::update, 0, UPDATE_MILLIS, TimeUnit.MILLISECONDS);
        awaitRoute(deployment.timeout());
        riskMonitor = new RiskMonitor(
                watcher,
                new LoginCheck(watcher.deployment(), ownDialer, loop, false),
                sentinelCheck(deployment, resolver),
                settings.clientTls == null ? null : settings.clientTls.certFile());
        Future<?> ticks = loop.scheduleWithFixedDelay(() -> guarded(riskMonitor::tick), 0, 1, TimeUnit.SECONDS);
        closers.push(() -> ticks.cancel(false));
        Transport.warnIfWithoutEpoll();
        listener = listen(settings, clientTls);
        address = new InetSocketAddress(
                settings.address.getAddress(), ((InetSocketAddress) listener.localAddress()).getPort());
    }

    private @Nullable LoginCheck sentinelCheck(Deployment deployment, AddressResolverGroup<?> resolver) {
        if (deployment.mode() != Deployment.Mode.SENTINEL) {
            return null;
        }
        Deployment sentinel = deployment.sentinelAsServer(deployment.seeds().getFirst());
        return new LoginCheck(sentinel, new ServerDialer(sentinel, true, loop, resolver), loop, true);
    }

    /** After a failover without sentinels, the URI names a replica, and the proxy must still be able to restart. */
    private static Deployment withPrimaryAsSeed(Deployment deployment, NetworkThreads threads) {
        if (deployment.mode() != Deployment.Mode.STANDALONE) {
            return deployment;
        }
        NodeAddress first = deployment.seeds().getFirst();
        NodeAddress primaryOfFirst = primaryOf(first, deployment, threads);
        if (primaryOfFirst.equals(first)) {
            return deployment;
        }
        // The first address may lead to another deployment's replica.
        List<NodeAddress> named = deployment.seeds().stream()
                .map(seed -> seed.equals(first) ? primaryOfFirst : primaryOf(seed, deployment, threads))
                .toList();
        NodeAddress primary =
                Collections.max(named, Comparator.comparingInt(each -> Collections.frequency(named, each)));
        return deployment.toBuilder().seeds(List.of(primary)).build();
    }

    /** The node itself unless it is a connected replica. */
    private static NodeAddress primaryOf(NodeAddress node, Deployment deployment, NetworkThreads threads) {
        try (RedisClient client = RedisClient.create(threads.resources(), deployment.dataNode(node))) {
            client.setOptions(deployment.clientOptions());
            ReplicationInfo info = ReplicationInfo.parse(client.connect().sync().info("replication"));
            NodeAddress primary = info.linkUp() ? info.primary() : null;
            return primary == null ? node : deployment.addressTranslation().apply(primary);
        } catch (RedisException | IllegalArgumentException _) {
            return node; // the discovery retries, and explains the failure
        }
    }

    private static void requireSinglePrimary(TopologyWatcher watcher) {
        watcher.awaitPrimary();
        if (watcher.deployment().mode() == Deployment.Mode.CLUSTER) {
            throw new ProxyException(ProxySettings.clusterRefusal(watcher.deployment()));
        }
        Node primary = watcher.current().shards().getFirst().primary();
        if (primary != null && primary.runId() == null) {
            throw new ProxyException(primary.address()
                    + " does not report a run_id, so the proxy cannot verify its identity. Connect directly to the"
                    + " Redis servers, as a user that is allowed to run INFO");
        }
    }

    private void awaitRoute(Duration timeout) throws InterruptedException {
        try {
            relays.route.firstPrimary().get(TimeUnit.NANOSECONDS.convert(timeout), TimeUnit.NANOSECONDS);
        } catch (ExecutionException _) {
            throw new ProxyException(relays.route.problem());
        } catch (TimeoutException _) {
            throw new TopologyException(
                    TopologyException.Kind.NO_PRIMARY,
                    ("The proxy timed out waiting for a usable primary. " + relays.route.problem()).strip(),
                    Set.of());
        }
    }

    private Channel listen(ProxySettings settings, @Nullable TlsContext tls) throws InterruptedException {
        InetSocketAddress local = settings.address;
        Integer inherited = settings.inheritedSocket;
        ChannelFactory<ServerChannel> sockets = () ->
                inherited == null ? Transport.newListener(settings.ipv4Only) : Transport.inheritedListener(inherited);
        TcpKeepAlive keepAlive = TcpKeepAlive.of(settings.deployment);
        ServerBootstrap bootstrap = new ServerBootstrap()
                .group(loop)
                .channelFactory(sockets)
                .childHandler(new ChannelInitializer<>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        keepAlive.applyTo(channel);
                        if (tls != null) {
                            channel.pipeline().addLast(tls.accepting());
                        }
                        channel.pipeline().addLast(relays.accept());
                    }
                });
        ChannelFuture bound = (inherited == null ? bootstrap.bind(local) : bootstrap.register()).await();
        if (!bound.isSuccess()) {
            throw new ProxyException("Cannot listen on " + local.getHostString() + ":" + local.getPort() + ": "
                    + Causes.rootMessage(bound.cause()) + ". Choose another --port or --bind");
        }
        if (local.getAddress() instanceof Inet4Address
                && ((InetSocketAddress) bound.channel().localAddress()).getAddress() instanceof Inet6Address) {
            LOG.info(
                    "--bind 0.0.0.0 also accepts IPv6, unlike in Redis. If your firewall covers only IPv4, add --ipv4-only");
        }
        return bound.channel();
    }

    private void update() {
        guarded(() -> {
            relays.update();
            hasClients = !relays.isEmpty();
        });
    }

    /** A periodic task that throws would end silently. */
    private static void guarded(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | OutOfMemoryError e) {
            LOG.error("Unexpected error while updating the route to the primary; retrying. Cause: {}", e.toString(), e);
        }
    }

    /** Where clients connect. */
    public InetSocketAddress address() {
        return address;
    }

    /** The present state. Not available after {@link #close}. */
    public ProxyStatus status() {
        return loop.submit(relays::status).syncUninterruptibly().getNow();
    }

    /** What may keep the proxy from working after the next failover. The log has the details. Not available after {@link #close}. */
    public Set<ProxyRisk> risks() {
        return loop.submit(riskMonitor::risks).syncUninterruptibly().getNow();
    }

    /**
     * Reports that the proxy is not ready, and goes on serving and accepting clients until none is left, or {@code time} has passed. Then
     * it stops listening, passes no more requests on, and waits about a second for replies. Call {@link #close} afterwards.
     */
    public void drain(Duration time) throws InterruptedException {
        awaitDrained(time, /* endRequests= */ false);
        listener.close().await();
        int open = status().connections();
        if (open > 0) {
            LOG.info(
                    "Finished draining. Closing {} remaining client {}",
                    open,
                    open == 1 ? "connection" : "connections");
        }
        awaitDrained(LAST_REPLIES_TIMEOUT, /* endRequests= */ true);
    }

    private void awaitDrained(Duration time, boolean endRequests) throws InterruptedException {
        CountDownLatch drained = new CountDownLatch(1);
        loop.execute(() -> relays.drain(drained, endRequests));
        boolean _ = drained.await(TimeUnit.NANOSECONDS.convert(time), TimeUnit.NANOSECONDS);
    }

    /** Closes all connections at once, and ends the threads. */
    @Override
    public synchronized void close() {
        while (!closers.isEmpty()) {
            closers.pop().run();
        }
    }
}
