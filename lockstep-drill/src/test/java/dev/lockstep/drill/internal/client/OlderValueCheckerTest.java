package dev.lockstep.drill.internal.client;

import static dev.lockstep.drill.internal.client.Script.OTHER;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.Anomaly;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OlderValueCheckerTest {
    private final Checker checker = new OlderValueChecker();

    @Test
    void catchesAWriteThatLandsLateOverANewerOne() {
        assertThat(new Script()
                        .call(Script.WRITER, Op.WRITE, Script.REGISTER, 1, 10, Script.TIMED_OUT)
                        .write(2, 20)
                        .read(OTHER, Op.READ_PRIMARY, 2, 30)
                        .read(OTHER, Op.READ_PRIMARY, 1, 40)
                        .judgedBy(checker))
                .containsExactly(Anomaly.OLDER_VALUE_RETURNED);
    }

    @Test
    void catchesItInWhatIsHeldAfterTheLastCall() {
        assertThat(new Script()
                        .write(1, 10)
                        .write(2, 20)
                        .finals(Script.REGISTER, 1)
                        .judgedBy(checker))
                .containsExactly(Anomaly.OLDER_VALUE_RETURNED);
    }

    @Test
    void leavesReplicasFreeToBeOlder() {
        assertThat(new Script()
                        .write(1, 10)
                        .write(2, 20)
                        .read(OTHER, Op.READ_REPLICA, 1, 30)
                        .judgedBy(checker))
                .isEmpty();
    }

    @Test
    void acceptsAReadThatOverlapsTheWrite() {
        assertThat(new Script()
                        .write(1, 10)
                        .write(2, 20)
                        .read(OTHER, Op.READ_PRIMARY, 1, 21)
                        .judgedBy(checker))
                .isEmpty();
    }

    @Test
    void doesNotBlameTheClientForWhatAFailoverLost() {
        assertThat(new Script()
                        .write(1, 10)
                        .append(1, 15)
                        .write(2, 20)
                        .append(2, 25)
                        .failover(50, 60)
                        .finals(Script.LIST, 1)
                        .finals(Script.REGISTER, 1)
                        .read(OTHER, Op.READ_PRIMARY, 1, 70)
                        .judgedBy(checker))
                .isEmpty();
    }

    @Test
    void doesNotTakeAFailoverForAnExcuseIfTheValueSurvivedIt() {
        assertThat(new Script()
                        .write(1, 10)
                        .write(2, 20)
                        .append(1, 25)
                        .failover(50, 60)
                        .finals(Script.LIST, 1)
                        .finals(Script.REGISTER, 1)
                        .judgedBy(checker))
                .containsExactly(Anomaly.OLDER_VALUE_RETURNED);
    }

    @ParameterizedTest
    @CsvSource({"40, true", "100, false", "2000, true"})
    void aRestartedPrimaryLacksAValueOnlyUntilAReplicaThatKeptItTakesOver(long readAt, boolean blamed) {
        assertThat(new Script()
                        .write(1, 10)
                        .write(2, 20)
                        .append(1, 25)
                        .restart(50, 60)
                        .failover(500, 510)
                        .finals(Script.LIST, 1)
                        .finals(Script.REGISTER, 2)
                        .read(OTHER, Op.READ_PRIMARY, 1, readAt)
                        .judgedBy(checker))
                .hasSize(blamed ? 1 : 0);
    }

    @Test
    void doesNotTakeAFailoverForAnExcuseBeforeItBegan() {
        assertThat(new Script()
                        .write(1, 10)
                        .write(2, 20)
                        .read(OTHER, Op.READ_PRIMARY, 1, 30)
                        .failover(50, 60)
                        .judgedBy(checker))
                .containsExactly(Anomaly.OLDER_VALUE_RETURNED);
    }

    /** The old primary keeps answering. Under little load, much time passes between two elements that could show a loss. */
    private static Script answeredByTheOldPrimary(long write) {
        return new Script()
                .append(1, 10)
                .failover(50, 60)
                .append(2, 65)
                .write(1, 900)
                .append(3, 1_000)
                .write(2, write)
                .finals(Script.LIST, 1, 3)
                .read(OTHER, Op.READ_PRIMARY, 1, 1_200);
    }

    @Test
    void doesNotBlameTheClientUntilTheNewPrimaryHasSurelyAnswered() {
        assertThat(answeredByTheOldPrimary(950).judgedBy(checker)).isEmpty();
    }

    @Test
    void blamesTheClientOnceTheNewPrimaryHasAnswered() {
        assertThat(answeredByTheOldPrimary(1_100).judgedBy(checker)).containsExactly(Anomaly.OLDER_VALUE_RETURNED);
    }
}
