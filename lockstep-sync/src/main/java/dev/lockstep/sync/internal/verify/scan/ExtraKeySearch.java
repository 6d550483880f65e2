package dev.lockstep.sync.internal.verify.scan;

import dev.lockstep.sync.internal.verify.content.PairedReader;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Checks the keys of the target once the source has been scanned. A key is a suspect if the source lacks it (an extra key), or if the
 * source's scan has not seen it: it was then created behind that scan, and its value has not been compared. Thread-safe.
 */
public final class ExtraKeySearch {

    private static final int HEAP_TO_FILTER_RATIO = 16;
    private static final long MAX_FILTER_BYTES = Runtime.getRuntime().maxMemory() / HEAP_TO_FILTER_RATIO;
    private static final double MAX_FALSE_POSITIVE_RATE = 0.01;

    private final QuickPass quickPass;
    private final PairedReader sides;
    private final KeyBloomFilter compared;
    private final boolean reportsExtraKeys;

    /** @param reportsExtraKeys false if another source database is mapped to the same target database, and its search has reported them */
    public ExtraKeySearch(
            QuickPass quickPass, PairedReader sides, long expectedKeys, long seed, boolean reportsExtraKeys) {
        this.reportsExtraKeys = reportsExtraKeys;
        this.quickPass = quickPass;
        this.sides = sides;
        this.compared = new KeyBloomFilter(expectedKeys, MAX_FILTER_BYTES, seed);
    }

    /** Records keys that the scan of the source has found, and returns them. */
    public List<byte[]> markCompared(List<byte[]> names) {
        names.forEach(compared::add);
        return names;
    }

    /** The cheap first check. If none of the keys can be extra, only the uncompared ones need {@link #findSuspects}; otherwise all do. */
    public List<byte[]> findCandidates(List<byte[]> names) throws InterruptedException {
        return !reportsExtraKeys || quickPass.allExistAtSource(names)
                ? names.stream().filter(this::isUncompared).toList()
                : names;
    }

    /** The full check: returns the keys that no source database has, and the uncompared ones that this database has. */
    public List<byte[]> findSuspects(List<byte[]> names) throws InterruptedException {
        List<byte[]> missingKeys = sides.source().missing(names);
        List<byte[]> suspects = new ArrayList<>(reportsExtraKeys ? sides.missingInMerged(missingKeys) : List.of());
        Set<ByteBuffer> missing = missingKeys.stream().map(ByteBuffer::wrap).collect(Collectors.toSet());
        names.stream()
                .filter(name -> isUncompared(name) && !missing.contains(ByteBuffer.wrap(name)))
                .forEach(suspects::add);
        return suspects;
    }

    /** A warning if the Bloom filter is so full that it takes many new keys for compared ones; otherwise null. */
    public @Nullable String describeOverflow(int database, long scannedKeys) {
        double rate = compared.falsePositiveRate();
        if (rate <= MAX_FALSE_POSITIVE_RATE) {
            return null;
        }
        long neededBytes = KeyBloomFilter.bytesFor(scannedKeys);
        return "database " + database + " has too many keys to track, so about " + Math.round(100 * rate)
                + "% of any keys created during the comparison were not compared. "
                + (neededBytes > MAX_FILTER_BYTES
                        ? "Increase the heap, for example with JDK_JAVA_OPTIONS=-Xmx"
                                + (((neededBytes * HEAP_TO_FILTER_RATIO) >> 20) + 1) + "m"
                        : "It had more keys than estimated at the start. Compare again when it has stopped growing");
    }

    private boolean isUncompared(byte[] name) {
        return !compared.mightContain(name);
    }
}
