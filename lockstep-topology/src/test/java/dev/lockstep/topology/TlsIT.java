package dev.lockstep.topology;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.TopologyException.Kind;
import dev.lockstep.topology.internal.tls.ClientKey;
import io.lettuce.core.resource.ClientResources;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** TLS to a real server, and the messages when one side does not match. Skipped if the server has no TLS. */
@Execution(ExecutionMode.SAME_THREAD)
@Tag("long")
class TlsIT {

    private static ClientResources resources;
    private static LocalDeployment servers;
    private static ClientKey key;
    private static Path certificate;
    private static int port;

    @BeforeAll
    static void start(@TempDir Path dir) throws Exception {
        resources = Watched.resources();
        servers = LocalRedis.standalone().start();
        key = new ClientKey(dir, "EC");
        certificate = key.certificate();
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = free.getLocalPort();
        }
        LocalServer server = servers.primary();
        try {
            // One by one: before 7.0 a server takes no more at a time.
            server.command("CONFIG", "SET", "tls-cert-file", certificate.toString());
            server.command("CONFIG", "SET", "tls-key-file", key.pkcs8().toString());
            server.command("CONFIG", "SET", "tls-ca-cert-file", certificate.toString());
            server.command("CONFIG", "SET", "tls-auth-clients", "no");
            server.command("CONFIG", "SET", "tls-port", Integer.toString(port));
        } catch (LocalRedisException e) {
            assumeTrue(false, "this server has no TLS: " + e.getMessage());
        }
    }

    @AfterAll
    static void stop() {
        servers.close();
        Watched.shutdown(resources);
    }

    @Test
    void a_server_with_a_trusted_certificate_is_watched() {
        Deployment deployment = Deployment.parse("rediss://127.0.0.1:" + port + "?caFile=" + certificate, Map.of());

        try (TopologyWatcher watcher = TopologyWatcher.open(deployment, resources)) {
            assertThat(Objects.requireNonNull(watcher.current().shards().get(0).primary())
                            .reachable())
                    .isTrue();
        }
    }

    @Test
    void a_certificate_that_nobody_trusts_is_refused_unless_asked_otherwise() {
        TopologyException failure = failure("rediss://127.0.0.1:" + port);
        assertThat(failure.kind()).isEqualTo(Kind.TLS);
        assertThat(failure).hasMessageContaining("TLS handshake failed").hasMessageContaining("caFile");

        Deployment trusting = Deployment.parse("rediss://127.0.0.1:" + port + "?verifyPeer=none", Map.of());
        TopologyWatcher.open(trusting, resources).close();
    }

    @Test
    void plain_text_to_the_tls_port_names_the_other_scheme() throws IOException {
        TopologyException failure = failure("redis://127.0.0.1:" + port + "?timeout=2s&connectTimeout=300ms");

        assertThat(failure).hasMessageContaining("if the server requires TLS, use a TLS scheme such as rediss");
    }

    @Test
    void a_server_that_wants_a_certificate_gets_it_from_a_key_in_any_form() throws Exception {
        servers.primary().command("CONFIG", "SET", "tls-auth-clients", "yes");
        String uri = "rediss://127.0.0.1:" + port + "?timeout=2s&caFile=" + certificate;
        try {
            assertThat(failure(uri)).isNotNull();
            for (String own : List.of(
                    "certFile=" + certificate + "&keyFile=" + key.old(),
                    "certFile=" + certificate + "&keyPassword=" + ClientKey.PASSWORD + "&keyFile=" + key.encrypted(),
                    "keyFile=" + key.both(),
                    "keyPassword=" + ClientKey.PASSWORD + "&keyFile=" + key.keyStore())) {
                opens(uri + "&" + own);
            }
            TopologyWatcher.open(
                            Deployment.parse("redis://127.0.0.1:" + port, Map.of()).toBuilder()
                                    .sslContext(ready())
                                    .build(),
                            resources)
                    .close();
        } finally {
            servers.primary().command("CONFIG", "SET", "tls-auth-clients", "no");
        }
    }

    /** With more time than the URI gives: its short limits are for the attempts that must fail. */
    private static void opens(String uri) {
        Deployment patient = Deployment.parse(uri, Map.of()).toBuilder()
                .timeout(Duration.ofSeconds(30))
                .connectTimeout(Duration.ofSeconds(10))
                .build();
        TopologyWatcher.open(patient, resources).close();
    }

    /** As an SslBundle of Spring Boot gives it. */
    private static SSLContext ready() throws Exception {
        char[] password = ClientKey.PASSWORD.toCharArray();
        KeyStore own = KeyStore.getInstance(key.keyStore().toFile(), password);
        KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(own, password);
        KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
        trusted.load(null, null);
        trusted.setCertificateEntry("server", own.getCertificate("own"));
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(trusted);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
        return context;
    }

    @Test
    void sentinels_without_tls_may_watch_data_nodes_that_have_it() {
        try (LocalDeployment group =
                LocalRedis.sentinel().replicas(0).sentinels(1).quorum(1).start()) {
            // They announce the plain port of the group's primary; the server with TLS stands in for its other port
            String translated =
                    "&addressTranslation=127.0.0.1:" + group.primary().port() + "=127.0.0.1:" + port;
            String sentinel = "127.0.0.1:" + group.sentinels().get(0).port();
            String rest = "timeout=2s&connectTimeout=500ms&caFile=" + certificate + translated + "#mymaster";

            opens("rediss-sentinel://" + sentinel + "?sentinelTls=no&" + rest);

            assertThat(failure("rediss-sentinel://" + sentinel + "?" + rest))
                    .hasMessageContaining("sentinel " + sentinel)
                    .hasMessageContaining("add sentinelTls=no");
            assertThat(failure("redis-sentinel://" + sentinel + "?timeout=2s" + translated + "#mymaster"))
                    .hasMessageContaining("use rediss-sentinel:// with sentinelTls=no");
        }
    }

    @Test
    void sentinels_with_tls_may_watch_data_nodes_without() {
        try (LocalDeployment group = LocalRedis.sentinel()
                .tls(true)
                .replicas(0)
                .sentinels(1)
                .quorum(1)
                .start()) {
            String translated = "&addressTranslation=127.0.0.1:"
                    + group.primary().port() + "=127.0.0.1:" + servers.primary().port();
            String sentinel = "127.0.0.1:" + group.sentinels().get(0).port();
            String rest = "timeout=2s&connectTimeout=500ms&caFile=" + group.caFile() + translated + "#mymaster";

            opens("redis-sentinel://" + sentinel + "?sentinelTls=yes&" + rest);

            assertThat(failure("rediss-sentinel://" + sentinel + "?" + rest))
                    .hasMessageContaining("use redis-sentinel:// with sentinelTls=yes");
            assertThat(failure("redis-sentinel://" + sentinel + "?timeout=2s" + translated + "#mymaster"))
                    .hasMessageContaining("add sentinelTls=yes");
        }
    }

    private static TopologyException failure(String uri) {
        return catchThrowableOfType(
                TopologyException.class,
                () -> TopologyWatcher.open(Deployment.parse(uri, Map.of()), resources)
                        .close());
    }
}
