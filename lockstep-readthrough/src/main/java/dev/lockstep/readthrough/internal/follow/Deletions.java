package dev.lockstep.readthrough.internal.follow;

import dev.lockstep.readthrough.internal.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.protocol.KnownGate;
import dev.lockstep.readthrough.internal.protocol.Writing;
import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.write.Writer;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/** Carries out {@link Writing} for commits that are visible already, and so needs no lock. Thread-safe. */
final class Deletions {

    /** So many keys keep a server busy for about a millisecond. */
    private static final int AT_ONCE = 2_000;

    private static final long PAUSE_MILLIS = 5;

    private final DatabaseGate gate;
    private final RedisEntries entries;
    private final BooleanSupplier isCluster;
    private final LongSupplier clock;
    private final long patience;

    /** @param patience how long Redis may be away before the gate is closed */
    Deletions(DatabaseGate gate, RedisEntries entries, BooleanSupplier isCluster, LongSupplier clock, long patience) {
        this.gate = gate;
        this.entries = entries;
        this.isCluster = isCluster;
        this.clock = clock;
        this.patience = patience;
    }

    /** Returns when no process trusts an earlier entry of these keys, except from its memory. */
    void delete(List<Cell> cells) throws SQLException, InterruptedException {
        boolean hasSlots = isCluster.getAsBoolean();
        for (int from = 0; from < cells.size(); from += AT_ONCE) {
            // The gate says the same of all slots of one shard.
            delete(cells.subList(from, Math.min(cells.size(), from + AT_ONCE)).stream()
                    .collect(Collectors.groupingBy(
                            cell -> hasSlots ? cell.slot() : 0, Collectors.mapping(Cell::key, Collectors.toList()))));
        }
    }

    private void delete(Map<Integer, List<String>> keysBySlot) throws SQLException, InterruptedException {
        long until = clock.getAsLong() + patience;
        Writing writing = Writing.of(keysBySlot.keySet()).after();
        while (writing.next() != Writing.Step.WAIT) {
            if (writing.next() == Writing.Step.CLOSE) {
                writing = writing.after(gate.close(writing.slots()));
            } else {
                Map<Integer, CompletionStage<String>> sent = Writer.delete(writing, keysBySlot, gate, entries);
                KnownGate belief = gate.fresh();
                Map<Integer, String> histories = new HashMap<>();
                sent.forEach((slot, history) ->
                        histories.put(slot, history.toCompletableFuture().join()));
                writing = writing.after(histories, belief, clock.getAsLong() - until < 0);
            }
            if (writing.next() != Writing.Step.WAIT) {
                gate.notice();
                Thread.sleep(PAUSE_MILLIS);
            }
        }
        Long since = writing.since();
        TimeUnit.NANOSECONDS.sleep(since == null ? 0 : since + KnownGate.LASTS - clock.getAsLong());
    }
}
