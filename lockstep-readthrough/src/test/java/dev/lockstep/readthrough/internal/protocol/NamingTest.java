package dev.lockstep.readthrough.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.format.Entry;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class NamingTest {

    private final Naming tenSeconds = Naming.within(Duration.ofSeconds(10));
    private final Naming aMinute = Naming.within(Duration.ofMinutes(1));

    @Test
    void aReaderAcceptsOnlyNamesThatLiveNoLongerThanItsOwn() {
        assertThat(tenSeconds.accepts(tenSeconds.ofReader("word"))).isTrue();
        assertThat(tenSeconds.accepts(tenSeconds.ofFollowers("digest") + "word"))
                .isTrue();
        assertThat(tenSeconds.accepts(aMinute.ofFollowers("digest") + "word")).isFalse();
        assertThat(tenSeconds.accepts(Naming.LASTING.ofReader("word"))).isFalse();
        assertThat(aMinute.accepts(tenSeconds.ofReader("word"))).isTrue();
        assertThat(Naming.LASTING.accepts(tenSeconds.ofReader("word"))).isTrue();
    }

    /** Processes of different releases share these, and earlier ones need them to be words. */
    @Test
    void theNamesKeepTheirForm() {
        assertThat(tenSeconds.ofReader("word")).isEqualTo("L7oeRword").matches(Entry::isWord);
        assertThat(tenSeconds.ofFollowers("0123abcd")).isEqualTo("L7oeF0123abcd");
    }
}
