package dev.lockstep.readthrough;

import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.Cells;
import dev.lockstep.readthrough.internal.write.Writer;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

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

    /** For each cache, the keys to delete, by the locks of their namespaces. */
    private final Map<ReadThrough<?, ?>, Map<Integer, Set<Cell>>> changed = new LinkedHashMap<>();

    /** Adds some keys of a cache. */
    public <K> void add(ReadThrough<K, ?> cache, Collection<? extends K> keys) {
        addCells(cache, cache.cells().ofAll(keys));
    }

    /** Adds a whole cache, or the namespace of a {@linkplain ReadThrough#in view}. */
    public void addAll(ReadThrough<?, ?> cache) {
        addCells(cache, cache.cells().names());
    }

    void addCells(ReadThrough<?, ?> cache, List<Cell> cells) {
        if (!cells.isEmpty()) {
            changed.computeIfAbsent(cache.root(), any -> new HashMap<>())
                    .computeIfAbsent(cache.cells().lock(), any -> new LinkedHashSet<>())
                    .addAll(cells);
        }
    }

    /** Whether this key or its whole cache is among the changes, so that the cached value is outdated. */
    public <K> boolean has(ReadThrough<K, ?> cache, K key) {
        Map<Integer, Set<Cell>> byLock = changed.get(cache.root());
        if (byLock == null) {
            return false;
        }
        Cells cells = cache.cells();
        Cell cell = cells.of(key);
        Set<Cell> deleted = byLock.getOrDefault(cells.lock(), Set.of());
        return deleted.contains(cell)
                || deleted.contains(cells.nameOf(cell))
                || cells.parents().stream()
                        .anyMatch(parent ->
                                byLock.getOrDefault(parent.lock(), Set.of()).contains(parent.nameForChildren()));
    }

    /**
     * What {@link ReadThrough#changing} does, for all at once. Skips caches that are {@link Agreement#SOON_EQUAL}.
     *
     * @param transaction the connection that has changed the rows and will commit them
     * @throws SQLException if the database refuses; then roll back
     */
    public void beforeCommit(Connection transaction) throws SQLException {
        invalidate(Objects.requireNonNull(transaction, "transaction"), false);
    }

    /**
     * As {@link #beforeCommit}, for a transaction that reports its changes in several calls, and waits for near caches only once.
     *
     * @return how long the caller must wait before it commits
     */
    public Duration prepareCommit(Connection transaction) throws SQLException {
        long leaseNanos = invalidate(Objects.requireNonNull(transaction, "transaction"), true);
        changed.forEach((cache, byLock) -> byLock.values().forEach(cache::dropNear));
        return Duration.ofNanos(leaseNanos);
    }

    private long invalidate(@Nullable Connection transaction, boolean defersLease) throws SQLException {
        Map<Integer, List<Cell>> cells = new HashMap<>();
        Set<Integer> leaseIds = new HashSet<>();
        List<Writer> writers = new ArrayList<>();
        for (Map.Entry<ReadThrough<?, ?>, Map<Integer, Set<Cell>>> one : changed.entrySet()) {
            ReadThrough<?, ?> cache = one.getKey();
            Writer its = cache.writer();
            if (its == null) {
                continue;
            }
            if (!writers.isEmpty() && !its.isBeside(writers.get(0))) {
                throw new IllegalArgumentException("These caches are not all of one CachedDatabase: " + names()
                        + ". Expected those of the database whose transaction this is. Report the other"
                        + " caches in a transaction of their own database");
            }
            writers.add(its);
            one.getValue()
                    .forEach((lock, some) -> cells.computeIfAbsent(lock, any -> new ArrayList<>())
                            .addAll(some));
            leaseIds.add(cache.cells().leaseId());
            cache.countChange();
        }
        if (writers.isEmpty()) {
            return 0;
        }
        leaseIds.addAll(cells.keySet()); // another process may have opened a namespace as a cache
        try {
            for (Writer writer : writers) {
                writer.announce();
            }
            return writers.get(0).invalidate(transaction, cells, leaseIds, defersLease);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SQLTransientException(
                    "Interrupted before the cache " + names() + " was ready for the commit. Roll back", e);
        }
    }

    /**
     * What {@link ReadThrough#changed} does, for all that are {@link Agreement#SOON_EQUAL}: they need it after the commit.
     *
     * @throws io.lettuce.core.RedisException if Redis cannot be reached: then older values may stay until they expire
     */
    public void afterCommit() {
        changed.forEach((cache, cells) -> {
            if (cache.writer() == null) {
                delete(cache, cells);
            }
        });
    }

    /**
     * What {@link ReadThrough#changed} does, for all caches: after changes that were committed without {@link #beforeCommit}.
     *
     * @throws io.lettuce.core.RedisException if Redis cannot be reached: then older values may stay until they expire
     */
    public void afterwards() {
        changed.forEach(Changes::delete);
    }

    /**
     * As {@link #afterwards}, for caches of one database. Once it has returned, no read of a never-older cache gets an older value: it
     * waits for near caches, and goes on without Redis, as {@link #beforeCommit} does.
     *
     * @throws io.lettuce.core.RedisException if Redis cannot be reached, and a cache is soon-equal or cannot reach its database either
     */
    public void committed() {
        try {
            invalidate(null, false);
        } catch (SQLException e) {
            afterwards(); // without the gate, only Redis can be told
            changed.keySet().forEach(ReadThrough::awaitLease);
            return;
        }
        afterCommit();
    }

    private static void delete(ReadThrough<?, ?> cache, Map<Integer, Set<Cell>> byLock) {
        cache.delete(byLock.values().stream().flatMap(Set::stream).toList());
    }

    private String names() {
        return changed.keySet().stream().map(ReadThrough::name).collect(Collectors.joining(", "));
    }

    @Override
    public String toString() {
        return "Changes[" + names() + "]";
    }
}
