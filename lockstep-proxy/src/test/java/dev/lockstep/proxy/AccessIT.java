package dev.lockstep.proxy;

import static dev.lockstep.proxy.Proxies.deployment;
import static dev.lockstep.proxy.Proxies.settings;
import static dev.lockstep.proxy.Proxies.until;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Tls;
import io.lettuce.core.SslVerifyMode;
import io.netty.handler.ssl.JdkSslContext;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Whom a proxy lets in, and with which identity. */
class AccessIT {
    @Test
    void aServerWithoutAPasswordIsNotOpenedToTheNetwork() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            ProxySettings open = settings(redis).bind("0.0.0.0", 0);

            assertThatThrownBy(() -> Proxy.start(open).close())
                    .isInstanceOf(ProxyException.class)
                    .hasMessageContaining("--allow-no-password");
            assertThat(open.allowNoPassword(true).needsPassword()).isFalse();
        }
    }

    @Test
    void aServerWithTlsIsNotOpenedToTheNetworkInPlaintext() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().tls(true).start()) {
            assertThatThrownBy(() ->
                            Proxy.start(settings(redis).bind("0.0.0.0", 0)).close())
                    .isInstanceOf(ProxyException.class)
                    .hasMessageContainingAll("--tls-cert", "--allow-plaintext");
            assertThat(settings(redis).bind("0.0.0.0", 0).allowPlaintext(true).exposesPlaintext())
                    .isFalse();
            try (Proxy local = Proxy.start(settings(redis));
                    Wire wire = new Wire(local)) {
                assertThat(wire.call("PING")).isEqualTo("+PONG");
            }
        }
    }

    @Test
    void theLogNamesAClientWithAWrongPasswordAsTheServerDoes() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().password("secret").start();
                Warnings log = new Warnings();
                Proxy proxy = Proxy.start(settings(redis));
                Wire wire = new Wire(proxy)) {
            assertThat(wire.call("AUTH wrong")).startsWith("-WRONGPASS");

            String line = log.await(wire.address(), "WRONGPASS");
            assertThat(String.valueOf(redis.primary().command("ACL", "LOG")))
                    .contains(" addr=" + line.substring(line.lastIndexOf(' ') + 1));
        }
    }

    @Test
    void aClusterIsRefusedByAnyUri() {
        try (LocalDeployment redis = LocalRedis.cluster().shards(1).replicas(0).start()) {
            Deployment node = Deployment.parse(
                    "redis://127.0.0.1:" + redis.dataNodes().get(0).port());

            assertThatThrownBy(() -> settings(redis)).hasMessageContaining("cluster-aware client");
            assertThatThrownBy(() -> Proxy.start(settings(node)).close()).hasMessageContaining("cluster-aware client");
        }
    }

    @Test
    void tlsWorksOnBothSidesAndTheCertificateIsLentOnlyOnRequest() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().tls(true).start()) {
            Path ca = redis.caFile();
            Path cert = ca.resolveSibling("server.crt");
            Path key = ca.resolveSibling("server.key");
            Deployment anonymous = deployment(redis);
            Deployment certified = anonymous.toBuilder()
                    .tls(new Tls(SslVerifyMode.FULL, ca, cert, key))
                    .build();
            try (Proxy proxy = Proxy.start(settings(certified).tls(cert, key, null));
                    Wire wire = connect(proxy, anonymous)) {
                wire.send("INCR a\n".repeat(10_000) + "CONFIG SET tls-auth-clients yes");
                wire.socket.shutdownOutput();
                assertThat(wire.rest()).endsWith(":10000", "+OK");
            }

            assertThatThrownBy(() -> Proxy.start(settings(certified)).close())
                    .hasMessageContaining("--lend-certificate");
            try (Warnings log = new Warnings();
                    Proxy proxy = Proxy.start(
                            settings(certified).lendCertificate(true).tls(cert, key, ca));
                    Wire stranger = connect(proxy, anonymous);
                    Wire known = connect(proxy, certified)) {
                assertThatThrownBy(() -> stranger.call("INCR b")).isInstanceOf(IOException.class);
                assertThat(known.call("INCR b")).isEqualTo(":1");
                log.await(stranger.address(), "TLS handshake");
                try (Wire plain = new Wire(proxy)) {
                    plain.send("AUTH secret");
                    log.await(plain.address(), "the peer does not use TLS");
                }
                until(() -> proxy.status().connections() == 1);
            }
        }
    }

    private static Wire connect(Proxy proxy, Deployment identity) throws Exception {
        JdkSslContext tls = (JdkSslContext) identity.clientOptions()
                .getSslOptions()
                .createSslContextBuilder()
                .build();
        return new Wire(tls.context()
                .getSocketFactory()
                .createSocket("127.0.0.1", proxy.address().getPort()));
    }
}
