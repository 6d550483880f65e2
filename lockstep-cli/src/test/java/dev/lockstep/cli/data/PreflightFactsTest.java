package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PreflightFactsTest {

    @Test
    void aCheckThatCouldNotBeMadeHasNotPassed() {
        assertThat(PreflightFacts.verdict(0, 0)).isEqualTo("No blocking problems found.");
        assertThat(PreflightFacts.verdict(0, 1)).startsWith("1 check could not be completed");
        assertThat(PreflightFacts.verdict(2, 1)).isEqualTo("Found 2 blocking problems.");
    }
}
