package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.TopologyWatcher;
import io.lettuce.core.RedisClient;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.Transports;
import io.netty.channel.EventLoop;
import io.netty.resolver.AddressResolver;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NameResolverIT {

    /** Unique, since the last known addresses belong to the process. */
    private final String name = "redis-" + UUID.randomUUID() + ".test";

    private final NameServer dns = new NameServer();
    private ClientResources resources;
    private EventLoop loop;
    private AddressResolver<?> resolver;

    private void start(Duration queryTimeout) {
        resources = ClientResources.builder()
                .addressResolverGroup(dns.resolvers(queryTimeout))
                .build();
        loop = resources
                .eventLoopGroupProvider()
                .allocate(Transports.eventLoopGroupClass())
                .next();
        resolver = NameResolver.of(resources).getResolver(loop);
    }

    @AfterEach
    void stop() {
        dns.close();
        resources.shutdown(0, 1, TimeUnit.SECONDS).awaitUninterruptibly();
    }

    private String resolve() throws Exception {
        InetSocketAddress address = (InetSocketAddress)
                resolver.resolve(InetSocketAddress.createUnresolved(name, 6379)).get(30, TimeUnit.SECONDS);
        assertThat(address.getHostString()).isEqualTo(name);
        return address.getAddress().getHostAddress();
    }

    private String describe() {
        return NameResolver.describe(new NodeAddress(name, 6379)).toString();
    }

    @Test
    void a_connection_does_not_wait_for_silent_dns_if_an_address_is_known() throws Exception {
        start(Duration.ofHours(1));
        dns.answer("127.0.0.2");
        resolve();

        dns.fail(NameServer.SILENT);

        await().until(() -> {
            assertThat(resolve()).isEqualTo("127.0.0.2");
            return describe().equals(" (DNS lookup still pending; last known address: 127.0.0.2)");
        });
    }

    @ParameterizedTest
    @ValueSource(ints = {NameServer.SILENT, NameServer.SERVFAIL})
    void the_last_address_serves_until_dns_is_back(int failure) throws Exception {
        start(Duration.ofSeconds(1));
        dns.answer("127.0.0.2");
        await().ignoreExceptions().until(() -> resolve().equals("127.0.0.2"));

        dns.fail(failure);
        await().until(() -> {
            assertThat(resolve()).isEqualTo("127.0.0.2");
            return describe().startsWith(" (DNS lookup failed: ");
        });

        dns.answer("127.0.0.3");
        await().until(() -> resolve().equals("127.0.0.3") && describe().isEmpty());
    }

    @Test
    void the_backup_answers_if_the_first_lookup_hangs() throws Exception {
        start(Duration.ofHours(1));
        dns.fail(NameServer.SILENT);
        try (NameServer other = new NameServer()) {
            other.answer("127.0.0.4");
            resolver = new NameResolver(resources.addressResolverGroup(), other.resolvers(Duration.ofSeconds(20)))
                    .getResolver(loop);

            assertThat(resolve()).isEqualTo("127.0.0.4");
        }
    }

    @Test
    void a_removed_name_has_no_last_address() throws Exception {
        start(Duration.ofSeconds(20));
        dns.answer("127.0.0.2");
        resolve();

        dns.fail(NameServer.NXDOMAIN);

        await().untilAsserted(() -> assertThatThrownBy(this::resolve).hasCauseInstanceOf(UnknownHostException.class));
    }

    @Test
    void a_start_without_dns_names_dns() {
        start(Duration.ofMillis(300));
        dns.fail(NameServer.SILENT);

        assertThatThrownBy(() -> TopologyWatcher.open(Deployment.parse("redis://" + name), resources))
                .hasMessageContaining(
                        "cannot resolve the host name (DNS lookup failed: no response from any name server)");
    }

    @Test
    void a_new_client_waits_for_slow_dns_since_its_name_may_have_moved() throws Exception {
        start(Duration.ofSeconds(20));
        try (LocalDeployment former = LocalRedis.standalone().start()) {
            Deployment deployment =
                    Deployment.parse("redis://" + name + ":" + former.primary().port());
            dns.answer("127.0.0.1");
            TopologyWatcher.open(deployment, resources).close();

            dns.answer("127.0.0.2");
            dns.delay(Duration.ofMillis(600));

            assertThatThrownBy(() -> TopologyWatcher.open(deployment, resources).close())
                    .hasMessageContaining("connection refused");
        }
    }

    @Test
    void every_address_of_a_name_is_tried() throws Exception {
        start(Duration.ofSeconds(20));
        try (LocalDeployment redis = LocalRedis.standalone().start();
                ServerSocket frozen = new ServerSocket(redis.primary().port(), 1, InetAddress.getByName("127.0.0.3"))) {
            dns.answer("127.0.0.2", "127.0.0.3", "127.0.0.1");

            try (TopologyWatcher watcher = TopologyWatcher.open(
                    Deployment.parse("redis://" + name + ":" + frozen.getLocalPort()), resources)) {
                assertThat(watcher.current().shards().get(0).primary()).isNotNull();
            }
        }
    }

    @Test
    void the_primary_is_found_at_any_address_of_a_name() {
        start(Duration.ofSeconds(20));
        try (LocalDeployment first = LocalRedis.standalone().start();
                LocalDeployment second = LocalRedis.standalone().start();
                RedisClient admin = RedisClient.create(resources, second.uri());
                var connection = admin.connect()) {
            int port = first.primary().port();
            connection.sync().configSet("bind", "127.0.0.4");
            connection.sync().configSet("port", Integer.toString(port));
            first.primary()
                    .command(
                            "REPLICAOF",
                            "127.0.0.3",
                            Integer.toString(port)); // so that the replica does not name the primary
            dns.answer("127.0.0.1", "127.0.0.2", "127.0.0.4");

            try (TopologyWatcher watcher =
                    TopologyWatcher.open(Deployment.parse("redis://" + name + ":" + port), resources)) {
                assertThat(connection.sync().info("server"))
                        .contains("run_id:"
                                + watcher.current().shards().get(0).primary().runId());
                assertThat(resolver.resolve(InetSocketAddress.createUnresolved(name, port)))
                        .as("further connections")
                        .succeedsWithin(Duration.ofSeconds(30))
                        .isEqualTo(new InetSocketAddress("127.0.0.4", port));
            }
        }
    }

    @Test
    void a_failure_at_every_address_names_them() throws Exception {
        start(Duration.ofSeconds(20));
        try (ServerSocket reserved = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            dns.answer("127.0.0.2", "127.0.0.3");
            Deployment deployment = Deployment.parse("redis://" + name + ":" + reserved.getLocalPort());

            assertThatThrownBy(() -> TopologyWatcher.open(deployment, resources))
                    .hasMessageContaining("connection refused (tried 127.0.0.2, 127.0.0.3)");
        }
    }
}
