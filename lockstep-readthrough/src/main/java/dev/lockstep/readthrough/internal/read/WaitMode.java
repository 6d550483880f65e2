package dev.lockstep.readthrough.internal.read;

/** How long a lookup waits for other callers' loads. */
public enum WaitMode {
    NONE,
    /** For one load only, so that loads which store nothing do not run one by one. After a timeout, the limit adapts to how long loads take. */
    ADAPTIVE,
    /** Up to the cache's configured maximum. */
    FULL;

    /** @param isFirstLoad whether the key's claim is still the first one that this lookup has found */
    boolean waitsFor(boolean isFirstLoad) {
        return this == FULL || (this == ADAPTIVE && isFirstLoad);
    }
}
