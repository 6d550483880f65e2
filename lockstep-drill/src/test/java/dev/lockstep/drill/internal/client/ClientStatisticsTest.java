package dev.lockstep.drill.internal.client;

import static dev.lockstep.drill.internal.client.Script.WRITER;
import static dev.lockstep.drill.internal.client.Script.millis;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.Figures;
import dev.lockstep.drill.Throughput;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ClientStatisticsTest {

    private static Figures figures(Script script) {
        return ClientStatistics.figures(script.history(), millis(1_000), 0);
    }

    @Test
    void countsLostAppendsAndIncrements() {
        Figures figures = figures(new Script()
                .append(1, 10)
                .append(2, 20)
                .append(3, 30)
                .increment(1, 40)
                .increment(2, 50)
                .finals(Script.LIST, 1, 3)
                .finals(Script.COUNTER, 1));

        assertThat(figures.acknowledged()).isEqualTo(5);
        assertThat(figures.lost()).isEqualTo(2);
    }

    @Test
    void doesNotCallAWriteLostThatWasNeverAcknowledged() {
        assertThat(figures(new Script()
                                .call(WRITER, Op.APPEND, Script.LIST, 1, 10, Script.TIMED_OUT)
                                .finals(Script.LIST))
                        .lost())
                .isZero();
    }

    @Test
    void countsFailuresByWhatWasTold() {
        Figures figures = figures(new Script()
                .call(WRITER, Op.WRITE, 0, 1, 10, Script.TIMED_OUT)
                .call(WRITER, Op.WRITE, 0, 2, 20, Script.NOT_SENT)
                .call(WRITER, Op.READ_SESSION, 0, 0, 30, Script.TIMED_OUT));

        assertThat(figures.failures()).isEqualTo(Map.of("timed out", 2L, "not sent", 1L));
        assertThat(figures.unknownOutcomes()).isEqualTo(1);
    }

    @Test
    void doesNotCallWhatItsCallerAskedToBeToldAFailure() {
        Script script = new Script()
                .call(WRITER, Op.APPEND_DURABLE, Script.DURABLE_LIST, 1, 10, Script.UNCONFIRMED)
                .call(WRITER, Op.APPEND_DURABLE, Script.DURABLE_LIST, 2, 20, Script.UNCONFIRMED)
                .call(WRITER, Op.APPEND_DURABLE, Script.DURABLE_LIST, 3, 30, Script.TIMED_OUT);
        Figures figures = figures(script);
        Throughput calls = ClientStatistics.throughput(script.history(), List.of(), millis(200));

        assertThat(figures.callsFailed()).isEqualTo(1);
        assertThat(figures.unconfirmed()).isEqualTo(2);
        assertThat(figures.failures()).isEqualTo(Map.of("timed out", 1L, LockstepAdapter.NOT_DURABLE, 2L));
        assertThat(figures.unknownOutcomes()).isEqualTo(1);
        assertThat(calls.failed()).containsExactly(3);
        assertThat(calls.callsFailed()).containsExactly(1);
    }

    @Test
    void measuresTheLongestTimeWithoutASuccess() {
        Figures figures = figures(new Script()
                .write(1, 99)
                .call(WRITER, Op.WRITE, 0, 2, 300, Script.TIMED_OUT)
                .write(3, 599)
                .write(4, 899));

        assertThat(figures.writes().stall()).isEqualTo(millis(500));
    }

    @Test
    void takesTheEndForTheEndOfTheLastStall() {
        assertThat(figures(new Script().write(1, 99)).writes().stall()).isEqualTo(millis(900));
    }

    @Test
    void countsCallsInTheBucketInWhichTheyEnded() {
        Throughput calls = ClientStatistics.throughput(
                new Script()
                        .write(1, 10)
                        .read(WRITER, Op.READ_SESSION, 1, 20)
                        .call(WRITER, Op.READ_SESSION, 0, 0, 249, Script.TIMED_OUT)
                        .history(),
                List.of(),
                millis(400));

        assertThat(calls.writes()).containsExactly(1, 0);
        assertThat(calls.reads()).containsExactly(1, 0);
        assertThat(calls.failed()).containsExactly(0, 1);
    }

    @Test
    void latenciesLeaveOutTheWorkThatAControlDoesNotDo() {
        Figures figures = figures(new Script().write(1, 10).slowly(Op.APPEND_DURABLE, Script.DURABLE_LIST, 1, 20, 300));

        assertThat(figures.writes().p99()).isEqualTo(millis(1));
        assertThat(figures.writes().longest()).isEqualTo(millis(280));
    }
}
