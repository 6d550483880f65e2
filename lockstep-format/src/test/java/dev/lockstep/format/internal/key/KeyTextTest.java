package dev.lockstep.format.internal.key;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

class KeyTextTest {

    @Test
    void textIsShownAsItIsAndNothingElse() {
        assertThat(KeyText.of("user:1 é 中".getBytes(StandardCharsets.UTF_8))).isEqualTo("user:1 é 中");
        assertThat(KeyText.of(new byte[] {'a', 0, '\n', 0x1b, '\\'})).isEqualTo("a\\x00\\x0a\\x1b\\x5c");
        assertThat(KeyText.of(new byte[] {'a', (byte) 0xff, '\\', 'b'})).isEqualTo("a\\xff\\x5cb");
        assertThat(KeyText.of("a\u202eb".getBytes(StandardCharsets.UTF_8))).isEqualTo("a\\xe2\\x80\\xaeb");
        assertThat(KeyText.of(new byte[0])).isEmpty();
    }

    private static String inMessage(String key) {
        return KeyText.abbreviate(key.getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void aMessageHidesWhatMayBeASecretButIdentifiesTheKey() {
        assertThat(inMessage("spring:session:sessions:7f3a9c1e-5b2d-4e8f-a6c0-1d9b3e7f5a24"))
                .isEqualTo("spring:session:sessions:7f3a… (SHA-1 63794ff8)");
        assertThat(List.of("otp:483920", "user:ann@example.com", "qwhzkvmrtplxnbcd", "é".repeat(80)))
                .allSatisfy(key -> assertThat(inMessage(key)).contains("…").doesNotContain(key));
        assertThat(KeyText.abbreviate(new byte[200])).startsWith("\\x00".repeat(4) + "…");
    }

    @Test
    void aMessageShowsANameOfPlainWords() {
        assertThat(List.of("", "leaderboard", "orders:open:2027", "{shop}:job-queue"))
                .allSatisfy(key -> assertThat(inMessage(key)).isEqualTo(key));
    }
}
