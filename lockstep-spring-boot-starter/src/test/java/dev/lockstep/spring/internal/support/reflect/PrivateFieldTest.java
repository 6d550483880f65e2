package dev.lockstep.spring.internal.support.reflect;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PrivateFieldTest {

    @Test
    void springHasEveryField() {
        assertThat(PrivateField.values()).allMatch(PrivateField::exists);
        assertThat(PrivateField.missing()).isEmpty();
    }
}
