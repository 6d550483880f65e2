package dev.lockstep.client.internal.durable;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.LostWrites;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.Position;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A bounded journal of a shard's acknowledged writes that are not yet known to be on every promotable replica, and that a failover could
 * therefore lose. Thread-safe.
 *
 * <p>Each write has a {@link PositionMark}, and survives a failover if that position is in the new primary's {@link Lineage}.
 */
final class WriteJournal {
    /* To save memory, the journal stores only each write's keys, packed into byte arrays. Consecutive writes with the same mark form a
     * batch. A batch is removed once all promotable replicas have reached its position. If a new primary has only a part of a batch, the
     * whole batch counts as lost, so that no lost write goes unreported.
     *
     * Of the removed batches, only the last position is kept. No failover loses them, since every replica has them. But they are lost if a
     * server restarts with less data and becomes the primary. */

    private static final int INITIAL_BATCH_BYTES = 64;
    private static final int BATCH_OVERHEAD_BYTES = 96;
    private static final int KEY_HEADER_BYTES = 5;
    private static final byte INVALIDATE_FLAG = 1;

    private static final class Batch {
        final PositionMark mark;
        /** For each key: a flag byte, a four-byte length, and the key. */
        byte[] data = new byte[INITIAL_BATCH_BYTES];

        int usedBytes;
        int keyCount;
        boolean invalidates;

        Batch(PositionMark mark) {
            this.mark = mark;
        }

        long sizeBytes() {
            return (long) BATCH_OVERHEAD_BYTES + data.length;
        }

        void add(byte[] bytes, int from, int length, boolean invalidates) {
            if (usedBytes + KEY_HEADER_BYTES + length > data.length) {
                data = Arrays.copyOf(data, Math.max(2 * data.length, usedBytes + KEY_HEADER_BYTES + length));
            }
            data[usedBytes] = invalidates ? INVALIDATE_FLAG : 0;
            ByteBuffer.wrap(data).putInt(usedBytes + 1, length);
            System.arraycopy(bytes, from, data, usedBytes + KEY_HEADER_BYTES, length);
            usedBytes += KEY_HEADER_BYTES + length;
            keyCount++;
            this.invalidates |= invalidates;
        }

        /** Adds the batch's keys to {@code lost}. {@code certain} is false if the writes may have survived. */
        void collectLostWrites(boolean certain, List<LostWrites.Write> lost) {
            for (int offset = 0; offset < usedBytes; ) {
                int length = ByteBuffer.wrap(data).getInt(offset + 1);
                ByteBuffer key = ByteBuffer.wrap(
                        Arrays.copyOfRange(data, offset + KEY_HEADER_BYTES, offset + KEY_HEADER_BYTES + length));
                boolean repaired = length > 0 && (data[offset] & INVALIDATE_FLAG) != 0;
                lost.add(new LostWrites.Write(key.asReadOnlyBuffer(), mark.position(), certain, repaired));
                offset += KEY_HEADER_BYTES + length;
            }
        }
    }

    private final long maxBytes;

    @GuardedBy("this")
    private final ArrayDeque<Batch> batches = new ArrayDeque<>();

    @GuardedBy("this")
    private long bytes;

    @GuardedBy("this")
    private long evictedCount;

    /**
     * The latest mark of any evicted write; null if there is none. It may be later than batches that are still here, since replies on
     * several connections arrive in any order.
     */
    @GuardedBy("this")
    private @Nullable PositionMark evictedUpTo;

    @GuardedBy("this")
    private @Nullable Position confirmedUpTo; // every replica has held everything up to this position

    /** The mark by which the shard had the keys of the slot that it imported last; null if there is none. */
    @GuardedBy("this")
    private @Nullable PositionMark importedUpTo;

    WriteJournal(long maxBytes) {
        this.maxBytes = maxBytes;
    }

    /**
     * Records an acknowledged write, and returns how many keys were evicted to make room.
     *
     * @param invalidates whether the write's keys must be deleted if the write is lost
     */
    synchronized long add(PositionMark mark, EncodedRequest request, KeySpec spec, boolean invalidates) {
        Batch batch = batches.peekLast();
        if (batch == null || batch.mark != mark) {
            batch = new Batch(mark);
            batches.add(batch);
        } else {
            bytes -= batch.sizeBytes();
        }
        Batch target = batch;
        request.forEachKey(spec, (key, from, length) -> target.add(key, from, length, invalidates));
        bytes += batch.sizeBytes();
        return evictOldest();
    }

    /** Counts an acknowledged write without storing its keys, as if it had been evicted at once. */
    synchronized void addWithoutKeys(PositionMark mark) {
        evictedCount++;
        if (evictedUpTo == null || mark.isAfter(evictedUpTo)) {
            evictedUpTo = mark;
        }
    }

    /** Records that a slot has arrived with writes that another shard acknowledged. */
    synchronized void addImport(PositionMark mark) {
        if (importedUpTo == null || mark.isAfter(importedUpTo)) {
            importedUpTo = mark;
        }
    }

