package dev.lockstep.readthrough;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;

/** Carries out {@link Writing}: what happens to the cache before a transaction commits. */
final class Writer {

    private static final long PAUSE = TimeUnit.MILLISECONDS.toNanos(5);

    private final Transactions transactions;
    private final DatabaseGate gate;
    private final Parts<?, ?> parts;
    private final Texts texts;
    private final LongSupplier clock;
    private final long patience;

    /** @param patience how long Redis may be away until it is done without */
    Writer(Transactions transactions, Parts<?, ?> parts, Texts texts, long patience) {
        this.transactions = transactions;
        this.parts = parts;
        this.texts = texts;
        this.patience = patience;
        gate = transactions.gate();
        clock = parts.sources().clock();
        transactions.budget().reserve(parts.cells().lock());
    }

    /** Returns when all readers of this cache know where its writers take their locks. */
    void announce() throws InterruptedException {
        sleep(parts.gate().announce());
    }

    /**
     * Returns when the transaction may commit.
     *
     * @param changed what to delete, by the locks of the caches
     */
    void beforeCommit(Connection transaction, Map<Integer, List<Cell>> changed)
            throws SQLException, InterruptedException {
        List<Cell> cells = new ArrayList<>();
        changed.values().forEach(cells::addAll);
        Map<Integer, List<String>> entries = bySlot(cells);
        Belief withLocks = null;
        long until = clock.getAsLong() + patience;
        Writing writing = Writing.of(entries.keySet());
        while (writing.next() != Writing.Step.COMMIT) {
            switch (writing.next()) {
                case LOCK -> {
                    withLocks = transactions.hold(transaction, changed, this::warnOfNoWrite);
                    writing = writing.told();
                }
                case DELETE -> {
                    Map<Integer, CompletionStage<String>> sent = delete(writing, entries);
                    Belief belief = withLocks == null ? transactions.read(transaction) : withLocks;
                    withLocks = null;
                    writing = writing.told(histories(sent, until), belief, clock.getAsLong() - until < 0);
                    if (writing.next() == Writing.Step.DELETE) {
                        gate.notice();
                        TimeUnit.NANOSECONDS.sleep(PAUSE);
                    }
                }
                case CLOSE -> {
                    writing = writing.told(gate.close(writing.slots()));
                    gate.notice();
                }
                case WAIT -> {
                    Long since = writing.since();
                    long pause = Names.remembered(cells);
                    for (int cache : changed.keySet()) {
                        // Asked for now, or somebody may have begun to keep it near since.
                        pause = Math.max(pause, gate.nearNanos(cache));
                    }
                    long belief = since == null ? 0 : since + Belief.LASTS - clock.getAsLong();
                    sleep(Math.max(belief, pause));
                    writing = writing.told();
                }
                case COMMIT -> {}
            }
        }
    }

    private void warnOfNoWrite() {
        parts.warnings()
                .once(
                        "changing() of the cache {} was called in a transaction that has written nothing so far. If the rows"
                                + " were committed before, readers may have got old values. Call it after the changes and before their commit,"
                                + " on the same connection",
                        parts.cells());
    }

    /** Whether both belong to the same database. */
    boolean isBeside(Writer other) {
        return gate == other.gate;
    }

    private static void sleep(long nanos) throws InterruptedException {
        if (nanos > 0) {
            TimeUnit.NANOSECONDS.sleep(nanos);
        }
    }

    /** Does not wait, so that the gate can be read meanwhile. */
    private Map<Integer, CompletionStage<String>> delete(Writing writing, Map<Integer, List<String>> entries) {
        Map<Integer, CompletionStage<String>> sent = new HashMap<>();
        GateState known = gate.last();
        for (int slot : writing.slots()) {
            List<String> keys = entries.get(slot);
            if (keys != null && !known.at(slot).isClosed()) {
                sent.put(slot, texts.delete(keys));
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

    /** Waits no longer than for as long as it matters: somebody else may close the gate meanwhile. */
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

    /** The entries by their slots, as they can be deleted together. */
    private static Map<Integer, List<String>> bySlot(Collection<Cell> cells) {
        Map<Integer, List<String>> entries = new HashMap<>();
        for (Cell cell : cells) {
            entries.computeIfAbsent(cell.slot(), any -> new ArrayList<>()).add(cell.key());
        }
        return entries;
    }
}
