package dev.lockstep.sync.internal.copy.preflight;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.internal.transfer.source.ChangeDetection;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HotKeyCheckTest {

    @ParameterizedTest(name = "{0} bytes, {1} changes: {2}")
    @CsvSource({"20000000, 2, true", "3000000, 20, true", "3000000, 2, false", "100000, 5000, false"})
    void aKeyIsNamedIfItChangesAgainWithinANotableRest(long bytes, int changes, boolean named) {
        assertThat(HotKeyCheck.isTooLarge(bytes, changes)).isEqualTo(named);
    }

    @Test
    void theCheckIsUncheckedIfNothingTellsWhichKeysChange() throws Exception {
        ChangeDetection none = new ChangeDetection(ChangeDetection.Kind.NONE, false, "no tracking and no events");

        assertThat(HotKeyCheck.run(null, List.of(), none, KeySelection.ALL))
                .singleElement()
                .matches(Finding::unchecked);
    }
}
