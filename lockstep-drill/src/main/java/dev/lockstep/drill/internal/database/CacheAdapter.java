package dev.lockstep.drill.internal.database;

import dev.lockstep.readthrough.Loader;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.resource.ClientResources;
import java.io.Serializable;
import java.sql.Connection;
import java.util.List;
import java.util.Map;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** The common interface through which a database drill uses a caching strategy, within one application process. Thread-safe. */
interface CacheAdapter {

    /**
     * The configuration of one application process.
     *
     * @param resources for the Redis clients
     * @param pool for loads and transactions
     * @param logUrl the JDBC URL for reading the database's replication log
     */
    record ProcessSetup(
            String redisUri,
            ClientResources resources,
            String keyPrefix,
            DataSource pool,
            String logUrl,
            Loader<Integer, String> loader) {}

    /** Creates the adapter. It is serializable because the drill sends it to its child JVMs. */
    interface Connector extends Serializable {
        CacheAdapter connect(ProcessSetup setup) throws Exception;
    }

    /**
     * What a transaction changes.
     *
     * @param clearAll whether the whole cache is to be cleared, as if the changed rows were unknown
     */
    record ChangedRows(List<Integer> rows, boolean clearAll) {

        /** The rows to evict for a cache that can only evict single rows. */
        List<Integer> rowsToEvict() {
            return clearAll ? ItemTable.ALL_ROWS : rows;
        }
    }

    /**
     * What a cache has counted until now.
     *
     * @param hits rows that Redis or a near cache answered
     */
    record Counts(long hits, long nearHits, long refreshes) implements Serializable {
        static final Counts NONE = new Counts(0, 0, 0);

        Counts plus(Counts other) {
            return new Counts(hits + other.hits, nearHits + other.nearHits, refreshes + other.refreshes);
        }
    }

    @Nullable
    String get(int row) throws Exception;

    /** Reads several rows, which must all belong to the same cache variant ({@link CacheKind}). */
    Map<Integer, String> getAll(List<Integer> rows) throws Exception;

    /** Runs just before a commit. */
    void beforeCommit(Connection transaction, ChangedRows changed) throws Exception;

    /** Runs just after a commit. */
    void afterCommit(ChangedRows changed) throws Exception;

    Counts counts() throws Exception;

    /** How many values the cache, by its own count, has loaded from a database replica and returned. */
    default long replicaLoadCount() {
        return 0;
    }

    /** The connection on which the cache resends the invalidations that a Redis failover has lost. */
    default RedisCommands<String, String> redis() throws Exception {
        throw new UnsupportedOperationException("This cache adapter does not expose its Redis connection");
    }

    /** Why this process's results are inconclusive; null if they are not. */
    default @Nullable String inconclusiveReason() {
        return null;
    }

    /** Waits for the work that is still pending after the last commit. */
    default void drain() throws InterruptedException {}
}
