package dev.lockstep.readthrough.internal.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.readthrough.ValueCodec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PayloadTest {

    private static final ValueCodec<String> TEXT = ValueCodec.text();

    @ParameterizedTest
    @ValueSource(strings = {"red", "", "@x:y=z-1", "-", "="})
    void aValueStaysTheSameWhateverStandsBeforeIt(String value) {
        String plain = Payload.of(value, TEXT);
        String due = Payload.due(plain, 1_800_000_000_000L);
        String marked = Payload.marked(due, 1_800_000_000_500L, "b7");
        assertThat(Payload.value(plain, TEXT)).isEqualTo(value);
        assertThat(Payload.value(due, TEXT)).isEqualTo(value);
        assertThat(Payload.value(marked, TEXT)).isEqualTo(value);
        assertThat(Payload.dueAt(plain)).isEqualTo(Long.MAX_VALUE);
        assertThat(Payload.dueAt(due)).isEqualTo(1_800_000_000_000L);
        assertThat(Payload.dueAt(marked)).isEqualTo(1_800_000_000_500L);
        assertThat(Payload.due(marked, 1_800_000_000_000L)).isEqualTo(due);
    }

    @Test
    void aStampOutlastsARefresh() {
        String marked = Payload.marked(Payload.due(Payload.stamped("=a~b", "key", "a~b"), 17), 18, "b7");

        assertThat(Payload.dueAt(marked)).isEqualTo(18);
        assertThat(Payload.checked(marked, "key", TEXT)).isEqualTo("a~b");
        assertThatThrownBy(() -> Payload.checked(marked, "other", TEXT)).hasMessageContaining("another key");
    }

    @Test
    void soDoesTheAbsenceOfOne() {
        String absent = Payload.of(null, TEXT);
        assertThat(absent).isEqualTo(Payload.ABSENT);
        assertThat(Payload.value(Payload.marked(absent, 17, "b7"), TEXT)).isNull();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "red", "@", "@17", "@17:b7"})
    void whatIsNeitherIsRefused(String payload) {
        assertThatThrownBy(() -> Payload.value(payload, TEXT)).isInstanceOf(IllegalArgumentException.class);
        assertThat(Payload.dueAt(payload)).isPositive();
    }
}
