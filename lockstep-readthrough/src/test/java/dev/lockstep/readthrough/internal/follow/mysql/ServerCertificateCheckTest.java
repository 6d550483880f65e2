package dev.lockstep.readthrough.internal.follow.mysql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.lockstep.readthrough.TestCertificate;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("long")
class ServerCertificateCheckTest {

    private static final List<String> HOSTS =
            List.of("DB.shop.test", "a.db.shop.test", "shop.test", "other", "10.0.0.1", "::1");

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        10.0.0.1    | ''                         | 10.0.0.1         | 10.0.0.1
        *.shop.test | ''                         | DB.shop.test     | DB.shop.test
        other       | DNS:db.shop.test,IP:::1    | DB.shop.test ::1 | DB.shop.test other ::1
        """)
    void acceptsTheHostsThatTheDriverAccepts(
            String commonName, String alternativeNames, String byMysql, String byMariaDb, @TempDir Path folder)
            throws Exception {
        X509Certificate[] chain;
        try (InputStream pem = Files.newInputStream(TestCertificate.create(folder, "own", commonName, alternativeNames)
                .pem())) {
            chain = new X509Certificate[] {
                (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(pem)
            };
        }
        assertThat(acceptedHosts(chain, false)).containsExactly(byMysql.split(" ", -1));
        assertThat(acceptedHosts(chain, true)).containsExactly(byMariaDb.split(" ", -1));
    }

    private static List<String> acceptedHosts(X509Certificate[] chain, boolean isMariaDbDriver) {
        return HOSTS.stream()
                .filter(host -> catchThrowable(() -> new ServerCertificateCheck(null, host, isMariaDbDriver)
                                .checkServerTrusted(chain, "RSA"))
                        == null)
                .toList();
    }
}
