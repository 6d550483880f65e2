package dev.lockstep.spring.database;

import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.PrimaryCheck;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The database behind some caches, as the calling thread sees it. */
interface ValueSource extends AutoCloseable {

    CachedDatabase caches();

    /** Creates the tables that never-older needs, or what is missing of them. */
    void createTables() throws SQLException;

    /** The connection to it that this thread keeps for a while, so that a load may use that; null if there is none. */
    @Nullable
    Object inUse();

    /** The connections that this thread has taken outside of a load, and not yet closed. Nobody sees whether a load uses them. */
    default List<Connection> unwatched() {
        return List.of();
    }

    /** Whether this thread keeps a connection from the others. */
    default boolean isHeld() {
        return inUse() != null || !unwatched().isEmpty() || FirstLevelCaches.areConnected();
    }

    /** Whether the next load on this thread can see exactly what is committed now. Sends no query. */
    boolean showsNewest();

    /** As {@link #showsNewest}, for a transaction that seems to have run no statement yet. This connects a lazy connection. */
    default boolean isInIdleTransaction() {
        return false;
    }

    /** See {@link PrimaryCheck#markIfIdle}. */
    default boolean markIfIdle(PrimaryCheck check, boolean requiresDefaultSchema) {
        return false;
    }

    /**
     * Whether the value that this thread has just loaded may be cached. False in doubt.
     *
     * @param older whether it had its connection before the load
     */
    boolean mayShow(PrimaryCheck check, boolean older);

    /** As {@link #mayShow}, for a connection that Spring has not bound. */
    default boolean mayKeep(PrimaryCheck check, Connection connection, boolean older) {
        return check.mayKeep(connection, older);
    }

    default boolean isDefaultSchema(Connection connection) {
        return true;
    }

    /** Whether this thread is in a transaction of another DataSource only. */
    default boolean isInUnrelatedTransaction() {
        return false;
    }

    /** Whether this thread is in a transaction that Spring does not manage, and whose reads may not be cached. */
    default boolean isInStaleExternalTransaction() {
        return false;
    }

    /** See {@link ExternalTransactions#evict}. */
    default boolean evictInExternalTransaction(DatabaseCache cache, Eviction eviction) {
        return false;
    }

    /** Whether the database can say which server answers. A cache that is soon-equal also works beside those that cannot. */
    boolean canBeAsked();

    /** Whether the application may choose another server for a connection. */
    boolean hasOtherServers();

    /** Whether a load on another thread is likely to go to a replica. */
    default boolean routesReadsToReplicas() {
        return false;
    }

    /**
     * Prepares caches for the commit of the current transaction.
     *
     * @return false if this thread is in no transaction of this source that could have changed anything
     */
    boolean beforeCommit(Changes changes) throws SQLException;

    @Override
    void close();
}
