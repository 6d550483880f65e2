package dev.lockstep.format.internal.rdb;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Finds the end of a Redis stream value in an RDB snapshot, and the byte ranges in it that older servers do not know. Not thread-safe. */
final class StreamScanner {
    /* Each stream encoding only adds fields to the previous one. So an older encoding is the same bytes with some ranges cut out. */

    private static final int ID_BYTES = 16;
    private static final int TIME_BYTES = 8;
    private static final int MAX_PARTS = 1 << 20;

    /**
     * A byte range with fields that the encoding {@code since} introduced. If the scanned stream has an older encoding, the range is empty,
     * and marks where the fields belong.
     */
    record Part(long from, long to, RdbType since) {}

    /**
     * A consumer group with pending entries that XNACK released.
     *
     * @param countFrom where the group's count of consumers begins
     * @param countTo where that count ends
     * @param consumers the value of that count
     * @param idsPosition where the list of released IDs begins
     */
    record Released(long countFrom, long countTo, long consumers, long idsPosition) {}

    private final RdbWindow window;
    private final boolean recordsParts;
    private final List<Part> parts = new ArrayList<>();
    private final List<Released> released = new ArrayList<>();
    private boolean duplicateIds;
    private long groupsPosition;

    /** @param recordsParts whether to record the version-dependent byte ranges. If so, the scanner must be used for only one stream. */
    StreamScanner(RdbWindow window, boolean recordsParts) {
        this.window = window;
        this.recordsParts = recordsParts;
    }

    /** Advances the window's cursor past the stream. */
    void skip(RdbType type) throws IOException, InterruptedException {
        for (long nodes = window.readCount(); nodes > 0; nodes--) {
            window.skipString(); // the node's first ID
            window.skipListpack(); // its messages
        }
        skipNumbers(3); // the length and the last ID
        if (type.isAtLeast(RdbType.STREAM_2)) {
            long from = window.position();
            skipNumbers(5); // the first ID, the highest deleted ID and the count of added entries
            recordPart(from, RdbType.STREAM_2);
        }
        groupsPosition = window.position();
        for (long groups = window.readCount(); groups > 0; groups--) {
            skipGroup(type);
        }
        if (type.isAtLeast(RdbType.STREAM_4)) {
            long from = window.position();
            skipDuplicateIds();
            recordPart(from, RdbType.STREAM_4);
        }
    }

    private void skipGroup(RdbType type) throws IOException, InterruptedException {
        window.skipString(); // the name
        skipNumbers(2); // the last delivered ID
        long entriesReadFrom = window.position();
        if (type.isAtLeast(RdbType.STREAM_2)) {
            skipNumbers(1); // the count of entries read, from which a server computes the group's lag
        }
        // In an older encoding the part is empty, and marks where a conversion can insert the count.
        recordPart(entriesReadFrom, RdbType.STREAM_2);
        for (long pending = window.readCount(); pending > 0; pending--) {
            window.skip(ID_BYTES + TIME_BYTES); // the entry, and when it was delivered
            window.readLength(); // how often
        }
        long countFrom = window.position();
        long consumers = window.readCount();
        long countTo = window.position();
        for (long left = consumers; left > 0; left--) {
            window.skipString(); // the consumer's name
            window.skip(TIME_BYTES); // when it was last seen
            if (type.isAtLeast(RdbType.STREAM_3)) {
                window.skip(TIME_BYTES); // when the consumer was last active
                recordPart(window.position() - TIME_BYTES, RdbType.STREAM_3);
            }
            skipIds(); // its pending entries
        }
        if (type.isAtLeast(RdbType.STREAM_5)) {
            long from = window.position();
            long releasedIds = skipIds();
            if (releasedIds == 0) {
                recordPart(from, RdbType.STREAM_5); // an empty list can simply be cut out
            } else if (recordsParts && hasRecordedAll()) {
                released.add(new Released(countFrom, countTo, consumers, from));
            }
        }
    }

    private long skipIds() throws IOException, InterruptedException {
        long ids = window.readCount();
        for (long left = ids; left > 0; left--) {
            window.skip(ID_BYTES);
        }
        return ids;
    }

    /** Skips the per-producer message IDs with which a stream detects duplicates (Redis 8.6). */
    private void skipDuplicateIds() throws IOException, InterruptedException {
        skipNumbers(2); // the limits
        for (long producers = window.readCount(); producers > 0; producers--) {
            window.skipString(); // the producer's name
            long messages = window.readCount();
            duplicateIds |= messages > 0;
            for (; messages > 0; messages--) {
                window.skipString(); // the producer's ID for the message
                skipNumbers(2); // the ID of its entry
            }
        }
        skipNumbers(2); // the statistics
    }

    /** Skips numbers that may use all 64 bits. */
    private void skipNumbers(int count) throws IOException, InterruptedException {
        for (int i = 0; i < count; i++) {
            window.readLength();
        }
    }

    /** Notes a part that ends at the cursor. */
    private void recordPart(long from, RdbType since) {
        if (recordsParts && hasRecordedAll()) {
            parts.add(new Part(from, window.position(), since));
        }
    }

    /** False if the stream has too many parts to remember. */
    boolean hasRecordedAll() {
        return parts.size() + released.size() <= MAX_PARTS;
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

    /** The position of the number of consumer groups. */
    long groupsPosition() {
        return groupsPosition;
    }
}
