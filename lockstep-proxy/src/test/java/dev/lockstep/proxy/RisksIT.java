package dev.lockstep.proxy;

import static dev.lockstep.proxy.Proxies.deployment;
import static dev.lockstep.proxy.Proxies.settings;
import static dev.lockstep.proxy.Proxies.until;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Tls;
import io.lettuce.core.SslVerifyMode;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a proxy reports while it still works. */
@Tag("long")
class RisksIT {
    @TempDir
    Path folder;

    @Test
    void aStalePasswordIsReportedBeforeTheOutageAndInIt() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().replicas(1).start();
                Warnings log = new Warnings()) {
            LocalServer primary = redis.primary();
            LocalServer replica = redis.replicas().get(0);
            redis.dataNodes().forEach(node -> node.command("ACL", "SETUSER", "probe", "on", ">old", "+ping", "+info"));
            try (Proxy proxy = Proxy.start(settings(
                    deployment(redis).toBuilder().credentials("probe", "old").build()))) {
                redis.dataNodes().forEach(node -> node.command("ACL", "SETUSER", "probe", "resetpass", ">new"));

                log.await(":" + primary.port() + " rejects the proxy's credentials", "WRONGPASS");
                assertThat(proxy.risks()).containsExactly(ProxyRisk.LOGIN);

                primary.kill();
                replica.command("CLIENT", "KILL", "USER", "probe"); // as a sentinel does
                log.await("New connections are held", ":" + replica.port(), "WRONGPASS");
            }
        }
    }

    @Test
    void aPrimaryThatTakesNoNewConnectionsIsReported() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Warnings log = new Warnings();
                Proxy proxy = Proxy.start(settings(redis));
                Wire open = new Wire(proxy)) {
            int port = redis.primary().port();
            assertThat(open.call("CONFIG SET bind 127.0.0.9")).isEqualTo("+OK");

            until(() -> proxy.risks().contains(ProxyRisk.CONNECT));
            try (Wire waiting = new Wire(proxy)) {
                waiting.send("PING");
                log.await(":" + port + " responds on existing connections", "New connections are held");
                assertThat(proxy.status().primary()).isNull();

                open.call("CONFIG SET bind 127.0.0.1");
                until(() -> proxy.status().primary() != null && proxy.risks().isEmpty());
            }
        }
    }

    @Test
    void aUserThatAReplicaLacksIsReportedUntilItIsThere() throws Exception {
        try (LocalDeployment redis = LocalRedis.sentinel().start();
                Warnings log = new Warnings()) {
            String[] createUser = {"ACL", "SETUSER", "probe", "on", ">secret", "+ping", "+info"};
            LocalServer replica = redis.replicas().get(0);
            redis.dataNodes().stream().filter(node -> node != replica).forEach(node -> node.command(createUser));
            try (Proxy proxy = Proxy.start(settings(
                    deployment(redis).toBuilder().credentials("probe", "secret").build()))) {
                log.await(":" + replica.port() + " rejects the proxy's credentials");
                assertThat(proxy.risks()).containsExactly(ProxyRisk.LOGIN);

                replica.command(createUser);
                until(() -> proxy.risks().isEmpty());
            }
        }
    }

    @Test
    void aReplicaThatOnlyTheProxyCannotReachIsReported() throws Exception {
        try (LocalDeployment redis = LocalRedis.sentinel().start();
                Warnings log = new Warnings()) {
            int port = redis.replicas().get(0).port();
            try (Proxy proxy = Proxy.start(settings(deployment(redis).toBuilder()
                    .addressTranslation(node -> node.port() == port ? new NodeAddress("127.0.0.2", port) : node)
                    .build()))) {
                log.await("would be unable to follow a failover to replica 127.0.0.2:" + port);
                assertThat(proxy.risks()).containsExactly(ProxyRisk.REPLICA);
            }
        }
    }

    @Test
    void deadSentinelsAndIsolationAreReported() throws Exception {
        try (LocalDeployment redis = LocalRedis.sentinel().start();
                Warnings log = new Warnings();
                Proxy proxy = Proxy.start(settings(redis))) {
            List<LocalServer> replicas = redis.replicas();
            redis.sentinels().forEach(LocalServer::kill);
            log.await("All sentinels failed their health check");
            assertThat(proxy.risks()).contains(ProxyRisk.SENTINELS);

            replicas.forEach(LocalServer::kill);
            log.await("appears to be isolated", "SENTINEL RESET", "holdWhenIsolated=no");
            until(() -> proxy.status().primary() == null);
            until(() -> proxy.risks().equals(Set.of(ProxyRisk.SENTINELS, ProxyRisk.ISOLATION)));
        }
    }

    @Test
    void theProxysExpiredCertificateIsReportedUntilItIsRenewed() throws Exception {
        Path file = certificate("expired", "-91d");
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Warnings log = new Warnings();
                Proxy proxy = Proxy.start(settings(redis).tls(file, file, null))) {
            log.await(file + " expired at");
            assertThat(proxy.risks()).containsExactly(ProxyRisk.CERTIFICATE);

            Files.move(certificate("renewed", "-1d"), file, StandardCopyOption.ATOMIC_MOVE);
            until(() -> proxy.risks().isEmpty());
        }
    }

    @Test
    void aServersCertificateThatExpiresSoonOrIsNotTrustedIsReported() throws Exception {
        String file = certificate("late", "-85d").toString();
        try (LocalDeployment redis = LocalRedis.standalone().tls(true).start();
                Warnings log = new Warnings();
                Proxy verifying = Proxy.start(settings(redis));
                Proxy trusting = Proxy.start(settings(deployment(redis).toBuilder()
                        .tls(new Tls(SslVerifyMode.NONE, null, null, null))
                        .build()));
                Wire wire = new Wire(trusting)) {
            int port = redis.primary().port();
            assertThat(wire.call("CONFIG SET tls-cert-file " + file + " tls-key-file " + file))
                    .isEqualTo("+OK");

            log.await(":" + port + " expires at");
            log.await("The TLS handshake with", ":" + port);
            assertThat(verifying.risks()).containsExactly(ProxyRisk.CERTIFICATE);
        }
    }

    /** A PEM file with a key, and then its certificate for 90 days. */
    private Path certificate(String name, String start) throws Exception {
        Path store = folder.resolve(name + ".p12");
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "keytool").toString(), "-keystore", store.toString()));
        command.addAll(List.of(
                ("-genkeypair -storepass secret -keyalg RSA -alias own -dname CN=own -validity 90 -startdate " + start)
                        .split(" ", -1)));
        Process keytool = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(keytool.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(keytool.waitFor()).as(output).isZero();
        char[] password = "secret".toCharArray();
        KeyStore keys = KeyStore.getInstance(store.toFile(), password);
        return Files.writeString(
                folder.resolve(name + ".pem"),
                pem("PRIVATE KEY", keys.getKey("own", password).getEncoded())
                        + pem("CERTIFICATE", keys.getCertificate("own").getEncoded()));
    }

    private static String pem(String label, byte[] content) {
        return "-----BEGIN " + label + "-----\n" + Base64.getMimeEncoder().encodeToString(content) + "\n-----END "
                + label + "-----\n";
    }
}
