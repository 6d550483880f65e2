package dev.lockstep.readthrough.internal.follow.mysql;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.shyiko.mysql.binlog.BinaryLogClient;
import com.github.shyiko.mysql.binlog.network.SSLMode;
import com.github.shyiko.mysql.binlog.network.SSLSocketFactory;
import dev.lockstep.readthrough.internal.follow.log.WrongSetUpException;
import dev.lockstep.readthrough.internal.follow.login.MysqlHost;
import dev.lockstep.readthrough.internal.follow.login.MysqlTlsSettings;
import dev.lockstep.readthrough.internal.follow.login.MysqlTlsSettings.Mode;
import dev.lockstep.readthrough.internal.follow.login.MysqlTlsSettings.Store;
import java.io.ByteArrayInputStream;
import java.io.FileInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.net.MalformedURLException;
import java.net.Socket;
import java.net.SocketException;
import java.net.URL;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;

/** Encrypts a binlog connection with a JDBC driver's settings. It reads the key stores for each connection, since they may be replaced. */
record BinlogTls(MysqlHost host, SSLContext context, List<String> protocols, List<String> cipherSuites)
        implements SSLSocketFactory {

    /**
     * Makes the client use TLS if the settings require it, or the JDBC connection has it.
     *
     * @param jdbcProtocol the TLS version that the server reports for the JDBC connection; empty if none
     */
    static void configure(BinaryLogClient client, MysqlHost host, MysqlTlsSettings settings, String jdbcProtocol)
            throws WrongSetUpException {
        if (jdbcProtocol.isEmpty() && !settings.mode().isAtLeast(Mode.REQUIRED)) {
            return;
        }
        Mode mode = settings.modeWhenEncrypted();
        SSLContext context;
        try {
            TrustManager check = new ServerCertificateCheck(
                    mode.isAtLeast(Mode.VERIFY_CA) ? trustedIssuers(settings) : null,
                    mode == Mode.VERIFY_IDENTITY ? host.name() : null,
                    settings.isMariaDbDriver());
            context = SSLContext.getInstance("TLS");
            context.init(keyManagers(settings), new TrustManager[] {check}, null);
        } catch (IOException | GeneralSecurityException e) {
            throw new WrongSetUpException(
                    "The change log follower cannot read a key store or certificate in its TLS settings: " + e
                            + ". Check its location (a file, a URL or classpath:NAME), type and password");
        }
        List<String> protocols = settings.protocols().isEmpty() && !jdbcProtocol.isEmpty()
                ? List.of(jdbcProtocol)
                : settings.protocols();
        client.setSSLMode(SSLMode.REQUIRED); // the context verifies the server
        client.setSslSocketFactory(new BinlogTls(host, context, protocols, settings.cipherSuites()));
    }

    @Override
    public SSLSocket createSocket(Socket plain) throws SocketException {
        try {
            SSLSocket socket =
                    (SSLSocket) context.getSocketFactory().createSocket(plain, host.name(), host.port(), true);
            if (!protocols.isEmpty()) {
                socket.setEnabledProtocols(retain(socket.getSupportedProtocols(), protocols));
            }
            if (!cipherSuites.isEmpty()) {
                socket.setEnabledCipherSuites(retain(socket.getSupportedCipherSuites(), cipherSuites));
            }
            return socket;
        } catch (IOException e) {
            SocketException failure = new SocketException(e.getMessage());
            failure.initCause(e);
            throw failure;
        }
    }

    private static String[] retain(String[] supported, List<String> wanted) {
        return wanted.stream().filter(List.of(supported)::contains).toArray(String[]::new);
    }

    private static X509TrustManager trustedIssuers(MysqlTlsSettings settings)
            throws IOException, GeneralSecurityException {
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(trustStore(settings));
        return Stream.of(factory.getTrustManagers())
                .filter(X509TrustManager.class::isInstance)
                .map(X509TrustManager.class::cast)
                .findFirst()
                .orElseThrow(() -> new GeneralSecurityException("The JVM has no trust manager for X.509"));
    }

    /** Null for that of the JVM. */
    private static @Nullable KeyStore trustStore(MysqlTlsSettings settings)
            throws IOException, GeneralSecurityException {
        Store store = settings.trustStore();
        if (store != null) {
            return load(store);
        }
        String pem = settings.serverCertificates();
        return pem == null ? null : loadPem(pem);
    }

    private static KeyManager @Nullable [] keyManagers(MysqlTlsSettings settings)
            throws IOException, GeneralSecurityException {
        Store store = settings.keyStore();
        if (store != null) {
            return keyManagers(store, settings.keyPassword());
        }
        Store ofSystem = settings.systemKeyStore();
        try {
            return ofSystem == null ? null : keyManagers(ofSystem, null);
        } catch (IOException | GeneralSecurityException e) {
            return null; // as MariaDB's driver does; MySQL's has refused it already
        }
    }

    private static KeyManager[] keyManagers(Store store, @Nullable String keyPassword)
            throws IOException, GeneralSecurityException {
        String password = keyPassword != null ? keyPassword : Objects.requireNonNullElse(store.password, "");
        // Unlike the default, PKIX tolerates further keys with other passwords, as MariaDB's driver does.
        KeyManagerFactory factory = KeyManagerFactory.getInstance("PKIX");
        factory.init(load(store), password.toCharArray());
        return factory.getKeyManagers();
    }

    private static KeyStore load(Store store) throws IOException, GeneralSecurityException {
        KeyStore keyStore = KeyStore.getInstance(
                store.type == null || store.type.isEmpty() ? KeyStore.getDefaultType() : store.type);
        try (InputStream in = open(store.location)) {
            keyStore.load(in, store.password == null ? null : store.password.toCharArray());
        }
        return keyStore;
    }

    private static KeyStore loadPem(String pem) throws IOException, GeneralSecurityException {
        KeyStore keyStore = KeyStore.getInstance(KeyStore.getDefaultType());
        keyStore.load(null, null);
        try (InputStream in = pem.startsWith("-----") ? new ByteArrayInputStream(pem.getBytes(UTF_8)) : open(pem)) {
            for (Certificate certificate :
                    CertificateFactory.getInstance("X.509").generateCertificates(in)) {
                keyStore.setCertificateEntry("number" + keyStore.size(), certificate);
            }
        }
        return keyStore;
    }

    @SuppressWarnings("deprecation") // the drivers use new URL(), which accepts spaces, unlike URI
    private static InputStream open(String location) throws IOException {
        if (location.startsWith("classpath:")) {
            String name = location.replaceFirst("^classpath:/?", "");
            return Stream.of(Thread.currentThread().getContextClassLoader(), BinlogTls.class.getClassLoader())
                    .filter(Objects::nonNull)
                    .map(loader -> loader.getResourceAsStream(name))
                    .filter(Objects::nonNull)
                    .findFirst()
                    .orElseThrow(() -> new FileNotFoundException(location));
        }
        try {
            return new URL(location).openStream();
        } catch (MalformedURLException e) {
            return new FileInputStream(location);
        }
    }
}
