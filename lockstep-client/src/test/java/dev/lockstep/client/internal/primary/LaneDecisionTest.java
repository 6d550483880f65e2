package dev.lockstep.client.internal.primary;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.client.internal.primary.LaneDecision.Action;
import dev.lockstep.client.internal.primary.LaneDecision.Event;
import dev.lockstep.client.internal.primary.LaneDecision.State;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class LaneDecisionTest {

    /** A column for each state. A cell has the next state and the action. A dot means that nothing changes. */
    private static final String TABLE = """
            event           ABSENT              CONNECTING          PREPARING           OPEN                SILENT              RETIRING            CLOSED
            SAME_PRIMARY    CONNECTING/CONNECT  .                   .                   .                   .                   .                   .
            OTHER_PRIMARY   CONNECTING/CONNECT  CONNECTING/CONNECT  RETIRING/RETIRE     RETIRING/RETIRE     RETIRING/RETIRE     .                   .
            RETRY_DUE       CONNECTING/CONNECT  .                   .                   .                   .                   .                   .
            CONNECTED       .                   PREPARING/PREPARE   .                   .                   .                   .                   .
            CONNECT_FAILED  .                   ABSENT/RETRY_LATER  .                   .                   .                   .                   .
            PREPARED        .                   .                   OPEN/RELEASE        .                   .                   .                   .
            SILENCE         .                   .                   .                   SILENT/SUSPECT      .                   .                   .
            LONG_SILENCE    .                   .                   .                   SILENT/SUSPECT      RETIRING/DROP       .                   .
            REPLY           .                   .                   .                   .                   OPEN/RELEASE        .                   .
            DEMOTED         .                   .                   RETIRING/RETIRE     RETIRING/RETIRE     RETIRING/RETIRE     .                   .
            LINK_LOST       .                   .                   CONNECTING/CONNECT  CONNECTING/CONNECT  CONNECTING/CONNECT  CONNECTING/CONNECT  .
            CLOSE           CLOSED/NOTHING      CLOSED/NOTHING      CLOSED/NOTHING      CLOSED/NOTHING      CLOSED/NOTHING      CLOSED/NOTHING      .
            """;

    private static Stream<Arguments> everyPair() {
        return Stream.of(State.values())
                .flatMap(state -> Stream.of(Event.values()).map(event -> Arguments.of(state, event)));
    }

    @ParameterizedTest
    @MethodSource("everyPair")
    void theLaneDoesWhatTheTableSays(State state, Event event) {
        String[] cell =
                row(event.name()).get(row("event").indexOf(state.name())).split("/");
        LaneDecision expected = cell[0].equals(".")
                ? new LaneDecision(state, Action.NOTHING)
                : new LaneDecision(State.valueOf(cell[0]), Action.valueOf(cell[1]));

        assertThat(LaneDecision.of(state, event)).isEqualTo(expected);
    }

    private static List<String> row(String name) {
        return TABLE.lines()
                .map(line -> List.of(line.split(" +")))
                .filter(cells -> cells.get(0).equals(name))
                .findFirst()
                .orElseThrow(() -> new AssertionError("The table has no row " + name));
    }
}
