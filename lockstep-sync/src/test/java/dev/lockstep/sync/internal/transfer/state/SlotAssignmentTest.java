package dev.lockstep.sync.internal.transfer.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.Way;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SlotAssignmentTest {

    /** As targets hold it. Every later release must read this, and take these terms for the default options. */
    private static final String STORED = "5f0c\n0-99,200-16383;100-199;\nkeys: everything; way: auto";

    @Test
    void aStoredDealOpensAndIsWrittenAsItWas() {
        SlotAssignment deal = SlotAssignment.parse(STORED);
        assertThat(deal.slotsByMember())
                .containsExactly(
                        List.of(new SlotRange(0, 99), new SlotRange(200, 16_383)),
                        List.of(new SlotRange(100, 199)),
                        List.of());
        assertThat(deal).hasToString(STORED);
        assertThat(deal.isEnded()).isFalse();
        assertThat(SlotAssignment.parse(STORED.replace("5f0c", "ended"))).isEqualTo(deal.asEnded());
        assertThat(deal.describeMismatch(new Member(2, 3), new CopyOptions())).isNull();
        assertThat(deal.describeMismatch(new Member(2, 3), new CopyOptions().with(next -> next.way = Way.KEY_BY_KEY)))
                .contains("way: auto", "(--member 2/3) uses \"keys: everything; way: key-by-key\"");
    }

    @ParameterizedTest
    @ValueSource(strings = {"0-99;101-16383", "0-100;100-16383"})
    void aSlotWithoutAMemberOrWithTwoIsRefused(String shares) {
        assertThatThrownBy(() -> SlotAssignment.parse("1\n" + shares + "\nterms"))
                .hasMessageContaining("exactly one member");
    }

    @Test
    void theDealOfAnEarlierReleaseAdmitsTheSameMembers() throws IOException {
        String stored = Files.readString(Path.of("src/test/resources/stored/9335e109/members.txt"))
                .strip();

        SlotAssignment deal = SlotAssignment.parse(stored);

        assertThat(deal).hasToString(stored);
        assertThat(deal.isEnded()).isFalse();
        assertThat(deal.describeMismatch(new Member(1, 2), new CopyOptions())).isNull();
    }
}
