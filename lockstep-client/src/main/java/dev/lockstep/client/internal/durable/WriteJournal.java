package dev.lockstep.client.internal.durable;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.LostWrites;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.Mark;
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
 * A shard's acknowledged writes that are not yet known to be on every promotable replica, so that a failover may take them back.
 * Limited in size, and thread-safe.
 */
final class WriteJournal {
    /* The journal keeps only the bytes of each write's keys: a few dozen bytes, and no object. The writes of a batch share a mark, and
     * so a position. The journal drops a batch once all promotable replicas have reported that position. When the lineage changes, the
     * graph of histories says whether the new history has each batch. If the old history was cut within a batch, the whole batch
     * counts as lost. Some of its writes may have survived, but no lost write goes unreported.
     *
     * Of the dropped batches, the journal remembers only the last position. No failover loses them, since every replica has them. But
     * they are lost if a server comes back with less data and becomes the primary. */

    private static final int FIRST_ROOM = 64;
    private static final int BATCH_OVERHEAD = 96;
    private static final int KEY_OVERHEAD = 5;
    private static final byte INVALIDATES = 1;

    private static final class Batch {
        final Mark mark;
        byte[] data = new byte[FIRST_ROOM];
        int used;
        int keys;
        boolean invalidates;

        Batch(Mark mark) {
            this.mark = mark;
        }

        long room() {
            return (long) BATCH_OVERHEAD + data.length;
        }

        void add(byte[] bytes, int from, int length, boolean invalidates) {
            if (used + KEY_OVERHEAD + length > data.length) {
                data = Arrays.copyOf(data, Math.max(2 * data.length, used + KEY_OVERHEAD + length));
            }
            data[used] = invalidates ? INVALIDATES : 0;
            ByteBuffer.wrap(data).putInt(used + 1, length);
            System.arraycopy(bytes, from, data, used + KEY_OVERHEAD, length);
            used += KEY_OVERHEAD + length;
            keys++;
            this.invalidates |= invalidates;
        }

        void addLost(boolean certain, List<LostWrites.Write> lost) {
            for (int at = 0; at < used; ) {
                int length = ByteBuffer.wrap(data).getInt(at + 1);
                ByteBuffer key =
                        ByteBuffer.wrap(Arrays.copyOfRange(data, at + KEY_OVERHEAD, at + KEY_OVERHEAD + length));
                boolean repaired = length > 0 && (data[at] & INVALIDATES) != 0;
                lost.add(new LostWrites.Write(key.asReadOnlyBuffer(), mark.position(), certain, repaired));
                at += KEY_OVERHEAD + length;
            }
        }
    }

    private final long mostBytes;

    @GuardedBy("this")
    private final ArrayDeque<Batch> batches = new ArrayDeque<>();

    @GuardedBy("this")
    private long bytes;

    @GuardedBy("this")
    private long forgotten;

    /** Covers the forgotten writes. It may be later than some batches, since replies on several connections come in any order. */
    @GuardedBy("this")
    private @Nullable Mark forgottenUpTo;

    @GuardedBy("this")
    private @Nullable Position letGo; // every replica has held everything up to this position

    WriteJournal(long mostBytes) {
        this.mostBytes = mostBytes;
    }

    /** Remembers an acknowledged write. Returns how many keys the journal had to forget to make room. */
    synchronized long add(Mark mark, Request request, KeySpec spec, boolean invalidates) {
        Batch batch = batches.peekLast();
        if (batch == null || batch.mark != mark) {
            batch = new Batch(mark);
            batches.add(batch);
        } else {
            bytes -= batch.room();
        }
        Batch to = batch;
        request.eachKey(spec, (key, from, length) -> to.add(key, from, length, invalidates));
        bytes += batch.room();
        return forgetOldest();
    }

    /** Counts an acknowledged write without its keys. */
    synchronized void skip(Mark mark) {
        forgotten++;
        if (forgottenUpTo == null || mark.isAfter(forgottenUpTo)) {
            forgottenUpTo = mark;
        }
    }

    /** The furthest offset that a replica must reach to empty the journal; the highest number while that is not known. */
    synchronized long furthest() {
        Position newest = batches.isEmpty() ? null : batches.getLast().mark.position();
        return newest == null ? Long.MAX_VALUE : newest.offset();
    }

    @GuardedBy("this")
    private long forgetOldest() {
        long gone = 0;
        while (bytes > mostBytes) {
            Batch oldest = batches.pollFirst();
            if (oldest == null) {
                break;
            }
            bytes -= oldest.room();
            gone += oldest.keys;
            if (forgottenUpTo == null || oldest.mark.isAfter(forgottenUpTo)) {
                forgottenUpTo = oldest.mark;
            }
        }
        forgotten += gone;
        return gone;
    }

    /** Drops the batches up to {@code offset}, which every replica has reached in the lineage. Returns whether any are left. */
    synchronized boolean confirmed(long offset, Lineage lineage) {
        if (forgottenUpTo != null && isConfirmed(forgottenUpTo, offset, lineage)) {
            forgotten = 0;
            forgottenUpTo = null;
        }
        while (!batches.isEmpty() && isConfirmed(batches.getFirst().mark, offset, lineage)) {
            bytes -= batches.removeFirst().room();
        }
        return !batches.isEmpty();
    }

    /** Also notes the mark's position as confirmed, if it is. */
    @GuardedBy("this")
    private boolean isConfirmed(Mark mark, long offset, Lineage lineage) {
        Position position = mark.position();
        if (position == null || position.offset() > offset || !lineage.survives(position)) {
            return false;
        }
        if (letGo == null || position.offset() >= letGo.offset()) {
            letGo = position;
        }
        return true;
    }

    /** Removes and returns the writes that the new lineage lacks; null if nothing is lost. */
    synchronized @Nullable LostWrites rebased(String shard, Lineage lineage) {
        List<LostWrites.Write> lost = new ArrayList<>();

        for (Iterator<Batch> each = batches.iterator(); each.hasNext(); ) {
            Batch batch = each.next();
            Position position = batch.mark.position();
            HistoryGraph.Fate fate = position == null ? HistoryGraph.Fate.UNKNOWN : lineage.fate(position);
            if (batch.mark.isSettled() && fate != HistoryGraph.Fate.SURVIVED) {

                batch.addLost(fate == HistoryGraph.Fate.LOST, lost);
                bytes -= batch.room();
                each.remove();
            }
        }
        Position end = forgottenUpTo == null ? null : forgottenUpTo.position();
        long unknown = end != null && lineage.survives(end) ? 0 : forgotten;
        if (unknown > 0) {
            forgotten = 0;
            forgottenUpTo = null;
        }
        boolean confirmedToo = letGo != null && !lineage.survives(letGo);
        letGo = confirmedToo ? null : letGo; // so that the loss is reported only once
        return lost.isEmpty() && unknown == 0 && !confirmedToo
                ? null
                : new LostWrites(shard, lineage.history(), lost, unknown, confirmedToo);
    }

    /** Whether it holds a write whose keys have to be deleted if it is lost. */
    synchronized boolean invalidates() {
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
