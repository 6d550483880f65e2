package dev.lockstep.topology.internal.switchover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.decide.ReplicaCheck;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** When a switchover is refused, and how it is to be done else. */
class SwitchoverDecisionTest {

    private static final NodeAddress A = new NodeAddress("a", 1);
    private static final NodeAddress B = new NodeAddress("b", 1);
    private static final NodeAddress C = new NodeAddress("c", 1);

    private final Map<NodeAddress, ReplicationInfo> reported =
            new HashMap<>(Map.of(A, primary(1000), B, replica(1000, 100), C, replica(990, 100)));
    private final Map<NodeAddress, String> silent = new HashMap<>();
    private final List<SentinelState> sentinels =
            new ArrayList<>(List.of(sentinel(1, A, "master"), sentinel(2, A, "master"), sentinel(3, A, "master")));

    /** As one that lists a replica, which acknowledged so many seconds ago. */
    private static ReplicationInfo primary(NodeAddress attached, int lag) {
        return ReplicationInfo.parse("role:master\r\nmaster_replid:h\r\nmaster_repl_offset:1000\r\nconnected_slaves:1"
                + "\r\nslave0:ip=" + attached.host() + ",port=" + attached.port()
                + ",state=online,offset=1000,lag=" + lag + "\r\n");
    }

    private static ReplicationInfo primary(long offset) {
        return ReplicationInfo.parse("role:master\r\nmaster_replid:h\r\nmaster_repl_offset:" + offset + "\r\n");
    }

    private static ReplicationInfo replica(long offset, int priority) {
        return replica("h", offset, "up", priority);
    }

    private static ReplicationInfo replica(String replicationId, long offset, String link, int priority) {
        return ReplicationInfo.parse("role:slave\r\nmaster_host:a\r\nmaster_port:1\r\nmaster_link_status:" + link
                + "\r\nmaster_replid:" + replicationId + "\r\nslave_repl_offset:" + offset + "\r\nslave_priority:"
                + priority
                + "\r\n");
    }

    private static SentinelState sentinel(int number, NodeAddress primary, String flags) {
        return sentinel(number, primary, flags, false, null, seen(B, "slave", 100), seen(C, "slave", 100));
    }

    private static SentinelState sentinel(
            int number,
            NodeAddress primary,
            String flags,
            boolean tilt,
            String noQuorum,
            SentinelState.Replica... replicas) {
        NodeAddress address = new NodeAddress("s", number);
        return new SentinelState(
                address,
                "id" + number,
                primary,
                primary,
                Set.of(flags.split(",")),
                2,
                tilt,
                noQuorum,
                List.of(replicas));
    }

    private static SentinelState.Replica seen(NodeAddress replica, String flags, int priority) {
        return new SentinelState.Replica(new NodeAddress("in." + replica.host(), 9), replica, Set.of(flags), priority);
    }

    private SwitchoverDecision decide(NodeAddress wanted) {
        return SwitchoverDecision.of(
                new SentinelGroupSnapshot(
                        "mymaster",
                        A,
                        reported,
                        silent,
                        silent.keySet(),
                        sentinels,
                        RedisCli.of(Deployment.parse("redis://h", Map.of()))),
                wanted);
    }

    private void refuses(NodeAddress wanted, String... words) {
        assertThatThrownBy(() -> decide(wanted))
                .isInstanceOfSatisfying(
                        SwitchoverException.class,
                        refusal -> assertThat(refusal.changed()).isFalse())
                .hasMessageStartingWith("The switchover was refused: ")
                .hasMessageContainingAll(words)
                .hasMessageEndingWith("Nothing was changed");
    }

    @Test
    void any_replica_in_step_may_be_chosen() {
        SwitchoverDecision decision = decide(null);
        assertThat(decision.sentinel()).isEqualTo(new NodeAddress("s", 1));
        assertThat(decision.candidates()).containsExactly(B, C);
        assertThat(decision.priorities()).isEmpty();
        assertThat(decision.priorityChanges()).isEmpty();
    }

