package dev.lockstep.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What the log says of lost writes. */
class LostWritesTest {

    @Test
    void onlyACertainLossIsStatedAsAFact() {
        LostWrites.Write lost = new LostWrites.Write(UTF_8.encode("a"), null, true, false);
        LostWrites.Write doubtful = new LostWrites.Write(UTF_8.encode("b"), null, false, false);

        assertThat(new LostWrites("s", "h", List.of(lost, lost), 0, false))
                .hasToString("2 writes were lost in shard s (key: a)");
        assertThat(new LostWrites("s", "h", List.of(doubtful), 0, false))
                .hasToString("1 write may have been lost in shard s (key: b)");
        assertThat(new LostWrites("s", "h", List.of(lost, doubtful), 0, true).toString())
                .startsWith("1 write was lost and 1 more may have been lost in shard s (keys: a, b).")
                .contains("Even fully replicated writes may be missing");
    }

    @ParameterizedTest
    @CsvSource({
        "spring:session:sessions:3f2b8c1e-7a44-4d09-b6c5-91e0d27a5f68, spring:session:sessions:3f2b…",
        "sess:9fK2mQ7xLp0aZr4T:data, sess:9fK2…",
        "qwhzkdmvnxplrtsbcfgy:data, qwhz…",
        "sess:AbCdEfGhIjKl:data, sess:AbCd…",
        "sess:abcdefghijkl:data, sess:abcd…",
        "AbCdEfGhIjKl:data, AbCd…",
        "otp:493817, otp:493…",
        "'a\nb', a?b",
        "user:42, user:42"
    })
    void theSummaryShortensKeys(String key, String shown) {
        LostWrites.Write write = new LostWrites.Write(UTF_8.encode(key), null, true, false);

        assertThat(new LostWrites("s", "h", List.of(write), 0, false).toString())
                .endsWith("(key: " + shown + ")");
        assertThat(write.keyText()).isEqualTo(key);
    }
}
