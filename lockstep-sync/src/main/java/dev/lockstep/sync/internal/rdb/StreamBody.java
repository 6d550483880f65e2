package dev.lockstep.sync.internal.rdb;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** A stream in another form: the same bytes, with some left out and a few put in. */
final class StreamBody implements Body {

    private interface Insert {
        void writeTo(PayloadOutput out) throws InterruptedException, RetryLaterException;
    }

    private record Edit(long from, long to, Insert instead) {}

    private static final Insert NOTHING = out -> {};

    private final StoredValue value;
    private final List<Edit> edits = new ArrayList<>();
    private final Set<Loss> losses = EnumSet.noneOf(Loss.class);
    private final long length;

    static StreamBody whole(StoredValue value, RdbType as)
            throws IOException, InterruptedException, RetryLaterException {
        return new StreamBody(value, as, true);
    }

    /** Its groups with their consumers and pending entries, in a stream to which no message has been added yet. */
    static StreamBody withoutMessages(StoredValue value, RdbType as)
            throws IOException, InterruptedException, RetryLaterException {
        return new StreamBody(value, as, false);
    }

    private StreamBody(StoredValue value, RdbType as, boolean messages)
            throws IOException, InterruptedException, RetryLaterException {
        this.value = value;
        StreamWalk walk = new StreamWalk(value.open(), true);
        walk.skip(value.type());
        if (!walk.hasNotedAll()) {
            throw new OperatorNeededException(value.type() + " has too many groups and consumers to be rewritten as "
                    + as + ". Leave the key out with --exclude, or copy to a newer server.");
        }
        long start = messages ? 0 : walk.groupsAt();
        if (!messages) {
            // No nodes, a length of 0, the last ID 0-0, and the five counters.
            // A server may refuse a group that has read more than the last counter says was added.
            // XSETID sets the true number in the end.
            edits.add(new Edit(0, start, out -> {
                out.zeros(as.has(RdbType.STREAM_2) ? 8 : 4);
                if (as.has(RdbType.STREAM_2)) {
                    out.number(value.type().has(RdbType.STREAM_2) ? 1L << 62 : 0);
                }
            }));
        }
        for (StreamWalk.Part part : walk.parts()) {
            if (part.from() < start) {
                continue;
            }
            if (!as.has(part.since())) {
                edits.add(new Edit(part.from(), part.to(), NOTHING));
            } else if (!value.type().has(part.since())) {
                edits.add(new Edit(part.from(), part.to(), out -> out.number(-1))); // the server estimates it
            }
        }
        if (!as.has(RdbType.STREAM_5)) {
            walk.released().forEach(released -> giveToStandIn(released, as));
        }
        if (walk.hasDuplicateIds() && !as.has(RdbType.STREAM_4)) {
            losses.add(Loss.DUPLICATE_IDS);
        }
        edits.sort(Comparator.comparingLong(Edit::from).thenComparingLong(Edit::to));
        PayloadOutput counted = PayloadOutput.counting();
        writeTo(counted);
        this.length = counted.length();
    }

    /** The released IDs follow the last consumer, in the layout of a consumer's IDs. So a name and times make them a new consumer. */
    private void giveToStandIn(StreamWalk.Released released, RdbType as) {
        losses.add(Loss.RELEASED_ENTRIES);
        edits.add(new Edit(released.countFrom(), released.countTo(), out -> out.number(released.consumers() + 1)));
        edits.add(new Edit(released.idsAt(), released.idsAt(), out -> {
            out.number(Loss.STAND_IN_CONSUMER.length());
            out.bytes(Loss.STAND_IN_CONSUMER.getBytes(US_ASCII));
            out.int64(0);
            if (as.has(RdbType.STREAM_3)) {
                out.int64(-1); // never active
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
        long at = 0;
        for (Edit edit : edits) {
            out.copy(value.bytes(), at, edit.from());
            edit.instead().writeTo(out);
            at = edit.to();
        }
        out.copy(value.bytes(), at, value.length());
    }
}
