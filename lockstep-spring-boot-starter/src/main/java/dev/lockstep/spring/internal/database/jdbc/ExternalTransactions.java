package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.spring.internal.database.group.Eviction;
import dev.lockstep.spring.internal.database.load.OpenConnections;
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
 * Evicts cache keys within transactions that Spring does not manage, such as those of a routing DataSource.
 *
 * <p>Spring does not report their commit, so each eviction immediately locks its keys in the database, which stops readers from caching
 * those keys until the transaction ends. Evictions without a lock are repeated after the transaction. That includes all evictions from
 * soon-equal caches and from Spring's plain caches.
 */
public final class ExternalTransactions implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(ExternalTransactions.class);

    /** PostgreSQL's state for a statement in a transaction that has failed. */
    private static final String SQLSTATE_ABORTED = "25P02";

    /** The error code of MySQL and MariaDB for a missing table privilege. */
    private static final int TABLE_ACCESS_DENIED = 1142;

    /** The dynamic-datasource library's getter of the thread's transaction ID; null if the library is absent. */
    private static final @Nullable Method GET_XID_METHOD =
            findMethod("com.baomidou.dynamic.datasource.tx.TransactionContext", "getXID");

    private final JdbcSource source;
    /** Repeats each added eviction once its transaction's connection is closed. */
    private final RepeatedEvictions postCommitEvictions = new RepeatedEvictions();

    public ExternalTransactions(JdbcSource source) {
        this.source = source;
    }

    private static @Nullable Method findMethod(String type, String name) {
        ClassLoader classLoader = ExternalTransactions.class.getClassLoader();
        return ClassUtils.isPresent(type, classLoader)
                ? ReflectionUtils.findMethod(ClassUtils.resolveClassName(type, classLoader), name)
                : null;
    }

    /** Whether the thread is in a transaction of that library, which has no connection until its first statement. */
    public static boolean isRouterTransactionActive() {
        return GET_XID_METHOD != null && ReflectionUtils.invokeMethod(GET_XID_METHOD, null) != null;
    }

    /**
     * Locks and deletes the keys in each external transaction of this thread, and returns whether any lock was taken. If not, the caller
     * must evict them now. Whatever no lock protects is evicted again when those transactions have ended.
     */
    public boolean evict(Eviction eviction) {
        List<Connection> transactions = collectTransactions();
        boolean locked = false;
        if (!eviction.group().isSoonEqual()) {
            for (Connection transaction : transactions) {
                locked |= lock(transaction, eviction);
            }
        }
        if (!locked || eviction.plainEviction() != null) {
            Eviction unprotected = locked ? eviction.plainPart() : eviction;
            transactions.forEach(transaction -> postCommitEvictions.add(transaction, unprotected));
        }
        return locked;
    }

    private boolean lock(Connection transaction, Eviction eviction) {
        try {
            return source.lockAndEvict(transaction, eviction.toChanges());
        } catch (SQLException e) {
            postCommitEvictions.add(transaction, eviction); // the application may commit all the same
            // Do not fail a transaction that has failed already, or that works in another schema and may not lock.
            if (SQLSTATE_ABORTED.equals(e.getSQLState()) || isLockTableDeniedToOtherSchema(e, transaction)) {
                return false;
            }
            throw new DataAccessResourceFailureException(
                    "Cannot invalidate the cache '" + eviction.cacheName() + "' before the commit; roll back the"
                            + " transaction. Cause: " + e.getMessage(),
                    e);
        }
    }

    private boolean isLockTableDeniedToOtherSchema(SQLException failure, Connection transaction) {
        return failure.getCause() instanceof SQLException cause
                && cause.getErrorCode() == TABLE_ACCESS_DENIED
                && !source.isDefaultSchema(transaction);
    }

    /** The thread's open connections that are in an external transaction. First registers that of a router, which may still be unknown. */
    private List<Connection> collectTransactions() {
        if (isRouterTransactionActive() && source.boundConnection() == null) {
            registerRoutedConnection();
        }
        if (source.defaultAutocommit && !isSpringManagingThread()) {
            return source.openConnections.all().stream()
                    .filter(OpenConnections::isInTransaction)
                    .toList();
        }
        // Here the pool or Spring may have turned autocommit off, so that is no sign of an external transaction.
        return source.openConnections.enlisted();
    }

    private boolean isSpringManagingThread() {
        return source.boundConnection() != null || TransactionSynchronizationManager.isSynchronizationActive();
    }

    /** Asks the router for a connection. If that stays open after {@code close()}, it is the transaction's, and is registered. */
    private void registerRoutedConnection() {
        DataSource router = source.routes.thirdPartyRouter();
        if (router == null) {
            return;
        }
        try {
            Connection connection = router.getConnection();
            connection.close();
            boolean keptOpenByTransaction = !connection.isClosed() && !connection.getAutoCommit();
            if (keptOpenByTransaction) {
                source.openConnections.add(connection, /* isWatched= */ false, /* isEnlisted= */ true);
            }
        } catch (SQLException | RuntimeException e) {
            log.debug(
                    "The routing DataSource has no connection for this thread; assuming that no transaction is"
                            + " active",
                    e);
        }
    }

    @Override
    public void close() {
        postCommitEvictions.close();
    }
}
