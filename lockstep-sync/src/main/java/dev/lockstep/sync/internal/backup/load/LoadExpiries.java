package dev.lockstep.sync.internal.backup.load;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.KeyHashSet;
import dev.lockstep.format.internal.rdb.ProvisionalTimes;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ScanPage;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.ExpiryGrace;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;

/**
 * Maps the expiry times of keys and hash fields to provisional ones, and scans the target at the end to set the real ones. A load of only
 * snapshots without an "as of" time needs neither step, and writes the real times at once. Thread-safe.
 */
final class LoadExpiries {

    private static final String HSCAN_COUNT = "500";

    private final boolean provisional;
    private final LongSupplier wallClockMillis;
    private final OptionalLong asOfMillis;
    /** A reversible mapping from real to provisional expiry times. Hash fields have their own mapping. */
    private final ProvisionalTimes keyTimes = ProvisionalTimes.ofKeys();

    private final ProvisionalTimes fieldTimes = ProvisionalTimes.ofFields();

    private volatile boolean hasProvisionalFieldTimes;
    private final LongAdder expiredCount = new LongAdder();

    /** How much time has passed since {@link #asOfMillis}; 0 without it. */
    private volatile long shiftMillis;

    /**
     * @param hasCommands whether any file has AOF commands
     * @param asOfMillis if present, each key gets the TTL that it had at this past epoch time
     */
    LoadExpiries(boolean hasCommands, OptionalLong asOfMillis, LongSupplier wallClockMillis) {
        this.provisional = hasCommands || asOfMillis.isPresent();
        this.asOfMillis = asOfMillis;
        this.wallClockMillis = wallClockMillis;
    }

    boolean areProvisional() {
        return provisional;
    }

    ProvisionalTimes keyTimes() {
        return keyTimes;
    }

    ProvisionalTimes fieldTimes() {
        return fieldTimes;
    }

    /** Fixes the mapping between real and provisional times. Call this when the dry run has seen all expiry times. */
    void seal() {
        keyTimes.seal();
        fieldTimes.seal();
    }

    /** Call this before each pass over the files. */
    void resetExpiredCount() {
        expiredCount.reset();
    }

    /** Returns the expiry time to write to the target for a key of a snapshot. */
    long mapSnapshotExpiry(long expireAtMillis) {
        long trueMillis = ExpiryGrace.withoutUpstreamGrace(expireAtMillis);
        return provisional ? keyTimes.provisionalMillis(trueMillis) : countIfExpired(trueMillis);
    }

    boolean hasProvisionalFieldTimes() {
        return hasProvisionalFieldTimes;
    }

    /**
     * Converts a provisional time to the real time, and counts a key that has then expired. Returns -1 if the time must stay as it is.
     *
     * @param finalized the keys and fields that are already converted, but whose real time is so late that it looks provisional. A scan may
     *     return a key twice, and this set prevents a second conversion
     */
    private long convertOnce(KeyHashSet finalized, ProvisionalTimes times, int database, byte[] name, long timeMillis) {
        if (!times.isInProvisionalRange(timeMillis) || finalized.contains(database, ByteBuffer.wrap(name))) {
            return -1;
        }
        long realMillis = times.trueMillis(timeMillis, shiftMillis);
        if (times.isInProvisionalRange(realMillis)) {
            finalized.add(database, ByteBuffer.wrap(name));
        }
        return times == keyTimes ? countIfExpired(realMillis) : realMillis;
    }

    /** Counts the key if its time has passed. Returns the time, raised to at least 1 because RESTORE takes 0 as no expiry. */
    private long countIfExpired(long expireAtMillis) {
        if (expireAtMillis <= wallClockMillis.getAsLong()) {
            expiredCount.increment();
        }
        return Math.max(1, expireAtMillis);
    }

    /** Call this after each file. The final scan reads the fields of hashes only if some file gave one a provisional time. */
    void recordFieldTimes(boolean wroteProvisional) {
        if (wroteProvisional) {
            hasProvisionalFieldTimes = true;
        }
    }

    /** The number of keys whose real expiry time had already passed when it was written. */
    long expiredCount() {
        return expiredCount.sum();
    }

