package dev.lockstep.topology.internal.decide;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.probe.SentinelReport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The selector's rules, one by one. The seeds are a, b and c. */
class DeploymentSelectorTest {

    private static final long SILENCE_NANOS = DeploymentSelector.SILENCE.toNanos();
    private static final long SEED_TIMEOUT_NANOS = 1_000;

    private boolean admitted = true;
    private final List<String> warnings = new ArrayList<>();
    private final DeploymentSelector selector = new DeploymentSelector(
            WatcherPurpose.CLIENT,
            List.of(at("a"), at("b"), at("c")),
            SEED_TIMEOUT_NANOS,
            (successor, ranBeside) -> this.admitted,
            warnings::add);
    private Set<String> runIds = Set.of();
    private boolean allAnswer;
    private boolean allAttempted = true;
    private long nowNanos;

    private static NodeAddress at(String host) {
        return new NodeAddress(host, 1);
    }

    /** A sentinel that monitors a primary. Each peer is {@code id@host}. All list the dead replica "gone". */
    private static MemberList sentinel(String host, String id, String primary, Set<String> runIds, String... peers) {
        Map<String, NodeAddress> others = new HashMap<>();
        for (String peer : peers) {
            others.put(peer.split("@", 2)[0], at(peer.split("@", 2)[1]));
        }
        return new SentinelReport(
                        id,
                        new NamedPrimary(at(primary), 0),
                        "master",
                        List.of(at("gone")),
                        Set.of(),
                        others,
                        0,
                        null,
                        runIds,
                        SentinelContacts.NONE)
                .members(at(host));
    }

    private static MemberList ours(String host) {
        return sentinel(host, "our-" + host, "p", Set.of("our-run"), "our-c@c");
    }

    private static MemberList theirs(String host) {
        return sentinel(host, "their-" + host, "q", Set.of("their-run"), "their-z@z");
    }

    private boolean switchesAt(MemberList... lists) {
        boolean switched = selector.update(
                new DeploymentSelector.Observations(List.of(lists), runIds, allAnswer, allAttempted), nowNanos);
        selector.commit();
        return switched;
    }

    private boolean switchesAfterSilenceAt(MemberList... lists) {
        assertThat(switchesAt(lists)).isFalse();
        nowNanos += SILENCE_NANOS - 1;
        assertThat(switchesAt(lists)).isFalse();
        nowNanos++;
        return switchesAt(lists);
    }

    @Test
    void a_start_waits_for_the_other_seeds_and_warns_once() {
        allAttempted = false;
        switchesAt(theirs("a"));
        assertThat(selector.isSettled()).isFalse();

        assertThat(switchesAt(theirs("a"), ours("b"), ours("c"))).isTrue();
        switchesAt(theirs("a"), ours("b"), ours("c"));

        assertThat(selector.isSettled()).isTrue();
        assertThat(warnings).singleElement().asString().startsWith("ignoring a different deployment found at [a:1]");
    }

    @Test
    void a_tie_lasts_until_another_seed_answers() {
        allAttempted = false;
        switchesAt(theirs("c"), ours("b"));
        nowNanos += SEED_TIMEOUT_NANOS;
        switchesAt(theirs("c"), ours("b"));

        assertThat(selector.isSettled()).isFalse();
        assertThat(selector.rivals()).containsExactly(at("c"));

        switchesAt(theirs("c"), ours("b"), ours("a"));
        assertThat(selector.isSettled()).isTrue();

        switchesAt(theirs("c"), ours("b"));
        assertThat(selector.isSettled())
                .as("a running process keeps its deployment")
                .isTrue();
    }

    private static MemberList node(String host, String... ids) {
        return new MemberList(at(host), Set.of(ids), null, List.of(), MemberList.Stage.JOINED);
    }

    @Test
    void a_node_that_has_moved_to_another_cluster_does_not_lead_there() {
        switchesAt(node("a", "1", "2", "3", "moved"));
        switchesAt(node("a", "1", "2", "3"));

        assertThat(switchesAt(node("c", "7", "8", "moved"))).isFalse();
        assertThat(selector.strays()).containsExactly(at("c"));
    }

    @Test
    void two_sentinels_belong_together_if_one_monitors_the_others_replica() {
        switchesAt(
                sentinel("a", "1", "p", Set.of("primary-run", "replica-run"), "2@b"),
                sentinel("b", "2", "gone", Set.of("replica-run"), "1@a"));

        assertThat(selector.strays()).isEmpty();
    }

