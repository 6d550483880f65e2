package dev.lockstep.topology;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class TranslatableTextsTest {

    private static final NodeAddress ADDRESS = new NodeAddress("a", 1);
    private static final Message REFUSED = Message.of("topology.problem.refused");

    @Test
    void equality_ignores_whether_a_problem_can_be_translated() {
        String text = REFUSED.toString();
        assertThat(new Node(ADDRESS, null, null, false, text, null, true, ProblemCause.OTHER, REFUSED))
                .isEqualTo(new Node(ADDRESS, null, null, false, text, null, true));
        SentinelView plain = new SentinelView(ADDRESS, false, text, null, -1, "", 0, 0, true, Message.verbatim(text));
        assertThat(new SentinelView(ADDRESS, false, text, null, -1, "", 0, 0, true, REFUSED))
                .isEqualTo(plain)
                .hasSameHashCodeAs(plain);
        assertThat(plain.problemMessage()).isEqualTo(Message.verbatim(text));
    }

    @Test
    void unsupported_guarantees_are_grouped_by_reason_in_each_language() {
        Message reason = Message.of("topology.guarantee.no-resp3");
        Topology topology = Topology.withMessages(
                1, List.of(), Map.of(Promise.NEAR_CACHE, reason, Promise.REPLICA_READS, reason), Set.of());

        assertThat(Promise.describe(topology.unkeptPromises()))
                .isEqualTo(
                        "Some Lockstep features are unavailable because the endpoint does not support RESP3. Affected:"
                                + " reads from replicas; near caching. See docs/reference/conditions.md.");
        assertThat(Promise.describeMessage(topology.unkeptPromiseMessages()).format(Locale.CHINESE))
                .isEqualTo("由于端点不支持 RESP3，Lockstep 无法提供：从副本读取；近端缓存。见 docs/reference/conditions.md。");
    }
}
