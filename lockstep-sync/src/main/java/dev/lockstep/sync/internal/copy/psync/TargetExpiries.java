package dev.lockstep.sync.internal.copy.psync;

import static dev.lockstep.sync.internal.copy.psync.ExpiryTable.NONE;
import static dev.lockstep.sync.internal.copy.psync.ExpiryTable.UNKNOWN;

import dev.lockstep.format.internal.command.CommandExpiry;
import dev.lockstep.format.internal.command.KeyUse;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SipHash;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.target.ExpiryGrace;
import dev.lockstep.sync.internal.transfer.target.KeyHashes;
import dev.lockstep.sync.internal.transfer.target.MemoryBudget;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.topology.internal.ErrorCode;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks when a source shard's keys expire in the target, from the commands that a session sends there. Confined to one thread.
 *
 * <p>A key without an entry cannot expire, as long as the table is complete. Otherwise its time is {@code UNKNOWN}, and the caller must ask
 * the target. That happens for the keys of earlier sessions, and when the full table has evicted the latest times. A scan of the target
 * then fills the table again, once an unknown time is needed. Times before the <em>horizon</em> no longer matter.
 */
final class TargetExpiries {

    private static final Logger LOG = LoggerFactory.getLogger(TargetExpiries.class);

    private static final long UNSCANNED = Long.MAX_VALUE;

    /** After each page the scan pauses for this many times the page's duration. */
    private static final int SCAN_PAUSE_FACTOR = 4;

    /** The earliest evicted time stands in for all evicted ones while it is this far off. A closer one may pass during a command. */
    private static final long MIN_BOUND_LEAD_MILLIS = 60_000;

    private static final long MIN_RESCAN_PAUSE_MILLIS = TimeUnit.MINUTES.toMillis(5);

    private static final long SCAN_RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final CopySession session;
    private final Clocks clocks;
    private final TargetClock clock;
    private final SipHash hash;
    private final ExpiryTable table;

    /** The keys that got an unknown time from another key during the scan, which may already have passed them. */
    private final Set<DatabaseKey> renamedKeys = new HashSet<>();

    /** When the last scan ended, or {@link #UNSCANNED}. It missed keys that expired earlier, which matter until the horizon passes it. */
    private long scanEndMillis = Long.MIN_VALUE; // a full copy needs no scan

    private long horizonMillis;
    private boolean needsScan;
    private long scanStartMillis;
    private long nextRescanMillis;
    private @Nullable TargetKeyScan scan;
    private long nextPageNanos;
    private boolean hasLoggedOverflow;

    /** Starts with a target in which no key can expire, as after a full copy. */
    TargetExpiries(CopySession session, TargetClock clock) {
        this.session = session;
        this.clocks = session.parts().clocks();
        this.clock = clock;
        this.hash = KeyHashes.newHasher();
        this.table = new ExpiryTable(session.parts().heapShare(MemoryBudget.Use.EXPIRY_TIMES));
        this.nextPageNanos = clocks.nowNanos();
        this.nextRescanMillis = clock.nowMillis() + MIN_RESCAN_PAUSE_MILLIS;
    }

    /** Makes every key's time unknown. */
    void invalidate() {
        table.clear();
        scanEndMillis = UNSCANNED;
        scan = null;
    }

    /** @param millis the source has run all further commands after this time, so an earlier expiry had happened there too */
    void setHorizon(long millis) {
        horizonMillis = millis;
        table.setHorizon(millis);
        if (!hasLoggedOverflow && areEvictedKeysDue()) {
            hasLoggedOverflow = true;
            LOG.warn(
                    "Source shard {} has more keys with a TTL than can be tracked in the heap. No data is lost, but"
                            + " sync puts extra load on the source and the target. To avoid this, increase -Xmx",
                    session.shardNumber());
        }
        if (areEvictedKeysDue() && scanEndMillis != UNSCANNED && clock.nowMillis() >= nextRescanMillis) {
            invalidate(); // a scan finds the keys that expire soonest now
        }
    }

    private boolean isComplete() {
        return scanEndMillis < horizonMillis && table.isComplete();
    }

    boolean mayAnyKeyExpire() {
        return !table.isEmpty() || !isComplete();
    }

    long hash(int database, ByteBuffer key) {
        hash.hashKey(database, key);
        return hash.low();
    }