    @Test
    void one_data_node_in_common_does_not_join_two_groups() {
        switchesAt(sentinel("a", "our-a", "p", Set.of("our-run", "their-run"), "our-c@c"), ours("b"), theirs("c"));

        assertThat(selector.strays()).containsExactly(at("c"));
    }

    @Test
    void sentinels_that_have_lost_their_state_do_not_outvote_the_group() {
        switchesAt(
                new MemberList(at("a"), Set.of("1"), at("own-a"), List.of(), MemberList.Stage.UNFORMED),
                new MemberList(at("b"), Set.of("2"), at("own-b"), List.of(), MemberList.Stage.UNFORMED),
                ours("c"));

        assertThat(selector.strays()).containsExactly(at("a"), at("b"));
    }

    @Test
    void fallback_seeds_decide_if_no_seed_answers() {
        List.of("d", "e", "f").forEach(host -> selector.addFallbackSeed(at(host)));
        switchesAt(theirs("d"), theirs("z"), ours("e"), ours("f"));

        assertThat(selector.strays()).containsExactly(at("d"), at("z"));
    }

    @Test
    void a_sentinel_that_has_reached_nothing_neither_wins_nor_succeeds() {
        MemberList blank = sentinel("a", "new", "nowhere", Set.of());
        switchesAt(blank, ours("b"));

        assertThat(selector.strays()).isEmpty();
        assertThat(selector.ignored()).containsExactly(at("a"));
        assertThat(switchesAfterSilenceAt(sentinel("c", "newer", "nowhere", Set.of())))
                .isFalse();
    }

    @Test
    void sentinels_that_were_reset_or_lost_their_state_belong_to_the_group() {
        switchesAt(ours("a"), sentinel("b", "our-b", "p", Set.of()), sentinel("c", "new", "gone", Set.of()));

        assertThat(warnings).isEmpty();
    }

    @Test
    void the_identity_survives_new_sentinels_and_then_new_data_nodes() {
        switchesAt(ours("a"));
        switchesAt(sentinel("b", "new", "p", Set.of("our-run"), "peer@c"));
        switchesAt(sentinel("b", "new", "r", Set.of("new-run"), "peer@c"));

        assertThat(warnings).isEmpty();
    }

    @Test
    void a_sentinel_that_takes_its_id_to_another_group_does_not_join_the_two() {
        switchesAt(ours("a"), ours("c"));
        switchesAt(sentinel("c", "our-c", "q", Set.of("their-run"), "our-a@z"), ours("a"));

        assertThat(selector.strays()).containsExactly(at("c"));
        assertThat(selector.isForeign("their-run")).isTrue();
    }

    @Test
    void a_rebuilt_deployment_is_followed_at_once_if_it_answers_at_every_address() {
        switchesAt(ours("a"));
        allAnswer = true;

        assertThat(switchesAt(theirs("a"), theirs("b"), theirs("c"))).isTrue();
        assertThat(warnings).singleElement().asString().contains("switching to a different deployment");
    }

    @Test
    void a_deployment_that_is_not_admitted_stays_a_stray() {
        switchesAt(ours("a"));
        admitted = false;

        assertThat(switchesAfterSilenceAt(theirs("a"), theirs("b"), theirs("c")))
                .isFalse();
        assertThat(selector.isForeign("their-run")).isTrue();
        assertThat(switchesAt(ours("a"), theirs("b"), theirs("c"))).isFalse();
        assertThat(selector.strays()).containsExactly(at("b"), at("c"));
    }

    @Test
    void a_known_data_node_that_answers_keeps_the_deployment() {
        switchesAt(ours("a"));
        runIds = Set.of("our-run");

        assertThat(switchesAfterSilenceAt(theirs("a"), theirs("b"), theirs("c")))
                .isFalse();
    }

    @Test
    void a_deployment_that_ran_beside_the_known_one_needs_most_seeds() {
        switchesAt(ours("a"), ours("b"), theirs("c"));

        assertThat(switchesAfterSilenceAt(theirs("c"))).isFalse();
        assertThat(switchesAt(theirs("b"), theirs("c"))).isTrue();
    }

    @Test
    void a_partition_that_looked_like_a_rebuild_ends_with_the_former_deployment() {
        switchesAt(ours("a"), ours("b"));
        assertThat(switchesAfterSilenceAt(theirs("c"))).isTrue();

        assertThat(switchesAt(ours("a"), theirs("c"))).isFalse();
        assertThat(switchesAt(ours("a"), ours("b"), theirs("c"))).isTrue();
        assertThat(selector.strays()).containsExactly(at("c"));
    }
}
