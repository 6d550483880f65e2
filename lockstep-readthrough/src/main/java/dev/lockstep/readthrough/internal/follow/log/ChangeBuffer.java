package dev.lockstep.readthrough.internal.follow.log;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Passes cache invalidations from the thread that reads a database's change log to the thread that applies them. It never blocks the
 * reader, and is bounded all the same: too many keys are replaced by a clear of their cache, and too many transactions make it fail.
 */
public final class ChangeBuffer {

    private static final int MAX_TRANSACTIONS = 100_000;
    private static final long MAX_BYTES = 16 << 20;
    /** The heap size of a key, apart from its characters. */
    private static final int KEY_OVERHEAD_BYTES = 90;

    /** A request to clear a whole cache, with a description for the user. */
    public record Clear(ClearCause cause, String detail) {}

    /**
     * Everything buffered since the last {@link ChangeBuffer#take}.
     *
     * @param keysByCache the canonical keys of the changed rows
     * @param tablesByCache their tables, as the rules name them
     * @param heartbeats their numbers. All changes logged before them are in this batch or an earlier one
     * @param transactionIds PostgreSQL's IDs of the transactions that made the changes, by which the taker waits until these are visible
     */
    public record Batch(
            Map<String, Set<String>> keysByCache,
            Map<String, Set<String>> tablesByCache,
            Map<String, Clear> clearsByCache,
            List<Long> heartbeats,
            Set<Integer> transactionIds) {

        Batch() {
            this(new HashMap<>(), new HashMap<>(), new HashMap<>(), new ArrayList<>(), new HashSet<>());
        }

        public boolean hasChanges() {
            return !keysByCache.isEmpty() || !tablesByCache.isEmpty() || !clearsByCache.isEmpty();
        }
    }

    private Batch batch = new Batch();
    private long bufferedBytes;
    private int currentTransactionId;
    private @Nullable SQLException failure;

    /** The following changes belong to this transaction. */
    public synchronized void beginTransaction(int id) {
        currentTransactionId = id;
    }

    synchronized void addTable(String cache, String table) {
        batch.tablesByCache.computeIfAbsent(cache, any -> new HashSet<>()).add(table);
        recordTransaction();
    }

    synchronized void addKey(String cache, String key) {
        if (bufferedBytes > MAX_BYTES) {
            addClear(cache, ClearCause.TOO_MANY_KEYS, "rows changed faster than their cache entries could be evicted");
        } else if (!batch.clearsByCache.containsKey(cache)) {
            Set<String> keys = batch.keysByCache.computeIfAbsent(cache, any -> new HashSet<>());
            if (keys.add(key)) {
                bufferedBytes += KEY_OVERHEAD_BYTES + 2L * key.length();
            }
        }
        recordTransaction();
    }

    /** Replaces the keys that are buffered for this cache. */
    public synchronized void addClear(String cache, ClearCause cause, String detail) {
        if (!batch.clearsByCache.containsKey(cache)) {
            batch.clearsByCache.put(cache, new Clear(cause, detail));
            for (String key : Objects.requireNonNullElse(batch.keysByCache.remove(cache), Set.<String>of())) {
                bufferedBytes -= KEY_OVERHEAD_BYTES + 2L * key.length();
            }
        }
        recordTransaction();
    }

    public void addTruncation(String cache, String table) {
        addClear(cache, ClearCause.TRUNCATE, "the table " + table + " was truncated");
    }

    private void recordTransaction() {
        if (batch.transactionIds.size() < MAX_TRANSACTIONS) {
            batch.transactionIds.add(currentTransactionId);
        } else {
            fail(new SQLException(
                    "The change log follower disconnected from the database because it was lagging by more than "
                            + MAX_TRANSACTIONS + " transactions"));
        }
        notifyAll();
    }

    public synchronized void addHeartbeat(long token) {
        batch.heartbeats.add(token);
        notifyAll();
    }

    public synchronized void fail(Throwable error) {
        if (failure == null) {
            failure = error instanceof SQLException sqlError
                    ? sqlError
                    : new SQLException("The change log stream ended: " + error, error);
        }
        notifyAll();
    }

    public synchronized void throwIfFailed() throws SQLException {
        if (failure != null) {
            throw failure;
        }
    }

    /**
     * Drains the buffer, waiting up to the timeout if it is empty. After a failure it throws instead: changes may have been lost, so a
     * buffered heartbeat would wrongly confirm that all have arrived.
     */
    @SuppressWarnings("WaitNotInLoop") // an early return only gives an empty batch
    public synchronized Batch take(long timeoutNanos) throws SQLException, InterruptedException {
        if (failure == null && !batch.hasChanges() && batch.heartbeats.isEmpty()) {
            TimeUnit.NANOSECONDS.timedWait(this, timeoutNanos);
        }
        throwIfFailed();
        Batch taken = batch;
        batch = new Batch();
        bufferedBytes = 0;
        return taken;
    }
}
