package dev.lockstep.readthrough.internal.jdbc;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.DatabaseException.Reason;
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
 * A connection to the database that stays with this process, apart from those of the application's transactions, in autocommit. One
 * thread uses it at a time.
 *
 * <p>It may come from the application's pool, and the callers that need it may hold all other connections of that pool. So a caller
 * never opens it: while it is missing, callers are refused at once, and the gate's thread waits for the pool.
 */
public final class OwnConnection implements AutoCloseable {

    /** Its statements are short: a server that is silent for this long is gone. */
    private static final int SILENCE_MILLIS = 3_000;

    /** A driver that fails over by itself may keep a statement for much longer. Other threads do not wait for that. */
    private static final Duration LONGEST_WAIT = Duration.ofMillis(SILENCE_MILLIS + 1_000);

    public interface Work<T extends @Nullable Object> {
        T run(Connection own) throws SQLException;
    }

    private final DataSource source;
    private final Duration longestWait;
    private final ReentrantLock use = new ReentrantLock();
    private volatile @Nullable Connection connection;
    private boolean autocommit;
    private int networkTimeout;
    private volatile boolean closed;

    public OwnConnection(DataSource source) {
        this(source, LONGEST_WAIT);
    }

    OwnConnection(DataSource source, Duration longestWait) {
        this.source = source;
        this.longestWait = longestWait;
    }

    /** Opens the connection if it is missing, and returns whether it did. Waits as long as the DataSource does. */
    public boolean open() throws SQLException {
        if (connection != null) {
            return false;
        }
        Connection opened = source.getConnection();
        use.lock();
        try {
            connection = opened;
            return use(this::prepare);
        } finally {
            unlock();
        }
    }

    private boolean prepare(Connection own) throws SQLException {
        networkTimeout = -1;
        autocommit = own.getAutoCommit();
        own.setAutoCommit(true);
        try {
            networkTimeout = own.getNetworkTimeout();
            own.setNetworkTimeout(Runnable::run, SILENCE_MILLIS);
        } catch (SQLFeatureNotSupportedException e) {
            networkTimeout = -1; // then the driver's own settings say how long a dead server is waited for
        }
        return true;
    }

    /** Runs the work, and gives the connection up after a failure that another connection might not have. */
    public <T extends @Nullable Object> T use(Work<T> work) throws SQLException {
        lock();
        try {
            Connection own = connection;
            if (own == null) {
                throw closed
                        ? new SQLException("The CachedDatabase is closed")
                        : new SQLTransientConnectionException(
                                "The cache has lost its own connection to the database, and waits for a new one. Roll back, and try again");
            }
            return work.run(own);
        } catch (DatabaseException e) {
            if (e.reason() == Reason.REPLICA) {
                discard();
            }
            throw e;
        } catch (SQLException | RuntimeException e) {
            release();
            throw e;
        } finally {
            unlock();
        }
    }

    /** An interrupt does not end the wait: a process that shuts down still gives its leases back. */
    private void lock() throws SQLException {
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    if (use.tryLock(longestWait.toNanos(), TimeUnit.NANOSECONDS)) {
                        return;
                    }
                    throw new SQLTransientConnectionException(
                            "The database does not answer on the cache's own connection. Roll back, and try again");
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

    private void unlock() {
        use.unlock();
        if (closed) {
            close();
        }
    }

    /** Aborts the connection, since it leads to the wrong server. */
    public void discard() {
        use.lock();
        try {
            Connection own = connection;
            connection = null;
            if (own != null) {
                Sql.discard(own);
            }
        } finally {
            unlock();
        }
    }

    /** Restores the connection's settings and closes it, since it may come from a pool. */
    private void release() {
        try (Connection own = connection) {
            if (own != null) {
                own.setAutoCommit(autocommit);
                if (networkTimeout >= 0) {
                    own.setNetworkTimeout(Runnable::run, networkTimeout);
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
        if (use.tryLock()) {
            try {
                release();
            } finally {
                use.unlock();
            }
        }
    }
}
