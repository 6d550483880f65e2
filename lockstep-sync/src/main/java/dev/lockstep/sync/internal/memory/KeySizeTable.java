package dev.lockstep.sync.internal.memory;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.SipHash;
import dev.lockstep.sync.internal.key.Staging;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The sizes of the keys that a load has written to one server so far, and the peak of their sum. Confined to one thread. */
final class KeySizeTable {
    /* When the table is full, it keeps the large keys and a sample of the others, chosen by hash. A sampled key stands for `weight` keys,
     * but only with its bytes up to the threshold, so that a single large key is not multiplied. The bounds allow for the sample's error. */

    private static final int HEAP_PER_KEY = 400;
    private static final int HEAP_PER_MEMBER = 48;
    private static final int MAX_KEYS = 1 << 18;
    private static final int STANDARD_ERRORS = 3;

    /** @param isTemporary whether the load removes it at its end */
    private record Entry(
            KeySize size, int database, boolean isTemporary, long minBytes, long estimatedBytes, int prefixBytes) {}

    private final class Sum {
        long total;
        double variance;

        void add(long hash, long bytes, int sign) {
            long capped = Math.min(bytes, threshold);
            total += sign * (bytes - capped);
            if (isSampled(hash)) {
                total += sign * capped * weight;
                variance += sign * (double) capped * capped * weight * (weight - 1);
            }
        }

        long error() {
            return (long) (STANDARD_ERRORS * Math.sqrt(Math.max(0, variance)));
        }
    }

    final MemoryLayout layout;
    private final SipHash hasher = new SipHash(0, 0);
    private final Predicate<DatabaseKey> remains;
    private final long maxKeys;
    private final long maxMembers;
    private final Map<Long, Entry> entries = new HashMap<>();
    private long members;
    private long weight = 1;
    private long threshold;
    private Sum minBytes = new Sum();
    private Sum estimatedBytes = new Sum();
    private long minPeakBytes;
    private long estimatedPeakBytes;
    private long largestDerivedBytes;

    /** Of the keys that {@link #forgetAll} has dropped. */
    private long forgottenBytes;

    /** @param remains whether a key, by its real name, is still there when the load has ended */
    KeySizeTable(MemoryLayout layout, long maxHeapBytes, Predicate<DatabaseKey> remains) {
        this.layout = layout;
        this.remains = remains;
        this.maxKeys = Math.max(64, Math.min(MAX_KEYS, maxHeapBytes / 2 / HEAP_PER_KEY));
        this.maxMembers = maxHeapBytes / 2 / HEAP_PER_MEMBER;
    }

    /** How many members a key outside the table may track. */
    long freeMembers() {
        return maxMembers - members;
    }

    /** The same for a key of a snapshot. These leave half to the keys that commands create. */
    long freeMembersForSnapshot() {
        return maxMembers / 2 - members;
    }

    /** A server compares its memory with its limit before a write, so call this before each. */
    void recordPeak() {
        recordPeak(0, 0);
    }

    /** With the buffers of a large request, which count too. */
    void recordPeak(long minBufferBytes, long estimatedBufferBytes) {
        minPeakBytes = Math.max(minPeakBytes, minBytes.total - minBytes.error() + minBufferBytes);
        estimatedPeakBytes = Math.max(
                estimatedPeakBytes,
                estimatedBytes.total + estimatedBytes.error() + forgottenBytes + estimatedBufferBytes);
    }

    void recordDerived(long bytes) {
        largestDerivedBytes = Math.max(largestDerivedBytes, bytes + threshold); // the sample may lack a smaller input
    }

    long estimatedBytesOf(int database, byte[] name) {
        Entry entry = entries.get(hashOf(database, name));
        return entry == null ? 0 : entry.estimatedBytes;
    }

    @Nullable
    KeySize remove(int database, byte[] name) {
        long hash = hashOf(database, name);
        Entry entry = entries.remove(hash);
        if (entry == null) {
            return null;
        }
        count(hash, entry, -1);
        return entry.size;
    }

    /** The size must not change until it is removed again. */
    void put(int database, byte[] name, KeySize size) {
        byte[] realName = Staging.realName(name);
        long keyBytes = layout.key(realName.length, size.expires);
        long valueBytes = size.estimatedBytes();

        Entry entry = new Entry(
                size,
                database,
                !remains.test(DatabaseKey.of(database, realName)),
                size.surelyExists() ? keyBytes + size.minBytes() : 0,
                keyBytes + keyBytes / 4 + valueBytes,
                (int) (layout.key(name.length, size.expires) - keyBytes));
        long hash = hashOf(database, name);
        Entry replaced = entries.put(hash, entry);
        if (replaced != null) {
            count(hash, replaced, -1);
        }
        count(hash, entry, 1);
        if (entries.size() > maxKeys) {
            compact();
        }
    }

    private void count(long hash, Entry entry, int sign) {
        minBytes.add(hash, entry.isTemporary ? 0 : entry.minBytes, sign);
        estimatedBytes.add(hash, entry.estimatedBytes + entry.prefixBytes, sign);
        members += (long) sign * entry.size.trackedMembers();
    }

    private void compact() {
        long[] sizes = entries.values().stream()
                .mapToLong(Entry::estimatedBytes)
                .sorted()
                .toArray();
        threshold = Math.max(threshold, 2 * sizes[sizes.length / 8 * 7]);
        dropUnsampled();
        while (entries.size() > maxKeys / 2) {
            weight *= 2;
            dropUnsampled();
        }
        recount();
    }

    private void dropUnsampled() {
        entries.entrySet().removeIf(each -> !isSampled(each.getKey()) && each.getValue().estimatedBytes <= threshold);
    }

    private boolean isSampled(long hash) {
        return (hash & (weight - 1)) == 0;
    }

    private void recount() {
        if (entries.isEmpty()) {
            weight = 1;
            threshold = 0;
        }
        minBytes = new Sum();
        estimatedBytes = new Sum();
        members = 0;
        entries.forEach((hash, entry) -> count(hash, entry, 1));
    }

    /** @param database -1 for all */
    void flush(int database) {
        entries.values().removeIf(entry -> database < 0 || entry.database == database);
        forgottenBytes = database < 0 ? 0 : forgottenBytes;
        recount();
    }

    /** Any key may be gone, or be in another database. */
    void forgetAll() {
        forgottenBytes += estimatedBytes.total + estimatedBytes.error();
        entries.clear();
        recount();
    }

    Estimate estimate() {
        recordPeak();
        Sum atEnd = new Sum();
        entries.forEach((hash, entry) -> atEnd.add(hash, entry.isTemporary ? 0 : entry.estimatedBytes, 1));
        return new Estimate(
                minPeakBytes,
                Math.max(0, minBytes.total - minBytes.error()),
                estimatedPeakBytes,
                atEnd.total + atEnd.error() + forgottenBytes,
                largestDerivedBytes);
    }

    private long hashOf(int database, byte[] name) {
        hasher.reset();
        hasher.add(database);
        hasher.add(ByteBuffer.wrap(name));
        hasher.finish();
        return hasher.low();
    }
}
