package dev.lockstep.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** What the log says of lost writes. */
class LostWritesTest {

    @Test
    void onlyACertainLossIsStatedAsAFact() {
        LostWrites.Write lost = new LostWrites.Write(UTF_8.encode("a"), null, true, false);
        LostWrites.Write doubtful = new LostWrites.Write(UTF_8.encode("b"), null, false, false);

        assertThat(new LostWrites("s", "h", List.of(lost, lost), 0, false)).hasToString("2 writes lost in shard s (a)");
        assertThat(new LostWrites("s", "h", List.of(lost, doubtful), 0, true).toString())
                .startsWith("Possibly 2 writes lost in shard s (a, b), 1 of them for certain;")
                .contains("or Lockstep cannot tell");
    }
}
