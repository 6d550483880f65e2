package dev.lockstep.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Which server counts as the primary where the watcher cannot know. */
class InterviewTest {

    private static Node silent(String host) {
        return new Node(new NodeAddress(host, 6379), null, null, false, "nothing listens there", null, true);
    }

    private static Node primary(String host) {
        ReplicationInfo info =
                ReplicationInfo.parse("role:master\nmaster_repl_offset:1\nmaster_replid:" + "a".repeat(40));
        return new Node(new NodeAddress(host, 6379), host, info, true, null, "redis 7.2.4", true);
    }

    private static SentinelView naming(Node node, String flags) {
        return new SentinelView(new NodeAddress("10.0.0.9", 26379), true, null, node.address(), 0, flags, 1, 2);
    }

    @Test
    void a_detached_replica_is_not_the_primary_unless_there_may_be_a_failover() {
        Node real = primary("10.0.0.1");
        Node detached = primary("10.0.0.2");
        Shard shard = new Shard("mymaster", List.of(SlotRange.ALL), 0, detached, List.of(real));
        SentinelView calm = naming(real, "master");
        Shard named = Interview.asNamed(shard, List.of(calm, calm));
        assertThat(named.primary()).isEqualTo(real);
        assertThat(named.replicas()).containsExactly(detached);
        assertThat(List.of(
                        List.of(calm),
                        List.of(calm, calm, naming(detached, "master")),
                        List.of(calm, calm, naming(real, "master,failover_in_progress"))))
                .allSatisfy(sentinels ->
                        assertThat(Interview.asNamed(shard, sentinels)).isEqualTo(shard));
    }

    @Test
    void a_primary_that_was_dead_before_anybody_looked_stands_in_its_place() {
        Node one = silent("10.0.0.1");
        Node other = silent("10.0.0.2");
        Shard shard = new Shard("mymaster", List.of(SlotRange.ALL), 0, null, List.of(one, other));
        assertThat(Interview.placed(shard, other.address()).primary()).isEqualTo(other);
        assertThat(Interview.placed(shard, other.address()).replicas()).containsExactly(one);
        assertThat(Interview.placed(shard, null)).as("it may be either").isEqualTo(shard);
    }
}
