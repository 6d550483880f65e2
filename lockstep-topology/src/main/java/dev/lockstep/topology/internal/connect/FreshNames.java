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
 * Resolves a host name past the caches of the JVM and of Netty, once its server is lost. Thread-safe.
 *
 * <p>The JVM keeps an address for 30 s, which is longer than a call waits. Both caches tell upper from lower case, and DNS does not. So
 * this resolver asks the usual one for another spelling of the name. No setting changes, and TLS still sees the name as it was given.
 */
public final class FreshNames extends AddressResolverGroup<InetSocketAddress> {

    private static final long BETWEEN_LOOKUPS = Duration.ofSeconds(1).toNanos();

    /** A resolver of the application's own may mean something else by another spelling. */
    private static final Set<String> USUAL =
            Set.of("io.netty.resolver.DefaultAddressResolverGroup", "io.netty.resolver.dns.DnsAddressResolverGroup");

    private record Spelling(int number, long since) {}

    /** For the whole process, like the JVM's cache: all connections to a name must see the same move. */
    private static final Map<String, Spelling> SPELLINGS = new ConcurrentHashMap<>();

    private final AddressResolverGroup<?> usual;

    private FreshNames(AddressResolverGroup<?> usual) {
        this.usual = usual;
    }

    public static AddressResolverGroup<?> over(AddressResolverGroup<?> given) {
        return USUAL.contains(given.getClass().getName()) ? new FreshNames(given) : given;
    }

    /** Has the next connection look the name up again, at most once a second. */
    public static void forget(NodeAddress address, long now) {
        if (!Hosts.isNumeric(address.host()) && !address.isLoopback()) {
            SPELLINGS.merge(
                    address.host(),
                    new Spelling(1, now),
                    (last, first) -> now - last.since < BETWEEN_LOOKUPS ? last : new Spelling(last.number + 1, now));
        }
    }

    /** The name with the case of those letters changed whose bits are set in the number. */
    static String spelt(String host, int number) {
        char[] letters = host.toCharArray();
        int bits = number & 0xFFF; // a cache that never expires must not grow for ever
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
        return new Resolver(executor, usual.getResolver(executor));
    }

    private static final class Resolver extends AbstractAddressResolver<InetSocketAddress> {
        private final AddressResolver<?> usual;

        Resolver(EventExecutor executor, AddressResolver<?> usual) {
            super(executor, InetSocketAddress.class);
            this.usual = usual;
        }

        @Override
        protected boolean doIsResolved(InetSocketAddress address) {
            return !address.isUnresolved();
        }

        @Override
        protected void doResolve(InetSocketAddress name, Promise<InetSocketAddress> result) {
            Spelling spelling = SPELLINGS.get(name.getHostString());
            String other = spelt(name.getHostString(), spelling == null ? 0 : spelling.number);
            resolve(other, name, result);
        }

        /** Falls back to the given spelling, which a cache may still know while DNS is down. */
        private void resolve(String spelling, InetSocketAddress name, Promise<InetSocketAddress> result) {
            Future<? extends SocketAddress> lookup =
                    usual.resolve(InetSocketAddress.createUnresolved(spelling, name.getPort()));
            Future<?> unused = lookup.addListener(done -> {
                if (lookup.isSuccess()) {
                    result.trySuccess(named(name, (InetSocketAddress) lookup.getNow()));
                } else if (spelling.equals(name.getHostString())) {
                    result.tryFailure(lookup.cause());
                } else {
                    resolve(name.getHostString(), name, result);
                }
            });
        }

        private static InetSocketAddress named(InetSocketAddress name, InetSocketAddress found)
                throws UnknownHostException {
            return found.getHostString().equals(name.getHostString()) || !SPELLINGS.containsKey(name.getHostString())
                    ? found
                    : new InetSocketAddress(
                            InetAddress.getByAddress(
                                    name.getHostString(), found.getAddress().getAddress()),
                            found.getPort());
        }

        @Override
        protected void doResolveAll(InetSocketAddress name, Promise<List<InetSocketAddress>> result) {
            Future<InetSocketAddress> one = resolve(name);
            Future<?> unused = one.addListener(done -> {
                if (one.isSuccess()) {
                    result.trySuccess(List.of(one.getNow()));
                } else {
                    result.tryFailure(one.cause());
                }
            });
        }
    }
}
