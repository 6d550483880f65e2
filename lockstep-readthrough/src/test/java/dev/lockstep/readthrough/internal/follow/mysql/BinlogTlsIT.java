package dev.lockstep.readthrough.internal.follow.mysql;

import static dev.lockstep.readthrough.TestCertificate.PASSWORD;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.TestCertificate;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.readthrough.internal.follow.log.ChangeBuffer;
import dev.lockstep.readthrough.internal.follow.log.ChangeLog;
import dev.lockstep.readthrough.internal.follow.log.LogResources;
import dev.lockstep.readthrough.internal.follow.login.FollowerTls;
import dev.lockstep.readthrough.internal.follow.login.Login;
import dev.lockstep.readthrough.internal.follow.login.MysqlTlsSettings;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.SQLInvalidAuthorizationSpecException;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The binlog connection opens with exactly those TLS settings with which the JDBC driver connects. */
@Tag("full")
@Execution(ExecutionMode.SAME_THREAD)
class BinlogTlsIT {

    private static final AtomicLong REPLICA_IDS = new AtomicLong(1_000);

    @TempDir
    private static Path folder;

    private static LocalDatabase server;
    private static TestCertificate ofServer;
    private static TestCertificate ofClient;
    private static TestCertificate unrelated;

    @BeforeAll
    static void startServer() throws Exception {
        assumeFalse(TestDatabase.program().isEmpty(), "PostgreSQL's own driver reads its log");
        ofServer = TestCertificate.create(folder, "server", "server", "IP:127.0.0.1");
        ofClient = TestCertificate.create(folder, "client", "client", "");
        unrelated = TestCertificate.create(folder, "unrelated", "unrelated", "IP:127.0.0.1");
        server = LocalDatabase.of(
                Path.of(TestDatabase.program()),
                "--ssl-ca=" + ofClient.pem(),
                "--ssl-cert=" + ofServer.pem(),
                "--ssl-key=" + ofServer.keyPem());
        TestDatabase.runAt(
                server.url(""),
                "create user encrypted@localhost require ssl",
                "create user certified@localhost require x509",
                "grant replication slave, replication client on *.* to encrypted@localhost, certified@localhost");
    }

    @AfterAll
    static void stopServer() {
        if (server != null) {
            server.close();
        }
    }

