package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.KeyFilter;
import dev.lockstep.sync.internal.server.RateLimiter;
import dev.lockstep.sync.internal.server.RoundTripTime;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.KeySlot;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Scans the keys in some slots of one database of the source or the target, and passes them in batches to worker threads. Slots may migrate
 * meanwhile.
 */
final class KeyScan {
    /* Each SCAN covers one server, so a key is missed if it migrates from a server that has not returned it yet to a server whose scan has
     * passed it. Slots that have moved or are moving are therefore scanned again, until a pass sees no move. */

    private static final long PAUSE_MILLIS = 250;

    /** The deployment to scan: the source or the target. */
    private final Side side;

    private final int database;
    private final KeyFilter filter;
    private final BitSet wantedSlots;
    private final Duration rescanTimeout;
    private final RateLimiter rate;
    private final ExecutorService threads;

    /** Of each slot's last scan. */
    private final AtomicLongArray keysBySlot = new AtomicLongArray(KeySlot.COUNT);

    KeyScan(
            Side side,
            int database,
            KeyFilter filter,
            BitSet wantedSlots,
            Duration rescanTimeout,
            RateLimiter rate,
            ExecutorService threads) {
        this.side = side;
        this.database = database;
        this.filter = filter;
        this.wantedSlots = wantedSlots;
        this.rescanTimeout = rescanTimeout;
        this.rate = rate;
        this.threads = threads;
    }

    /**
     * Scans all keys. Returns the slots that were still moving after the rescan timeout, and in which keys may have been missed.
     *
     * @param roundTripTime the latency of the servers that {@code work} reads
     * @param work processes one batch of keys
     */
    BitSet run(RoundTripTime roundTripTime, BatchExecutor.Work work) throws InterruptedException {
        if (!side.hasDatabase(database)) {
            return new BitSet();
        }
        SideInspector inspector = new SideInspector(side);
        BatchExecutor batches =
                new BatchExecutor(threads, roundTripTime, side.shards().size());
        // The name of each slot's shard, from the cached topology. The inspector queries the servers instead.
        String[] owners = side.owners();
        List<String> scannedShards = inspector.shardsWith(wantedSlots);
        scan(scannedShards, wantedSlots, batches, work);
        long startNanos = side.nanoClock().getAsLong();
        while (true) {
            String[] currentOwners = side.owners();
            BitSet moved = inspector.movingSlots();
            for (int slot = 0; slot < KeySlot.COUNT; slot++) {
                if (!Objects.equals(owners[slot], currentOwners[slot])) {
                    moved.set(slot);
                }
            }
            moved.and(wantedSlots);
            if (moved.isEmpty()
                    && wantedSlots.cardinality() < KeySlot.COUNT
                    && !scannedShards.containsAll(inspector.shardsWith(wantedSlots))) {
                moved.or(wantedSlots); // an unscanned shard has some of the slots, but which is not known yet
            }
            if (moved.isEmpty() || side.nanoClock().getAsLong() - startNanos > rescanTimeout.toNanos()) {
                return moved;
            }
            Thread.sleep(PAUSE_MILLIS);
            owners = side.owners();
            scannedShards = side.shards();
            scan(scannedShards, moved, batches, work);
        }
    }

    /** Scans only until the first key. */
    boolean findsAny() throws InterruptedException {
        for (String shard : new SideInspector(side).shardsWith(wantedSlots)) {
            ShardScan scan = new ShardScan(side, shard, database, filter.scanPattern());
            for (List<byte[]> keys = scan.next(); keys != null; keys = scan.next()) {
                if (keys.stream().anyMatch(key -> wantedSlots.get(KeySlot.of(key)) && filter.selectsUserKey(key))) {
                    return true;
                }
            }
        }
        return false;
    }

    /** How many keys {@link #run} has found, without those that it scanned again after a failover or a migration. */
    long keyCount() {
        return IntStream.range(0, KeySlot.COUNT).mapToLong(keysBySlot::get).sum();
    }

    private void scan(List<String> shards, BitSet slots, BatchExecutor batches, BatchExecutor.Work work)
            throws InterruptedException {
        slots.stream().forEach(slot -> keysBySlot.set(slot, 0));
        List<Future<?>> scans = new ArrayList<>();
        for (String shard : shards) {
            scans.add(threads.submit(() -> {
                scan(new ShardScan(side, shard, database, filter.scanPattern()), slots, batches, work);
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

    private void scan(ShardScan scan, BitSet slots, BatchExecutor batches, BatchExecutor.Work work)
            throws InterruptedException {
        long[] found = new long[KeySlot.COUNT];
        for (List<byte[]> keys = scan.next(); keys != null; keys = scan.next()) {
            if (scan.isFirstPage()) {
                Arrays.fill(found, 0);
            }
            List<byte[]> page = new ArrayList<>(keys.size());
            for (byte[] key : keys) {
                int slot = KeySlot.of(key);
                if (slots.get(slot) && filter.selectsUserKey(key)) {
                    page.add(key);
                    found[slot]++;
                }
            }
            for (List<byte[]> batch : BatchExecutor.split(page, QuickPass.BATCH_KEYS)) {
                rate.acquire(batch.size());
                batches.submit(batch, work);
            }
        }
        slots.stream().forEach(slot -> keysBySlot.addAndGet(slot, found[slot]));
    }

    /** Slots as ranges, as text for the user. */
    static String formatSlots(BitSet slots) {
        return SlotRange.of(slots).stream().map(SlotRange::brief).collect(Collectors.joining(", "));
    }
}
