package dev.lockstep.client.internal.call;

/** The receiver of a hash slot's calls: the owning shard, or a queue while the slot changes its owner. */
public interface CallDestination {

    void submit(Call call);

    /** Why calls wait here, for the message of an exception. */
    String waitReason();

    /** Whether this is a shard that still imports the call's slot, and so executes the call only after an {@code ASKING}. */
    default boolean isImporting() {
        return false;
    }
}
