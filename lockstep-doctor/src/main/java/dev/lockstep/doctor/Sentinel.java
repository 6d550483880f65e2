package dev.lockstep.doctor;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.internal.RedisCli;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One sentinel's replies to the health check's queries.
 *
 * @param view its state in the topology
 * @param namedPrimary the canonical address of the primary that it names; null if it names none
 * @param cli builds the redis-cli commands that fixes suggest
 * @param info its {@code INFO}
 * @param masterFields its {@code SENTINEL MASTER}
 * @param quorumError the error of {@code SENTINEL CKQUORUM}; empty if there is a quorum
 */
record Sentinel(
        SentinelView view,
        @Nullable NodeAddress namedPrimary,
        RedisCli cli,
        QueryStatus queryStatus,
        Fields info,
        Fields masterFields,
        String quorumError) {

    static final String DOWN_AFTER = "down-after-milliseconds";

    Location where() {
        return queryStatus.where();
    }

    NodeAddress address() {
        return view.address();
    }

    String setCommand(String name, String value) {
        return cli.atSentinel(address(), setting(name, value));
    }

    /** As {@link #setCommand}, and tried again until the sentinel has taken it. */
    String setCommandWithRetry(String name, String value) {
        return "until " + cli.atSentinel(address(), "-e " + setting(name, value)) + "; do sleep 1; done";
    }

    /** Those that have replied to SENTINEL MASTER. */
    static List<Sentinel> answering(List<Sentinel> sentinels) {
        return sentinels.stream()
                .filter(sentinel -> !sentinel.masterFields.text("name").isEmpty())
                .toList();
    }

    /** The quorum that counts, since any sentinel that reaches its own can lead a failover; 0 if none has answered. */
    static long lowestQuorum(List<Sentinel> sentinels) {
        return answering(sentinels).stream()
                .mapToLong(sentinel -> sentinel.masterFields.number("quorum", 1))
                .min()
                .orElse(0);
    }

    private String setting(String name, String value) {
        return "SENTINEL SET " + RedisCli.quoted(masterFields.text("name")) + " " + name + " " + RedisCli.quoted(value);
    }
}
