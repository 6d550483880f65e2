package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SentinelView;
import java.util.List;
import org.junit.jupiter.api.Test;

/** How sentinels count themselves, and the advice about those that cannot be brought back. */
class ElectorateTest {

    private static SentinelView sentinel(int port, boolean reachable, int others) {
        return new SentinelView(
                new NodeAddress("s", port),
                reachable,
                reachable ? null : "gone",
                null,
                1,
                "master",
                1,
                others,
                true,
                reachable ? null : Message.verbatim("gone"));
    }

    private static Electorate electorate(SentinelView... sentinels) {
        return Electorate.of(List.of(sentinels));
    }

    @Test
    void a_group_of_which_most_answer_is_well() {
        Electorate well = electorate(sentinel(1, true, 2), sentinel(2, true, 2), sentinel(3, false, 2));
        assertThat(well.hasMajority()).isTrue();
        assertThat(well.replaced()).isZero();
    }

    @Test
    void identities_that_nobody_can_bring_back_are_forgotten_by_a_reset_of_one_sentinel_after_the_other() {
        Electorate few = electorate(sentinel(1, true, 7), sentinel(2, true, 7), sentinel(3, true, 2));
        assertThat(few.hasMajority()).isFalse();
        assertThat(few.count()).hasToString("only 3 of 8 sentinels are reachable");
        assertThat(few.cure().toString()).startsWith("5 sentinel IDs are stale").contains("30 s apart");

        Deployment deployment = Deployment.builder(Deployment.Mode.SENTINEL)
                .seed("s", 1)
                .primaryName("my cache")
                .sentinelCredentials(null, "secret")
                .build();
        assertThat(RedisCli.of(deployment)
                        .forget("my cache", List.of(new NodeAddress("s", 1), new NodeAddress("s", 2))))
                .containsExactly(
                        "REDISCLI_AUTH=\"$REDIS_SENTINEL_PASSWORD\" redis-cli -h s -p 1 SENTINEL RESET 'my cache'; sleep 30",
                        "REDISCLI_AUTH=\"$REDIS_SENTINEL_PASSWORD\" redis-cli -h s -p 2 SENTINEL RESET 'my cache'");
    }

    @Test
    void one_of_them_is_told_of_before_it_is_too_late() {
        Electorate one = electorate(sentinel(1, true, 3), sentinel(2, true, 3), sentinel(3, true, 2));
        assertThat(one.hasMajority()).isTrue();
        assertThat(one.count()).hasToString("3 of 4 sentinels are reachable");
        assertThat(one.cure().toString()).startsWith("1 sentinel ID is stale");
    }

    @Test
    void those_that_are_down_may_come_back() {
        Electorate down = electorate(sentinel(1, true, 2), sentinel(2, false, 2), sentinel(3, false, 2));
        assertThat(down.count()).hasToString("only 1 of 3 sentinels is reachable");
        assertThat(down.cure().toString())
                .startsWith("Restart the unreachable sentinels. If they were removed permanently");
    }
}
