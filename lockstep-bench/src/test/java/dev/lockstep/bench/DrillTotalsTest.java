package dev.lockstep.bench;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class DrillTotalsTest {

    private static String totals(String json) {
        return DrillTotals.markdown(new ByteArrayInputStream(json.getBytes(StandardCharsets.UTF_8)));
    }

    private static String drill(int seed, String verdict, int staleReads) {
        return """
                {"verdict": "%2$s", "command": "lockstep drill --seed %1$d", "failovers": 1, "servers": ["Redis 7.0.15"],
                 "faults": [{"kind": "kill-primary"}],
                 "clients": [{"name": "Lockstep", "verdict": "%2$s", "violations": {"own write not read": %3$d},
                              "calls": 600, "callsFailed": 2, "unconfirmed": -1}]}
                """.formatted(seed, verdict, staleReads);
    }

    @Test
    void theTotalsNameEveryDrillThatWasNotValid() {
        assertThat(totals(drill(1, "VALID", 0) + drill(2, "INVALID", 7) + drill(3, "UNKNOWN", 0)))
                .contains(
                        "**1 of 3 drills were VALID.**",
                        "`lockstep drill --seed 2` was INVALID.",
                        "`lockstep drill --seed 3` was UNKNOWN.",
                        "| Drills with a broken promise | 1 |",
                        "| Own write not read | 7 |",
                        "| Calls | 1,800 |",
                        "`kill-primary` 3.");
    }

    @Test
    void aMissingFieldDoesNotCountAsZero() {
        assertThatThrownBy(() -> totals(drill(1, "VALID", 0).replace("callsFailed", "renamed")))
                .hasMessageContaining("callsFailed");
    }
}