    @Test
    void a_target_is_preferred_by_its_priority_and_found_by_either_address() {
        for (NodeAddress name : List.of(C, new NodeAddress("in.c", 9))) {
            SwitchoverDecision decision = decide(name);
            assertThat(decision.target()).isEqualTo(C);
            assertThat(decision.priorities()).isEqualTo(Map.of(B, 100, C, 100));
            assertThat(decision.priorityChanges()).isEqualTo(Map.of(C, 99));
        }
    }

    @Test
    void the_target_must_be_a_replica_that_may_be_primary() {
        refuses(A, "a:1 is already the primary of mymaster");
        refuses(new NodeAddress("x", 1), "x:1 is not a known replica of mymaster", "b:1", "c:1");
        reported.put(C, replica(1000, 0));
        refuses(C, "c:1 has replica-priority 0", "CONFIG SET replica-priority");
    }

    @Test
    void every_replica_that_a_sentinel_might_choose_must_be_in_step() {
        reported.put(C, replica("h", 1000, "down", 100));
        refuses(B, "replica c:1 has lost the link");
        reported.put(C, replica("other", 1000, "up", 100));
        refuses(null, "replica c:1 has a different replication ID", "(other)", "(h)");
        reported.put(A, primary(1000 + ReplicaCheck.MAX_LAG_BYTES));
        reported.put(C, replica(999, 100));
        refuses(null, "replica c:1 has a replication lag of 16 MiB");
        reported.put(C, primary(1000));
        refuses(null, "replica c:1 reports that it is a primary");
        reported.remove(C);
        silent.put(C, "cannot run INFO on c:1: connection refused");
        refuses(B, "replica c:1 is unreachable", "connection refused", "SENTINEL RESET mymaster");
    }

    @Test
    void a_replica_may_call_its_primary_by_a_name_that_means_nothing_here() {
        ReplicationInfo byName = ReplicationInfo.parse("role:slave\r\nmaster_host:redis-1\r\nmaster_port:6379\r\n"
                + "master_link_status:up\r\nmaster_replid:h\r\nslave_repl_offset:1000\r\nslave_priority:100\r\n");
        reported.put(C, byName);
        refuses(null, "replica c:1 replicates from redis-1:6379 instead of a:1");
        reported.put(A, primary(C, 1));
        assertThat(decide(null).candidates()).containsExactly(B, C);
    }

    @Test
    void a_replica_that_only_its_neighbours_reach_is_not_called_dead() {
        reported.remove(C);
        silent.put(C, "cannot run INFO on c:1: connection refused");
        reported.put(A, primary(C, 1));
        refuses(
                null,
                "replica c:1 is in sync with its primary, but unreachable from this host",
                "connection refused",
                "addressTranslation=in.c:9=HOST:PORT",
                "replica-announce-ip");
        reported.put(A, primary(C, 20)); // frozen, or its machine is gone
        refuses(null, "replica c:1 is unreachable", "redis-cli -h s -p 1 SENTINEL RESET mymaster\\; sleep 30");
    }

    @Test
    void sentinels_that_are_counted_and_exist_no_more_are_to_be_forgotten() {
        sentinels.replaceAll(old ->
                new SentinelState(old.address(), old.id(), A, A, Set.of("master"), 7, false, null, old.replicas()));
        refuses(
                null,
                "only 3 of 8 sentinels are reachable",
                "5 sentinel IDs are stale",
                "one sentinel at a time, 30 s apart",
                "\n  # eval redis-cli -h a -p 1 INFO replication \\| grep -q role:master \\&\\& redis-cli -h s -p 3 SENTINEL RESET mymaster\n");
    }

