package dev.lockstep.sync.internal.copy.psync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.command.CommandText;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.topology.SlotRange;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The key "b" is in slot 3300, which the shard has given away. */
class TrailingDeletesTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            UNLINK b; DEL {b}2                                                                    | 1
            UNLINK b; SET a 1; UNLINK {b}2                                                        | 1
            UNLINK b; RPUSH b x; UNLINK b                                                         | 3
            UNLINK b; DEL {b}1 {b}2; UNLINK {b}3                                                  | 3
            UNLINK b; JSON.SET b $ 1; UNLINK b; JSON.SET a $ 1                                    | 3
            UNLINK b; CLUSTER SYNCSLOTS ESTABLISH SOURCE id NAME job SLOTSRANGE 3300 3300; INCR b | 1
            UNLINK b; INCR b                                                                      | 0
            """)
    void findsTheFirstDeletionThatNoWriteFollows(String commands, long first) {
        TrailingDeletes deletes = new TrailingDeletes(SlotRange.toSet(List.of(new SlotRange(3300, 3300))));
        long offset = 0;
        for (String command : commands.split("; ", -1)) {
            deletes.append(new ReplicationUnit(
                    offset, ++offset, new RespCommand[] {CommandText.words(command)}, new int[1], 0, false));
        }

        assertThat(LongStream.rangeClosed(1, offset)
                        .filter(each -> deletes.contains(3300, each))
                        .findFirst()
                        .orElse(0))
                .isEqualTo(first);
    }
}
