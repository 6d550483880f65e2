package dev.lockstep.doctor;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Whether the end of a certificate is noticed, in time and too late. */
@Tag("long")
class CertificateIT {

    private static final char[] PASSWORD = "changeit".toCharArray();

    @TempDir
    private Path folder;

    private int port;

    private void keytool(String alias, String begin, String days, String... more) throws Exception {
        List<String> words = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "keytool").toString(),
                "-genkeypair",
                "-keystore",
                folder.resolve("keys").toString(),
                "-storepass",
                new String(PASSWORD),
                "-keyalg",
                "EC",
                "-alias",
                alias,
                "-dname",
                "CN=" + alias,
                "-startdate",
                begin,
                "-validity",
                days));
        words.addAll(List.of(more));
        Process process = new ProcessBuilder(words).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), US_ASCII);
        assertThat(process.waitFor()).as(output).isZero();
    }

    private Path pem(String name, String kind, byte[] content) throws Exception {
        String body = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(content);
        return Files.writeString(
                folder.resolve(name), "-----BEGIN " + kind + "-----\n" + body + "\n-----END " + kind + "-----\n");
    }

    /** What is found where the server has a certificate of these days. */
    private List<Finding> found(LocalDeployment servers, String alias, String begin, String days) throws Exception {
        keytool(alias, begin, days, "-signer", "ca", "-ext", "san=ip:127.0.0.1");
        KeyStore keys = KeyStore.getInstance(folder.resolve("keys").toFile(), PASSWORD);
        Path certificate =
                pem(alias + ".crt", "CERTIFICATE", keys.getCertificate(alias).getEncoded());
        Path key =
                pem(alias + ".key", "PRIVATE KEY", keys.getKey(alias, PASSWORD).getEncoded());
        Path authority = pem("ca.crt", "CERTIFICATE", keys.getCertificate("ca").getEncoded());
        LocalServer server = servers.primary();
        server.command("CONFIG", "SET", "tls-cert-file", certificate.toString(), "tls-key-file", key.toString());
        server.command("CONFIG", "SET", "tls-auth-clients", "no", "tls-ca-cert-file", authority.toString());
        server.command("CONFIG", "SET", "tls-port", Integer.toString(port));
        String uri = "rediss://127.0.0.1:" + port + "?timeout=3s&caFile=" + authority;
        return Doctor.examine(Deployment.parse(uri, Map.of())).findings().stream()
                .filter(finding -> finding.code().equals("certificate-ends"))
                .toList();
    }

    @Test
    void a_certificate_that_ends_soon_is_a_warning_and_one_that_has_ended_an_error() throws Exception {
        keytool("ca", "-100d", "365", "-ext", "bc:c");
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = free.getLocalPort();
        }
        try (LocalDeployment servers = LocalRedis.standalone().embeddedServer().start()) {
            assertThat(found(servers, "new", "-1d", "90")).isEmpty();
            assertThat(found(servers, "late", "-85d", "90")).singleElement().satisfies(finding -> {
                assertThat(finding.severity()).isEqualTo(Severity.WARN);
                assertThat(finding.seen()).contains("expires in 4 days");
            });
            assertThat(found(servers, "over", "-91d", "90"))
                    .singleElement()
                    .satisfies(finding -> assertThat(finding.severity()).isEqualTo(Severity.ERROR));
        }
    }
}
