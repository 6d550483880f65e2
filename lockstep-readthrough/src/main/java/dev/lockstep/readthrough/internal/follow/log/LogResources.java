package dev.lockstep.readthrough.internal.follow.log;

import dev.lockstep.readthrough.internal.follow.login.Login;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLInvalidAuthorizationSpecException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** The connections and sockets of one change log reader. Any thread may abort them all without waiting for a server. */
public final class LogResources implements AutoCloseable {

    /** The reader's statements are short, so a server that is silent for this long is considered dead. */
    public static final int NETWORK_TIMEOUT_MILLIS = 10_000;

    private static final int ER_HOST_NOT_PRIVILEGED = 1130;

    private final List<AutoCloseable> resources = new ArrayList<>();
    private boolean closed;

    /** @throws SQLInvalidAuthorizationSpecException if the server answers, but refuses this login */
    public Connection open(Login login, Map<String, String> settings) throws SQLException {
        Connection connection;
        try {
            connection = login.connect(settings);
        } catch (SQLException e) {
            String message = "The change log follower cannot connect to " + login + ": " + e.getMessage();
            // 42501: no CONNECT privilege. 08004: PostgreSQL asks for a password, and there is none.
            boolean isRefusal = String.valueOf(e.getSQLState()).matches("28...|42501|08004")
                    || e.getErrorCode() == ER_HOST_NOT_PRIVILEGED;
            throw isRefusal
                    ? new SQLInvalidAuthorizationSpecException(message, e.getSQLState(), e)
                    : new SQLException(message, e.getSQLState(), e);
        }
        add(() -> connection.abort(Runnable::run));
        connection.setNetworkTimeout(Runnable::run, NETWORK_TIMEOUT_MILLIS);
        connection.setAutoCommit(true);
        return connection;
    }

    /** Takes a connection in autocommit from the application's pool. The caller must not change its session. */
    public Connection borrow(SetUpContext setUpContext) throws SQLException {
        Connection connection = setUpContext.dataSource().getConnection();
        add(connection);
        if (!connection.getAutoCommit()) {
            connection.setAutoCommit(true);
            add(() -> connection.setAutoCommit(false));
        }
        return connection;
    }

    /** Registers a resource, to be closed before all earlier ones. If this object is already closed, closes it at once and throws. */
    public void add(AutoCloseable resource) throws SQLException {
        synchronized (this) {
            resources.addFirst(resource);
            if (!closed) {
                return;
            }
        }
        close();
        throw new SQLException("The change log follower has been closed");
    }

    public static void startReader(Runnable reader) {
        Thread.ofPlatform().name("lockstep-log").daemon().start(reader);
    }

    @Override
    public void close() {
        List<AutoCloseable> toClose;
        synchronized (this) {
            closed = true;
            toClose = List.copyOf(resources);
            resources.clear();
        }
        for (AutoCloseable resource : toClose) {
            try {
                resource.close();
            } catch (Exception e) {
                // It is broken already, and the server ends its side by a timeout.
            }
        }
    }
}
