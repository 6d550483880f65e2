package dev.lockstep.sync.internal.rdb;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Finds the end of a stream in a snapshot, and the parts of it that older servers do not know. Not thread-safe. */
final class StreamWalk {
    /* Each form of a stream only adds to the one before. So an older form is the same bytes with some of them cut out. */

    private static final int ID = 16;
    private static final int TIME = 8;
    private static final int MOST_PARTS = 1 << 20;

    /** Bytes that the types before {@code since} lack. The range is empty if the stream itself has such an older type. */
    record Part(long from, long to, RdbType since) {}

    /** A group with entries that XNACK released: the positions of its count of consumers, and of the count of those entries. */
    record Released(long countFrom, long countTo, long consumers, long idsAt) {}

    private final RdbWindow window;
    private final boolean notesParts;
    private final List<Part> parts = new ArrayList<>();
    private final List<Released> released = new ArrayList<>();
    private boolean duplicateIds;
    private long groupsAt;

    /** @param notesParts whether it notes the parts; then it serves for one stream only */
    StreamWalk(RdbWindow window, boolean notesParts) {
        this.window = window;
        this.notesParts = notesParts;
    }

    /** Goes from the first byte of a stream to the one after its last. */
    void skip(RdbType type) throws IOException, InterruptedException {
        for (long nodes = window.count(); nodes > 0; nodes--) {
            window.skipString();
            window.skipString();
        }
        numbers(3);
        counters(type, 5);
        groupsAt = window.position();
        for (long groups = window.count(); groups > 0; groups--) {
            group(type);
        }
        if (type.has(RdbType.STREAM_4)) {
            long from = window.position();
            skipDuplicateIds();
            part(from, RdbType.STREAM_4);
        }
    }

    private void group(RdbType type) throws IOException, InterruptedException {
        window.skipString();
        numbers(2);
        counters(type, 1);
        for (long pending = window.count(); pending > 0; pending--) {
            window.skip(ID + TIME);
            window.number();
        }
        long countFrom = window.position();
        long consumers = window.count();
        long countTo = window.position();
        for (long left = consumers; left > 0; left--) {
            window.skipString();
            window.skip(TIME);
            if (type.has(RdbType.STREAM_3)) {
                window.skip(TIME); // when the consumer was last active
                part(window.position() - TIME, RdbType.STREAM_3);
            }
            ids();
        }
        if (type.has(RdbType.STREAM_5)) {
            long from = window.position();
            if (ids() == 0) {
                part(from, RdbType.STREAM_5);
            } else if (notesParts && hasNotedAll()) {
                released.add(new Released(countFrom, countTo, consumers, from));
            }
        }
    }

    /** The counters from which a server computes the lag of a group. */
    private void counters(RdbType type, int many) throws IOException, InterruptedException {
        if (type.has(RdbType.STREAM_2)) {
            long from = window.position();
            numbers(many);
            part(from, RdbType.STREAM_2);
        } else if (many == 1) {
            part(window.position(), RdbType.STREAM_2);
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
    private void skipDuplicateIds() throws IOException, InterruptedException {
        numbers(2);
        for (long left = window.count(); left > 0; left--) {
            window.skipString();
            long messages = window.count();
            duplicateIds |= messages > 0;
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
        if (notesParts && hasNotedAll()) {
            parts.add(new Part(from, window.position(), since));
        }
    }

    /** False if the stream has too many parts to remember. */
    boolean hasNotedAll() {
        return parts.size() + released.size() <= MOST_PARTS;
    }

    List<Part> parts() {
        return parts;
    }

    List<Released> released() {
        return released;
    }

    boolean hasDuplicateIds() {
        return duplicateIds;
    }

    /** Where the count of groups stands. */
    long groupsAt() {
        return groupsAt;
    }
}
