package dev.lockstep.readthrough.internal.log;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** The connections and sockets of one change log reader. Any thread may abort them all without waiting for a server. */
final class LogResources implements AutoCloseable {

    /** The reader's statements are short, so a server that is silent for this long is considered dead. */
    static final int NETWORK_TIMEOUT_MILLIS = 10_000;

    private final List<AutoCloseable> resources = new ArrayList<>();
    private boolean closed;

    Connection open(Login login, Map<String, String> settings) throws SQLException {
        Connection connection;
        try {
            connection = login.connect(settings);
        } catch (SQLException e) {
            throw new SQLException(
                    "The follower cannot connect to " + login + ": " + e.getMessage(), e.getSQLState(), e);
        }
        add(() -> connection.abort(Runnable::run));
        connection.setNetworkTimeout(Runnable::run, NETWORK_TIMEOUT_MILLIS);
        connection.setAutoCommit(true);
        return connection;
    }

    /**
     * Registers a resource to close.
     *
     * @throws SQLException if this object is already closed; the resource is then closed at once
     */
    void add(AutoCloseable resource) throws SQLException {
        synchronized (this) {
            resources.add(0, resource);
            if (!closed) {
                return;
            }
        }
        close();
        throw new SQLException("The log is closed");
    }

    static void startReader(Runnable reader) {
        Thread thread = new Thread(reader, "lockstep-log");
        thread.setDaemon(true);
        thread.start();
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
