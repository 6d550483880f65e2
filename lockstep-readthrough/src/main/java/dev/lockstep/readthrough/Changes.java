package dev.lockstep.readthrough;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * What one transaction changes in several caches of a database. The application collects the changes while the transaction runs
 * and reports them together, so a commit waits for Redis only once.
 *
 * <pre>{@code
 * Changes changes = new Changes();
 * changes.add(prices, List.of(17));
 * changes.addAll(lists);
 * changes.beforeCommit(transaction); // the last thing before the commit
 * transaction.commit();
 * }</pre>
 *
 * <p>Belongs to one thread at a time.
 */
public final class Changes {

    private final Map<ReadThrough<?, ?>, Set<Cell>> changed = new LinkedHashMap<>();

    /** Adds some keys of a cache. */
    public <K> void add(ReadThrough<K, ?> cache, Collection<? extends K> keys) {
        changed.computeIfAbsent(cache, any -> new LinkedHashSet<>())
                .addAll(cache.cells().ofAll(keys));
    }

    /** Adds a whole cache. */
    public void addAll(ReadThrough<?, ?> cache) {
        changed.computeIfAbsent(cache, any -> new LinkedHashSet<>())
                .addAll(cache.cells().names());
    }

    /** Whether this key or its whole cache is among the changes, so that the cached value is outdated. */
    public <K> boolean has(ReadThrough<K, ?> cache, K key) {
        Set<Cell> cells = changed.get(cache);
        if (cells == null) {
            return false;
        }
        Cell cell = cache.cells().of(key);
        return cells.contains(cell) || cells.contains(cache.cells().nameOf(cell));
    }

    /**
     * What {@link ReadThrough#changing} does, for all at once. Skips caches that are {@link Agreement#SOON_EQUAL}.
     *
     * @param transaction the connection that has changed the rows and will commit them
     * @throws SQLException if the database refuses; then roll back
     */
    public void beforeCommit(Connection transaction) throws SQLException {
        beforeCommit(transaction, changed);
    }

    /**
     * What {@link ReadThrough#changed} does, for all that are {@link Agreement#SOON_EQUAL}: they need it after the commit.
     *
     * @throws io.lettuce.core.RedisException if Redis cannot be reached: then older values may stay until they expire
     */
    public void afterCommit() {
        changed.forEach((cache, cells) -> {
            if (cache.writer() == null) {
                cache.delete(cells);
            }
        });
    }

    /**
     * What {@link ReadThrough#changed} does, for all caches: after changes that were committed without {@link #beforeCommit}.
     *
     * @throws io.lettuce.core.RedisException if Redis cannot be reached: then older values may stay until they expire
     */
    public void afterwards() {
        changed.forEach(ReadThrough::delete);
    }

    static void beforeCommit(Connection transaction, Map<ReadThrough<?, ?>, ? extends Collection<Cell>> changed)
            throws SQLException {
        Map<Integer, List<Cell>> cells = new HashMap<>();
        List<Writer> writers = new ArrayList<>();
        for (Map.Entry<ReadThrough<?, ?>, ? extends Collection<Cell>> one : changed.entrySet()) {
            ReadThrough<?, ?> cache = one.getKey();
            Writer its = cache.writer();
            if (its == null || one.getValue().isEmpty()) {
                continue;
            }
            if (!writers.isEmpty() && !its.isBeside(writers.get(0))) {
                throw new IllegalArgumentException("These caches are not all of one CachedDatabase: " + names(changed)
                        + ". Expected those of the database whose transaction this is. Report the other"
                        + " caches in a transaction of their own database");
            }
            writers.add(its);
            cells.computeIfAbsent(cache.cells().lock(), any -> new ArrayList<>())
                    .addAll(one.getValue());
            cache.countChange();
        }
        if (writers.isEmpty()) {
            return;
        }
        try {
            for (Writer writer : writers) {
                writer.announce();
            }
            writers.get(0).beforeCommit(transaction, cells);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SQLTransientException(
                    "Interrupted before the cache " + names(changed) + " was ready for the commit. Roll back", e);
        }
    }

    private static String names(Map<ReadThrough<?, ?>, ?> changed) {
        return changed.keySet().stream().map(ReadThrough::name).collect(Collectors.joining(", "));
    }

    @Override
    public String toString() {
        return "Changes[" + names(changed) + "]";
    }
}
