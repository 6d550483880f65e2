package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult.Sample;
import java.util.List;

/** Computes the write rate that the source of a copy drill achieved. */
public final class WriteRate {

    private WriteRate() {}

    /** How many writes the source acknowledged per second, between the copier's first report and the last write. */
    public static long perSecond(List<Sample> samples, long lengthNanos) {
        List<Sample> samplesUnderLoad = samples.stream()
                .filter(sample -> sample.atNanos() <= lengthNanos)
                .toList();
        if (samplesUnderLoad.size() < 2) {
            return 0;
        }
        Sample first = samplesUnderLoad.getFirst();
        Sample last = samplesUnderLoad.getLast();
        return Math.round((last.writes() - first.writes()) * 1e9 / Math.max(1, last.atNanos() - first.atNanos()));
    }
}
