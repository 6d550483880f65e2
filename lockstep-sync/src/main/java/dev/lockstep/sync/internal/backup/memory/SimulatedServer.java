package dev.lockstep.sync.internal.backup.memory;

import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.Staging;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The memory of one target server during a simulated load: its keys, its request buffers, and the peak of both. Each figure has a lower
 * bound and a generous estimate. Confined to one thread.
 */
final class SimulatedServer {

    private static final int HEAP_BYTES_PER_KEY = 400;
    private static final int HEAP_BYTES_PER_MEMBER = 48;
    private static final int MAX_KEYS = 1 << 18;

    final MemoryLayout layout;
    private final Predicate<DatabaseKey> survivesLoad;
    private final KeySizeTable keys;
    private final long maxMembers;
    private long minPeakBytes;
    private long estimatedPeakBytes;
    private long largestDerivedBytes;

    /** The estimated size of the keys that {@link #forgetAll} has dropped. */
    private long forgottenBytes;

    /** @param survivesLoad whether a key, by its final name, still exists when the load has ended */
    SimulatedServer(MemoryLayout layout, long maxHeapBytes, Predicate<DatabaseKey> survivesLoad) {
        this.layout = layout;
        this.survivesLoad = survivesLoad;
        this.keys = new KeySizeTable(Math.clamp(maxHeapBytes / 2 / HEAP_BYTES_PER_KEY, 64, MAX_KEYS));
        this.maxMembers = maxHeapBytes / 2 / HEAP_BYTES_PER_MEMBER;
    }

    /**
     * Returns how many more collection members fit into the heap budget. A {@code KeySize} remembers members individually, to tell updates
     * from additions. The result is the limit for a key that is not currently in the table.
     */
    long freeMembers() {
        return maxMembers - keys.trackedMembers();
    }

    /** Like {@link #freeMembers}, for a key of a snapshot. Such keys leave half of the budget to the keys that commands create. */
    long freeMembersForSnapshot() {
        return maxMembers / 2 - keys.trackedMembers();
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
        minPeakBytes = Math.max(minPeakBytes, keys.minBytes() + minBufferBytes);
        estimatedPeakBytes = Math.max(estimatedPeakBytes, keys.loadingBytes() + forgottenBytes + estimatedBufferBytes);
    }

    /** Records the size of a value that a command computes from other keys, of which the sample may lack a small one. */
    void recordDerived(long bytes) {
        largestDerivedBytes = Math.max(largestDerivedBytes, bytes + keys.maxUnsampledBytes());
    }

    long estimatedBytesOf(int database, byte[] name) {
        KeySizeTable.Entry entry = keys.get(database, name);
        return entry == null ? 0 : entry.estimatedBytes();
    }

    @Nullable
    KeySize remove(int database, byte[] name) {
        KeySizeTable.Entry entry = keys.remove(database, name);
        return entry == null ? null : entry.size();
    }

    /** Adds or replaces a key. The caller must not modify {@code size} until it has removed the key. */
    void put(int database, byte[] name, KeySize size) {
        byte[] finalName = Staging.finalNameOf(name);
        boolean survives = survivesLoad.test(DatabaseKey.of(database, finalName));
        long keyBytes = layout.keyBytes(finalName.length, size.expires);
        long stagedPrefixBytes = layout.keyBytes(name.length, size.expires) - keyBytes;
        long minBytes = survives && size.surelyExists() ? keyBytes + size.minBytes() : 0;
        long bytes = keyBytes + keyBytes / 4 + size.estimatedBytes(); // a quarter more as a margin, as for buffers
        keys.put(
                name,
                new KeySizeTable.Entry(
                        size, database, minBytes, bytes, bytes + stagedPrefixBytes, survives ? bytes : 0));
    }

    void flush(int database) {
        keys.removeIf(entry -> entry.database() == database);
    }

    void flushAll() {
        keys.removeIf(_ -> true);
        forgottenBytes = 0;
    }

    /**
     * Stops tracking individual keys after a command that may have deleted or moved any of them, such as SWAPDB or a script. Their total
     * stays in the estimate, but leaves the lower bound.
     */
    void forgetAll() {
        forgottenBytes += keys.loadingBytes();
        keys.removeIf(_ -> true);
    }

    MemoryEstimate estimate() {
        recordPeak();
        return new MemoryEstimate(
                minPeakBytes,
                Math.max(0, keys.minBytes()),
                estimatedPeakBytes,
                keys.finalBytes() + forgottenBytes,
                largestDerivedBytes);
    }
}
