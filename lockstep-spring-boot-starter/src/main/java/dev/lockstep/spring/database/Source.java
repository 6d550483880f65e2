package dev.lockstep.spring.database;

import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.Changes;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/** Where the values of some caches come from, as the thread that asks sees it. */
interface Source extends AutoCloseable {

    CachedDatabase caches();

    /** Creates the tables that never-older needs, or what is missing of them. */
    void createTables() throws SQLException;

    /** The connection to it that this thread keeps for a while, so that a load may use that; null if there is none. */
    @Nullable
    Object inUse();

    /** Whether what is loaded on this thread from now on can be what is committed now. Without asking anybody. */
    boolean showsNewest();

    /**
     * Whether others may be shown what this thread has just loaded. In doubt not.
     *
     * @param older whether it had its connection before the load
     */
    boolean mayShow(boolean older);

    /** Whether it can say which server answers. A cache that is soon-equal also works beside those that cannot. */
    boolean canBeAsked();

    /** Whether a load on another thread may go to another server, such as a replica. */
    boolean hasOtherServers();

    /**
     * Prepares caches for the commit of the current transaction.
     *
     * @return false if this thread is in no transaction of this source that could have changed anything
     */
    boolean beforeCommit(Changes changes) throws SQLException;

    @Override
    void close();
}
