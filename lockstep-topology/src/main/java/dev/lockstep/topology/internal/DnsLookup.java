package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import io.netty.resolver.AddressResolver;
import io.netty.resolver.AddressResolverGroup;
import io.netty.resolver.DefaultAddressResolverGroup;
import io.netty.util.NetUtil;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.ImmediateEventExecutor;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Asks a resolver of Netty for the addresses of a name, and records the outcome.
 *
 * @param executor calls the resolver
 */
record DnsLookup(AddressResolver<?> resolver, Executor executor) {

    /** For the JDK's resolver, which blocks. A thread ends as soon as its lookup has. */
    private static final Executor BLOCKING_LOOKUPS = new ThreadPoolExecutor(
            0,
            Integer.MAX_VALUE,
            0,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            new DefaultThreadFactory("lockstep-dns", true));

    /** How Netty, glibc, musl, macOS and Windows say that a name does not exist. */
    private static final Pattern NO_SUCH_NAME = Pattern.compile(
            "NXDOMAIN|Name or service not known|Name does not resolve|nodename nor servname|No such host is known");

    /** How Netty, glibc and musl say that no name server has given an answer. */
    private static final Pattern UNANSWERED =
            Pattern.compile("timed out|Temporary failure in name resolution|Try again");

    static DnsLookup of(AddressResolverGroup<?> resolvers, EventExecutor eventLoop) {
        return resolvers instanceof DefaultAddressResolverGroup
                ? new DnsLookup(resolvers.getResolver(ImmediateEventExecutor.INSTANCE), BLOCKING_LOOKUPS)
                : new DnsLookup(resolvers.getResolver(eventLoop), Runnable::run);
    }

    /** Null if the host is a name, or an IPv6 address with a scope. */
    static @Nullable InetSocketAddress parseIpAddress(InetSocketAddress name) {
        String host = name.getHostString();
        InetAddress address = host.contains("%") ? null : NetUtil.createInetAddressFromIpAddressString(host);
        return address == null ? null : new InetSocketAddress(address, name.getPort());
    }

    /** Falls back to the name's own spelling, since a hosts file may be case-sensitive. */
    CompletableFuture<Void> refresh(String name, HostAddresses host, long startNanos) {
        String spelling = host.spelling();
        return lookUp(spelling, name, host)
                .exceptionallyCompose(
                        failure -> spelling.equals(name) || isUnanswered(failure) // one timeout is long enough
                                ? CompletableFuture.failedFuture(failure)
                                : lookUp(name, name, host))
                .whenComplete((_, failure) -> {
                    // The JDK repeats a cached failure with only the name, so what it said first still holds.
                    if (failure == null || Causes.rootMessage(failure).equalsIgnoreCase(name)) {
                        return;
                    }
                    if (NO_SUCH_NAME.matcher(Causes.rootMessage(failure)).find()) {
                        host.onNameAbsent();
                    } else {
                        host.onLookupFailed(describe(failure), startNanos);
                    }
                });
    }

    /** Asks for one address first. The whole list is cached by then, or else waits for IPv6 answers that some networks drop. */
    CompletableFuture<Void> lookUp(String spelling, String name, HostAddresses host) {
        SocketAddress query = InetSocketAddress.createUnresolved(spelling, 0);
        return this.<SocketAddress>call(() -> resolver.resolve(query)).thenCompose(first -> {
            host.onFirstAddress(withName(name, first));
            return this.<List<? extends SocketAddress>>call(() -> resolver.resolveAll(query))
                    .thenAccept(all -> host.onResolved(
                            all.stream().map(each -> withName(name, each)).toList()))
                    .exceptionally(_ -> null);
        });
    }

    private <T> CompletableFuture<T> call(Supplier<Future<? extends T>> query) {
        CompletableFuture<T> result = new CompletableFuture<>();
        executor.execute(() -> {
            Future<? extends T> answer = query.get();
            var _ = answer.addListener(_ -> {
                if (answer.isSuccess()) {
                    result.complete(answer.getNow());
                } else {
                    result.completeExceptionally(answer.cause());
                }
            });
        });
        return result;
    }

    /** The address under the name as the user wrote it, not as it was looked up. */
    private static InetAddress withName(String name, SocketAddress resolved) {
        InetAddress address = ((InetSocketAddress) resolved).getAddress();
        try {
            return address instanceof Inet6Address v6 && v6.getScopeId() != 0
                    ? Inet6Address.getByAddress(name, v6.getAddress(), v6.getScopeId())
                    : InetAddress.getByAddress(name, address.getAddress());
        } catch (UnknownHostException e) {
            throw new IllegalStateException(
                    "Internal error: cannot attach the host name " + name + " to the address " + address, e);
        }
    }

    private static boolean isUnanswered(Throwable failure) {
        return UNANSWERED.matcher(Causes.rootMessage(failure)).find();
    }

    /** Netty's own text for a timeout has several lines of packet fields. */
    private static Message describe(Throwable failure) {
        return isUnanswered(failure) ? Message.of("topology.dns.no-response") : Causes.localizableRootMessage(failure);
    }

    static UnknownHostException unknownHost(String name, @Nullable Throwable failure) {
        UnknownHostException reported = Causes.find(failure, UnknownHostException.class);
        if (reported != null && !isUnanswered(reported)) {
            return reported;
        }
        return new Failures.UnknownHost(Message.join(
                Separator.COLON,
                Message.of("topology.dns.unresolved", name),
                failure == null ? Message.EMPTY : describe(failure)));
    }
}
