package dev.lockstep.readthrough.internal.log;

import com.github.shyiko.mysql.binlog.BinaryLogClient;
import com.github.shyiko.mysql.binlog.event.Event;
import com.github.shyiko.mysql.binlog.network.DefaultSSLSocketFactory;
import com.github.shyiko.mysql.binlog.network.SSLMode;
import com.github.shyiko.mysql.binlog.network.ServerException;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;

/**
 * Streams the binlog from its current end. It connects to the same server as a given JDBC connection, with TLS settings that are at least
 * as strict.
 */
final class BinlogConnection {

    private static final Pattern HOST = Pattern.compile("(?:.*@)?(\\[[^]]+]|[^:()]+)(?::(\\d+))?");
    private static final int DEFAULT_PORT = 3306;

    /** The server notices a dead client only when it writes to it, and during a backup it logs nothing. */
    private static final int HEARTBEAT_MILLIS = 1_000;

    private final Login login;
    private final String user;
    /** The TLS version of the JDBC connection, such as TLSv1.3; empty if it is not encrypted. */
    private final String tlsProtocol;

    private final long serverId;

    BinlogConnection(Login login, Connection jdbcConnection) throws SQLException {
        this.login = login;
        Row identity = Row.queryOne(jdbcConnection, "select user(), @@server_id");
        user = identity.text(0).substring(0, identity.text(0).lastIndexOf('@'));
        serverId = Long.parseLong(identity.text(1));
        tlsProtocol = Row.executeUnprepared(jdbcConnection, "show session status like 'Ssl_version'").stream()
                .map(row -> row.text(1))
                .findFirst()
                .orElse("");
    }

    /**
     * Tries each host of the JDBC URL, and returns when the right server has begun to send its binlog.
     *
     * @param replicaServerId must be unique, since the server disconnects another reader with the same ID
     * @param buffer passes later failures of the stream to the consuming thread
     * @param resources receives the socket, so that closing it ends the stream
     */
    void open(long replicaServerId, BinlogEventHandler events, ChangeBuffer buffer, LogResources resources)
            throws SQLException, InterruptedException {
        SQLException failure = new WrongSetUpException(
                "No host of " + login
                        + " has the log of the server that answers queries there. Expected a URL with the primary's host and port, without a proxy.");
        for (String address :
                login.url().replaceFirst("^[^/]*//([^/?]*).*", "$1").split(",", -1)) {
            Matcher host = HOST.matcher(address);
            if (host.matches()) {
                BinaryLogClient client = new BinaryLogClient(
                        host.group(1),
                        host.group(2) == null ? DEFAULT_PORT : Integer.parseInt(host.group(2)),
                        user,
                        Objects.requireNonNullElse(login.password(), Objects.toString(login.setting("password"), "")));
                client.setServerId(replicaServerId);
                try {
                    if (connect(client, events, buffer, resources)) {
                        return;
                    }
                } catch (ExecutionException | TimeoutException e) {
                    Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
                    failure = new SQLException(
                            "The follower cannot open the log at " + address.replaceFirst(".*@", "") + ": " + cause,
                            cause instanceof ServerException serverError ? serverError.getSqlState() : null,
                            cause);
                }
            }
        }
        throw failure;
    }

