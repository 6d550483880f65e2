package dev.lockstep.spring.internal.database.group;

import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.PrimaryCheck;
import dev.lockstep.spring.internal.database.orm.FirstLevelCaches;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The database behind some caches, in the context of the calling thread's connections and transactions. It decides whether a loaded value
 * may be cached, and applies evictions before a commit.
 *
 * <p>A value may be cached if it is committed data that the primary returned after the cache lookup. A {@link PrimaryCheck} accumulates
 * which servers have answered one load. {@code JdbcSource} is the real implementation. The defaults are for an application without a
 * DataSource, whose loads cannot be verified and so all count as cacheable.
 */
public interface ValueSource extends AutoCloseable {

    CachedDatabase caches();

    /** Creates any missing Lockstep tables, which never-older caches need. */
    void createTables() throws SQLException;

    /** The columns of all tables, in any schema, whose names match a pattern with {@code *}. */
    default Set<String> columnsOf(String table) throws SQLException {
        return Set.of();
    }

    /** The holder of the connection that Spring has bound to this thread, which a load may use; null if there is none. */
    default @Nullable Object boundConnection() {
        return null;
    }

    /** The open connections that this thread took outside of a load. Their use by a load is not reported. */
    default List<Connection> unwatchedConnections() {
        return List.of();
    }

    /** Whether a followed cache sees the SQL of the bound connection, and so which rows a load reads; true if none is bound. */
    default boolean recordsBoundConnection() {
        return true;
    }

    /** Whether this thread holds a pooled connection that other threads may be waiting for. */
    default boolean holdsConnection() {
        return boundConnection() != null || !unwatchedConnections().isEmpty() || FirstLevelCaches.holdsJpaConnection();
    }

    /** Whether the next query on this thread can see exactly what is committed now. Sends no query. */
    default boolean readsLatestCommitted() {
        return true;
    }

    /** Whether the current transaction appears to have run no statement yet, and so has no snapshot. This connects a lazy connection. */
    default boolean isInIdleTransaction() {
        return false;
    }

    /** Returns whether the current transaction is idle. If so, tells the check that its snapshot will be newer than the cache lookup. */
    default boolean markIfIdle(PrimaryCheck check, boolean requiresDefaultSchema) {
        return false;
    }

    /**
     * Queries the bound connection's server, records it in the check, and returns whether a value loaded there may certainly be cached.
     *
     * @param predatesLookup whether the thread had the connection before the cache lookup
     */
    default boolean mayCacheFromBound(PrimaryCheck check, boolean predatesLookup) {
        return true;
    }

    /** As {@link #mayCacheFromBound}, for a connection that Spring has not bound. */
    default boolean mayCacheFrom(PrimaryCheck check, Connection connection, boolean predatesLookup) {
        return check.mayKeep(connection, predatesLookup);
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

    /** Locks and evicts the keys in a transaction that Spring does not manage, and returns whether it did. */
    default boolean evictInExternalTransaction(Eviction eviction) {
        return false;
    }

    /** Whether Lockstep supports this database product, and so can query which server answers. Soon-equal caches also work without that. */
    default boolean supportsServerCheck() {
        return false;
    }

    /** Whether a routing DataSource or the JDBC driver may lead a connection to another server than the primary. */
    default boolean hasOtherServers() {
        return false;
    }

    /** Whether a load on another thread is likely to go to a replica. */
    default boolean routesReadsToReplicas() {
        return false;
    }

    /** Locks and evicts the keys in the current transaction. Returns false if no transaction on this database could hold the locks. */
    default boolean beforeCommit(Changes changes) throws SQLException {
        return true;
    }

    @Override
    void close();
}
