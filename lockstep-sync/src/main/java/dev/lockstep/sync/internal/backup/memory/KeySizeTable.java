package dev.lockstep.sync.internal.backup.memory;

import dev.lockstep.format.internal.key.SipHash;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Sums up the sizes of keys in bounded memory. Confined to one thread.
 *
 * <p>The sums are exact until the table is full. It then keeps only the large keys, and one in {@code sampleWeight} keys, chosen by hash. A
 * key's bytes up to {@code largeKeyThresholdBytes} are extrapolated from that sample (a Horvitz-Thompson estimate). The bytes above count
 * exactly, so that a single large key cannot distort the sum. The reported bounds include three standard errors.
 */
final class KeySizeTable {
    private static final int STANDARD_ERRORS = 3;

    /**
     * The sizes of one key.
     *
     * @param loadingBytes the estimate while the load runs, with any staged name
     * @param finalBytes the estimate after the load; 0 if the key is then gone
     */
    record Entry(KeySize size, int database, long minBytes, long estimatedBytes, long loadingBytes, long finalBytes) {}

    /** A sum of sizes extrapolated from the sample, with its variance. */
    private final class SampledSum {
        long total;
        double variance;

        /** @param sign 1 to add a key, and -1 to remove it */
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

    private final SipHash hasher = new SipHash(0, 0);
    private final long maxKeys;
    private final Map<Long, Entry> entriesByHash = new HashMap<>();
    private long trackedMembers;
    private long sampleWeight = 1;
    private long largeKeyThresholdBytes;
    private SampledSum minBytes = new SampledSum();
    private SampledSum loadingBytes = new SampledSum();

    KeySizeTable(long maxKeys) {
        this.maxKeys = maxKeys;
    }

    /** Null for a key that does not exist, or is not in the sample. */
    @Nullable
    Entry get(int database, byte[] name) {
        return entriesByHash.get(hashOf(database, name));
    }

    @Nullable
    Entry remove(int database, byte[] name) {
        long hash = hashOf(database, name);
        Entry entry = entriesByHash.remove(hash);
        if (entry != null) {
            updateTotals(hash, entry, -1);
        }
        return entry;
    }

    void removeIf(Predicate<Entry> condition) {
        entriesByHash.values().removeIf(condition);
        recount();
    }

    void put(byte[] name, Entry entry) {
        long hash = hashOf(entry.database, name);
        Entry replaced = entriesByHash.put(hash, entry);
        if (replaced != null) {
            updateTotals(hash, replaced, -1);
        }
        updateTotals(hash, entry, 1);
        if (entriesByHash.size() > maxKeys) {
            compact();
        }
    }

    /** A lower bound of the sum, which may be negative. */
    long minBytes() {
        return minBytes.total - minBytes.errorMargin();
    }

    long loadingBytes() {
        return loadingBytes.total + loadingBytes.errorMargin();
    }

    long finalBytes() {
        SampledSum sum = new SampledSum();
        entriesByHash.forEach((hash, entry) -> sum.add(hash, entry.finalBytes, 1));
        return sum.total + sum.errorMargin();
    }

    /** How large a key that the sample lacks can be. */
    long maxUnsampledBytes() {
        return largeKeyThresholdBytes;
    }

    /** How many members of collections the entries remember individually. */
    long trackedMembers() {
        return trackedMembers;
    }

    private void updateTotals(long hash, Entry entry, int sign) {
        minBytes.add(hash, entry.minBytes, sign);
        loadingBytes.add(hash, entry.loadingBytes, sign);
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
        loadingBytes = new SampledSum();
        trackedMembers = 0;
        entriesByHash.forEach((hash, entry) -> updateTotals(hash, entry, 1));
    }

    private long hashOf(int database, byte[] name) {
        hasher.hashKey(database, ByteBuffer.wrap(name));
        return hasher.low();
    }
}
