package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Hosts;
import io.netty.resolver.AbstractAddressResolver;
import io.netty.resolver.AddressResolver;
import io.netty.resolver.AddressResolverGroup;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.Promise;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A Netty resolver that bypasses the DNS caches of the JVM and of Netty after the connection to a host was lost. Thread-safe.
 *
 * <p>A failover may repoint a host name, but the JVM caches the old address for 30 s, longer than a call waits. Both caches are
 * case-sensitive and DNS is not, so this resolver varies the letter case: {@code redis.example} is looked up as {@code Redis.example}, then
 * as {@code rEdis.example}, and so on. No global setting changes, and TLS still sees the original name.
 */
public final class CacheBypassingResolverGroup extends AddressResolverGroup<InetSocketAddress> {

    private static final long MIN_LOOKUP_INTERVAL_NANOS = Duration.ofSeconds(1).toNanos();

    /** Only these are wrapped, because an application's own resolver may be case-sensitive. */
    private static final Set<String> STANDARD_RESOLVERS =
            Set.of("io.netty.resolver.DefaultAddressResolverGroup", "io.netty.resolver.dns.DnsAddressResolverGroup");

    private record CaseVariant(int caseMask, long sinceNanos) {}

    /** For the whole process, like the JVM's cache: all connections to a name must see the same move. */
    private static final Map<String, CaseVariant> VARIANT_BY_HOST = new ConcurrentHashMap<>();

    private final AddressResolverGroup<?> delegate;

    private CacheBypassingResolverGroup(AddressResolverGroup<?> delegate) {
        this.delegate = delegate;
    }

    public static AddressResolverGroup<?> wrap(AddressResolverGroup<?> resolvers) {
        return STANDARD_RESOLVERS.contains(resolvers.getClass().getName())
                ? new CacheBypassingResolverGroup(resolvers)
                : resolvers;
    }

    /** Switches to the next spelling, at most once a second, so that the next connection misses the caches. */
    public static void invalidate(NodeAddress address, long nowNanos) {
        if (!Hosts.isIpLiteral(address.host()) && !address.isLoopback()) {
            VARIANT_BY_HOST.merge(
                    address.host(),
                    new CaseVariant(1, nowNanos),
                    (last, first) -> nowNanos - last.sinceNanos < MIN_LOOKUP_INTERVAL_NANOS
                            ? last
                            : new CaseVariant(last.caseMask + 1, nowNanos));
        }
    }

    /** Flips the case of the n-th letter if bit n of the mask is set. In ASCII the case bit is 0x20, the code of a space. */
    static String flipCase(String host, int caseMask) {
        char[] letters = host.toCharArray();
        int bits = caseMask & 0xFFF; // limits the number of spellings, in case the DNS cache never expires
        for (int i = 0; i < letters.length && bits != 0; i++) {
            char lower = (char) (letters[i] | ' ');
            if (lower >= 'a' && lower <= 'z') {
                letters[i] ^= (char) ((bits & 1) * ' ');
                bits >>>= 1;
            }
        }
        return new String(letters);
    }

    @Override
    protected AddressResolver<InetSocketAddress> newResolver(EventExecutor executor) {
        return new Resolver(executor, delegate.getResolver(executor));
    }

    private static final class Resolver extends AbstractAddressResolver<InetSocketAddress> {
        private final AddressResolver<?> delegate;

        Resolver(EventExecutor executor, AddressResolver<?> delegate) {
            super(executor, InetSocketAddress.class);
            this.delegate = delegate;
        }

        @Override
        protected boolean doIsResolved(InetSocketAddress address) {
            return !address.isUnresolved();
        }

        @Override
        protected void doResolve(InetSocketAddress name, Promise<InetSocketAddress> result) {
            CaseVariant variant = VARIANT_BY_HOST.get(name.getHostString());
            String lookupName = flipCase(name.getHostString(), variant == null ? 0 : variant.caseMask);
            resolve(lookupName, name, result);
        }

        /** Falls back to the given spelling, which a cache may still know while DNS is down. */
        private void resolve(String lookupName, InetSocketAddress name, Promise<InetSocketAddress> result) {
            Future<? extends SocketAddress> lookup =
                    delegate.resolve(InetSocketAddress.createUnresolved(lookupName, name.getPort()));
            Future<?> unused = lookup.addListener(done -> {
                if (lookup.isSuccess()) {
                    result.trySuccess(withOriginalHostName(name, (InetSocketAddress) lookup.getNow()));
                } else if (lookupName.equals(name.getHostString())) {
                    result.tryFailure(lookup.cause());
                } else {
                    resolve(name.getHostString(), name, result);
                }
            });
        }

        private static InetSocketAddress withOriginalHostName(InetSocketAddress name, InetSocketAddress resolved)
                throws UnknownHostException {
            return resolved.getHostString().equals(name.getHostString())
                            || !VARIANT_BY_HOST.containsKey(name.getHostString())
                    ? resolved
                    : new InetSocketAddress(
                            InetAddress.getByAddress(
                                    name.getHostString(), resolved.getAddress().getAddress()),
                            resolved.getPort());
        }

        @Override
        protected void doResolveAll(InetSocketAddress name, Promise<List<InetSocketAddress>> result) {
            Future<InetSocketAddress> lookup = resolve(name);
            Future<?> unused = lookup.addListener(done -> {
                if (lookup.isSuccess()) {
                    result.trySuccess(List.of(lookup.getNow()));
                } else {
                    result.tryFailure(lookup.cause());
                }
            });
        }
    }
}
