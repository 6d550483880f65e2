package dev.lockstep.sync.verify;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Checks the keys of the target once the source has been scanned. It is not enough that the source has such a key: if it was created behind
 * the scan, its value has not been compared yet. Thread-safe.
 */
final class ExtraKeySearch {

    private static final long MAX_FILTER_BYTES = Runtime.getRuntime().maxMemory() / 16;

    private final QuickPass quickPass;
    private final PairedReader sides;
    private final KeyBloomFilter compared;

    ExtraKeySearch(QuickPass quickPass, PairedReader sides, long expectedKeys, long seed) {
        this.quickPass = quickPass;
        this.sides = sides;
        this.compared = new KeyBloomFilter(expectedKeys, MAX_FILTER_BYTES, seed);
    }

    /** Records keys that the scan of the source has found, and returns them. */
    List<byte[]> markCompared(List<byte[]> names) {
        names.forEach(compared::add);
        return names;
    }

    /** Returns the keys that need {@link #findSuspects}. */
    List<byte[]> findCandidates(List<byte[]> names) throws InterruptedException {
        return quickPass.allExistAtSource(names)
                ? names.stream().filter(this::isUncompared).toList()
                : names;
    }

    /** Returns the keys that the source lacks, or that are new there and seem to differ. */
    List<byte[]> findSuspects(List<byte[]> names) throws InterruptedException {
        List<byte[]> missingKeys = sides.source().missing(names);
        List<byte[]> suspects = new ArrayList<>(sides.missingInMerged(missingKeys));
        Set<ByteBuffer> missing = missingKeys.stream().map(ByteBuffer::wrap).collect(Collectors.toSet());
        List<byte[]> created = names.stream()
                .filter(name -> isUncompared(name) && !missing.contains(ByteBuffer.wrap(name)))
                .toList();
        if (!created.isEmpty()) {
            suspects.addAll(sides.unequal(created));
        }
        return suspects;
    }

    private boolean isUncompared(byte[] name) {
        return !compared.mightContain(name);
    }
}