    /** Call this once before {@link #finalizeTimes}, so that all keys are moved by the same time. */
    void startFinalizing() {
        shiftMillis = asOfMillis.isPresent() ? Math.max(0, wallClockMillis.getAsLong() - asOfMillis.getAsLong()) : 0;
    }

    /** Sets the real times of the loaded keys in some slots, and of their fields. {@code finalized} is an empty set for scratch use. */
    void finalizeTimes(
            TargetNodes primaries, BitSet slots, KeySelection selection, KeyHashSet finalized, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        if (hasProvisionalFieldTimes) {
            progress.runScan(TargetKeyScan.of(
                    primaries,
                    slots,
                    selection,
                    (primary, database, page) -> finalizeFields(finalized, primary, database, page)));
        }
        progress.runScan(new TargetSweep(primaries, slots, selection)
                .expiryScan(
                        (database, key, timeMillis) -> convertOnce(finalized, keyTimes, database, key, timeMillis)));
    }

    /**
     * Sets the real field expiry times in every hash of a page, since commands may have renamed or copied a hash with provisional times.
     */
    private void finalizeFields(KeyHashSet finalized, TargetNode primary, int database, List<byte[]> page)
            throws RetryLaterException, InterruptedException {
        ServerConnection node = primary.connection();
        List<Reply> types = node.callAllOrThrow(
                page.stream().map(key -> RespCommand.of(ascii("TYPE"), key)).toList());
        List<HashCursor> cursors = IntStream.range(0, page.size())
                .filter(i -> "hash".equals(types.get(i).string()))
                .mapToObj(i -> new HashCursor(page.get(i), ScanPage.START))
                .toList();
        while (!cursors.isEmpty()) {
            cursors = finalizeFieldPages(finalized, node, database, cursors);
        }
    }

    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record HashCursor(byte[] key, String cursor) {}

    /** Three round trips: scans a page of each hash, reads its fields' times, and sets the real ones. Returns the unfinished cursors. */
    private List<HashCursor> finalizeFieldPages(
            KeyHashSet finalized, ServerConnection node, int database, List<HashCursor> cursors)
            throws RetryLaterException, InterruptedException {
        List<Reply> scanned = node.callAllOrThrow(cursors.stream()
                .map(page -> RespCommand.of("HSCAN", "", page.cursor, "COUNT", HSCAN_COUNT, "NOVALUES")
                        .withArg(1, page.key))
                .toList());
        List<HashCursor> next = new ArrayList<>();
        List<RespCommand> queries = new ArrayList<>();
        for (int i = 0; i < cursors.size(); i++) {
            ScanPage page = ScanPage.of(scanned.get(i), node.node());
            if (!page.isLast()) {
                next.add(new HashCursor(cursors.get(i).key, page.cursor()));
            }
            List<byte[]> names = page.keys();
            if (!names.isEmpty()) {
                List<byte[]> args = new ArrayList<>(
                        List.of(ascii("HPEXPIRETIME"), cursors.get(i).key, ascii("FIELDS"), ascii(names.size())));
                args.addAll(names);
                queries.add(RespCommand.of(args.toArray(byte[][]::new)));
            }
        }
        List<Reply> replies = node.callAllOrThrow(queries);
        List<RespCommand> changes = new ArrayList<>();
        for (int i = 0; i < queries.size(); i++) {
            List<Reply> times = replies.get(i).elements();
            for (int field = 0; field < times.size(); field++) {
                // The query was: HPEXPIRETIME key FIELDS count field...
                byte[] key = queries.get(i).bytes(1);
                byte[] name = queries.get(i).bytes(4 + field);
                byte[] keyAndField = ByteBuffer.allocate(Integer.BYTES + key.length + name.length)
                        .putInt(key.length)
                        .put(key)
                        .put(name)
                        .array();
                long provisionalMillis = times.get(field).number(-1);
                // In the set, a field is stored under its key and name, in a negative database that no key has.
                long realMillis = convertOnce(finalized, fieldTimes, -1 - database, keyAndField, provisionalMillis);
                if (realMillis >= 0) {
                    byte[] time = ascii(realMillis);
                    changes.add(RespCommand.of(ascii("HPEXPIREAT"), key, time, ascii("FIELDS"), ascii("1"), name));
                }
            }
        }
        node.callAllOrThrow(changes);
        return next;
    }
}
