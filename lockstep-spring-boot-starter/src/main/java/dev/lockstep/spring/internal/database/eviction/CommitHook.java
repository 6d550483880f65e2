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
 * Listens to every transaction manager. Just before a commit, after all {@code beforeCommit} callbacks, it has the transaction's
 * {@link TransactionChanges} lock and evict their keys. It also reports commits and rollbacks to the thread's {@link CachedCall}s, whose
 * loads must not cache what was rolled back.
 *
 * <p>It must not throw a {@link TransactionException}: Spring would not roll back, but commit by {@code setAutoCommit(true)}.
 */
public final class CommitHook implements TransactionExecutionListener, BeanPostProcessor {

    /**
     * JPA flushes within the commit, after this hook, and an entity listener may evict then. Each such late eviction waits for near caches
     * separately. So after the first one, this hook flushes every writing transaction, and its evictions share one wait. Until then it
     * flushes only transactions that have evictions, since a failed flush throws other exceptions than a failed commit.
     */
    private volatile boolean hasSeenLateEviction;

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof ConfigurableTransactionManager manager) {
            // This listener must be the last one. Spring Boot may have added it already, and others after it.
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
            // Flush first. Otherwise JPA would write while the keys' locks are held, and might evict more keys.
            if (transaction instanceof TransactionStatus status
                    && !transaction.isReadOnly()
                    && (hasSeenLateEviction || !changes.isEmpty())) {
                status.flush();
            }
            changes.lockAndEvict(/* onLateEviction= */ () -> hasSeenLateEviction = true);
        } catch (SQLException | TransactionException e) {
            throw commitRefusal(e);
        }
    }

    static DataAccessResourceFailureException commitRefusal(Exception cause) {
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
