package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.Map;

/**
 * When one sentinel last heard from the servers that it lists.
 *
 * @param peers the other sentinels, by ID
 * @param replicaDownTimes for how long it has flagged each replica as down; zero if it has not
 */
public record SentinelContacts(Map<String, Peer> peers, Map<NodeAddress, Duration> replicaDownTimes) {

    public static final SentinelContacts NONE = new SentinelContacts(Map.of(), Map.of());

    /**
     * Another sentinel.
     *
     * @param sinceHello the age of its last hello message, which tells of any failover that it knows
     * @param flagged whether it is down or disconnected, or has said that the primary is down
     */
    public record Peer(Duration sinceHello, boolean flagged) {

        /** A sentinel sends a hello every two seconds. */
        private static final Duration MAX_HELLO_AGE = Duration.ofSeconds(5);

        boolean isInContact() {
            return !flagged && sinceHello.compareTo(MAX_HELLO_AGE) <= 0;
        }
    }
}
