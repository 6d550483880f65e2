package dev.lockstep.watch.internal.history;

import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.watch.internal.model.Loss;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Compares each census of a shard's primary with the one before, and finds lost data.
 *
 * <p>Fewer keys alone are no loss, since applications delete keys, and keys expire. A loss needs a cause as well: a flush, or a primary
 * that does not go on where the last one stood.
 */
final class LossCheck {

    private static final int MOST_WRITINGS = 64;
    private static final int MOST_FALLS = 5;

    /** So many keys or writes count however large the shard is. */
    private static final long MANY = 1_000;

    /** Fewer keys than this come and go at any time. */
    static final long FEW = 100;

    /** Less of the replication stream may be only the pings of the primary and the greetings of the sentinels. */
    private static final long MORE_THAN_PINGS = 4_096;

    private static final long LEAST_BYTES_OF_A_KEY = 7;
    private static final long USUAL_BUFFERS = 1 << 20;

    /** A replica that is in step lacks the last milliseconds. One that lacked a write until the next census was far behind. */
    private static final long FAR_BEHIND_MILLIS = 700;

    /** The writes between two censuses, and the part of the replication stream that has them. */
    private record Writing(long from, long fromOffset, long until, long untilOffset, long writes) {

        /** How many of them a server lacks that has the stream up to this offset. */
        long beyond(long cut) {
            if (cut <= fromOffset) {
                return cut < untilOffset ? writes : 0;
            }
            return untilOffset - cut < MORE_THAN_PINGS ? 0 : writes * (untilOffset - cut) / (untilOffset - fromOffset);
        }
    }

    /** How many keys went between two censuses, and how many of them lapsed in a millisecond. */
    private record Fall(long keys, double lapses) {}

    /** Why data was lost, how many keys were left, and how many writes are lost at least. */
    private record Damage(String cause, long keysAfter, long writes) {}

    private final Deque<Writing> writings = new ArrayDeque<>();
    private final Deque<Fall> falls = new ArrayDeque<>();

    private @Nullable Census last;
    private int slots;
    /** Whether the last census is from before this process started. */
    private boolean stored;

    /** @param slots how many the shard had at the stored census */
    LossCheck(@Nullable Census stored, int slots) {
        this.last = stored;
        this.slots = slots;
        this.stored = true;
    }

    /** The last census that has counted the keys; null if there is none. */
    @Nullable
    Census last() {
        return last;
    }

    /** Takes a census that has counted the keys. Returns what was lost since the last one, or null. */
    @Nullable
    Loss next(Census now, Shard shard) {
        Census before = last;
        int owned = shard.slots().stream().mapToInt(SlotRange::size).sum();
        // Keys that have left with their slots are not lost.
        double stayed = owned >= slots ? 1 : (double) owned / slots;
        Loss loss = before == null ? null : lost(before, now, stayed, shard);
        if (before == null || !goesOn(before, now) || loss != null) {
            writings.clear();
            falls.clear();
        } else if (!stored) {
            remember(before, now);
        }
        last = now;
        slots = owned;
        stored = false;
        return loss;
    }

    private static boolean goesOn(Census before, Census now) {
        return now.isSameProcess(before) && now.history().equals(before.history()) && !isReloaded(before, now);
    }

    /** By {@code DEBUG RELOAD}. */
    private static boolean isReloaded(Census before, Census now) {
        return now.isSameProcess(before)
                && now.history().equals(before.history())
                && Math.min(before.loaded(), now.loaded()) >= 0
                && now.loaded() != before.loaded();
    }

    private void remember(Census before, Census now) {
        if (now.changes() > before.changes()) {
            writings.add(new Writing(
                    before.at(), before.offset(), now.at(), now.offset(), now.changes() - before.changes()));
        }
        falls.add(new Fall(
                before.keys() - now.keys(),
                (double) (now.lapsed() - before.lapsed()) / Math.max(1, now.at() - before.at())));
        if (writings.size() > MOST_WRITINGS) {
            writings.removeFirst();
        }
        if (falls.size() > MOST_FALLS) {
            falls.removeFirst();
        }
    }

    private @Nullable Loss lost(Census before, Census now, double stayed, Shard shard) {
        long expected = Math.round(before.keys() * stayed) - mayHaveLapsed(before, now);
        Damage damage = damage(before, now, expected);
        if (damage == null) {
            return null;
        }
        List<Writing> unkept = unkept(before, now);
        long keptUntil = unkept.isEmpty() ? before.at() : unkept.get(0).from();
        return new Loss(
                Loss.second(now.at()),
                shard.name(),
                shard.label(),
                now.server(),
                damage.cause,
                before.keys(),
                damage.keysAfter,
                damage.writes,
                Loss.second(keptUntil));
    }

    /** @param expected how many keys the shard should have at least, unless applications have deleted some */
    private @Nullable Damage damage(Census before, Census now, long expected) {
        long writes = lostWrites(before, now);
        long flushed = now.isSameProcess(before) ? flushed(before, now, expected) : 0;
        if (flushed > 0) {
            return new Damage(Loss.FLUSH, before.keys() - flushed, writes);
        }
        if (goesOn(before, now)) {
            return null;
        }
        Damage possible = new Damage(causeOfBreak(before, now), keysAtStart(before, now), writes);
        if (isSuccessor(before, now) && now.cut() >= before.offset()) {
            // It had all of that census, so only a late flush is left.
            return expected >= FEW && possible.keysAfter < expected / 10 ? possible : null;
        }
        if (stored) {
            // Applications may have deleted much in the meantime.
            return possible.keysAfter < expected / 2.0 ? possible : null;
        }
        return confirmed(possible, before, now, expected);
    }