    /** Replaces an import's mark that lost its connection, now that the lineage has turned out to be the same. */
    synchronized void onReconnected(PositionMark currentMark) {
        if (importedUpTo != null && importedUpTo.isResolved() && importedUpTo.position() == null) {
            importedUpTo = currentMark;
        }
    }

    /** Forgets the last import, and returns true, unless the new lineage is known to have it. */
    @GuardedBy("this")
    private boolean removeLostImport(Lineage lineage) {
        if (importedUpTo == null) {
            return false;
        }
        // A position in the new history says nothing: the former primary did not live to report one.
        Position position = importedUpTo.position();
        if (position != null
                && !position.replicationId().equals(lineage.replicationId())
                && lineage.contains(position)) {
            return false;
        }
        importedUpTo = null;
        return true;
    }

    /** The offset that replicas must reach to empty the journal; {@code Long.MAX_VALUE} while that is unknown. */
    synchronized long newestOffset() {
        Position newest = batches.isEmpty() ? null : batches.getLast().mark.position();
        return newest == null ? Long.MAX_VALUE : newest.offset();
    }

    @GuardedBy("this")
    private long evictOldest() {
        long evicted = 0;
        while (bytes > maxBytes) {
            Batch oldest = batches.pollFirst();
            if (oldest == null) {
                break;
            }
            bytes -= oldest.sizeBytes();
            evicted += oldest.keyCount;
            if (evictedUpTo == null || oldest.mark.isAfter(evictedUpTo)) {
                evictedUpTo = oldest.mark;
            }
        }
        evictedCount += evicted;
        return evicted;
    }

    /** Drops the batches up to {@code offset}, which every replica has reached in the lineage. Returns whether any are left. */
    synchronized boolean removeConfirmed(long offset, Lineage lineage) {
        if (evictedUpTo != null && tryConfirm(evictedUpTo, offset, lineage)) {
            evictedCount = 0;
            evictedUpTo = null;
        }
        while (!batches.isEmpty() && tryConfirm(batches.getFirst().mark, offset, lineage)) {
            bytes -= batches.removeFirst().sizeBytes();
        }
        return !batches.isEmpty();
    }

    /** Returns whether the replicas have reached the mark, and if so advances {@code confirmedUpTo}. */
    @GuardedBy("this")
    private boolean tryConfirm(PositionMark mark, long offset, Lineage lineage) {
        Position position = mark.position();
        if (position == null || position.offset() > offset || !lineage.contains(position)) {
            return false;
        }
        if (confirmedUpTo == null || position.offset() >= confirmedUpTo.offset()) {
            confirmedUpTo = position;
        }
        return true;
    }

    /** Removes and returns the writes that the new lineage lacks; null if nothing is lost. */
    synchronized @Nullable LostWrites removeLost(String shard, Lineage lineage) {
        List<LostWrites.Write> lost = new ArrayList<>();

        for (Iterator<Batch> iterator = batches.iterator(); iterator.hasNext(); ) {
            Batch batch = iterator.next();
            Position position = batch.mark.position();
            HistoryGraph.Fate fate = position == null ? HistoryGraph.Fate.UNKNOWN : lineage.fate(position);
            if (batch.mark.isResolved() && fate != HistoryGraph.Fate.SURVIVED) {

                batch.collectLostWrites(fate == HistoryGraph.Fate.LOST, lost);
                bytes -= batch.sizeBytes();
                iterator.remove();
            }
        }
        // Two kinds of writes can be lost although their keys are no longer here: evicted writes, and writes that all
        // replicas had confirmed.
        Position evictedPosition = evictedUpTo == null ? null : evictedUpTo.position();
        long lostEvictedCount = evictedPosition != null && lineage.contains(evictedPosition) ? 0 : evictedCount;
        if (lostEvictedCount > 0) {
            evictedCount = 0;
            evictedUpTo = null;
        }
        boolean confirmedWritesLost = confirmedUpTo != null && !lineage.contains(confirmedUpTo);
        confirmedUpTo = confirmedWritesLost ? null : confirmedUpTo; // so that the loss is reported only once
        confirmedWritesLost |= removeLostImport(lineage);
        return lost.isEmpty() && lostEvictedCount == 0 && !confirmedWritesLost
                ? null
                : new LostWrites(shard, lineage.replicationId(), lost, lostEvictedCount, confirmedWritesLost);
    }

    /** Whether it holds a write whose keys have to be deleted if it is lost. */
    synchronized boolean hasInvalidatingWrite() {
        return batches.stream().anyMatch(batch -> batch.invalidates);
    }

    synchronized void clear() {
        batches.clear();
        bytes = 0;
    }

    synchronized boolean isEmpty() {
        return batches.isEmpty();
    }

    /** The journal's size in bytes. It exceeds the limit only while a write is being added. */
    synchronized long bytes() {
        return bytes;
    }
}