    @Test
    void every_sentinel_must_reach_the_new_primary() {
        sentinels.set(2, sentinel(3, A, "master", false, null, seen(B, "slave", 100), seen(C, "s_down", 100)));
        assertThat(decide(B).target()).isEqualTo(B);
        refuses(C, "sentinel s:3 flags replica c:1 as down", "auth-pass", "ACL LIST");
        refuses(null, "sentinel s:3 flags replica c:1 as down");
        sentinels.replaceAll(old -> sentinel(
                old.address().port(), A, "master", false, null, seen(B, "slave", 100), seen(C, "s_down", 100)));
        refuses(
                C,
                "no sentinel can currently perform the failover",
                "sentinel s:1 flags replica c:1 as down",
                "ACL LIST");
    }

    @Test
    void a_replica_that_nobody_may_promote_need_not_be_there() {
        reported.remove(C);
        sentinels.replaceAll(old ->
                sentinel(old.address().port(), A, "master", false, null, seen(B, "slave", 100), seen(C, "s_down", 0)));
        assertThat(decide(null).candidates()).containsExactly(B);
        reported.put(B, replica(1000, 0));
        assertThat(decide(null).candidates())
                .as("the sentinels have not heard of it yet")
                .containsExactly(B);
        sentinels.replaceAll(old ->
                sentinel(old.address().port(), A, "master", false, null, seen(B, "slave", 0), seen(C, "s_down", 0)));
        refuses(null, "all replicas of mymaster", "replica-priority 0");
    }

    @Test
    void without_a_replica_there_is_nobody_to_promote() {
        sentinels.replaceAll(old -> sentinel(old.address().port(), A, "master", false, null));
        refuses(null, "mymaster has no replica");
    }

    @Test
    void a_majority_of_the_sentinels_must_answer_and_agree() {
        SentinelState last = sentinels.remove(2);
        assertThat(decide(null).candidates()).hasSize(2);
        SentinelState second = sentinels.remove(1);
        silent.put(second.address(), "sentinel s:2 did not respond to SENTINEL MASTER within 1000 ms");
        refuses(null, "only 1 of 3 sentinels is reachable", "s:2 did not respond");
        sentinels.addAll(List.of(second, sentinel(3, B, "master")));
        refuses(null, "sentinel s:3 reports b:1", "instead of a:1");
        sentinels.set(2, sentinel(3, A, "master,failover_in_progress"));
        refuses(null, "sentinel s:3 reports these flags for the primary: failover_in_progress, master");
        sentinels.set(2, last);
        reported.put(A, replica(1000, 100));
        refuses(null, "the primary a:1 reports that it is a replica");
    }

    @Test
    void the_sentinel_that_is_asked_can_act_and_sees_the_target() {
        sentinels.set(0, sentinel(1, A, "master", true, null, seen(B, "slave", 100), seen(C, "slave", 100)));
        assertThat(decide(C).sentinel()).isEqualTo(new NodeAddress("s", 2));
        sentinels.set(
                1, sentinel(2, A, "master", false, "NOQUORUM 1 usable", seen(B, "slave", 100), seen(C, "slave", 100)));
        sentinels.set(2, sentinel(3, A, "master", false, null, seen(B, "slave", 100), seen(C, "s_down", 100)));
        assertThat(decide(B).sentinel()).isEqualTo(new NodeAddress("s", 3));
        refuses(C, "s:1 is in TILT mode", "NOQUORUM 1 usable", "s:3 does not report c:1 as healthy");
    }

    @Test
    void as_few_priorities_are_changed_as_possible_and_none_to_never() {
        assertThat(PriorityPlan.changes(Map.of(B, 10, C, 20), B)).isEmpty();
        assertThat(PriorityPlan.changes(Map.of(B, 10, C, 20), C)).isEqualTo(Map.of(C, 9));
        assertThat(PriorityPlan.changes(Map.of(C, 20), C)).isEmpty();
        assertThat(PriorityPlan.changes(Map.of(A, 0, B, 0, C, 20), C)).isEmpty();
        assertThat(PriorityPlan.changes(Map.of(A, 5, B, 1, C, 20), C)).isEqualTo(Map.of(C, 1, B, 2));
        assertThat(PriorityPlan.changes(Map.of(A, 1, B, 1, C, 1), C)).isEqualTo(Map.of(A, 2, B, 2));
    }
}
