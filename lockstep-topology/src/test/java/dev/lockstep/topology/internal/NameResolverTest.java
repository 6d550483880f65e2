package dev.lockstep.topology.internal;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.resource.ClientResources;
import io.netty.channel.DefaultEventLoop;
import io.netty.resolver.AddressResolverGroup;
import io.netty.resolver.NoopAddressResolverGroup;
import io.netty.util.concurrent.ScheduledFuture;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NameResolverTest {

    @Test
    void spellings_differ_only_in_case() {
        HostAddresses host = new HostAddresses("re-dis.1");
        assertThat(IntStream.range(0, 32).mapToObj(second -> {
                    host.invalidate(Duration.ofSeconds(second).toNanos());
                    return host.spelling();
                }))
                .doesNotHaveDuplicates()
                .allMatch("re-dis.1"::equalsIgnoreCase);
    }

    @Test
    void a_resolver_of_the_application_is_left_alone() {
        ClientResources resources = ClientResources.builder()
                .addressResolverGroup(NoopAddressResolverGroup.INSTANCE)
                .build();
        try {
            assertThat(NameResolver.of(resources)).isSameAs(NoopAddressResolverGroup.INSTANCE);
        } finally {
            resources.shutdown().syncUninterruptibly();
        }
    }

    @Test
    void an_address_that_failed_is_avoided_for_a_minute_on_its_port() {
        InetSocketAddress first = new InetSocketAddress("10.0.0.1", 6379);
        InetSocketAddress second = new InetSocketAddress("10.0.0.2", 6379);
        HostAddresses host = new HostAddresses("redis.test");
        host.onResolved(List.of(first.getAddress(), second.getAddress()));

        host.onConnectFailed(first, 0);
        assertThat(host.select(6379, 1)).isEqualTo(second);
        assertThat(host.select(26379, 1)).isEqualTo(new InetSocketAddress("10.0.0.1", 26379));

        host.onConnectFailed(second, 2);
        assertThat(host.select(6379, 3)).isEqualTo(first);

        host.onAnswered(second);
        assertThat(host.select(6379, 4)).isEqualTo(second);
        assertThat(host.select(6379, Duration.ofMinutes(1).toNanos())).isEqualTo(first);
    }

    /** In a JVM of its own, since the file that stands for DNS is a setting of the whole process. */
    @Test
    void a_name_that_has_moved_is_found_although_the_jvm_caches_it(@TempDir Path folder) throws Exception {
        Path hosts = folder.resolve("hosts");
        Process lookups = new ProcessBuilder(
                        ProcessHandle.current().info().command().orElseThrow(),
                        "-Djdk.net.hosts.file=" + hosts,
                        "-cp",
                        System.getProperty("java.class.path"),
                        Lookups.class.getName(),
                        hosts.toString())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();

        assertThat(new String(lookups.getInputStream().readAllBytes(), US_ASCII).lines())
                .containsExactly(
                        "cache.example/127.0.0.2:6379",
                        "cache.example/127.0.0.2:6379",
                        "cache.example/127.0.0.3:6379",
                        "cache.example/127.0.0.3:6379",
                        "cache.example/127.0.0.4:6379");
    }

    static final class Lookups {
        private static final ClientResources RESOURCES = ClientResources.create();

        public static void main(String[] args) throws Exception {
            Path hosts = Path.of(args[0]);
            NodeAddress name = new NodeAddress("cache.example", 6379);
            point(hosts, 2);
            print(name);
            point(hosts, 3);
            print(name);
            NameResolver.invalidate(name, 0);
            print(name);
            point(hosts, 4);
            NameResolver.invalidate(name, Duration.ofMillis(999).toNanos());
            print(name);
            NameResolver.invalidate(name, Duration.ofSeconds(1).toNanos());
            print(name);
            System.exit(0);
        }

        /** Unlike DNS, the JDK's reader of this file minds the case. */
        private static void point(Path hosts, int last) throws Exception {
            Files.writeString(hosts, "127.0.0." + last + " cache.example Cache.example cAche.example\n");
        }

        private static void print(NodeAddress name) throws Exception {
            AddressResolverGroup<?> names = NameResolver.of(RESOURCES);
            // Without a timer, a slow lookup does not fall back to the last address.
            DefaultEventLoop executor = new DefaultEventLoop() {
                @Override
                public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
                    return super.schedule(task, 1, TimeUnit.HOURS);
                }
            };
            System.out.println(names.getResolver(executor)
                    .resolve(InetSocketAddress.createUnresolved(name.host(), name.port()))
                    .get());
        }
    }
}
