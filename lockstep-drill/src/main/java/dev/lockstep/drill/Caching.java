package dev.lockstep.drill;

import dev.lockstep.readthrough.Loader;
import java.sql.Connection;
import java.util.List;
import java.util.Map;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** One way to keep a cache beside a database, as one process of an application does it. Thread-safe. */
interface Caching extends AutoCloseable {

    /**
     * What a process has.
     *
     * @param redis the URI of the servers
     * @param name begins the keys of the cache
     * @param pool for loads and transactions
     * @param database a new connection each time
     * @param older the release of Lockstep that it runs; null for this one
     */
    record Place(
            String redis,
            String name,
            DataSource pool,
            DataSource database,
            Loader<Integer, String> loader,
            @Nullable OlderRelease older) {}

    /** Begins a process. */
    interface Connector {
        Caching connect(Place place) throws Exception;
    }

    /**
     * What a transaction changes.
     *
     * @param all whether the whole cache is to be cleared, as if nobody knew which rows
     */
    record Changed(List<Integer> rows, boolean all) {

        /** The rows to evict by those who can evict rows only. */
        List<Integer> evicted() {
            return all ? Items.ALL : rows;
        }
    }

    @Nullable
    String get(int row) throws Exception;

    Map<Integer, String> getAll(List<Integer> rows) throws Exception;

    /** The last thing before a commit. */
    void beforeCommit(Connection transaction, Changed changed) throws Exception;

    /** The first thing after it. */
    void afterCommit(Changed changed) throws Exception;

    /** How many rows were answered from Redis until now. */
    long hits();

    /** Returns when nothing is left to do after the last commit. */
    default void settle() throws InterruptedException {}

    @Override
    void close();
}
