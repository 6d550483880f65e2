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
     * What one application process is configured with.
     *
     * @param redis the URI of the servers
     * @param name the prefix of the cache's keys
     * @param pool for loads and transactions
     * @param database opens a new connection each time
     * @param older the release of Lockstep that it runs; null for this one
     */
    record ProcessSetup(
            String redis,
            String name,
            DataSource pool,
            DataSource database,
            Loader<Integer, String> loader,
            @Nullable OlderRelease older) {}

    /** Starts a process. */
    interface Connector {
        Caching connect(ProcessSetup setup) throws Exception;
    }

    /**
     * What a transaction changes.
     *
     * @param all whether the whole cache is to be cleared, as if the changed rows were unknown
     */
    record Changed(List<Integer> rows, boolean all) {

        /** The rows to evict for a cache that can only evict single rows. */
        List<Integer> evicted() {
            return all ? Items.ALL : rows;
        }
    }

    @Nullable
    String get(int row) throws Exception;

    Map<Integer, String> getAll(List<Integer> rows) throws Exception;

    /** Runs just before a commit. */
    void beforeCommit(Connection transaction, Changed changed) throws Exception;

    /** Runs just after a commit. */
    void afterCommit(Changed changed) throws Exception;

    /** How many rows were answered from Redis until now. */
    long hits();

    /** Returns when nothing is left to do after the last commit. */
    default void settle() throws InterruptedException {}

    @Override
    void close();
}
