package dev.lockstep.topology;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.resource.ClientResources;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** Passwords that are changed while a deployment is watched. */
@SuppressWarnings("deprecation") // users have such providers
class CredentialsIT {

    private static ClientResources resources;

    @BeforeAll
    static void start() {
        resources = Watched.resources();
    }

    @AfterAll
    static void stop() {
        Watched.shutdown(resources);
    }

    @Test
    void a_password_file_is_read_again_when_a_connection_is_made_again(@TempDir Path dir) throws Exception {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            LocalServer server = servers.primary();
            server.command("ACL", "SETUSER", "app", "on", ">first", "~*", "&*", "+@all");
            Path file = Files.writeString(dir.resolve("password"), "first\n");
            Deployment deployment =
                    Deployment.parse("redis://app:@127.0.0.1:" + server.port() + "?passwordFile=" + file, Map.of());
            try (TopologyWatcher watcher = TopologyWatcher.open(deployment, resources)) {
                server.command("ACL", "SETUSER", "app", "resetpass", ">second");
                server.command("CLIENT", "KILL", "USER", "app");
                await().until(() -> !isReachable(watcher));

                Files.writeString(file, "second\n");

                await().until(() -> isReachable(watcher));
            }
        }
    }

    private static boolean isReachable(TopologyWatcher watcher) {
        return Objects.requireNonNull(watcher.current().shards().get(0).primary())
                .reachable();
    }

    /** As those of cloud vendors are. */
    private static final class Tokens implements RedisCredentialsProvider {
        private final Sinks.Many<RedisCredentials> given = Sinks.many().replay().latest();

        void give(String user) {
            given.tryEmitNext(RedisCredentials.just(user, "pw")).orThrow();
        }

        @Override
        public Mono<RedisCredentials> resolveCredentials() {
            return credentials().next();
        }

        @Override
        public boolean supportsStreaming() {
            return true;
        }

        @Override
        public Flux<RedisCredentials> credentials() {
            return given.asFlux();
        }
    }

    @Test
    void open_connections_authenticate_anew_with_what_a_provider_gives() throws Exception {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            LocalServer server = servers.primary();
            for (String user : new String[] {"one", "two"}) {
                server.command("ACL", "SETUSER", user, "on", ">pw", "~*", "&*", "+@all");
            }
            Tokens tokens = new Tokens();
            tokens.give("one");
            Deployment deployment = Deployment.builder(Deployment.Mode.STANDALONE)
                    .seed("127.0.0.1", server.port())
                    .credentials(tokens)
                    .clientName("watch")
                    .build();
            try (TopologyWatcher watcher = TopologyWatcher.open(deployment, resources)) {
                String before = connection(server);
                assertThat(before).contains("user=one");

                tokens.give("two");

                await().atMost(Duration.ofSeconds(5))
                        .until(() -> connection(server).contains("user=two"));
                assertThat(id(connection(server))).as("the same connection").isEqualTo(id(before));
                assertThat(isReachable(watcher)).isTrue();
            }
        }
    }

    @Test
    void the_connection_to_a_sentinel_authenticates_anew_with_its_own_provider() {
        try (LocalDeployment servers = LocalRedis.sentinel().replicas(1).start()) {
            for (String user : new String[] {"one", "two"}) {
                servers.sentinels().forEach(each -> each.command("ACL", "SETUSER", user, "on", ">pw", "&*", "+@all"));
            }
            LocalServer sentinel = servers.sentinels().get(0);
            Tokens tokens = new Tokens();
            tokens.give("one");
            Deployment deployment = Deployment.parse(servers.uri(), Map.of()).toBuilder()
                    .sentinelCredentials(tokens)
                    .clientName("watch")
                    .build();
            try (TopologyWatcher watcher = TopologyWatcher.open(deployment, resources)) {
                String before = await().until(
                                () -> connection(sentinel),
                                line -> line.contains("user=one") && line.contains("flags=P"));

                tokens.give("two");

                await().until(() -> connection(sentinel).contains("user=two"));
                assertThat(id(connection(sentinel))).as("the same connection").isEqualTo(id(before));
                assertThat(isReachable(watcher)).isTrue();
            }
        }
    }

    @Tag("long")
    @Test
    void a_provider_that_fails_is_named_and_no_server_blamed() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            Deployment deployment = Deployment.builder(Deployment.Mode.STANDALONE)
                    .seed("127.0.0.1", servers.primary().port())
                    .credentials(() -> Mono.error(new IllegalStateException("no token today")))
                    .timeout(Duration.ofSeconds(1))
                    .build();

            assertThatThrownBy(() -> TopologyWatcher.open(deployment, resources))
                    .asInstanceOf(type(TopologyException.class))
                    .satisfies(e -> assertThat(e.kind()).isEqualTo(TopologyException.Kind.AUTHENTICATION))
                    .satisfies(e -> assertThat(e)
                            .hasMessageContaining("the credentials provider failed")
                            .hasMessageContaining("no token today"));
        }
    }

    private static String connection(LocalServer server) {
        return String.valueOf(server.command("CLIENT", "LIST"))
                .lines()
                .filter(line -> line.contains("name=watch"))
                .findFirst()
                .orElse("");
    }

    private static String id(String connection) {
        return connection.substring(connection.indexOf("id="), connection.indexOf(" "));
    }
}
