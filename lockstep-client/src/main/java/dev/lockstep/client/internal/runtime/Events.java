package dev.lockstep.client.internal.runtime;

import dev.lockstep.client.Failover;
import dev.lockstep.client.LostWrites;
import dev.lockstep.client.ReplicaEvent;
import dev.lockstep.client.UnsafeSetting;
import java.util.function.Supplier;

/** Takes the events that the client reports to the application and to the log. Never throws. */
public interface Events {

    Counters counters();

    /** Another process answers at the primary's address. Its losses follow, and then {@link #failedOver}. */
    void restartDetected(String shard);

    void failedOver(Failover failover);

    void replicaChanged(ReplicaEvent replica, boolean up);

    void unsafe(UnsafeSetting setting);

    void writesLost(LostWrites lost);

    /** Whether the application has a listener for lost writes. */
    boolean hearsOfLosses();

    /** @param why says why no replica has confirmed the writes */
    void writesForgotten(String shard, long writes, Supplier<String> why);
}
