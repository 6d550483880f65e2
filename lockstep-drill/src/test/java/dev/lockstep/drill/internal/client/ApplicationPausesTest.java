package dev.lockstep.drill.internal.client;

import static dev.lockstep.drill.internal.client.Script.BOUNDED_100;
import static dev.lockstep.drill.internal.client.Script.LIST;
import static dev.lockstep.drill.internal.client.Script.OTHER;
import static dev.lockstep.drill.internal.client.Script.REGISTER;
import static dev.lockstep.drill.internal.client.Script.WRITER;
import static dev.lockstep.drill.internal.client.Script.millis;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Figures;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A pause of the application excuses nothing, and blames nobody, whatever its length. */
class ApplicationPausesTest {

    /** The primary is replaced in the pause. The first append after it survives. */
    private static Script failoverInAPause(long ends) {
        return new Script()
                .write(1, 10)
                .append(1, 15)
                .paused(30, ends)
                .failover(50, 60)
                .append(2, ends + 1)
                .finals(LIST, 1, 2);
    }

    @ParameterizedTest
    @ValueSource(longs = {100, 1_000, 60_000})
    void aWriteWhoseReplyWaitedOutThePauseMayBeLost(long ends) {
        assertThat(failoverInAPause(ends)
                        .slowly(Op.WRITE, REGISTER, 2, 20, ends + 10)
                        .read(OTHER, Op.READ_PRIMARY, 1, ends + 20)
                        .judgedBy(new OlderValueChecker()))
                .isEmpty();
    }

    @ParameterizedTest
    @ValueSource(longs = {100, 1_000, 60_000})
    void itsSessionMustStillBeTold(long ends) {
        assertThat(failoverInAPause(ends)
                        .slowly(Op.WRITE, REGISTER, 2, 20, ends + 10)
                        .read(WRITER, Op.READ_SESSION, 1, ends + 20)
                        .judgedBy(new SessionChecker()))
                .containsExactly(Anomaly.ROLLBACK_NOT_REPORTED);
    }

    @ParameterizedTest
    @ValueSource(longs = {100, 1_000, 60_000})
    void aLaterWriteMayNotBeLost(long ends) {
        assertThat(failoverInAPause(ends)
                        .write(2, ends + 260)
                        .read(OTHER, Op.READ_PRIMARY, 1, ends + 270)
                        .judgedBy(new OlderValueChecker()))
                .containsExactly(Anomaly.OLDER_VALUE_RETURNED);
    }

    @ParameterizedTest
    @ValueSource(longs = {200, 1_000, 60_000})
    void aValueAgesInThePause(long ends) {
        assertThat(new Script()
                        .write(1, 10)
                        .write(2, 20)
                        .paused(30, ends)
                        .read(BOUNDED_100, Op.READ_NEAR_BOUNDED, 1, ends + 1)
                        .judgedBy(new StalenessChecker()))
                .containsExactly(Anomaly.NEAR_CACHE_TOO_OLD);
    }

    @ParameterizedTest
    @ValueSource(longs = {150, 1_000, 60_000})
    void aSwitchoverInThePauseMayLoseNothing(long ends) {
        Script script = new Script()
                .paused(90, ends)
                .slowly(Op.APPEND, LIST, 1, 80, ends + 10)
                .failover(140, 160)
                .finals(LIST);
        List<FaultWindow> faults = new ArrayList<>(script.history().pauses().windows());
        faults.add(new FaultWindow(FaultKind.SWITCHOVER, "b", 0, millis(100), millis(200), millis(ends + 500)));

        assertThat(script.judgedBy(new SwitchoverChecker(faults))).containsExactly(Anomaly.LOST_IN_SWITCHOVER);
    }

    @ParameterizedTest
    @ValueSource(longs = {100, 1_000, 60_000})
    void whatOneReplicaHeldSurvivesAFailoverInThePause(long ends) {
        Script script = failoverInAPause(ends)
                .slowly(Op.APPEND_TO_ONE, Script.LIST_ON_ONE, 1, 20, 25)
                .reportedLost(Script.LIST_ON_ONE, 1)
                .finals(Script.LIST_ON_ONE);

        assertThat(script.judgedBy(new LossChecker(script.history().pauses().windows())))
                .containsExactly(Anomaly.CONFIRMED_WRITE_LOST);
    }

    @ParameterizedTest
    @ValueSource(longs = {100, 1_000, 60_000})
    void theFiguresCountOnlyTheTimeInWhichTheClientRan(long ends) {
        ClientHistory history = new Script()
                .write(1, 10)
                .paused(30, ends)
                .slowly(Op.WRITE, REGISTER, 2, 20, ends + 5)
                .history();

        Figures.Times writes =
                ClientStatistics.figures(history, millis(ends + 6), 0).writes();

        assertThat(writes.longest()).isEqualTo(millis(15));
        assertThat(writes.stall()).isEqualTo(millis(24));
    }
}
