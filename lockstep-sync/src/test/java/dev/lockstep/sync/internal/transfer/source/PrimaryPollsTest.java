package dev.lockstep.sync.internal.transfer.source;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Position;
import java.io.IOException;
import java.util.Base64;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class PrimaryPollsTest {

    private static final long MILLI = 1_000_000;
    private static final long NOW_MILLIS = 1_800_000_000_000L;

    /** What {@link #polled} gave in format 1. */
    private static final String STORED = """
            ABBsb2Nrc3RlcC1wb2xscyAxAAY3LjAuMTUBAAJpZAAAAAAAAABkAAABoxhcTmUAAAAAAAAAAAAAAaMYXE5xAQACaWQAAAAAAAAA
            yAAAAaMYXE8tAAAAAAAAAAAAAAGjGFxPOQEAAmlkAAAAAAAAASwAAAGjGFxP9QAAAAAAAAAAAAABoxhcUAEAAQACaWQAAAAAAAAB
            LAAAAaMYXE/2AAAAdGEgMTAuMC4wLjE6NzAwMEAxNzAwMCBteXNlbGYsbWFzdGVyIC0gMCAwIDEgY29ubmVjdGVkIDAgMy05CmIg
            MTAuMC4wLjI6NzAwMEAxNzAwMCBtYXN0ZXIgLSAwIDAgMiBjb25uZWN0ZWQgMTAtMTYzODMKAAAAAAAAAGQAAAACAAIAAAAAAAAA
            yAAAAaMYXE8uAAAAAAAAASx//////////wADAAAAAAAAAGQAAAGjGFxOZgAAAAAAAADIAAAAAAAAASw=
            """;

    private final AtomicLong clock = new AtomicLong();

    private boolean poll(PrimaryPolls polls, long offset, String slots) {
        long sentNanos = clock.addAndGet(190 * MILLI);
        polls.timeline().onPollSent();
        clock.addAndGet(10 * MILLI);
        boolean isMoving = polls.slots()
                .record(
                        new Position("id", offset),
                        sentNanos,
                        "a 10.0.0.1:7000@17000 myself,master - 0 0 1 connected " + slots + "\n"
                                + "b 10.0.0.2:7000@17000 master - 0 0 2 connected 10-16383\n");
        polls.timeline().onReply(new Position("id", offset), 0);
        return isMoving;
    }

    /** Slot 1 had begun to leave before the first poll, slot 2 leaves later, and the move of slot 3 is called off. */
    private PrimaryPolls polled() {
        PrimaryPolls polls = PrimaryPolls.empty(clock::get);
        poll(polls, 100, "0-9 [1->-b]");
        poll(polls, 200, "0 2-9 [3->-b]");
        poll(polls, 300, "0 3-9");
        return polls;
    }

    private static void assertShowsTheMoves(PrimaryPolls polls) {
        SlotHistory slots = polls.slots();
        assertThat(slots.migrationAt(0, 300)).isNull();
        assertThat(slots.migrationAt(1, 1)).isEqualTo(new SlotHistory.Migration(-1, null, 100, Long.MAX_VALUE));
        assertThat(slots.migrationAt(2, 200)).isNull();
        assertThat(slots.migrationAt(2, 201))
                .isEqualTo(new SlotHistory.Migration(200, 390 * MILLI, 300, Long.MAX_VALUE));
        assertThat(slots.migrationAt(3, 300)).isEqualTo(new SlotHistory.Migration(100, 190 * MILLI, 200, 300));
        assertThat(slots.migrationAt(3, 301)).isNull();
        assertThat(polls.timeline().ranBeforeNanos(101)).isBetween(400 * MILLI, 401 * MILLI);
        assertThat(polls.timeline().ranBeforeNanos(301)).isNull();
        assertThat(polls.timeline().positionAfter(400 * MILLI)).isEqualTo(new Position("id", 300));
        assertThat(polls.timeline().positionAfter(590 * MILLI)).isNull();
    }

    @Test
    void thePollsShowBetweenWhichOffsetsASlotBeganToLeave() {
        assertShowsTheMoves(polled());
    }

    @Test
    void onlyWritesDuringAReshardingCallForAnEarlierPoll() {
        PrimaryPolls polls = PrimaryPolls.empty(clock::get);
        poll(polls, 100, "0-9");

        assertThat(poll(polls, 200, "0-9")).isFalse();
        assertThat(poll(polls, 300, "0-10")).isTrue();
        assertThat(poll(polls, 400, "0-10 [11-<-b]")).isTrue();
        assertThat(poll(polls, 500, "0-10 [11-<-b]")).isTrue();
        assertThat(poll(polls, 500, "0-10 [11-<-b]")).isFalse();
    }

    @Test
    void anotherProcessReadsWhatWasSaved() throws IOException {
        byte[] saved = polled().encode("7.0.15", clock.get(), NOW_MILLIS);

        assertShowsTheMoves(PrimaryPolls.decode(saved, clock::get, NOW_MILLIS).polls());
    }

    @Test
    void format1StaysReadable() throws IOException {
        PrimaryPolls.Saved saved =
                PrimaryPolls.decode(Base64.getMimeDecoder().decode(STORED), () -> 600 * MILLI, NOW_MILLIS);

        assertThat(saved.serverVersion()).isEqualTo("7.0.15");
        assertShowsTheMoves(saved.polls());
    }
}
