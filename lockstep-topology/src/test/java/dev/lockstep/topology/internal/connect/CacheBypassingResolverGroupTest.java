package dev.lockstep.topology.internal.connect;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.NodeAddress;
import io.netty.resolver.AddressResolverGroup;
import io.netty.resolver.DefaultAddressResolverGroup;
import io.netty.resolver.NoopAddressResolverGroup;
import io.netty.util.concurrent.DefaultEventExecutor;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CacheBypassingResolverGroupTest {

    @Test
    void spellings_differ_only_in_case() {
        assertThat(IntStream.range(0, 32).mapToObj(number -> CacheBypassingResolverGroup.flipCase("re-dis.1", number)))
                .doesNotHaveDuplicates()
                .allMatch("re-dis.1"::equalsIgnoreCase);
    }

    @Test
    void a_resolver_of_the_application_is_left_alone() {
        assertThat(CacheBypassingResolverGroup.wrap(NoopAddressResolverGroup.INSTANCE))
                .isSameAs(NoopAddressResolverGroup.INSTANCE);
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
        public static void main(String[] args) throws Exception {
            Path hosts = Path.of(args[0]);
            NodeAddress name = new NodeAddress("cache.example", 6379);
            point(hosts, 2);
            print(name);
            point(hosts, 3);
            print(name);
            CacheBypassingResolverGroup.invalidate(name, 0);
            print(name);
            point(hosts, 4);
            CacheBypassingResolverGroup.invalidate(name, Duration.ofMillis(999).toNanos());
            print(name);
            CacheBypassingResolverGroup.invalidate(name, Duration.ofSeconds(1).toNanos());
            print(name);
            System.exit(0);
        }

        /** Unlike DNS, the JDK's reader of this file minds the case. */
        private static void point(Path hosts, int last) throws Exception {
            Files.writeString(hosts, "127.0.0." + last + " cache.example Cache.example cAche.example\n");
        }

        private static void print(NodeAddress name) throws Exception {
            AddressResolverGroup<?> names = CacheBypassingResolverGroup.wrap(DefaultAddressResolverGroup.INSTANCE);
            System.out.println(names.getResolver(new DefaultEventExecutor())
                    .resolve(InetSocketAddress.createUnresolved(name.host(), name.port()))
                    .get());
        }
    }
}
