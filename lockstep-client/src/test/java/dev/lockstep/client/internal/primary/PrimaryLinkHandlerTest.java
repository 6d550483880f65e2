package dev.lockstep.client.internal.primary;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import org.junit.jupiter.api.Test;

/** What a former primary's answer tells of how far it had come: else a planned switchover seems to lose writes. */
class PrimaryLinkHandlerTest {

    private static final String OWN = "a".repeat(40);
    private static final String NEXT = "b".repeat(40);
    private static final Position TOLD = new Position(OWN, 100);

    private static ReplicationInfo replica(String history, long offset, String parent, long parentEnd) {
        return ReplicationInfo.parse(String.join(
                "\r\n",
                "role:slave",
                "master_host:127.0.0.1",
                "master_port:6379",
                "master_link_status:up",
                "slave_repl_offset:" + offset,
                "master_replid:" + history,
                "master_replid2:" + parent,
                "second_repl_offset:" + parentEnd));
    }

    private static ReplicationInfo replica(String history, long offset) {
        return replica(history, offset, "0".repeat(40), -1);
    }

    @Test
    void before_it_follows_another_one_it_stands_where_it_ended() {
        assertThat(PrimaryLinkHandler.finalPositionAsPrimary(TOLD, replica(OWN, 120)))
                .isEqualTo(new Position(OWN, 120));
    }

    @Test
    void once_it_follows_another_one_it_says_where_its_own_history_ended() {
        assertThat(PrimaryLinkHandler.finalPositionAsPrimary(TOLD, replica(NEXT, 500, OWN, 131)))
                .isEqualTo(new Position(OWN, 130));
    }

    @Test
    void after_a_full_copy_it_knows_nothing_of_what_it_had() {
        assertThat(PrimaryLinkHandler.finalPositionAsPrimary(TOLD, replica(NEXT, 500)))
                .isNull();
        assertThat(PrimaryLinkHandler.finalPositionAsPrimary(TOLD, replica(OWN, 0)))
                .isNull();
    }
}
