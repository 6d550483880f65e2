package dev.lockstep.readthrough.internal.cache.format;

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
        String plain = Payload.encode(value, TEXT);
        String due = Payload.withRefreshTime(plain, 1_800_000_000_000L);
        String marked = Payload.withRefreshId(due, 1_800_000_000_500L, "b7");
        assertThat(Payload.decode(plain, TEXT)).isEqualTo(value);
        assertThat(Payload.decode(due, TEXT)).isEqualTo(value);
        assertThat(Payload.decode(marked, TEXT)).isEqualTo(value);
        assertThat(PayloadHeader.parse(plain).refreshAtMillis()).isEqualTo(Long.MAX_VALUE);
        assertThat(PayloadHeader.parse(due).refreshAtMillis()).isEqualTo(1_800_000_000_000L);
        assertThat(PayloadHeader.parse(marked).refreshAtMillis()).isEqualTo(1_800_000_000_500L);
        assertThat(Payload.withRefreshTime(marked, 1_800_000_000_000L)).isEqualTo(due);
    }

    @Test
    void aStampOutlastsARefresh() {
        String marked = Payload.withRefreshId(
                Payload.withRefreshTime(Payload.withFingerprint("=a~b", "key", "a~b"), 17), 18, "b7");

        assertThat(PayloadHeader.parse(marked).refreshAtMillis()).isEqualTo(18);
        assertThat(Payload.decodeVerified(marked, "key", TEXT)).isEqualTo("a~b");
        assertThatThrownBy(() -> Payload.decodeVerified(marked, "other", TEXT)).hasMessageContaining("a different key");
    }

    @Test
    void soDoesTheAbsenceOfOne() {
        String absent = Payload.encode(null, TEXT);
        assertThat(absent).isEqualTo(Payload.ABSENT);
        assertThat(Payload.decode(Payload.withRefreshId(absent, 17, "b7"), TEXT))
                .isNull();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "red", "@", "@17", "@17:b7"})
    void whatIsNeitherIsRefused(String payload) {
        assertThatThrownBy(() -> Payload.decode(payload, TEXT)).isInstanceOf(IllegalArgumentException.class);
        assertThat(PayloadHeader.parse(payload).refreshAtMillis()).isPositive();
    }
}
