package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.file.SoundData;

/** Opens {@link OfflineCheck} to the fuzzers of other packages. */
public final class OfflineChecks {

    private OfflineChecks() {}

    /** Null if a load would take the data. */
    public static String refusal(SoundData data) throws InterruptedException {
        return new OfflineCheck(warning -> {}).refusal(data, bytes -> {});
    }
}
