package dev.lockstep.client.internal.call;

/** Where the calls of a slot go: to the shard that owns the slot, or to a queue while the slot changes its owner. */
public interface CallDestination {

    void submit(Call call);

    /** Why calls wait here, for the message of an exception. */
    String trouble();
}
