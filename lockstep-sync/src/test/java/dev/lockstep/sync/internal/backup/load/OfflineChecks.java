package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.file.VerifiedServerData;

/** Opens {@link OfflineCheck} to the fuzzers of other packages. */
public final class OfflineChecks {

    private OfflineChecks() {}

    /** Null if a load would take the data. */
    public static String refusal(VerifiedServerData data) throws InterruptedException {
        return new OfflineCheck(warning -> {}).findLoadError(data, bytes -> {});
    }
}
