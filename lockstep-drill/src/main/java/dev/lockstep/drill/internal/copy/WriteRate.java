package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult.Sample;
import java.util.List;

/** Finds how fast the source of a copy drill took writes. */
public final class WriteRate {

    private WriteRate() {}

    /** How many writes the source acknowledged per second, between the copier's first report and the last write. */
    public static long perSecond(List<Sample> samples, long lengthNanos) {
        List<Sample> during =
                samples.stream().filter(one -> one.atNanos() <= lengthNanos).toList();
        if (during.size() < 2) {
            return 0;
        }
        Sample first = during.get(0);
        Sample last = during.get(during.size() - 1);
        return Math.round((last.writes() - first.writes()) * 1e9 / Math.max(1, last.atNanos() - first.atNanos()));
    }
}
