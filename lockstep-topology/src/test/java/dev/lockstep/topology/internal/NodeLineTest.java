package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class NodeLineTest {

    private static final String OWN = "a h:1@2 myself,master - 0 0 3 connected ";

    @Test
    void reads_every_line_also_of_a_node_in_a_handshake() {
        List<NodeLine> lines = NodeLine.parseAll(
                OWN + "\r\n\nb h:3@4  slave a 0 0 3 connected\nc :0@0 handshake - 0 0 0 disconnected\n");

        assertThat(lines).extracting(NodeLine::id).containsExactly("a", "b", "c");
        assertThat(lines).extracting(NodeLine::isMyself).containsExactly(true, false, false);
        assertThat(lines).extracting(NodeLine::isPrimary).containsExactly(true, false, false);
        assertThat(lines).extracting(NodeLine::primaryId).containsExactly(null, "a", null);
        assertThat(NodeLine.parseAll("")).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "'' | {} | {} | {} | {}",
                "7-9 16383 0 | {0, 7, 8, 9, 16383} | {} | {} | {}",
                "7 [7->-b] [93-<-c] | {7} | {7=b} | {93=c} | {7, 93}",
            })
    void a_slot_is_owned_migrating_or_importing(
            String words, String owned, String migrating, String importing, String moving) {
        NodeLine line = NodeLine.parse(OWN + words);

        assertThat(line.slots()).hasToString(owned);
        assertThat(line.migrating()).hasToString(migrating);
        assertThat(line.importing()).hasToString(importing);
        assertThat(NodeLine.movingSlots(OWN + words + "\nb h:3@4 master - 0 0 4 connected [5->-a]"))
                .hasToString(moving);
    }

    @ParameterizedTest
    @ValueSource(strings = {"5-3", "16384", "-3", "1-x", "[7]", "[7->-b", "[x-<-b]", "[7-=-b]", "["})
    void refuses_a_word_that_names_no_slots(String word) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> NodeLine.parseAll(OWN + word))
                .withMessageStartingWith("Cannot parse the CLUSTER NODES line \"" + OWN + word + "\"");
    }
}
