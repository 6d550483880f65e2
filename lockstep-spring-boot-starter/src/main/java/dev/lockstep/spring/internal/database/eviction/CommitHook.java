package dev.lockstep.spring.internal.database.eviction;

import dev.lockstep.spring.internal.database.load.CachedCall;
import java.sql.SQLException;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.transaction.ConfigurableTransactionManager;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.TransactionStatus;

/**
 * Reports a transaction's changes to the caches just before its commit, after all {@code beforeCommit} callbacks. It listens
 * to every transaction manager.
 *
 * <p>It must not throw a {@link TransactionException}: Spring would not roll back, but commit by {@code setAutoCommit(true)}.
 */
public final class CommitHook implements TransactionExecutionListener, BeanPostProcessor {

    /**
     * Whether a commit's own flush has ever evicted. Each such eviction waits for near caches by itself, so later transactions are flushed
     * first. Others are not, since a failed flush throws other exceptions than a failed commit.
     */
    private volatile boolean evictsInCommit;

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof ConfigurableTransactionManager manager) {
            // Spring Boot may have added it already, and others after it.
            manager.getTransactionExecutionListeners().remove(this);
            manager.addListener(this);
        }
        return bean;
    }

    @Override
    public void beforeCommit(TransactionExecution transaction) {
        // Releasing a savepoint is not a commit, and PostgreSQL drops locks on a rollback to an earlier savepoint.
        if (transaction.isNested() || transaction.isRollbackOnly()) {
            return;
        }
        CachedCall.onTransactionEnding(/* commits= */ true);
        TransactionChanges changes = TransactionChanges.currentOrRegister();
        if (changes == null) {
            return;
        }
        try {
            // Flush first. Otherwise JPA would write while the cache keys' database locks are held, and might evict
            // more keys.
            if (transaction instanceof TransactionStatus status
                    && !transaction.isReadOnly()
                    && (evictsInCommit || !changes.isEmpty())) {
                status.flush();
            }
            changes.beforeCommit(() -> evictsInCommit = true);
        } catch (SQLException | TransactionException e) {
            throw notPrepared(e);
        }
    }

    static DataAccessResourceFailureException notPrepared(Exception cause) {
        return new DataAccessResourceFailureException(
                "The transaction is rolled back, because its cache entries could not be invalidated before the"
                        + " commit. Cause: " + cause.getMessage(),
                cause);
    }

    @Override
    public void beforeRollback(TransactionExecution transaction) {
        CachedCall.onTransactionEnding(/* commits= */ false);
    }
}
