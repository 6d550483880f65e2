package dev.lockstep.spring.database;

import dev.lockstep.readthrough.Changes;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import javax.sql.DataSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Evicts within transactions that Spring does not manage, such as those of a routing DataSource. Their commit cannot be intercepted, so
 * each eviction takes its locks at once. The database holds them until the transaction ends, and no reader fills the keys before that.
 */
final class ExternalTransactions implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(ExternalTransactions.class);

    private final JdbcSource source;
    private final RepeatedEvictions repeated = new RepeatedEvictions();

    ExternalTransactions(JdbcSource source) {
        this.source = source;
    }

    /** Returns whether the keys are now locked and deleted. If not, the caller evicts them, and that is repeated when it must be. */
    boolean evict(DatabaseCache cache, Eviction eviction) {
        List<Connection> transactions = current();
        boolean locked = false;
        if (cache.level() != LockstepDatabaseProperties.Level.SOON_EQUAL) {
            for (Connection transaction : transactions) {
                locked |= lock(transaction, cache, eviction);
            }
        }
        if (!locked || eviction.plain() != null) {
            transactions.forEach(transaction -> repeated.add(transaction, cache, eviction));
        }
        return locked;
    }

    private boolean lock(Connection transaction, DatabaseCache cache, Eviction eviction) {
        Changes changes = new Changes();
        eviction.addTo(changes, cache.values());
        try {
            return source.lock(transaction, changes);
        } catch (SQLException e) {
            repeated.add(transaction, cache, eviction); // the application may commit all the same
            throw new DataAccessResourceFailureException(
                    "The cache " + cache.getName() + " could not be prepared for the commit. Roll back: "
                            + e.getMessage(),
                    e);
        }
    }

    private List<Connection> current() {
        if (source.inUse() == null
                && source.open.all().size() == source.open.enlisted().size()) {
            enlist();
        }
        // Otherwise a connection without autocommit may be idle, or belong to a transaction that Spring has suspended.
        return source.inAutocommit && !TransactionSynchronizationManager.isSynchronizationActive()
                ? source.open.all().stream()
                        .filter(OpenConnections::isInTransaction)
                        .toList()
                : source.open.enlisted();
    }

    /** A router's transaction gets its connection with the first statement, which may follow the eviction or be unseen. */
    private void enlist() {
        DataSource router = source.routes.thirdPartyRouter();
        if (router == null) {
            return;
        }
        try {
            Connection connection = router.getConnection();
            connection.close();
            if (!connection.isClosed() && !connection.getAutoCommit()) {
                source.open.add(connection, false, true);
            }
        } catch (SQLException | RuntimeException e) {
            log.debug("The router has no connection for this thread, and so no transaction", e);
        }
    }

    @Override
    public void close() {
        repeated.close();
    }
}
