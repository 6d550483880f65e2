package dev.lockstep.cli.shared;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ColorTest {

    @Test
    void onATerminalUnlessSomebodyObjects() {
        assertThat(Color.AUTO.isEnabled(true, null)).isTrue();
        assertThat(Color.AUTO.isEnabled(true, "")).isTrue();
        assertThat(Color.AUTO.isEnabled(true, "1")).isFalse();
        assertThat(Color.AUTO.isEnabled(false, null)).isFalse();
    }

    @Test
    void anExplicitWishBeatsTheEnvironment() {
        assertThat(Color.ALWAYS.isEnabled(false, "1")).isTrue();
        assertThat(Color.NEVER.isEnabled(true, null)).isFalse();
    }
}
