package dev.lockstep.readthrough.internal.cache.read;

/** How long a lookup waits for other callers' loads. */
public enum WaitMode {
    NONE,
    /** For one load only, so that loads which store nothing do not run one by one. After a timeout, the limit adapts to how long loads take. */
    ADAPTIVE,
    /** Up to the cache's configured maximum. */
    FULL,
    /** As {@link #FULL}, but a load that it has begun to wait for may take up to the cache's maximum load time. */
    WHOLE_LOAD;

    /**
     * @param isFirstLoad whether the key's claim is still the first one that this lookup has found
     * @param isOverdue whether the lookup has already taken the cache's maximum wait
     */
    boolean waitsFor(boolean isFirstLoad, boolean isOverdue) {
        return switch (this) {
            case NONE -> false;
            case ADAPTIVE -> isFirstLoad;
            case FULL -> true;
            case WHOLE_LOAD -> isFirstLoad || !isOverdue;
        };
    }
}
