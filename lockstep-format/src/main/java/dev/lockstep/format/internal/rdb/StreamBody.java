package dev.lockstep.format.internal.rdb;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/**
 * Converts a Redis stream to another RDB encoding for RESTORE, by copying its bytes with some ranges removed or replaced.
 *
 * <p>This works because each encoding only adds fields to the previous encoding. STREAM_2 (Redis 7.0) adds counters, STREAM_3 a consumer's
 * active time, STREAM_4 the IDs for deduplicating messages, and STREAM_5 the pending entries that XNACK has released.
 */
final class StreamBody implements PayloadBody {

    private final StoredValue value;
    private final List<Edit> edits;
    private final Set<Loss> losses = EnumSet.noneOf(Loss.class);
    private final long length;

    /** @param nodeEdits further edits, within the nodes that hold the messages */
    static StreamBody whole(StoredValue value, RdbType targetType, List<Edit> nodeEdits)
            throws IOException, InterruptedException, RetryLaterException {
        return new StreamBody(value, targetType, /* withMessages= */ true, nodeEdits);
    }

    /** Converts only the consumer groups, with their consumers and pending entries. The result is a stream without messages. */
    static StreamBody withoutMessages(StoredValue value, RdbType targetType)
            throws IOException, InterruptedException, RetryLaterException {
        return new StreamBody(value, targetType, /* withMessages= */ false, List.of());
    }

    private StreamBody(StoredValue value, RdbType targetType, boolean withMessages, List<Edit> nodeEdits)
            throws IOException, InterruptedException, RetryLaterException {
        this.value = value;
        this.edits = new ArrayList<>(nodeEdits);
        StreamScanner scanner = new StreamScanner(value.open(), /* recordsParts= */ true);
        scanner.skip(value.type()); // finds the parts: the byte ranges that only some encodings have
        if (!scanner.hasRecordedAll()) {
            throw new OperatorNeededException("the stream has too many consumer groups and consumers for Lockstep to"
                    + " convert it to " + targetType
                    + ". Leave the key out with --exclude, or copy to a newer server.");
        }
        long start = withMessages ? 0 : scanner.groupsPosition();
        if (!withMessages) {
            edits.add(new Edit(0, start, out -> writeEmptyHeader(out, targetType)));
        }
        for (StreamScanner.Part part : scanner.parts()) {
            if (part.from() < start) {
                continue;
            }
            if (!targetType.isAtLeast(part.since())) {
                edits.add(new Edit(part.from(), part.to(), Edit.NOTHING)); // the target's encoding lacks this part
            } else if (!value.type().isAtLeast(part.since())) {
                // The value lacks it, which can only be a group's count of entries read. -1 makes a server estimate it.
                edits.add(new Edit(part.from(), part.to(), out -> out.writeLength(-1)));
            }
        }
        if (!targetType.isAtLeast(RdbType.STREAM_5)) {
            scanner.released().forEach(released -> assignToPlaceholderConsumer(released, targetType));
        }
        if (scanner.hasDuplicateIds() && !targetType.isAtLeast(RdbType.STREAM_4)) {
            losses.add(Loss.DUPLICATE_IDS);
        }
        edits.sort(Comparator.comparingLong(Edit::from).thenComparingLong(Edit::to));
        PayloadOutput counted = PayloadOutput.counting();
        writeTo(counted);
        this.length = counted.length();
    }

    private void writeEmptyHeader(PayloadOutput out, RdbType targetType)
            throws InterruptedException, RetryLaterException {
        out.writeZeros(4); // no nodes, length 0, and the last ID 0-0
        if (targetType.isAtLeast(RdbType.STREAM_2)) {
            out.writeZeros(4); // the first and the highest deleted ID
            // The count of added entries is huge until a final XSETID, because a server may refuse a group that has
            // read more entries than were added.
            out.writeLength(value.type().isAtLeast(RdbType.STREAM_2) ? 1L << 62 : 0);
        }
    }

    /**
     * Gives a group's released entries to a placeholder consumer, because older servers require a consumer for each pending entry. The
     * entries' IDs are stored after the last consumer, in the same layout as a consumer's IDs. So it is enough to insert a name and
     * timestamps before them, and to increment the consumer count.
     */
    private void assignToPlaceholderConsumer(StreamScanner.Released released, RdbType targetType) {
        losses.add(Loss.RELEASED_ENTRIES);
        edits.add(new Edit(released.countFrom(), released.countTo(), out -> out.writeLength(released.consumers() + 1)));
        edits.add(new Edit(released.idsPosition(), released.idsPosition(), out -> {
            out.writeLength(Loss.STAND_IN_CONSUMER.length());
            out.writeBytes(Loss.STAND_IN_CONSUMER.getBytes(US_ASCII));
            out.writeLongLE(0); // when it was last seen
            if (targetType.isAtLeast(RdbType.STREAM_3)) {
                out.writeLongLE(-1); // never active
            }
        }));
    }

    @Override
    public long length() {
        return length;
    }

    @Override
    public Set<Loss> losses() {
        return losses;
    }

    @Override
    public void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
        Edit.apply(edits, value.bytes(), value.length(), out);
    }
}
