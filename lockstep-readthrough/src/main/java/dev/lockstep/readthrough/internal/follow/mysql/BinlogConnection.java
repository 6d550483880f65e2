package dev.lockstep.readthrough.internal.follow.mysql;

import com.github.shyiko.mysql.binlog.BinaryLogClient;
import com.github.shyiko.mysql.binlog.event.Event;
import com.github.shyiko.mysql.binlog.network.AuthenticationException;
import com.github.shyiko.mysql.binlog.network.ServerException;
import dev.lockstep.readthrough.internal.follow.log.ChangeBuffer;
import dev.lockstep.readthrough.internal.follow.log.LogGapException;
import dev.lockstep.readthrough.internal.follow.log.LogResources;
import dev.lockstep.readthrough.internal.follow.log.Row;
import dev.lockstep.readthrough.internal.follow.log.SetUpProblems;
import dev.lockstep.readthrough.internal.follow.log.WrongSetUpException;
import dev.lockstep.readthrough.internal.follow.login.Login;
import dev.lockstep.readthrough.internal.follow.login.MysqlHost;
import dev.lockstep.readthrough.internal.follow.login.MysqlTlsSettings;
import java.io.IOException;
import java.net.Socket;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLInvalidAuthorizationSpecException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import javax.net.ssl.SSLException;

/**
 * Streams the binlog from its current end. It connects to the same server as a given JDBC connection, with the TLS settings of that
 * connection's driver.
 */
final class BinlogConnection {

    /** The server notices a dead client only when it writes to it, and during a backup it logs nothing. */
    private static final int HEARTBEAT_MILLIS = 1_000;

    private final Login login;
    private final String user;
    /** The TLS version of the JDBC connection, such as TLSv1.3; empty if it is not encrypted. */
    private final String tlsProtocol;

    private final boolean isMariaDbDriver;
    private final long serverId;

    BinlogConnection(Login login, Connection jdbcConnection) throws SQLException {
        this.login = login;
        isMariaDbDriver = MysqlTlsSettings.hasMariaDbDriver(jdbcConnection);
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
     * @throws SQLInvalidAuthorizationSpecException if the TLS handshake or the login fails. Granting a privilege would not help
     */
    void open(long replicaServerId, BinlogEventHandler events, ChangeBuffer buffer, LogResources resources)
            throws SQLException, InterruptedException {
        SQLException failure = new WrongSetUpException("Cannot read the binlog: no host in " + login
                + " points to the server that the SQL connection uses. Use a URL with the primary's host and port,"
                + " without a proxy.");
        for (MysqlHost host : MysqlHost.allOf(login.url())) {
            BinaryLogClient client = new BinaryLogClient(
                    host.name(),
                    host.port(),
                    user,
                    Objects.requireNonNullElse(login.password(), Objects.toString(login.setting("password"), "")));
            client.setServerId(replicaServerId);
            BinlogTls.configure(
                    client, host, new MysqlTlsSettings(login, isMariaDbDriver, host.options()), tlsProtocol);
            try {
                if (connect(client, events, buffer, resources)) {
                    return;
                }
            } catch (ExecutionException | TimeoutException e) {
                failure = describeFailure(host, Objects.requireNonNullElse(e.getCause(), e));
            }
        }
        throw failure;
    }

    private static SQLException describeFailure(MysqlHost host, Throwable cause) {
        String message = "The change log follower cannot open the binlog at " + host + ": " + reasonOf(cause);
        if (cause instanceof SSLException) {
            return new SQLInvalidAuthorizationSpecException(
                    message + ". Check the trust store or serverSslCert setting in the URL or the DataSource",
                    null,
                    cause);
        }
        String state = cause instanceof ServerException serverError ? serverError.getSqlState() : null;
        return cause instanceof AuthenticationException
                ? new SQLInvalidAuthorizationSpecException(message, state, cause)
                : new SQLException(message, state, cause);
    }

    /** Starts the reader thread and waits for the first event. Returns false if this host is not the server of the JDBC connection. */
    private boolean connect(
            BinaryLogClient client, BinlogEventHandler events, ChangeBuffer buffer, LogResources resources)
            throws SQLException, InterruptedException, ExecutionException, TimeoutException {
        Socket socket = new Socket();
        resources.add(socket);
        client.setSocketFactory(() -> {
            socket.setSoTimeout(LogResources.NETWORK_TIMEOUT_MILLIS); // an idle server sends heartbeats
            return socket;
        });
        client.setConnectTimeout(LogResources.NETWORK_TIMEOUT_MILLIS);
        client.setKeepAlive(false);
        client.setHeartbeatInterval(HEARTBEAT_MILLIS);

        CompletableFuture<Boolean> reachedExpectedServer = new CompletableFuture<>();
        Consumer<Throwable> fail = cause -> {
            // Before the first event, it fails this call. Later it goes to the buffer, if the server was the right one.
            boolean isLater = !reachedExpectedServer.completeExceptionally(cause);
            if (isLater && !reachedExpectedServer.isCompletedExceptionally() && reachedExpectedServer.join()) {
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
            reachedExpectedServer.complete(client.getMasterServerId() == serverId); // only the first event decides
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
                reachedExpectedServer.complete(false); // so that the reader thread's last failure is ignored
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

    private static String reasonOf(Throwable cause) {
        if (cause instanceof TimeoutException) {
            return "the server did not respond within " + LogResources.NETWORK_TIMEOUT_MILLIS / 1_000 + " s";
        }
        return cause instanceof IOException failure && failure.getMessage() != null
                ? SetUpProblems.describe(failure)
                : cause.toString();
    }
}
