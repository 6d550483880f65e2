package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.DefaultClientResources;
import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.resolver.AbstractAddressResolver;
import io.netty.resolver.AddressResolver;
import io.netty.resolver.AddressResolverGroup;
import io.netty.resolver.DefaultAddressResolverGroup;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.Promise;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Resolves the host names of servers without blocking an event loop. Thread-safe.
 *
 * <ul>
 *   <li>Of several addresses, it avoids those that did not answer, and moves on {@linkplain #preferNext on request}.
 *   <li>While DNS fails or is slow, it returns the last known address. Callers verify the server that they reach.
 *   <li>After {@link #invalidate}, it bypasses the caches of the JVM and of Netty. A failover may repoint a name, and the JVM keeps the old
 *       address for 30 s, longer than a call waits.
 * </ul>
 */
public final class NameResolver extends AddressResolverGroup<InetSocketAddress> {

    /** How long a connection waits for DNS if an address is known. The lookup goes on, for the next connection. */
    private static final long MAX_WAIT_MILLIS = 200;

    private static final int MAX_HOSTS = 10_000;

    /** For the whole process, like the JVM's cache: all connections to a name must see the same move. In the order of use. */
    private static final Map<String, HostAddresses> HOSTS = new LinkedHashMap<>(16, 0.75f, true);

    private final AddressResolverGroup<?> delegate;

    /** Is asked as well if the delegate is slow and no address is known. Only its successes count. */
    private final @Nullable AddressResolverGroup<?> backup;

    NameResolver(AddressResolverGroup<?> delegate, @Nullable AddressResolverGroup<?> backup) {
        this.delegate = delegate;
        this.backup = backup;
    }

    /**
     * The resolver for these resources. One of Netty's that the application has configured makes the lookups. One that the application has
     * written is returned as it is, since it may be case-sensitive.
     */
    public static AddressResolverGroup<?> of(ClientResources resources) {
        AddressResolverGroup<?> configured = resources.addressResolverGroup();
        if (configured.equals(DefaultClientResources.DEFAULT_ADDRESS_RESOLVER_GROUP)
                || configured instanceof DefaultAddressResolverGroup) {
            return standard();
        }
        return configured.getClass().getName().equals("io.netty.resolver.dns.DnsAddressResolverGroup")
                ? new NameResolver(configured, null)
                : configured;
    }

    /**
     * Makes its lookups through the JDK, as the rest of the application does. Lettuce's default, Netty's DNS client, misses changes of
     * {@code /etc/hosts}, and the system's other sources of names. But it does not wait for IPv6 answers that a network drops, so it is the
     * backup. That needs event loops of Lettuce's transport.
     */
    public static AddressResolverGroup<?> standard() {
        return new NameResolver(
                DefaultAddressResolverGroup.INSTANCE, DefaultClientResources.DEFAULT_ADDRESS_RESOLVER_GROUP);
    }

    /** Makes the next lookup of this host miss the caches. */
    public static void invalidate(NodeAddress node, long nowNanos) {
        if (!Hosts.isIpLiteral(node.host()) && !node.isLoopback()) {
            addressesOf(node.host()).invalidate(nowNanos);
        }
    }

    /**
     * Makes connections wait until DNS has answered or failed. A new client cannot yet verify the server that it reaches, so a slow lookup
     * must not lead it to an address from which the name has moved.
     */
    public static void requireLookup(NodeAddress seed) {
        if (!Hosts.isIpLiteral(seed.host())) {
            addressesOf(seed.host()).requireLookup();
        }
    }

    /** Sends new connections to another address of this host than {@code current}, if it has one. */
    public static void preferNext(NodeAddress node, InetSocketAddress current) {
        if (!Hosts.isIpLiteral(node.host())) {
            addressesOf(node.host()).preferNext(current);
        }
    }

    /** Learns from a channel that has yet to connect whether its address answers. */
    public static void observe(Channel channel) {
        channel.pipeline().addFirst(new ConnectObserver());
    }

    /**
     * Connects, and tries the name's other addresses if that fails. The channels must be {@linkplain #observe observed}.
     *
     * @param isUnreachable whether a failure may be due to the address, unlike a rejected login
     */
    public static <T> CompletableFuture<T> connectToAnyAddress(
            NodeAddress node, Supplier<? extends CompletionStage<T>> connect, Predicate<Throwable> isUnreachable) {
        return Hosts.isIpLiteral(node.host())
                ? connect.get().toCompletableFuture()
                : connectToAnyAddress(node, connect, isUnreachable, System.nanoTime(), 1);
    }

    private static <T> CompletableFuture<T> connectToAnyAddress(
            NodeAddress node,
            Supplier<? extends CompletionStage<T>> connect,
            Predicate<Throwable> isUnreachable,
            long startNanos,
            int attempt) {
        return connect.get().toCompletableFuture().exceptionallyCompose(failure -> {
            HostAddresses host = addressesOf(node.host());
            // An attempt can fail just before its channel closes, and then the next one goes to the same address.
            if (attempt >= 2 * host.size()
                    || !host.hasUntriedAddress(node.port(), startNanos)
                    || !isUnreachable.test(failure)) {
                return CompletableFuture.failedFuture(failure);
            }
            // The first failure counts, not that of an IPv6 address which this host cannot use anyway.
            return connectToAnyAddress(node, connect, isUnreachable, startNanos, attempt + 1)
                    .exceptionallyCompose(
                            later -> CompletableFuture.failedFuture(isUnreachable.test(later) ? failure : later));
        });
    }

    /** For the end of a message about a failed connection: a failure of DNS, or the addresses that were tried. Mostly empty. */
    public static Message describe(NodeAddress node) {
        return Hosts.isIpLiteral(node.host()) || node.isLoopback()
                ? Message.EMPTY
                : addressesOf(node.host()).describe(node.port());
    }

    private static HostAddresses addressesOf(String host) {
        synchronized (HOSTS) {
            HostAddresses addresses = HOSTS.computeIfAbsent(host, HostAddresses::new);
            if (HOSTS.size() > MAX_HOSTS) {
                HOSTS.remove(HOSTS.keySet().iterator().next());
            }
            return addresses;
        }
    }

    @Override
    protected AddressResolver<InetSocketAddress> newResolver(EventExecutor executor) {
        return new Resolver(executor, DnsLookup.of(delegate, executor));
    }

    private final class Resolver extends AbstractAddressResolver<InetSocketAddress> {
        private final DnsLookup dns;

        Resolver(EventExecutor executor, DnsLookup dns) {
            super(executor, InetSocketAddress.class);
            this.dns = dns;
        }

        @Override
        protected boolean doIsResolved(InetSocketAddress address) {
            return !address.isUnresolved();
        }

        @Override
        protected void doResolve(InetSocketAddress name, Promise<InetSocketAddress> result) {
            InetSocketAddress literal = DnsLookup.parseIpAddress(name);
            if (literal != null) {
                result.trySuccess(literal);
                return;
            }
            HostAddresses host = addressesOf(name.getHostString());
            if (host.isServingStale()) {
                complete(result, host, name, null);
            }
            long startNanos = System.nanoTime();
            if (!host.startLookup(startNanos)) {
                complete(result, host, name, null);
                return;
            }
            CompletableFuture<?> lookup = dns.refresh(name.getHostString(), host, startNanos)
                    .whenComplete((_, failure) -> complete(result, host, name, failure));
            if (!result.isDone()) {
                Runnable stopWaiting = () -> {
                    if (!lookup.isDone()) {
                        host.onLookupOverdue();
                        if (host.isServingStale()) {
                            complete(result, host, name, null);
                        } else if (backup != null) {
                            var _ = DnsLookup.of(backup, executor())
                                    .lookUp(name.getHostString(), name.getHostString(), host)
                                    .thenRun(() -> complete(result, host, name, null));
                        }
                    }
                };
                var _ = executor().schedule(stopWaiting, MAX_WAIT_MILLIS, TimeUnit.MILLISECONDS);
            }
        }

        private static void complete(
                Promise<InetSocketAddress> result,
                HostAddresses host,
                InetSocketAddress name,
                @Nullable Throwable failure) {
            InetSocketAddress address = host.select(name.getPort(), System.nanoTime());
            if (address != null) {
                result.trySuccess(address);
            } else {
                result.tryFailure(DnsLookup.unknownHost(name.getHostString(), failure));
            }
        }

        @Override
        protected void doResolveAll(InetSocketAddress name, Promise<List<InetSocketAddress>> result) {
            Future<InetSocketAddress> lookup = resolve(name);
            var _ = lookup.addListener(_ -> {
                if (lookup.isSuccess()) {
                    result.trySuccess(List.of(lookup.getNow()));
                } else {
                    result.tryFailure(lookup.cause());
                }
            });
        }
    }

    /** An address has failed if the connection is refused, times out, or is closed before the first byte arrives. */
    private static final class ConnectObserver extends ChannelDuplexHandler {
        private @Nullable InetSocketAddress address;

        @Override
        public void connect(
                ChannelHandlerContext context, SocketAddress remote, SocketAddress local, ChannelPromise promise) {
            if (remote instanceof InetSocketAddress named && !Hosts.isIpLiteral(named.getHostString())) {
                address = named;
            }
            // Its own promise, so that the failure is recorded before the caller tries again.
            var _ = context.connect(remote, local).addListener(connected -> {
                if (connected.isSuccess()) {
                    promise.trySuccess();
                } else {
                    onFailure();
                    promise.tryFailure(connected.cause());
                }
            });
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            if (address != null) {
                addressesOf(address.getHostString()).onAnswered(address);
            }
            context.pipeline().remove(this);
            context.fireChannelRead(message);
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            onFailure();
            context.fireChannelInactive();
        }

        private void onFailure() {
            if (address != null) {
                addressesOf(address.getHostString()).onConnectFailed(address, System.nanoTime());
            }
        }
    }
}
