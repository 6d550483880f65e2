package dev.lockstep.sync.internal.backup.memory;

import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SipHash;
import dev.lockstep.format.internal.key.Staging;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the sizes of the keys that a simulated load of files has written to one server, and the peak of their sum, to predict whether the
 * load fits. Each size has a lower bound and a generous estimate. Confined to one thread.
 */
final class KeySizeTable {
    /* When the table is full, it keeps the large keys and a sample of the others, chosen by hash. Each sampled key then stands for
     * sampleWeight keys. Only its bytes up to largeKeyThresholdBytes are multiplied, so that a single large key cannot distort the sum. The
     * reported bounds include the sampling error. */

    private static final int HEAP_BYTES_PER_KEY = 400;
    private static final int HEAP_BYTES_PER_MEMBER = 48;
    private static final int MAX_KEYS = 1 << 18;
    private static final int STANDARD_ERRORS = 3;

    /**
     * The sizes of one key.
     *
     * @param isTemporary whether the load removes the key before it ends
     * @param prefixBytes the extra bytes of the key's staged name: a longer, temporary name under which a load may build a key before
     *     renaming it
     */
    private record Entry(
            KeySize size, int database, boolean isTemporary, long minBytes, long estimatedBytes, int prefixBytes) {}

    /** A sum of sizes extrapolated from the sample, with its variance. The sign is 1 to add a key, and -1 to remove it. */
    private final class SampledSum {
        long total;
        double variance;

        void add(long hash, long bytes, int sign) {
            long capped = Math.min(bytes, largeKeyThresholdBytes);
            total += sign * (bytes - capped);
            if (isSampled(hash)) {
                total += sign * capped * sampleWeight;
                variance += sign * (double) capped * capped * sampleWeight * (sampleWeight - 1);
            }
        }

        long errorMargin() {
            return (long) (STANDARD_ERRORS * Math.sqrt(Math.max(0, variance)));
        }
    }

    final MemoryLayout layout;
    private final SipHash hasher = new SipHash(0, 0);
    private final Predicate<DatabaseKey> survivesLoad;
    private final long maxKeys;
    private final long maxMembers;
    private final Map<Long, Entry> entriesByHash = new HashMap<>();
    private long trackedMembers;
    private long sampleWeight = 1;
    private long largeKeyThresholdBytes;
    private SampledSum minBytes = new SampledSum();
    private SampledSum estimatedBytes = new SampledSum();
    private long minPeakBytes;
    private long estimatedPeakBytes;
    private long largestDerivedBytes;

    /** The estimated size of the keys that {@link #forgetAll} has dropped. */
    private long forgottenBytes;

    /**
     * @param survivesLoad whether a key still exists when the load has ended; it is given the key's final name, without any temporary
     *     prefix
     */
    KeySizeTable(MemoryLayout layout, long maxHeapBytes, Predicate<DatabaseKey> survivesLoad) {
        this.layout = layout;
        this.survivesLoad = survivesLoad;
        this.maxKeys = Math.max(64, Math.min(MAX_KEYS, maxHeapBytes / 2 / HEAP_BYTES_PER_KEY));
        this.maxMembers = maxHeapBytes / 2 / HEAP_BYTES_PER_MEMBER;
    }

    /**
     * Returns how many more collection members fit into the heap budget. A {@code KeySize} remembers members individually, to tell updates
     * from additions. The result is the limit for a key that is not currently in the table.
     */
    long freeMembers() {
        return maxMembers - trackedMembers;
    }

    /** Like {@link #freeMembers}, for a key of a snapshot. Such keys leave half of the budget to the keys that commands create. */
    long freeMembersForSnapshot() {
        return maxMembers / 2 - trackedMembers;
    }

    /** Updates the peaks. Call it before each write, because that is when a server checks its memory limit. */
    void recordPeak() {
        recordPeak(0, 0);
    }

    /**
     * Records the peak while the server receives a request, whose buffers count towards the limit too.
     *
     * @param isCertain whether they count for the lower bound
     */
    void recordRequest(long requestBytes, boolean isCertain) {
        long bufferBytes = requestBytes + layout.spareBufferBytes(requestBytes);
        long minBufferBytes = isCertain ? requestBytes + layout.minSpareBufferBytes(requestBytes) : 0;
        recordPeak(minBufferBytes, bufferBytes + bufferBytes / 4);
    }

    /** Records the peak after a request has run: its spare buffer stays for the next writes. */
    void recordSpareBuffer(long requestBytes) {
        long bufferBytes = layout.spareBufferBytes(requestBytes);
        recordPeak(0, bufferBytes + bufferBytes / 4);
    }

