package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PreflightFactsTest {

    @Test
    void aCheckThatCouldNotBeMadeHasNotPassed() {
        assertThat(PreflightFacts.verdict(0, 0)).isEqualTo("Nothing stands in the way.");
        assertThat(PreflightFacts.verdict(0, 1)).startsWith("1 check could not be completed");
        assertThat(PreflightFacts.verdict(2, 1)).isEqualTo("2 things stand in the way.");
    }
}
