package dev.lockstep.client.internal.runtime;

import dev.lockstep.client.Failover;
import dev.lockstep.client.LostWrites;
import dev.lockstep.client.ReplicaEvent;
import dev.lockstep.client.UnsafeSetting;
import java.util.function.Supplier;

/** Receives the events that the client reports to the application and to the log. Never throws. */
public interface Events {

    Counters counters();

    /** Another process answers at the primary's address. Any {@link #onWritesLost} follows, and then {@link #onFailover}. */
    void onRestartDetected(String shard);

    void onFailover(Failover failover);

    void onReplicaChanged(ReplicaEvent replica, boolean up);

    void onUnsafeSetting(UnsafeSetting setting);

    void onWritesLost(LostWrites lost);

    boolean hasLostWritesListener();

    /**
     * The full journal of unreplicated writes has evicted entries.
     *
     * @param reason why no replica has confirmed the writes
     */
    void onJournalOverflow(String shard, long writes, Supplier<String> reason);
}
