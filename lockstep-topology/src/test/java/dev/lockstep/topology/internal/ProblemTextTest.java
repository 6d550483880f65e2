package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProblemTextTest {

    @ParameterizedTest
    @CsvSource({
        "nothing listens there (connection refused), false, true, true",
        "'it does not answer in time; if that port has no TLS, use redis://', true, true, true",
        "no answer within 250 ms, true, false, false",
        "its host name does not resolve, false, false, true",
        "No route to host, false, false, true",
        "Network is unreachable, false, false, true",
        "'from here, its address leads to another server with other data', false, false, true",
        "it wants a password and none was given, false, false, false",
        "not asked yet, false, false, false",
        ", false, false, false",
    })
    void a_silence_is_told_from_a_refusal(String problem, boolean late, boolean mayBeDead, boolean outOfReach) {
        assertThat(ProblemText.isLate(problem)).isEqualTo(late);
        assertThat(ProblemText.mayBeDead(problem)).isEqualTo(mayBeDead);
        assertThat(ProblemText.isOutOfReach(problem)).isEqualTo(outOfReach);
    }

    @ParameterizedTest
    @CsvSource({
        "it answers BUSY Redis is busy running a script. You can only call SCRIPT KILL, SCRIPT KILL, false",
        "it answers BUSY Redis is busy running a script. You can only call FUNCTION KILL, FUNCTION KILL, false",
        "it answers BUSY Slow module operation, , false",
        "it answers ERR max number of clients reached, , true",
        ", , false",
    })
    void a_quoted_reply_says_what_helps(String problem, String killCommand, boolean full) {
        assertThat(ProblemText.killCommand(problem)).isEqualTo(killCommand);
        assertThat(ProblemText.isFull(problem)).isEqualTo(full);
    }
}
