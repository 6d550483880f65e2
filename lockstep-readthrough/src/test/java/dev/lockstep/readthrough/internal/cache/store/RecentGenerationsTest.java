package dev.lockstep.readthrough.internal.cache.store;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.cache.protocol.EntryReply;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RecentGenerationsTest {

    private static final EntryReply TOKEN = new EntryReply("N0:a", "history");

    private final AtomicLong clock = new AtomicLong(Long.MAX_VALUE - 10);
    private final RecentGenerations recent = new RecentGenerations(clock::get);

    @Test
    void lifetimeStartsBeforeTheCommandIsSent() {
        long before = clock.get();
        recent.fetch("cache", () -> {
            clock.addAndGet(RecentGenerations.TTL_NANOS / 2);
            return completedFuture(TOKEN);
        });

        assertThat(recent.get("other")).isNull();
        clock.set(before + RecentGenerations.TTL_NANOS - 1);
        assertThat(recent.get("cache")).isCompletedWithValue(TOKEN);
        clock.incrementAndGet();
        assertThat(recent.get("cache")).isNull();
    }

    @Test
    void sharesAFetchInFlightOnlyWithinTheLifetime() {
        CompletableFuture<EntryReply> reply = new CompletableFuture<>();
        recent.fetch("cache", () -> reply);

        clock.addAndGet(RecentGenerations.TTL_NANOS - 1);
        assertThat(recent.get("cache")).isSameAs(reply);
        clock.incrementAndGet();
        assertThat(recent.get("cache")).isNull();
    }

    @Test
    void forgetsAReplyWithoutAToken() {
        recent.fetch("cache", () -> completedFuture(EntryReply.UNAVAILABLE));

        assertThat(recent.get("cache")).isNull();
    }

    @Test
    void sizeIsBounded() {
        int count = 10 * RecentGenerations.MAX_SIZE;
        IntStream.range(0, count).forEach(i -> recent.fetch("tenant" + i, () -> completedFuture(TOKEN)));

        assertThat(IntStream.range(0, count).filter(i -> recent.get("tenant" + i) != null))
                .hasSizeBetween(1, RecentGenerations.MAX_SIZE);
    }
}
