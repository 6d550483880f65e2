package dev.lockstep.sync;

/**
 * Receives the events of a copy. The copy's threads call it, several at once, and wait for it, so it must return soon. An exception
 * that it throws is logged and ignored.
 */
public interface SyncListener {

    /** Ignores all events. */
    SyncListener NONE = new SyncListener() {};

    /** A shard of the source has entered another phase. The last is {@link SyncProgress.Phase#LIVE}, which may recur. */
    default void phase(String shard, SyncProgress.Phase phase) {}

    /**
     * A new copy with {@link Existing#REPLACE} begins, and the target has keys. Those that the source lacks will be removed.
     *
     * @param minKeyCount how many keys there are, counted up to 100,000
     */
    default void replaces(long minKeyCount) {}

    /**
     * The source has something that is not a key and cannot be copied, such as a search index. The copy goes on without it.
     *
     * @param message what it is, and what to do at the target; reported once, and also logged as a warning
     */
    default void leftOut(String message) {}

    /**
     * The source refuses PSYNC, and is copied key by key. Called again only if the method of change detection changes.
     *
     * @param message the reason, how changes are detected, and the resulting guarantees; also logged as a warning
     */
    default void keyByKey(String message) {}

    /**
     * A key-by-key copy lags on a key that is too large for its rate of change. Called once per key, for at most 20 keys.
     *
     * @param warning names the key, the cost of reading it, and the lag; also logged as a warning
     */
    default void hotKey(String warning) {}

    /** A shard's copy is stalled for a possibly transient reason. Called again only if the reason changes. */
    default void hindered(String shard, String reason) {}

    /** A shard's copy has failed permanently. */
    default void ended(String shard, RuntimeException cause) {}
}
