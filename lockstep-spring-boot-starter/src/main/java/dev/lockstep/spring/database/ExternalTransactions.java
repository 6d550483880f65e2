package dev.lockstep.spring.database;

import dev.lockstep.readthrough.Changes;
import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Evicts within transactions that Spring does not manage, such as those of a routing DataSource. Spring does not report their commit, so
 * each eviction takes its locks at once. The database holds them until the transaction ends, and no reader fills the keys before that.
 */
final class ExternalTransactions implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(ExternalTransactions.class);

    /** PostgreSQL's state for a statement in a transaction that has failed. */
    private static final String SQLSTATE_ABORTED = "25P02";

    /** Of MySQL and MariaDB. */
    private static final int TABLE_ACCESS_DENIED = 1142;

    /** Of dynamic-datasource, whose transactions have no connection until their first statement. */
    private static final @Nullable Method GET_XID_METHOD =
            findMethod("com.baomidou.dynamic.datasource.tx.TransactionContext", "getXID");

    private final JdbcSource source;
    private final RepeatedEvictions postCommitEvictions = new RepeatedEvictions();

    ExternalTransactions(JdbcSource source) {
        this.source = source;
    }

    private static @Nullable Method findMethod(String type, String name) {
        ClassLoader classLoader = ExternalTransactions.class.getClassLoader();
        return ClassUtils.isPresent(type, classLoader)
                ? ReflectionUtils.findMethod(ClassUtils.resolveClassName(type, classLoader), name)
                : null;
    }

    static boolean isRouterTransactionActive() {
        return GET_XID_METHOD != null && ReflectionUtils.invokeMethod(GET_XID_METHOD, null) != null;
    }

    /**
     * Returns whether the keys are now locked and deleted. If not, the caller evicts them, and this class repeats that after any open
     * transaction.
     */
    boolean evict(DatabaseCache cache, Eviction eviction) {
        List<Connection> transactions = currentTransactions();
        boolean locked = false;
        if (cache.level() != LockstepDatabaseProperties.Level.SOON_EQUAL) {
            for (Connection transaction : transactions) {
                locked |= lock(transaction, cache, eviction);
            }
        }
        if (!locked || eviction.plainEviction() != null) {
            Eviction unprotected = locked ? new Eviction(List.of(), null, eviction.plainEviction()) : eviction;
            transactions.forEach(transaction -> postCommitEvictions.add(transaction, cache, unprotected));
        }
        return locked;
    }

    private boolean lock(Connection transaction, DatabaseCache cache, Eviction eviction) {
        Changes changes = new Changes();
        eviction.addTo(changes, cache.readThrough());
        try {
            return source.lockAndEvict(transaction, changes);
        } catch (SQLException e) {
            postCommitEvictions.add(transaction, cache, eviction); // the application may commit all the same
            // The user of another schema may have no right on the table of locks.
            if (SQLSTATE_ABORTED.equals(e.getSQLState())
                    || (e.getCause() instanceof SQLException cause
                            && cause.getErrorCode() == TABLE_ACCESS_DENIED
                            && !source.isDefaultSchema(transaction))) {
                return false;
            }
            throw new DataAccessResourceFailureException(
                    "The cache " + cache.getName() + " could not be prepared for the commit. Roll back: "
                            + e.getMessage(),
                    e);
        }
    }

    private List<Connection> currentTransactions() {
        if (isRouterTransactionActive() && source.boundConnection() == null) {
            enlistRouterConnection();
        }
        // Otherwise a connection without autocommit may be idle, or belong to a transaction that Spring has suspended.
        return source.defaultAutocommit
                        && source.boundConnection() == null
                        && !TransactionSynchronizationManager.isSynchronizationActive()
                ? source.openConnections.all().stream()
                        .filter(OpenConnections::isInTransaction)
                        .toList()
                : source.openConnections.enlisted();
    }

    /** Gets the transaction's connection, since its first statement may follow the eviction or be unseen. */
    private void enlistRouterConnection() {
        DataSource router = source.routes.thirdPartyRouter();
        if (router == null) {
            return;
        }
        try {
            Connection connection = router.getConnection();
            connection.close();
            if (!connection.isClosed() && !connection.getAutoCommit()) {
                source.openConnections.add(connection, false, true);
            }
        } catch (SQLException | RuntimeException e) {
            log.debug("The router has no connection for this thread, and so no transaction", e);
        }
    }

    @Override
    public void close() {
        postCommitEvictions.close();
    }
}