    private void recordPeak(long minBufferBytes, long estimatedBufferBytes) {
        minPeakBytes = Math.max(minPeakBytes, minBytes.total - minBytes.errorMargin() + minBufferBytes);
        estimatedPeakBytes = Math.max(
                estimatedPeakBytes,
                estimatedBytes.total + estimatedBytes.errorMargin() + forgottenBytes + estimatedBufferBytes);
    }

    /** Records the size of a value that a command computes from other keys. */
    void recordDerived(long bytes) {
        largestDerivedBytes =
                Math.max(largestDerivedBytes, bytes + largeKeyThresholdBytes); // the sample may lack a smaller input
    }

    long estimatedBytesOf(int database, byte[] name) {
        Entry entry = entriesByHash.get(hashOf(database, name));
        return entry == null ? 0 : entry.estimatedBytes;
    }

    @Nullable
    KeySize remove(int database, byte[] name) {
        long hash = hashOf(database, name);
        Entry entry = entriesByHash.remove(hash);
        if (entry == null) {
            return null;
        }
        updateTotals(hash, entry, -1);
        return entry.size;
    }

    /** Adds or replaces a key. The caller must not modify {@code size} while it is in the table. */
    void put(int database, byte[] name, KeySize size) {
        byte[] realName = Staging.finalNameOf(name);
        long keyBytes = layout.keyBytes(realName.length, size.expires);
        long valueBytes = size.estimatedBytes();

        Entry entry = new Entry(
                size,
                database,
                !survivesLoad.test(DatabaseKey.of(database, realName)),
                size.surelyExists() ? keyBytes + size.minBytes() : 0,
                keyBytes + keyBytes / 4 + valueBytes,
                (int) (layout.keyBytes(name.length, size.expires) - keyBytes));
        long hash = hashOf(database, name);
        Entry replaced = entriesByHash.put(hash, entry);
        if (replaced != null) {
            updateTotals(hash, replaced, -1);
        }
        updateTotals(hash, entry, 1);
        if (entriesByHash.size() > maxKeys) {
            compact();
        }
    }

    private void updateTotals(long hash, Entry entry, int sign) {
        minBytes.add(hash, entry.isTemporary ? 0 : entry.minBytes, sign);
        estimatedBytes.add(hash, entry.estimatedBytes + entry.prefixBytes, sign);
        trackedMembers += (long) sign * entry.size.trackedMembers();
    }

    /** Raises the large-key threshold to twice the size at the 7/8 quantile, and halves the sample until the table is at most half full. */
    private void compact() {
        long[] sizes = entriesByHash.values().stream()
                .mapToLong(Entry::estimatedBytes)
                .sorted()
                .toArray();
        largeKeyThresholdBytes = Math.max(largeKeyThresholdBytes, 2 * sizes[sizes.length / 8 * 7]);
        dropUnsampled();
        while (entriesByHash.size() > maxKeys / 2) {
            sampleWeight *= 2;
            dropUnsampled();
        }
        recount();
    }

    private void dropUnsampled() {
        entriesByHash
                .entrySet()
                .removeIf(
                        each -> !isSampled(each.getKey()) && each.getValue().estimatedBytes <= largeKeyThresholdBytes);
    }

    private boolean isSampled(long hash) {
        return (hash & (sampleWeight - 1)) == 0;
    }

    private void recount() {
        if (entriesByHash.isEmpty()) {
            sampleWeight = 1;
            largeKeyThresholdBytes = 0;
        }
        minBytes = new SampledSum();
        estimatedBytes = new SampledSum();
        trackedMembers = 0;
        entriesByHash.forEach((hash, entry) -> updateTotals(hash, entry, 1));
    }

    /** @param database -1 for all */
    void flush(int database) {
        entriesByHash.values().removeIf(entry -> database < 0 || entry.database == database);
        forgottenBytes = database < 0 ? 0 : forgottenBytes;
        recount();
    }

    /**
     * Stops tracking individual keys after a command that may have deleted or moved any of them, such as SWAPDB or a script. Their total
     * stays in the estimate, but leaves the lower bound.
     */
    void forgetAll() {
        forgottenBytes += estimatedBytes.total + estimatedBytes.errorMargin();
        entriesByHash.clear();
        recount();
    }

    /**
     * Returns, in this order: the lower bounds of the peak and of the final size, the estimates of both, and the largest computed value.
     */
    MemoryEstimate estimate() {
        recordPeak();
        SampledSum atEnd = new SampledSum();
        entriesByHash.forEach((hash, entry) -> atEnd.add(hash, entry.isTemporary ? 0 : entry.estimatedBytes, 1));
        return new MemoryEstimate(
                minPeakBytes,
                Math.max(0, minBytes.total - minBytes.errorMargin()),
                estimatedPeakBytes,
                atEnd.total + atEnd.errorMargin() + forgottenBytes,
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
