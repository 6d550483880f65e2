package dev.lockstep.drill.internal.client;

import static dev.lockstep.drill.internal.client.Script.BOUNDED_100;
import static dev.lockstep.drill.internal.client.Script.COUNTER;
import static dev.lockstep.drill.internal.client.Script.DURABLE_LIST;
import static dev.lockstep.drill.internal.client.Script.LIST;
import static dev.lockstep.drill.internal.client.Script.REGISTER;
import static dev.lockstep.drill.internal.client.Script.TIMED_OUT;
import static dev.lockstep.drill.internal.client.Script.WRITER;
import static dev.lockstep.topology.Promise.DURABLE_WRITES;
import static dev.lockstep.topology.Promise.LOSSES_REPORTED;
import static dev.lockstep.topology.Promise.NO_LATE_WRITE;
import static dev.lockstep.topology.Promise.REPLICA_READS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.Report;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.VerdictTable;
import dev.lockstep.drill.Violation;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What the checkers allow a client that has said that a promise does not hold, and what they still hold against it. */
class UnkeptPromisesTest {

    private static ClientResult judged(Script script) {
        ClientJudge.Conditions conditions =
                new ClientJudge.Conditions(List.of(), Script.millis(9_000), true, null, false, List.of());
        return ClientJudge.judge("Lockstep", List.of(), script.history(), conditions, 0);
    }

    private static List<Anomaly> found(Script script) {
        return judged(script).findings().stream()
                .flatMap(finding -> finding.violations().stream())
                .map(Violation::anomaly)
                .toList();
    }

    /** Value 1 and element 1 survive the failover, while values 2 and 3 and element 2 may not. Element 3 reaches the new primary. */
    private static Script failover() {
        return new Script()
                .write(1, 10)
                .append(1, 20)
                .write(2, 30)
                .write(3, 35)
                .append(2, 40)
                .failover(100, 200)
                .steppedDown(2_000)
                .append(3, 300)
                .finals(LIST, 1, 3);
    }

    @Test
    void aFailoverMayLoseWritesSilentlyOnlyIfTheClientHasSaidSo() {
        Script script = failover().read(WRITER, Op.READ_SESSION, 1, 400);

        assertThat(found(script)).containsExactly(Anomaly.ROLLBACK_NOT_REPORTED, Anomaly.LOSS_NOT_REPORTED);
        assertThat(found(script.without(NO_LATE_WRITE, REPLICA_READS))).hasSize(2);
        assertThat(found(script.without(LOSSES_REPORTED))).isEmpty();
    }

    @Test
    void aReadAfterASilentLossIsJudgedAgainstWhatSurvived() {
        assertThat(found(failover().without(LOSSES_REPORTED).read(WRITER, Op.READ_SESSION, 0, 400)))
                .containsExactly(Anomaly.OWN_WRITE_NOT_READ);
        assertThat(found(failover()
                        .without(LOSSES_REPORTED)
                        .read(WRITER, Op.READ_SESSION, 2, 3_000)
                        .read(WRITER, Op.READ_SESSION, 1, 3_100)))
                .containsExactly(Anomaly.READ_WENT_BACK);
    }

    @Test
    void aNearCacheMayShowALostValueForOneLease() {
        for (long at : new long[] {900, 1_000}) {
            Script script = failover()
                    .without(LOSSES_REPORTED)
                    .read(WRITER, Op.READ_NEAR, 3, at)
                    .read(WRITER, Op.READ_SESSION, 1, 1_100);

            assertThat(found(script)).isEqualTo(at == 900 ? List.of() : List.of(Anomaly.READ_WENT_BACK));
        }
    }

