package dev.lockstep.readthrough.internal.cache.jdbc;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.DatabaseException.Reason;
import dev.lockstep.readthrough.internal.cache.config.Warnings;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.sql.SQLTransientConnectionException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * A long-lived JDBC connection in autocommit for the cache's own queries, separate from the application's transactions. One thread uses it
 * at a time.
 *
 * <p>The connection may come from the application's pool. Threads that call {@code use} may hold all other connections of that pool, so
 * waiting for a new one could deadlock. Therefore {@code use} fails at once while the connection is missing, and only a background thread
 * reopens it.
 */
public final class DedicatedConnection implements AutoCloseable {

    /** The cache's statements are short, so a server that does not reply for this long is considered dead. */
    private static final int NETWORK_TIMEOUT_MILLIS = 3_000;

    /** Limits the wait for another thread's statement, which a driver with built-in failover may block far beyond the network timeout. */
    private static final Duration DEFAULT_LOCK_TIMEOUT = Duration.ofMillis(NETWORK_TIMEOUT_MILLIS + 1_000);

    public interface Work<T extends @Nullable Object> {
        T run(Connection connection) throws SQLException;
    }

    private final DataSource dataSource;
    private final Duration lockTimeout;
    private final ReentrantLock useLock = new ReentrantLock();
    private final Warnings warnings = new Warnings();
    private volatile @Nullable Connection connection;
    private boolean originalAutocommit;
    /** The network timeout to restore; null if there is none to restore. */
    private @Nullable Integer originalTimeoutMillis;

    private volatile boolean closed;

    public DedicatedConnection(DataSource dataSource) {
        this(dataSource, DEFAULT_LOCK_TIMEOUT);
    }

    DedicatedConnection(DataSource dataSource, Duration lockTimeout) {
        this.dataSource = dataSource;
        this.lockTimeout = lockTimeout;
    }

    /** Opens the connection if it is missing, and returns whether it did. Waits as long as the DataSource does. */
    public boolean open() throws SQLException {
        if (connection != null) {
            return false;
        }
        Connection opened = dataSource.getConnection();
        useLock.lock();
        try {
            connection = opened;
            return use(this::prepare);
        } finally {
            unlock();
        }
    }

    /** Saves and overrides the connection's settings. Always returns true, which {@link #open} passes on. */
    private boolean prepare(Connection current) throws SQLException {
        originalTimeoutMillis = null;
        originalAutocommit = current.getAutoCommit();
        current.setAutoCommit(true);
        try {
            originalTimeoutMillis = current.getNetworkTimeout();
            current.setNetworkTimeout(Runnable::run, NETWORK_TIMEOUT_MILLIS);
        } catch (SQLFeatureNotSupportedException e) {
            originalTimeoutMillis = null; // the driver's own timeouts apply
        }
        return true;
    }

    /**
     * Runs the work under the lock, and closes the connection if the work fails. A {@code DatabaseException} reports a problem such as a
     * missing table, which a new connection would not fix. So it leaves the connection open, unless it reports that the server is a
     * replica.
     */
    public <T extends @Nullable Object> T use(Work<T> work) throws SQLException {
        lock();
        try {
            Connection current = connection;
            if (current == null) {
                throw closed
                        ? new SQLException("The CachedDatabase is closed")
                        : new SQLTransientConnectionException(
                                "Lockstep lost its own connection to the database and is reconnecting. Roll back your"
                                        + " transaction and retry");
            }
            return work.run(current);
        } catch (DatabaseException e) {
            if (e.reason() == Reason.REPLICA) {
                discard();
            }
            throw e;
        } catch (SQLException | RuntimeException e) {
            warnIfCausedByPooler(e);
            release();
            throw e;
        } finally {
            unlock();
        }
    }

    private void warnIfCausedByPooler(Exception failure) {
        if (failure instanceof SQLException error && SqlErrors.isPreparedStatementMismatch(error)) {
            warnings.warnOnce(
                    "The database seems to be behind a pooler that does not support prepared statements. The"
                            + " application's own queries then fail too, once several connections are in use. Add"
                            + " prepareThreshold=0 to the JDBC URL, or set max_prepared_statements in PgBouncer 1.21"
                            + " or newer. Cause: {}",
                    SqlErrors.oneLineMessage(error));
        }
    }

    /** Ignores interrupts, so that a process that is shutting down can still run its cleanup statements. */
    private void lock() throws SQLException {
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    if (useLock.tryLock(lockTimeout.toNanos(), TimeUnit.NANOSECONDS)) {
                        return;
                    }
                    throw new SQLTransientConnectionException(
                            "The database is not responding on Lockstep's own connection. Roll back your transaction and"
                                    + " retry");
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Releases the lock, and completes any {@code close()} that could not get the lock meanwhile. */
    private void unlock() {
        useLock.unlock();
        if (closed) {
            close();
        }
    }

    /** Aborts the connection, since it leads to the wrong server. */
    public void discard() {
        useLock.lock();
        try {
            Connection current = connection;
            connection = null;
            if (current != null) {
                Sql.discard(current);
            }
        } finally {
            unlock();
        }
    }

    /** Restores the connection's settings and closes it, since it may come from a pool. */
    private void release() {
        try (Connection current = connection) {
            if (current != null) {
                current.setAutoCommit(originalAutocommit);
                if (originalTimeoutMillis != null) {
                    current.setNetworkTimeout(Runnable::run, originalTimeoutMillis);
                }
            }
        } catch (SQLException | RuntimeException e) {
            // It is broken, or its pool has taken it back, and nobody will use it again.
        } finally {
            connection = null;
        }
    }

    /** Does not wait: a thread that is using or opening the connection gives it back afterwards. */
    @Override
    public void close() {
        closed = true;
        if (useLock.tryLock()) {
            try {
                release();
            } finally {
                useLock.unlock();
            }
        }
    }
}
