package dev.lockstep.sync.internal.verify.scan;

import dev.lockstep.format.internal.key.KeyFilter;
import dev.lockstep.sync.internal.transfer.server.RateLimiter;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.verify.side.Side;
import dev.lockstep.sync.internal.verify.side.SideInspector;
import dev.lockstep.sync.internal.verify.side.SlotOwners;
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
import java.util.stream.IntStream;

/**
 * Scans the keys in some slots of one database of the source or the target, and passes them in batches to worker threads. Slots may migrate
 * meanwhile.
 */
public final class KeyScan {
    /* Each SCAN covers one server, so a key is missed if it migrates from a server that has not returned it yet to a server whose scan has
     * passed it. Slots that have moved or are moving are therefore scanned again, until a pass sees no move. */

    private static final long PAUSE_MILLIS = 250;

    private final Side side;
    private final int database;
    private final KeyFilter filter;
    private final BitSet wantedSlots;
    private final Duration rescanTimeout;
    private final RateLimiter rate;
    private final ExecutorService threads;

    /** The number of keys in each slot. A rescan replaces a slot's count, so that no key counts twice. */
    private final AtomicLongArray keysBySlot = new AtomicLongArray(KeySlot.COUNT);

    private volatile boolean hasRepeated;

    public KeyScan(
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
     */
    public BitSet run(RoundTripTime roundTripTime, BatchExecutor.Work work) throws InterruptedException {
        if (!side.hasDatabase(database)) {
            return new BitSet();
        }
        SideInspector inspector = new SideInspector(side);
        BatchExecutor batches =
                new BatchExecutor(threads, roundTripTime, side.shards().size());
        SlotOwners owners = inspector.slotOwners();
        scan(owners, wantedSlots, batches, work);
        long startNanos = side.nanoClock().getAsLong();
        while (true) {
            BitSet moved = inspector.slotOwners().movedSince(owners);
            moved.and(wantedSlots);
            if (moved.isEmpty() || side.nanoClock().getAsLong() - startNanos > rescanTimeout.toNanos()) {
                return moved;
            }
            Thread.sleep(PAUSE_MILLIS);
            hasRepeated = true;
            owners = inspector.slotOwners();
            scan(owners, moved, batches, work);
        }
    }

    /** Whether some key may have been passed on twice so far. */
    public boolean hasRepeated() {
        return hasRepeated;
    }

    /** Scans only until the first key. */
    public boolean findsAny() throws InterruptedException {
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

    /** How many keys {@link #run} has found, each counted once. */
    public long keyCount() {
        return IntStream.range(0, KeySlot.COUNT).mapToLong(keysBySlot::get).sum();
    }

    private void scan(SlotOwners owners, BitSet slots, BatchExecutor batches, BatchExecutor.Work work)
            throws InterruptedException {
        slots.stream().forEach(slot -> keysBySlot.set(slot, 0));
        List<Future<?>> scans = new ArrayList<>();
        for (String shard : owners.shardsWith(slots)) {
            scans.add(threads.submit(() -> {
                scanShard(shard, slots, owners.countedAt(shard), batches, work);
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

    /** @param counted the slots that the shard owns. A key of another slot is counted at that slot's owner */
    private void scanShard(String shard, BitSet slots, BitSet counted, BatchExecutor batches, BatchExecutor.Work work)
            throws InterruptedException {
        ShardScan scan = new ShardScan(side, shard, database, filter.scanPattern());
        int[] found = new int[KeySlot.COUNT];
        RecentKeys recent = null; // recognizes the keys that SCAN repeats; null before the first page
        for (List<byte[]> keys = scan.next(); keys != null; keys = scan.next()) {
            if (recent == null || scan.isFirstPage()) {
                if (recent != null) {
                    hasRepeated = true; // the scan has restarted, as after a failover
                }
                Arrays.fill(found, 0);
                recent = new RecentKeys();
            }
            List<byte[]> page = new ArrayList<>(keys.size());
            for (byte[] key : keys) {
                int slot = KeySlot.of(key);
                if (slots.get(slot) && filter.selectsUserKey(key)) {
                    page.add(key); // also if it seems repeated, since that may be a collision of hashes
                    if (recent.add(key)) {
                        found[slot]++;
                    } else {
                        hasRepeated = true;
                    }
                }
            }
            for (List<byte[]> batch : BatchExecutor.split(page, QuickPass.BATCH_KEYS)) {
                rate.acquire(batch.size());
                batches.submit(batch, work);
            }
        }
        slots.stream().filter(counted::get).forEach(slot -> keysBySlot.set(slot, found[slot]));
    }
}
