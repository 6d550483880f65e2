package dev.lockstep.readthrough.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.protocol.SeenEntry;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RecentNamesTest {

    private static final SeenEntry NAME = new SeenEntry("N0:a", "history");

    private final AtomicLong clock = new AtomicLong(Long.MAX_VALUE - 10);
    private final RecentNames names = new RecentNames(clock::get);

    @Test
    void remembersANameForAMomentSinceBeforeItWasAskedFor() {
        long asked = clock.getAndAdd(RecentNames.REMEMBERED / 2);
        names.learn("cache", NAME, asked);

        assertThat(names.recall("cache")).isEqualTo(NAME);
        assertThat(names.recall("other")).isNull();
        clock.set(asked + RecentNames.REMEMBERED - 1);
        assertThat(names.recall("cache")).isEqualTo(NAME);
        clock.incrementAndGet();
        assertThat(names.recall("cache")).isNull();
    }

    @Test
    void asksAgainWhereNoNameWas() {
        names.learn("cache", SeenEntry.NOTHING, clock.get());

        assertThat(names.recall("cache")).isNull();
    }

    @Test
    void keepsABoundedNumberOfNames() {
        int count = 10 * RecentNames.MAX_SIZE;
        IntStream.range(0, count).forEach(i -> names.learn("tenant" + i, NAME, clock.get()));

        assertThat(IntStream.range(0, count).filter(i -> names.recall("tenant" + i) != null))
                .hasSizeBetween(1, RecentNames.MAX_SIZE);
    }
}