    /** Why the primary does not go on where the last census stood. */
    private String causeOfBreak(Census before, Census now) {
        if (stored) {
            return Loss.UNSEEN;
        }
        return now.hasRestartedSince(before) || isReloaded(before, now) ? Loss.RESTART : Loss.FAILOVER;
    }

    /** Applications may have filled a restarted server again. A full copy also counts loaded keys, but then the history has a parent. */
    private static long keysAtStart(Census before, Census now) {
        boolean loadedFiles = now.hasRestartedSince(before) && now.loaded() >= 0 && now.cut() < 0;
        return loadedFiles ? Math.min(now.loaded(), now.keys()) : now.keys();
    }

    /** The damage of a restart or a failover that this process has seen; null unless the memory, the stream or the keys show it. */
    private @Nullable Damage confirmed(Damage possible, Census before, Census now, long expected) {
        if (now.mayLackChanges(before) && expected >= before.keys() * 0.9 && hasShrunk(before, now)) {
            return before.aofBytes() < 0 ? new Damage(possible.cause, possible.keysAfter, before.changes()) : possible;
        }
        boolean deleted =
                now.hasRestartedSince(before) && hasLoggedDeletions(before, now, expected - possible.keysAfter);
        return possible.writes > 0 || (isTooFew(possible.keysAfter, expected) && !deleted) ? possible : null;
    }

    private static boolean isSuccessor(Census before, Census now) {
        return !before.history().isEmpty() && before.history().equals(now.parent());
    }

    /** The intervals with writes that a promoted replica lacks. */
    private List<Writing> unkept(Census before, Census now) {
        return isSuccessor(before, now)
                ? writings.stream().filter(each -> each.beyond(now.cut()) > 0).toList()
                : List.of();
    }

    /** How many writes a promoted replica lacks; 0 for the few that even a replica in step may lack. */
    private long lostWrites(Census before, Census now) {
        List<Writing> unkept = unkept(before, now);
        long writes = unkept.stream().mapToLong(each -> each.beyond(now.cut())).sum();
        boolean wasFarBehind = !unkept.isEmpty() && before.at() - unkept.get(0).until() >= FAR_BEHIND_MILLIS;
        return writes >= MANY || wasFarBehind ? writes : 0;
    }

    /** Each key that was deleted after the last census is in the append-only file. */
    private static boolean hasLoggedDeletions(Census before, Census now, long keys) {
        return before.aofBytes() >= 0 && now.aofBytes() - before.aofBytes() >= keys * LEAST_BYTES_OF_A_KEY;
    }

    /** A queue or a stream that has lost its entries is still one key. */
    private static boolean hasShrunk(Census before, Census now) {
        return now.usedBytes() >= 0 && now.usedBytes() < before.usedBytes() / 2 - USUAL_BUFFERS;
    }

    /** How many keys were flushed. A server that does not count its commands, or whose counters were reset, shows that only by its keys. */
    private long flushed(Census before, Census now, long expected) {
        boolean reset = now.commands() < before.commands();
        if (now.flushAlls() < 0 || (reset && now.flushAlls() + now.flushDbs() == 0)) {
            return !stored && expected >= FEW && now.keys() <= expected / 100 ? before.keys() - now.keys() : 0;
        }
        if (now.flushAlls() > (reset ? 0 : before.flushAlls())) {
            return before.keys();
        }
        return now.flushDbs() > (reset ? 0 : before.flushDbs()) ? ofEmptiedDatabases(before, now) : 0;
    }

    /**
     * FLUSHDB may have hit a database without keys. It counts each key that it removes as a change, and each key that is there now took
     * another one. That shows it also if the applications have written all keys again.
     */
    private long ofEmptiedDatabases(Census before, Census now) {
        long changes = stored ? 0 : now.changes() - before.changes() + now.lapsed() - before.lapsed();
        long usual = writings.isEmpty() || writings.getLast().until() != before.at()
                ? 0
                : writings.getLast().writes();
        Map<Integer, Long> present = Objects.requireNonNull(now.databases());
        long gone = 0;
        long refilled = 0;
        for (Map.Entry<Integer, Long> database :
                Objects.requireNonNull(before.databases()).entrySet()) {
            long had = database.getValue();
            long has = present.getOrDefault(database.getKey(), 0L);
            if (has < had / 2.0) {
                gone += had;
            } else if (changes >= had + has + (has < had * 0.9 ? 0 : 2 * usual)) {
                refilled = Math.max(refilled, had);
            }
        }
        return gone > 0 ? gone : refilled;
    }

    /** How many keys may have expired or been evicted. A new primary has not counted all of these. */
    private long mayHaveLapsed(Census before, Census now) {
        long counted = now.isSameProcess(before)
                ? now.lapsed() - before.lapsed()
                : now.hasRestartedSince(before) ? now.lapsed() : 0;
        double time = Math.max(0, now.at() - before.at());
        double byRate = time * falls.stream().mapToDouble(Fall::lapses).max().orElse(0);
        double byTtl =
                before.meanTtl() > 0 ? before.expiring() * time / before.meanTtl() : stored ? before.expiring() : 0;
        return Math.max(counted, Math.min(before.expiring(), Math.round(2 * Math.max(byRate, byTtl))));
    }

    /** Whether more keys are missing than the applications may have deleted since the last census. */
    private boolean isTooFew(long keys, long expected) {
        long usual = falls.stream().mapToLong(Fall::keys).max().orElse(0);
        long missing = expected - keys;
        return missing > Math.max(0, Math.min(2 * usual, Math.max(FEW, expected / 2)))
                && (missing >= MANY || missing * 100 >= expected);
    }
}