    /**
     * Starts the reader thread and waits for the first event. Returns false if the host's server ID differs from that of the JDBC
     * connection.
     */
    private boolean connect(
            BinaryLogClient client, BinlogEventHandler events, ChangeBuffer buffer, LogResources resources)
            throws SQLException, InterruptedException, ExecutionException, TimeoutException {
        Socket socket = new Socket();
        resources.add(socket);
        client.setSocketFactory(() -> socket);
        client.setConnectTimeout(LogResources.NETWORK_TIMEOUT_MILLIS);
        client.setKeepAlive(false);
        client.setHeartbeatInterval(HEARTBEAT_MILLIS);

        configureTls(client);
        CompletableFuture<Boolean> reachedExpectedServer = new CompletableFuture<>();
        // A failure before the first event fails this call. A later one goes to the buffer, if the server was the
        // right one.
        Consumer<Throwable> fail = cause -> {
            if (!reachedExpectedServer.completeExceptionally(cause)
                    && !reachedExpectedServer.isCompletedExceptionally()
                    && reachedExpectedServer.join()) {
                buffer.fail(cause);
            }
        };
        client.registerLifecycleListener(new BinaryLogClient.AbstractLifecycleListener() {
            @Override
            public void onCommunicationFailure(BinaryLogClient source, Exception e) {
                fail.accept(e);
            }
        });
        Consumer<Event> listener = event -> {
            reachedExpectedServer.complete(client.getMasterServerId() == serverId);
            try {
                if (reachedExpectedServer.join()) {
                    events.onEvent(event);
                }
            } catch (LogGapException | RuntimeException e) {
                fail.accept(e);
            }
        };
        client.setEventDeserializer(new BinlogDecoder(events, listener, fail));
        LogResources.startReader(() -> {
            try (socket) {
                client.connect();
                fail.accept(new IOException("the connection was closed"));
            } catch (IOException | RuntimeException | Error e) {
                fail.accept(e);
            }
        });
        boolean connected = false;
        try {
            connected = reachedExpectedServer.get(LogResources.NETWORK_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
            return connected;
        } finally {
            if (!connected) {
                reachedExpectedServer.complete(false);
                close(socket);
            }
        }
    }

    private static void close(Socket socket) {
        try {
            socket.close();
        } catch (IOException e) {
            // The socket is abandoned anyway.
        }
    }

    private void configureTls(BinaryLogClient client) throws WrongSetUpException {
        if (tlsProtocol.isEmpty()) {
            return;
        }
        String mode = Objects.toString(login.setting("sslMode"), "")
                .toLowerCase(Locale.ROOT)
                .replace('_', '-');
        // Without sslMode, MariaDB's driver verifies the certificate and host name unless trustServerCertificate is
        // set.
        boolean isOldMariaDbForm = login.url().startsWith("jdbc:mariadb:")
                && mode.isEmpty()
                && !Boolean.parseBoolean(login.setting("trustServerCertificate"));
        boolean verifiesHostname = mode.equals("verify-identity") || mode.equals("verify-full") || isOldMariaDbForm;
        boolean verifiesIssuer = verifiesHostname
                || mode.equals("verify-ca")
                || Boolean.parseBoolean(login.setting("verifyServerCertificate"));
        client.setSSLMode(
                verifiesHostname ? SSLMode.VERIFY_IDENTITY : verifiesIssuer ? SSLMode.VERIFY_CA : SSLMode.REQUIRED);
        KeyStore trustStore = verifiesIssuer ? loadTrustStore() : null;
        client.setSslSocketFactory(
                new DefaultSSLSocketFactory(tlsProtocol) { // by itself the library speaks only TLS 1.2
                    @Override
                    protected void initSSLContext(SSLContext context) throws GeneralSecurityException {
                        TrustManagerFactory trust =
                                TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
                        trust.init(trustStore);
                        context.init(
                                null,
                                verifiesIssuer ? trust.getTrustManagers() : new TrustManager[] {new TrustAnyServer()},
                                null);
                    }
                });
    }

    /** What {@code sslMode=REQUIRED} means for the driver too: the connection is encrypted, and the certificate is not checked. */
    private static final class TrustAnyServer implements X509TrustManager {
        @Override
        public void checkClientTrusted(X509Certificate[] chain, String kind) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String kind) {}

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }

    /** The certificates that the URL names; null for those of the JVM. */
    private @Nullable KeyStore loadTrustStore() throws WrongSetUpException {
        String pem = login.setting("serverSslCert");
        String store = login.setting("trustCertificateKeyStoreUrl", "trustStore");
        if (pem == null && store == null) {
            return null;
        }
        try (InputStream in = openResource(String.valueOf(pem == null ? store : pem))) {
            KeyStore trustStore = KeyStore.getInstance(KeyStore.getDefaultType());
            if (pem == null) {
                String password = login.setting("trustCertificateKeyStorePassword", "trustStorePassword");
                trustStore.load(in, password == null ? null : password.toCharArray());
                return trustStore;
            }
            trustStore.load(null, null);
            for (Certificate certificate :
                    CertificateFactory.getInstance("X.509").generateCertificates(in)) {
                trustStore.setCertificateEntry("number" + trustStore.size(), certificate);
            }
            return trustStore;
        } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
            throw new WrongSetUpException("The follower cannot read the certificates that the URL names: " + e
                    + ". Expected the path of a file, or classpath:NAME.");
        }
    }

    private static InputStream openResource(String location) throws IOException {
        if (!location.startsWith("classpath:")) {
            return Files.newInputStream(Path.of(location.replaceFirst("^file:", "")));
        }
        InputStream resource =
                BinlogConnection.class.getResourceAsStream("/" + location.replaceFirst("^classpath:/?", ""));
        if (resource == null) {
            throw new IOException("no resource " + location);
        }
        return resource;
    }
}