    @Test
    void aLossThatNoFailoverExplainsStillCounts() {
        Script withoutFailover = new Script().append(1, 10).finals(LIST);
        Script beforeOneThatSurvived = failover().appendDurably(1, 5).finals(DURABLE_LIST);
        Script afterTheOldPrimarySteppedDown = failover().append(4, 2_100);
        Script moreThanFellIntoIt = failover().increment(1, 5).increment(2, 50).finals(COUNTER, 0);

        for (Script script :
                List.of(withoutFailover, beforeOneThatSurvived, afterTheOldPrimarySteppedDown, moreThanFellIntoIt)) {
            assertThat(found(script.without(LOSSES_REPORTED, DURABLE_WRITES)))
                    .containsExactly(Anomaly.LOSS_NOT_REPORTED);
        }
        assertThat(found(failover()
                        .without(LOSSES_REPORTED)
                        .append(4, 1_900)
                        .increment(1, 5)
                        .increment(2, 50)
                        .finals(COUNTER, 1)))
                .isEmpty();
    }

    private static Script overwritten(Script script, CallOutcome ofTheFirst) {
        return script.call(WRITER, Op.WRITE, REGISTER, 1, 10, ofTheFirst)
                .write(2, 30)
                .read(WRITER, Op.READ_PRIMARY, 1, 40)
                .read(BOUNDED_100, Op.READ_BOUNDED, 1, 400)
                .finals(REGISTER, 1);
    }

    @Test
    void onlyAWriteOfUnknownOutcomeThatNobodyHadReadMayComeLate() {
        List<Anomaly> all = List.of(
                Anomaly.OWN_WRITE_NOT_READ,
                Anomaly.STALENESS_EXCEEDED,
                Anomaly.OLDER_VALUE_RETURNED,
                Anomaly.OLDER_VALUE_RETURNED);

        assertThat(found(overwritten(new Script(), TIMED_OUT))).isEqualTo(all);
        assertThat(found(overwritten(new Script().without(NO_LATE_WRITE), TIMED_OUT)))
                .isEmpty();
        assertThat(found(overwritten(new Script().without(NO_LATE_WRITE), CallOutcome.OK)))
                .isEqualTo(all);
        assertThat(found(overwritten(
                        new Script().without(NO_LATE_WRITE).read(WRITER, Op.READ_PRIMARY, 1, 20), TIMED_OUT)))
                .isEqualTo(all);
    }

    @Test
    void whatWasNotPromisedNeedNotBeSeen() {
        assertThat(judged(failover()).verdict().kind()).isEqualTo(Verdict.Kind.INVALID);
        assertThat(String.join(
                        "\n",
                        judged(failover().without(LOSSES_REPORTED)).verdict().reasons()))
                .contains("confirmed write lost", "served by a replica");
        assertThat(String.join(
                        "\n",
                        judged(failover().without(LOSSES_REPORTED, DURABLE_WRITES, REPLICA_READS))
                                .verdict()
                                .reasons()))
                .doesNotContain("confirmed write lost", "served by a replica");
    }

    @Test
    void theReportsNameWhatWasNotJudgedAndWhy() {
        DrillResult story = MadeUpDrill.story();
        ClientResult valid = story.clients().get(0);
        ClientResult client = new ClientResult(
                valid.name(),
                valid.settings(),
                valid.verdict(),
                valid.findings(),
                valid.figures(),
                valid.throughput(),
                judged(failover().without(DURABLE_WRITES)).notJudged());
        DrillResult result = new DrillResult(
                story.settings(),
                story.lengthNanos(),
                story.servers(),
                story.faults(),
                story.failovers(),
                story.nodes(),
                List.of(client, story.clients().get(1)));
        String sentence = "Not checked: " + DURABLE_WRITES.description() + ", because the endpoint is a proxy";

        assertThat(VerdictTable.text(result))
                .contains(sentence)
                .containsPattern("confirmed write lost +not checked +\\d");
        assertThat(Report.html(result)).contains(sentence, "Lockstep met all guarantees that apply here");
        assertThat(VerdictTable.text(story) + Report.html(story)).doesNotContainIgnoringCase("not checked");
    }
}
