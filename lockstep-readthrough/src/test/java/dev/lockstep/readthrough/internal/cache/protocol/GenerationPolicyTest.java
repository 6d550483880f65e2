package dev.lockstep.readthrough.internal.cache.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.cache.format.EntryFormat;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class GenerationPolicyTest {

    private final GenerationPolicy tenSeconds = GenerationPolicy.forStalenessBound(Duration.ofSeconds(10));
    private final GenerationPolicy aMinute = GenerationPolicy.forStalenessBound(Duration.ofMinutes(1));

    @Test
    void aReaderAcceptsOnlyNamesThatLiveNoLongerThanItsOwn() {
        assertThat(tenSeconds.accepts(tenSeconds.readerToken("word"))).isTrue();
        assertThat(tenSeconds.accepts(tenSeconds.followerTokenPrefix("digest") + "word"))
                .isTrue();
        assertThat(tenSeconds.accepts(aMinute.followerTokenPrefix("digest") + "word"))
                .isFalse();
        assertThat(tenSeconds.accepts(GenerationPolicy.LONG_LIVED.readerToken("word")))
                .isFalse();
        assertThat(aMinute.accepts(tenSeconds.readerToken("word"))).isTrue();
        assertThat(GenerationPolicy.LONG_LIVED.accepts(tenSeconds.readerToken("word")))
                .isTrue();
    }

    /** Processes of different releases share these, and earlier ones need them to be words. */
    @Test
    void theNamesKeepTheirForm() {
        assertThat(tenSeconds.readerToken("word")).isEqualTo("L7oeRword").matches(EntryFormat::isAlphanumeric);
        assertThat(tenSeconds.followerTokenPrefix("0123abcd")).isEqualTo("L7oeF0123abcd");
    }
}
