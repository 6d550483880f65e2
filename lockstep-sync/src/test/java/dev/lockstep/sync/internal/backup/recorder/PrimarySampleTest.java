package dev.lockstep.sync.internal.backup.recorder;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.backup.archive.RecordedMoment;
import dev.lockstep.topology.Position;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Which answers make a moment while slots move. */
class PrimarySampleTest {

    private static PrimarySample answer(
            String id, String slots, String others, long offset, long keysIn, long keysOut) {
        String nodes = id + " :1@2 myself,master - 0 0 1 connected " + slots + "\n" + others;
        return new PrimarySample(new Position(id, offset), 1, nodes, keysIn, keysOut);
    }

    private static PrimarySample answer(String id, String slots, String others) {
        return answer(id, slots, others, 0, 0, 0);
    }

    private static String other(String id, String flags, String slots) {
        return id + " :1@2 " + flags + " - 0 0 1 connected " + slots;
    }

    private static RecordedMoment moment(PrimarySample... answers) {
        return PrimarySample.toMoment(Instant.EPOCH, List.of(answers));
    }

    @Test
    void theReceiverOfKeysCountsWithItsLaterAnswer() {
        List<PrimarySample> first = List.of(answer("a", "0-9", "", 1, 0, 5), answer("b", "10", "", 1, 5, 0));

        assertThat(PrimarySample.mergeRounds(
                        first, List.of(answer("a", "0-9", "", 2, 0, 6), answer("b", "10", "", 2, 6, 0))))
                .extracting(answer -> answer.position().offset())
                .containsExactly(1L, 2L);
        assertThat(PrimarySample.mergeRounds(
                        first, List.of(answer("a", "0-9", "", 2, 1, 6), answer("b", "10", "", 2, 6, 1))))
                .isNull();
    }

    @Test
    void aPrimaryWithoutSlotsCountsOnceItGetsKeys() {
        PrimarySample giver = answer("a", "0-16383 [7->-b]", other("b", "master", ""));

        assertThat(moment(giver, answer("b", "[7-<-a]", ""), answer("c", "", ""))
                        .shards())
                .extracting(shard -> shard.slots().toString())
                .containsExactly("0-16383", "+7");
        assertThat(moment(giver)).as("its receiver has not answered").isNull();
    }

    @Test
    void aMarkThatNamesADeadNodeStopsNoMoment() {
        assertThat(moment(answer("a", "0-16383 [7->-b]", other("b", "master,fail", ""))))
                .isNotNull();
    }

    @Test
    void aSlotThatNeitherClaimsIsNoMoment() {
        List<PrimarySample> answers = List.of(
                answer("a", "0-6", other("b", "master", "7-9")), answer("b", "8-9", other("a", "master", "0-7")));

        assertThat(PrimarySample.areSlotsStable(answers)).isFalse();
        assertThat(PrimarySample.toMoment(Instant.EPOCH, answers)).isNull();
    }

    @Test
    void aSlotThatTwoClaimGoesToTheHigherEpoch() {
        PrimarySample importer =
                new PrimarySample(new Position("b", 0), 1, "b :1@2 myself,master - 0 0 2 connected 6-9", 0, 0);

        assertThat(moment(answer("a", "0-7", ""), importer).shards())
                .extracting(shard -> shard.slots().toString())
                .containsExactly("0-5", "6-9");
    }
}
