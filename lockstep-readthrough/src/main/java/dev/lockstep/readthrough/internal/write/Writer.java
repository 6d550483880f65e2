package dev.lockstep.readthrough.internal.write;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;

import dev.lockstep.readthrough.internal.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.protocol.Gate;
import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.protocol.KnownGate;
import dev.lockstep.readthrough.internal.protocol.Writing;
import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.Cells;
import dev.lockstep.readthrough.internal.redis.RecentNames;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.support.Warnings;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Carries out {@link Writing}: what happens to the cache before a transaction commits. */
public final class Writer {

    private static final long PAUSE = TimeUnit.MILLISECONDS.toNanos(5);

    private final WriterTransactions transactions;
    private final DatabaseGate gate;
    private final Cells cells;
    private final Gate cacheGate;
    private final Warnings warnings;
    private final RedisEntries entries;
    private final LongSupplier clock;
    private final long patience;

    /** @param patience how long Redis may be away before the writer continues without it */
    public Writer(
            WriterTransactions transactions,
            Cells cells,
            Gate cacheGate,
            RedisEntries entries,
            LongSupplier clock,
            Warnings warnings,
            long patience) {
        this.transactions = transactions;
        this.cells = cells;
        this.cacheGate = cacheGate;
        this.entries = entries;
        this.clock = clock;
        this.warnings = warnings;
        this.patience = patience;
        gate = transactions.gate();
        transactions.budget().reserve(cells.lock());
    }

    /** Returns when all readers of this cache know where its writers take their locks. */
    public void announce() throws InterruptedException {
        TimeUnit.NANOSECONDS.sleep(cacheGate.announce());
    }

    /**
     * Returns when no reader can get the values any more, so that the transaction may commit.
     *
     * @param transaction null if the change is committed already. Any later claim then loads the new value, so no lock is needed
     * @param changed what to delete, by the locks of the namespaces
     * @param leaseIds of the near caches that may hold these keys
     * @param defersLease whether the caller waits for the near caches
     * @return their longest lease, in nanoseconds
     */
    public long invalidate(
            @Nullable Connection transaction,
            Map<Integer, List<Cell>> changed,
            Set<Integer> leaseIds,
            boolean defersLease)
            throws SQLException, InterruptedException {
        List<Cell> deleted = changed.values().stream().flatMap(List::stream).toList();
        Map<Integer, List<String>> keysBySlot =
                deleted.stream().collect(groupingBy(Cell::slot, mapping(Cell::key, toList())));
        long until = clock.getAsLong() + patience;
        long pause = RecentNames.remembered(deleted);
        long leaseNanos = 0;
        Writing writing = Writing.of(keysBySlot.keySet());
        while (writing.next() != Writing.Step.COMMIT) {
            switch (writing.next()) {
                case LOCK -> {
                    if (transaction != null) {
                        transactions.hold(transaction, changed, this::warnOfNoWrite);
                    }
                    writing = writing.after();
                }
                case DELETE -> {
                    Map<Integer, CompletionStage<String>> sent = delete(writing, keysBySlot, gate, entries);
                    KnownGate belief = transaction == null ? gate.fresh() : transactions.read(transaction);
                    leaseNanos = Math.max(leaseNanos, longestLease(belief, leaseIds));
                    writing = writing.after(histories(sent, until), belief, clock.getAsLong() - until < 0);
                    if (writing.next() == Writing.Step.DELETE) {
                        gate.notice();
                        TimeUnit.NANOSECONDS.sleep(PAUSE);
                    }
                }
                case CLOSE -> {
                    writing = writing.after(gate.close(writing.slots()));
                    gate.notice();
                }
                case WAIT -> {
                    Long since = writing.since();
                    for (int cache : leaseIds) {
                        // Read again, since a process may have added a near cache meanwhile.
                        leaseNanos = Math.max(leaseNanos, gate.nearNanos(cache));
                    }
                    long belief = since == null ? 0 : since + KnownGate.LASTS - clock.getAsLong();
                    TimeUnit.NANOSECONDS.sleep(Math.max(Math.max(belief, pause), defersLease ? 0 : leaseNanos));
                    writing = writing.after();
                }
                case COMMIT -> {}
            }
        }
        return leaseNanos;
    }

    /** A near cache may still trust a state that the writer relies on, even after a later state has dropped its lease. */
    private long longestLease(KnownGate reliedOn, Set<Integer> caches) {
        long longest = 0;
        for (int cache : caches) {
            longest = Math.max(longest, reliedOn.nearNanos(cache, clock.getAsLong()));
        }
        return longest;
    }

    private void warnOfNoWrite() {
        warnings.once(
                "changing() of the cache {} was called in a transaction that has written nothing so far. If the rows"
                        + " were committed before, readers may have got old values. Call it after the changes and before their commit,"
                        + " on the same connection",
                cells);
    }

    /** The longest lease of this cache's near caches, as last read from the gate. */
    public long leaseNanos() {
        return gate.nearNanos(cells.leaseId());
    }

    /** Whether both writers belong to the same database. */
    public boolean isBeside(Writer other) {
        return gate == other.gate;
    }

    /** Does not wait, so that the gate can be read meanwhile. */
    public static Map<Integer, CompletionStage<String>> delete(
            Writing writing, Map<Integer, List<String>> keysBySlot, DatabaseGate gate, RedisEntries entries) {
        Map<Integer, CompletionStage<String>> sent = new HashMap<>();
        GateState known = gate.last();
        for (int slot : writing.slots()) {
            List<String> keys = keysBySlot.get(slot);
            if (keys != null && !known.at(slot).isClosed()) {
                sent.put(slot, entries.delete(keys));
            }
        }
        return sent;
    }

    private Map<Integer, String> histories(Map<Integer, CompletionStage<String>> sent, long until)
            throws InterruptedException {
        Map<Integer, String> histories = new HashMap<>();
        for (Map.Entry<Integer, CompletionStage<String>> one : sent.entrySet()) {
            histories.put(one.getKey(), answer(one.getValue(), one.getKey(), until));
        }
        return histories;
    }

    /** Waits for a deletion until the deadline, or until another writer closes the gate. */
    private String answer(CompletionStage<String> deleted, int slot, long until) throws InterruptedException {
        while (true) {
            try {
                return deleted.toCompletableFuture().get(PAUSE, TimeUnit.NANOSECONDS);
            } catch (TimeoutException e) {
                gate.notice();
                if (clock.getAsLong() - until >= 0 || gate.last().at(slot).isClosed()) {
                    return "";
                }
            } catch (ExecutionException e) {
                return "";
            }
        }
    }
}