    /** Returns a time before which the key does not expire, {@link ExpiryTable#NONE} or {@link ExpiryTable#UNKNOWN}. */
    long earliestExpiry(long keyHash) {
        long millis = getOrRequestScan(keyHash);
        boolean mayBeEvicted = millis == UNKNOWN && scanEndMillis < horizonMillis;
        return mayBeEvicted && !areEvictedKeysDue() ? table.minEvictedMillis() : millis;
    }

    private boolean areEvictedKeysDue() {
        return !table.isComplete() && table.minEvictedMillis() < clock.nowMillis() + MIN_BOUND_LEAD_MILLIS;
    }

    private long getOrRequestScan(long keyHash) {
        long millis = table.get(keyHash);
        needsScan |= millis == UNKNOWN && scanEndMillis == UNSCANNED;
        return millis == UNKNOWN && isComplete() ? NONE : millis;
    }

    /** @param expireAtMillis as the target has it now; negative if the key does not expire */
    void record(DatabaseKey key, long expireAtMillis) {
        put(key.database(), key.name(), Math.max(NONE, expireAtMillis));
    }

    private void put(int database, ByteBuffer key, long expireAtMillis) {
        // A time with grace is recorded when the grace is removed.
        long millis = ExpiryGrace.hasGrace(expireAtMillis) ? NONE : expireAtMillis;
        if (millis == NONE && !mayAnyKeyExpire()) {
            return;
        }
        long keyHash = hash(database, key);
        // In a complete table a missing entry means NONE, so NONE is stored only to replace a time.
        if (millis != NONE || !isComplete() || table.get(keyHash) != UNKNOWN) {
            table.put(keyHash, millis);
        }
    }

    /** Applies a command's effect on expiry times. The commands of a key must come in order. */
    void onCommand(ReplicatedCommand command, RespCommand args, int database, int[] keyIndexes) {
        if (CommandExpiry.isTransferredBy(command)) { // RENAME, COPY or MOVE
            DatabaseKey destination =
                    CommandExpiry.keysGivenExpiry(args, database).getFirst();
            long millis = getOrRequestScan(hash(database, args.view(keyIndexes[0])));
            if (command != ReplicatedCommand.COPY) {
                put(database, args.view(keyIndexes[0]), NONE);
            }
            put(destination.database(), destination.name(), millis);
            if (millis == UNKNOWN && scan != null) {
                renamedKeys.add(destination);
            }
            return;
        }
        for (int keyIndex : keyIndexes) {
            KeyUse use = KeyUse.of(command, args, keyIndexes, keyIndex);
            if (use == KeyUse.REPLACE || use == KeyUse.RENEW) {
                long millis = CommandExpiry.expireAtMillis(command, args).orElse(NONE);
                put(database, args.view(keyIndex), Math.max(NONE, millis));
            }
        }
    }

    boolean isScanPageDue() {
        return needsScan && clocks.nowNanos() - nextPageNanos >= 0;
    }

    /** Reads one page of the target's expiry times. No command may be in flight, or the scan could record an outdated time. */
    void scanNextPage() throws RetryLaterException, InterruptedException {
        long startNanos = clocks.nowNanos();
        try {
            if (scan == null) {
                scanStartMillis = clock.nowMillis();
                scan = session.sweep().expiryScan(this::onScanned);
            }
            boolean hasMore = scan.scanNextPage();
            new GraceRemoval(session.primaries(), renamedKeys, this::onScanned).run(); // only reads their times
            if (!hasMore) {
                scan = null;
                needsScan = false;
                scanEndMillis = clock.nowMillis();
                nextRescanMillis = scanEndMillis
                        + Math.max(MIN_RESCAN_PAUSE_MILLIS, SCAN_PAUSE_FACTOR * (scanEndMillis - scanStartMillis));
            }
            nextPageNanos = clocks.nowNanos() + SCAN_PAUSE_FACTOR * (clocks.nowNanos() - startNanos);
        } catch (RetryLaterException e) {
            // If the scan has found a target slot migrating, it starts over later. Any error reply ends the session.
            if (!e.areSlotsMoving() || e.code() != ErrorCode.OTHER) {
                throw e;
            }
            scan = null;
            nextPageNanos = clocks.nowNanos() + SCAN_RETRY_NANOS;
        }
        renamedKeys.clear();
    }

    /** Returns -1, which leaves the key unchanged. */
    private long onScanned(int database, byte[] key, long expireAtMillis) {
        if (expireAtMillis >= 0) {
            put(database, ByteBuffer.wrap(key), expireAtMillis);
        }
        return -1;
    }
}