    /** The placeholders stand for the names that both drivers take. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        mysql   | 127.0.0.1 | encrypted | true  | connectTimeout=9000
        mysql   | 127.0.0.1 | encrypted | true  | sslMode=REQUIRED&verifyServerCertificate=true
        mysql   | 127.0.0.1 | encrypted | false | sslMode=VERIFY_CA
        mysql   | 127.0.0.1 | encrypted | false | sslMode=VERIFY_CA&$UNRELATED
        mysql   | localhost | encrypted | true  | sslMode=verify_ca&$TRUST
        mysql   | 127.0.0.1 | encrypted | true  | sslMode=VERIFY_IDENTITY&$TRUST
        mysql   | localhost | encrypted | false | sslMode=VERIFY_IDENTITY&$TRUST
        mysql   | 127.0.0.1 | encrypted | false | sslMode=REQUIRED&sslMode=VERIFY_CA
        mysql   | 127.0.0.1 | encrypted | true  | useSSL=true&requireSSL=true
        mysql   | 127.0.0.1 | encrypted | false | useSSL=true&verifyServerCertificate=yes
        mysql   | localhost | encrypted | true  | useSSL=true&verifyServerCertificate=true&$TRUST
        mysql   | 127.0.0.1 | certified | false | sslMode=REQUIRED
        mysql   | 127.0.0.1 | certified | true  | $KEY
        mysql   | 127.0.0.1 | certified | true  | sslMode=VERIFY_IDENTITY&$TRUST&$KEY&tlsVersions=TLSv1.2
        mysql   | 127.0.0.1 | encrypted | false | tlsVersions=TLSv1.2&tlsCiphersuites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
        mariadb | 127.0.0.1 | encrypted | true  | sslMode=trust
        mariadb | 127.0.0.1 | encrypted | false | sslMode=verify-ca
        mariadb | 127.0.0.1 | encrypted | false | sslMode=verify-ca&$UNRELATED&serverSslCert=$PEM
        mariadb | localhost | encrypted | true  | SSLMODE=verify-ca&serverSslCert=$PEM
        mariadb | 127.0.0.1 | encrypted | true  | sslMode=verify-full&serverSslCert=$INLINE
        mariadb | 127.0.0.1 | encrypted | true  | sslMode=verify-full&trustStore=$JKS&trustStoreType=JKS
        mariadb | localhost | encrypted | false | sslMode=true&serverSslCert=$PEM
        mariadb | 127.0.0.1 | encrypted | true  | useSsl=true&trustServerCertificate
        mariadb | localhost | encrypted | false | useSsl=true&sslMode=trust&serverSslCert=$PEM
        mariadb | localhost | encrypted | true  | useSSL=true&disableSslHostnameVerification=true&serverSslCert=$PEM
        mariadb | 127.0.0.1 | certified | false | sslMode=trust
        mariadb | 127.0.0.1 | certified | true  | sslMode=trust&keyStore=$P12&keyStorePassword=only-a-test
        mariadb | 127.0.0.1 | certified | true  | sslMode=VERIFY_IDENTITY&$TRUST&$KEY&enabledSslProtocolSuites=TLSv1.2
        """)
    void agreesWithTheDriver(String driver, String host, String user, boolean connects, String settings)
            throws Exception {
        assumeTrue(driver.equals("mysql") || server.url("").startsWith("jdbc:mariadb:"), "needs MariaDB");
        String url = "jdbc:" + driver + "://" + host + ":" + server.port() + "/";
        String parameters = expand(settings);
        assertAgreement(new Login(url + "?" + parameters, user, null, new Properties()), connects);
        assertAgreement(new Login(url, user, null, toProperties(parameters)), connects);
    }

    @Test
    void thePropertiesAndTheUrlHaveTheDriversPrecedence() throws Exception {
        boolean prefersUrl = server.url("").startsWith("jdbc:mariadb:");
        String url = server.url("", "encrypted");
        assertAgreement(
                new Login(url + "&sslMode=REQUIRED", null, null, toProperties("sslMode=VERIFY_CA")), prefersUrl);
        assertAgreement(
                new Login(url + "&sslMode=VERIFY_CA", null, null, toProperties("sslMode=REQUIRED")), !prefersUrl);
    }

    @Test
    void aHostMayHaveItsOwnMode() throws Exception {
        String url = server.url("", "encrypted")
                .replaceFirst("//([^:]+):(\\d+)", "//address=(host=$1)(port=$2)(sslMode=VERIFY_CA)");
        assertAgreement(new Login(url + "&sslMode=REQUIRED", null, null, new Properties()), false);
        assertAgreement(new Login(url + expand("&$TRUST"), null, null, new Properties()), true);
    }

    @Test
    void takesTheSettingsOfADataSourceThatHidesThem() throws Exception {
        try (HikariDataSource pool = new HikariDataSource()) {
            pool.setJdbcUrl(server.url("", "certified").replace("&sslMode=disable", ""));
            pool.setMaximumPoolSize(1);
            pool.setDataSourceProperties(toProperties(expand("sslMode=VERIFY_IDENTITY&$TRUST&$KEY")));
            DataSource opaque = (DataSource) Proxy.newProxyInstance(
                    getClass().getClassLoader(),
                    new Class<?>[] {DataSource.class},
                    (proxy, method, arguments) -> method.invoke(pool, arguments));
            try (Connection pooled = opaque.getConnection()) {
                Login reported = Login.fromMetaData(pooled, true);
                Login login = Login.of(opaque, reported, null, null, null);
                assertThat(new MysqlTlsSettings(login, MysqlTlsSettings.hasMariaDbDriver(pooled), Map.of()).mode())
                        .isEqualTo(MysqlTlsSettings.Mode.VERIFY_IDENTITY);
                assertAgreement(login, true);
                FollowerTls.requireAsStrictAsPool(pooled, true, login, login);
                Login elsewhere = Login.of(opaque, reported, server.url(""), null, null);
                assertThatThrownBy(() -> FollowerTls.requireAsStrictAsPool(pooled, true, login, elsewhere))
                        .hasMessageContainingAll("the DataSource has VERIFY_IDENTITY", "lockstep.follow.url");
            }
        }
    }

    @Test
    void aWrongPasswordOfAKeyStoreIsNotShown() throws Exception {
        String url =
                server.url("", "certified") + expand("&sslMode=REQUIRED&$KEY").replace(PASSWORD, "s3cret");
        assertThat(openBinlog(new Login(url, null, null, new Properties())))
                .hasMessageContaining("cannot read a key store")
                .hasMessageNotContaining("s3cret");
    }

    private static void assertAgreement(Login login, boolean connects) throws SQLException {
        Throwable ofDriver = catchThrowable(() -> login.connect(Map.of()).close());
        assertThat(ofDriver == null).as("the driver: %s", ofDriver).isEqualTo(connects);
        Throwable ofBinlog = openBinlog(login);
        assertThat(ofBinlog == null).as("the binlog: %s", ofBinlog).isEqualTo(connects);
        if (!connects) {
            assertThat(ofBinlog)
                    .isInstanceOf(SQLInvalidAuthorizationSpecException.class)
                    .hasMessageNotContaining(PASSWORD);
        }
    }

    /** Returns the failure, or null. The JDBC connection has settings that work, so that only the binlog connection can refuse. */
    private static Throwable openBinlog(Login login) throws SQLException {
        boolean isMariaDbDriver = login.url().startsWith("jdbc:mariadb:");
        String user = login.user() == null ? login.setting("user") : login.user();
        String url = "jdbc:" + (isMariaDbDriver ? "mariadb" : "mysql") + "://127.0.0.1:" + server.port() + "/?user=";
        try (Connection jdbc = DriverManager.getConnection(url + user + expand("&sslMode=REQUIRED&$KEY"));
                LogResources resources = new LogResources()) {
            ChangeBuffer buffer = new ChangeBuffer();
            BinlogEventHandler events = new BinlogEventHandler(
                    buffer,
                    new MysqlTables.Table("none", "lockstep_gate"),
                    server.url("").startsWith("jdbc:mariadb:"),
                    Map.of(),
                    () -> new MysqlTables(Map.of(), new ChangeLog.ResolvedRules(Map.of(), Map.of())));
            return catchThrowable(() ->
                    new BinlogConnection(login, jdbc).open(REPLICA_IDS.incrementAndGet(), events, buffer, resources));
        }
    }

    private static String expand(String settings) {
        String trust = "trustCertificateKeyStorePassword=" + PASSWORD + "&trustCertificateKeyStoreUrl=file:";
        try {
            return settings.replace("$TRUST", trust + ofServer.trustStore())
                    .replace("$UNRELATED", trust + unrelated.trustStore())
                    .replace(
                            "$KEY",
                            "clientCertificateKeyStorePassword=" + PASSWORD + "&clientCertificateKeyStoreUrl=file:$P12")
                    .replace("$P12", ofClient.keyStore().toString())
                    .replace("$JKS", ofServer.trustStore().toString())
                    .replace("$PEM", ofServer.pem().toString())
                    .replace("$INLINE", Files.readString(ofServer.pem()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Properties toProperties(String parameters) {
        Properties properties = new Properties();
        for (String parameter : parameters.split("&", -1)) {
            String[] nameAndValue = parameter.split("=", 2);
            properties.setProperty(nameAndValue[0], nameAndValue.length == 1 ? "" : nameAndValue[1]);
        }
        return properties;
    }
}
