package dev.lockstep.doctor;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.SentinelView;
import org.jspecify.annotations.Nullable;

/**
 * One sentinel, and what it reported about the group.
 *
 * @param view its last answer, as the topology has it
 * @param named the primary that it names, by the address that the topology uses; null if it names none
 * @param cli for lines that people type
 * @param info its {@code INFO}
 * @param group its {@code SENTINEL MASTER}
 * @param noQuorum why it could not get a failover agreed upon; empty if it could
 */
record Sentinel(
        SentinelView view,
        @Nullable NodeAddress named,
        RedisCli cli,
        Answers answers,
        Fields info,
        Fields group,
        String noQuorum) {

    Place where() {
        return answers.where();
    }

    NodeAddress address() {
        return view.address();
    }

    /** A line for a shell that has this sentinel set something of the group. */
    String set(String name, String value) {
        return cli.atSentinel(address(), setting(name, value));
    }

    /** As {@link #set}, and tried again until the sentinel has taken it. */
    String insist(String name, String value) {
        return "until " + cli.atSentinel(address(), "-e " + setting(name, value)) + "; do sleep 1; done";
    }

    private String setting(String name, String value) {
        return "SENTINEL SET " + RedisCli.quoted(group.text("name")) + " " + name + " " + RedisCli.quoted(value);
    }
}
