package dev.lockstep.sync.internal.rdb;

import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Finds the end of a stream in a snapshot, and the parts of it that older servers do not know. Not thread-safe. */
final class StreamWalk {
    /* Each form of a stream only adds to the one before. So an older form is the same bytes with some of them cut out. */

    private static final int ID = 16;
    private static final int TIME = 8;
    private static final int MOST_PARTS = 1 << 20;

    private final RdbWindow window;
    /** For each part that can be cut out: its first byte, the byte after its last, and the first form that has it. */
    private long[] parts = new long[3 * 8];

    private long count;
    private long givenBack;
    private long producers;

    StreamWalk(RdbWindow window) {
        this.window = window;
    }

    /** Goes from the first byte of a stream to the one after its last. */
    void over(RdbType type) throws IOException, InterruptedException {
        count = 0;
        givenBack = 0;
        producers = 0;
        for (long nodes = window.count(); nodes > 0; nodes--) {
            window.skipString();
            window.skipString();
        }
        numbers(3);
        counters(type, 5);
        for (long groups = window.count(); groups > 0; groups--) {
            group(type);
        }
        if (has(type, RdbType.STREAM_4)) {
            long from = window.position();
            idempotence();
            part(from, RdbType.STREAM_4);
        }
    }

    private static boolean has(RdbType type, RdbType since) {
        return type.since().knows(since.since());
    }

    private void group(RdbType type) throws IOException, InterruptedException {
        window.skipString();
        numbers(2);
        counters(type, 1);
        for (long pending = window.count(); pending > 0; pending--) {
            window.skip(ID + TIME);
            window.number();
        }
        for (long consumers = window.count(); consumers > 0; consumers--) {
            window.skipString();
            window.skip(TIME);
            if (has(type, RdbType.STREAM_3)) {
                window.skip(TIME); // when the consumer was last active
                part(window.position() - TIME, RdbType.STREAM_3);
            }
            ids();
        }
        if (has(type, RdbType.STREAM_5)) {
            long from = window.position();
            givenBack += ids();
            part(from, RdbType.STREAM_5);
        }
    }

    /** The counters from which a server computes the lag of a group. */
    private void counters(RdbType type, int many) throws IOException, InterruptedException {
        if (has(type, RdbType.STREAM_2)) {
            long from = window.position();
            numbers(many);
            part(from, RdbType.STREAM_2);
        }
    }

    private long ids() throws IOException, InterruptedException {
        long ids = window.count();
        for (long left = ids; left > 0; left--) {
            window.skip(ID);
        }
        return ids;
    }

    /** What a stream remembers of its producers' messages, so that none is added twice. */
    private void idempotence() throws IOException, InterruptedException {
        numbers(2);
        for (long left = window.count(); left > 0; left--) {
            window.skipString();
            long messages = window.count();
            producers += messages > 0 ? 1 : 0;
            for (; messages > 0; messages--) {
                window.skipString();
                numbers(2);
            }
        }
        numbers(2);
    }

    /** Skips numbers that may use all 64 bits. */
    private void numbers(int many) throws IOException, InterruptedException {
        for (int i = 0; i < many; i++) {
            window.number();
        }
    }

    /** Notes a part that ends at the cursor. */
    private void part(long from, RdbType since) {
        if (count < MOST_PARTS) {
            int at = 3 * (int) count;
            if (at == parts.length) {
                parts = Arrays.copyOf(parts, 2 * at);
            }
            parts[at] = from;
            parts[at + 1] = window.position();
            parts[at + 2] = since.since().version();
        }
        count++;
    }

    /** Where each part begins and ends that this form lacks, in pairs; null if the stream has too many parts to remember. */
    long @Nullable [] cutsFor(RdbType older) {
        if (count > MOST_PARTS) {
            return null;
        }
        long[] cuts = new long[2 * (int) count];
        int length = 0;
        for (int at = 0; at < 3 * count; at += 3) {
            if (parts[at + 2] > older.since().version()) {
                cuts[length++] = parts[at];
                cuts[length++] = parts[at + 1];
            }
        }
        return Arrays.copyOf(cuts, length);
    }

    /** What applications would miss in this form, as text for the user; null if nothing. */
    @Nullable
    String lossIn(RdbType older) {
        if (givenBack > 0 && !has(older, RdbType.STREAM_5)) {
            return "the stream has pending entries that XNACK gave back (" + givenBack
                    + "), and only Redis 8.8 and later can hold these. Let consumers claim them first";
        }
        if (producers > 0 && !has(older, RdbType.STREAM_4)) {
            return "the stream remembers the messages of producers that use XADD with IDMP (" + producers
                    + "), and only Redis 8.6 and later can refuse their duplicates. Let them add without IDMP, and wait"
                    + " for the stream's IDMP-DURATION";
        }
        return null;
    }
}
