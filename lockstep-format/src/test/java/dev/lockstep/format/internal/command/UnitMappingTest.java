package dev.lockstep.format.internal.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.KeyFilter;
import dev.lockstep.format.internal.key.KeyMapping;
import dev.lockstep.format.internal.key.MetadataKeys;
import java.util.Set;
import org.junit.jupiter.api.Test;

class UnitMappingTest {
    @Test
    void aKeyThatMovesIntoTheSelectionIsNotDroppedSilently() {
        KeySelection selection =
                new KeySelection(Set.of(1), KeyFilter.ALL, KeyMapping.NONE.withDatabase(1, 5), MetadataKeys.UNNAMED);
        RespCommand[] move = {RespCommand.of("MOVE", "job", "1")};

        ReplicationUnit mapped = UnitMapping.map(new ReplicationUnit(0, 1, move, new int[] {0}, 0, false), selection);

        CommandFilter.Result result = CommandFilter.filter(mapped.command(0), mapped.database(0), selection);
        assertThat(((CommandFilter.Refused) result).reason()).contains("MOVE computes the key 'job'");
    }
}
