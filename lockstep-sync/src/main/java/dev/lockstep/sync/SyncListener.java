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
     * A new copy begins, and the target has keys that it did not write. Those that the source lacks will be removed.
     *
     * @param atLeast how many keys there are, counted up to 100,000
     */
    default void replaces(long atLeast) {}

    /**
     * A shard of the source holds no key, and the target does. Nothing is removed, since the source may be the wrong one, or have
     * lost its data; the copy waits until the source has a key. To empty the target instead, set {@link SyncSettings#existing}.
     */
    default void sourceIsEmpty(String shard) {}

    /**
     * The source has something that is not a key and cannot be copied, such as a search index. The copy goes on without it.
     *
     * @param what what it is, and what to do at the target; reported once, and also logged as a warning
     */
    default void leftOut(String what) {}

    /**
     * The source refuses PSYNC, and is copied key by key. Called again only if the copy comes to learn of changes in another way.
     *
     * @param how why that is so, how the copy learns of changes, and what it promises; also logged as a warning
     */
    default void keyByKey(String how) {}

    /**
     * A copy key by key lags for a key that is too large for how often it changes. Called once for each such key, and for at most 20.
     *
     * @param warning names the key, what a read of it costs the source, and the lag; also logged as a warning
     */
    default void hotKey(String warning) {}

    /** A shard's copy is stalled, for a reason that may pass. Called again only for another reason. */
    default void hindered(String shard, String why) {}

    /** A shard's copy has ended without being stopped. The cause will not pass by itself. */
    default void ended(String shard, RuntimeException why) {}
}
