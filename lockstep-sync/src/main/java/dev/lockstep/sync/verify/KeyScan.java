package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.KeyFilter;
import dev.lockstep.sync.internal.server.Distance;
import dev.lockstep.sync.internal.server.RateLimiter;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.KeySlot;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.stream.Collectors;

/** Passes the keys in some slots of one database of one side to several threads, batch by batch, while slots may move. */
final class KeyScan {
    /* Each SCAN covers one server. Both miss a key that moves from a server not yet scanned that far to one already scanned. So the
     * slots that have moved since the beginning, or are moving, are scanned again until a pass sees no move. */

    private static final long PAUSE_MILLIS = 250;

    private final Side side;
    private final int database;
    private final KeyFilter filter;
    private final BitSet wanted;
    private final Duration patience;
    private final RateLimiter rate;
    private final ExecutorService threads;

    KeyScan(
            Side side,
            int database,
            KeyFilter filter,
            BitSet wanted,
            Duration patience,
            RateLimiter rate,
            ExecutorService threads) {
        this.side = side;
        this.database = database;
        this.filter = filter;
        this.wanted = wanted;
        this.patience = patience;
        this.rate = rate;
        this.threads = threads;
    }

    /**
     * Scans all keys. Returns the slots in which keys may have been missed, usually none.
     *
     * @param distance of the servers that the work reads
     */
    BitSet run(Distance distance, Batches.Work work) throws InterruptedException {
        if (!side.has(database)) {
            return new BitSet();
        }
        SideFacts facts = new SideFacts(side);
        Batches batches = new Batches(threads, distance, side.shards().size());
        String[] owners = side.owners();
        List<String> scanned = facts.shardsWith(wanted);
        scan(scanned, wanted, batches, work);
        long since = side.clock().getAsLong();
        while (true) {
            String[] now = side.owners();
            BitSet moved = facts.movingSlots();
            for (int slot = 0; slot < KeySlot.COUNT; slot++) {
                if (!Objects.equals(owners[slot], now[slot])) {
                    moved.set(slot);
                }
            }
            moved.and(wanted);
            if (moved.isEmpty()
                    && wanted.cardinality() < KeySlot.COUNT
                    && !scanned.containsAll(facts.shardsWith(wanted))) {
                moved.or(wanted); // the topology does not show yet which of them have moved
            }
            if (moved.isEmpty() || side.clock().getAsLong() - since > patience.toNanos()) {
                return moved;
            }
            Thread.sleep(PAUSE_MILLIS);
            owners = side.owners();
            scanned = side.shards();
            scan(scanned, moved, batches, work);
        }
    }

    private void scan(List<String> shards, BitSet slots, Batches batches, Batches.Work work)
            throws InterruptedException {
        List<Future<?>> scans = new ArrayList<>();
        for (String shard : shards) {
            scans.add(threads.submit(() -> {
                scan(new ShardScan(side, shard, database, filter.match()), slots, batches, work);
                return null;
            }));
        }
        for (Future<?> scan : scans) {
            try {
                scan.get();
            } catch (ExecutionException e) {
                batches.fail(Objects.requireNonNullElse(e.getCause(), e));
            }
        }
        batches.await();
    }

    private void scan(ShardScan scan, BitSet slots, Batches batches, Batches.Work work) throws InterruptedException {
        boolean all = slots.cardinality() == KeySlot.COUNT;
        for (List<byte[]> keys = scan.next(); keys != null; keys = scan.next()) {
            List<byte[]> page = keys.stream()
                    .filter(key -> filter.takes(key) && (all || slots.get(KeySlot.of(key))))
                    .toList();
            for (List<byte[]> batch : Batches.cut(page)) {
                rate.take(batch.size());
                batches.begin(batch, work);
            }
        }
    }

    /** Slots as ranges, as text for the user. */
    static String text(BitSet slots) {
        return SlotRange.of(slots).stream().map(SlotRange::brief).collect(Collectors.joining(", "));
    }
}
