package dev.lockstep.readthrough.internal.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.protocol.EntryReply;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RecentGenerationsTest {

    private static final EntryReply NAME = new EntryReply("N0:a", "history");

    private final AtomicLong clock = new AtomicLong(Long.MAX_VALUE - 10);
    private final RecentGenerations names = new RecentGenerations(clock::get);

    @Test
    void remembersANameForAMomentSinceBeforeItWasAskedFor() {
        long asked = clock.getAndAdd(RecentGenerations.TTL_NANOS / 2);
        names.put("cache", NAME, asked);

        assertThat(names.get("cache")).isEqualTo(NAME);
        assertThat(names.get("other")).isNull();
        clock.set(asked + RecentGenerations.TTL_NANOS - 1);
        assertThat(names.get("cache")).isEqualTo(NAME);
        clock.incrementAndGet();
        assertThat(names.get("cache")).isNull();
    }

    @Test
    void asksAgainWhereNoNameWas() {
        names.put("cache", EntryReply.UNAVAILABLE, clock.get());

        assertThat(names.get("cache")).isNull();
    }

    @Test
    void keepsABoundedNumberOfNames() {
        int count = 10 * RecentGenerations.MAX_SIZE;
        IntStream.range(0, count).forEach(i -> names.put("tenant" + i, NAME, clock.get()));

        assertThat(IntStream.range(0, count).filter(i -> names.get("tenant" + i) != null))
                .hasSizeBetween(1, RecentGenerations.MAX_SIZE);
    }
}
