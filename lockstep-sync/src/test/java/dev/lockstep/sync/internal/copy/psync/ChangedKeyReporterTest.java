package dev.lockstep.sync.internal.copy.psync;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.sync.internal.transfer.proof.KeyChangeNotifier;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ChangedKeyReporterTest implements KeyChangeNotifier.Listener {

    private final List<String> reported = new ArrayList<>();

    @Override
    public void onKeyChanged(int database, byte[] key) {
        reported.add(database + ":" + new String(key, UTF_8));
    }

    @Override
    public void onAllKeysChanged() {
        reported.add("everything");
    }

    private ChangedKeyReporter reporter() {
        KeyChangeNotifier touched = new KeyChangeNotifier();
        touched.addListener(this);
        return new ChangedKeyReporter(touched, KeySelection.parse("databases=1,2 exclude=x*"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            SET a v                 | 1:a
            MSET a v x v b v        | 1:a 1:b
            RENAME a b              | 1:a 1:b
            RENAME a x              | 1:a
            MOVE a 2                | 1:a 2:a
            MOVE a 3                | 1:a
            COPY a b DB 2 REPLACE   | 1:a 2:b
            XGROUP CREATE s g 0     | 1:s
            PUBLISH a v             | ''
            FLUSHDB                 | everything
            SWAPDB 1 2              | everything
            CLUSTER FLUSHSLOT 5     | everything
            MSETEX many a v         | everything
            """)
    void reportsTheSelectedKeysOfACommand(String command, String expected) {
        reporter()
                .report(new ReplicationUnit(
                        0, 9, new RespCommand[] {RespCommand.of(command.split(" ", -1))}, new int[] {1}, 1, false));

        assertThat(String.join(" ", reported)).isEqualTo(expected);
    }

    @Test
    void reportsTheSelectedKeysThatTheSourceHasNamed() {
        reporter().report(2, List.of("x".getBytes(UTF_8), "a".getBytes(UTF_8)));

        assertThat(reported).containsExactly("2:a");
    }
}
