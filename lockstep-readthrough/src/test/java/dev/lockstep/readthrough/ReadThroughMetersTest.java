package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

class ReadThroughMetersTest {

    private final SimpleMeterRegistry registry = new SimpleMeterRegistry();

    private double value(String meter, String... tags) {
        return registry.get("lockstep.readthrough." + meter)
                .tag("cache", "prices")
                .tags(tags)
                .functionCounter()
                .count();
    }

    @Test
    void theyTellWhatTheCacheTells() {
        AtomicReference<ReadThroughStats> now = new AtomicReference<>(new ReadThroughStats(0, 0, 0, 0, 0, 0, 0));
        new ReadThroughMeters("prices", now::get, () -> 8, () -> 9, Optional::empty).bindTo(registry);
        assertThat(registry.getMeters())
                .allSatisfy(meter -> assertThat(meter.getId().getDescription()).isNotBlank());
        System.gc(); // a registry forgets what nobody else remembers
        assertThat(value("hits", "from", "redis")).isZero();
        now.set(new ReadThroughStats(10, 3, 4, 1, 2, 5, 6));
        assertThat(value("hits", "from", "redis")).isEqualTo(7);
        assertThat(value("hits", "from", "near")).isEqualTo(3);
        assertThat(value("loads")).isEqualTo(4);
        assertThat(value("refreshes")).isEqualTo(1);
        assertThat(value("unfilled")).isEqualTo(2);
        assertThat(value("waits")).isEqualTo(5);
        assertThat(value("changes")).isEqualTo(6);
        assertThat(value("replica.answers")).isEqualTo(8);
        assertThat(value("stale.hits")).isEqualTo(9);
    }
}
