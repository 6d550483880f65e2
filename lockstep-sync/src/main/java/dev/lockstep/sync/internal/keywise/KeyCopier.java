package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.apply.ValueWriter;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.keywise.ValueReader.Value;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.StuckKeys;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Makes single keys of the target equal to the source's, as fast as the user allows. Confined to one thread. */
final class KeyCopier {

    /** The values of one pipeline wait in the source's output buffer, so their size is limited. */
    private static final long PIPELINE_BYTES = 4 << 20;

    /** The most that sync rewrites in memory, and that a server takes in one argument by default. */
    private static final long MOST_BYTES = 512L << 20;

    /** A value is in the heap several times on its way. */
    private static final int COPIES_OF_A_VALUE = 6;

    /**
     * @param unread the keys that could not be read at this moment
     * @param changed the keys that have certainly changed, in a way that a feed should have reported
     */
    record Outcome(List<DatabaseKey> unread, List<DatabaseKey> changed) {}

    private final ValueReader reader;
    private final ValueWriter writer;
    private final CopyContext context;
    private final KeywiseCopier.Setup setup;
    private final Marks marks;
    private final Digests digests;
    private final SilentlyChangingKeys silentKeys;
    private final ReadPace pace;
    private final StuckKeys stuck;

    KeyCopier(
            ValueReader reader,
            ValueWriter writer,
            KeywiseCopier.Setup setup,
            Marks marks,
            SilentlyChangingKeys silentKeys,
            ReadPace pace) {
        this.reader = reader;
        this.writer = writer;
        this.context = setup.context();
        this.setup = setup;
        this.marks = marks;
        this.digests = new Digests(setup.heapBytes() / 8, context.newHash());
        this.silentKeys = silentKeys;
        this.pace = pace;
        this.stuck = context.stuckKeys();
    }

    /**
     * After an exception this object is of no further use, because its digests are ahead of the target.
     *
     * @param marked true if the keys come from marks, false if from a round
     */
    Outcome copy(List<DatabaseKey> keys, boolean marked) throws RetryLaterException, InterruptedException {
        Outcome outcome = new Outcome(new ArrayList<>(), new ArrayList<>());
        pace.keys(keys.size());
        long[] sizes = reader.sizes(keys);
        for (int from = 0, to = 0; from < sizes.length; from = to) {
            int largest = from;
            for (long sum = 0; to < sizes.length && (to == from || sum + sizes[to] <= PIPELINE_BYTES); to++) {
                checkFits(keys.get(to), sizes[to]);
                sum += sizes[to];
                largest = sizes[to] > sizes[largest] ? to : largest;
            }
            List<DatabaseKey> batch = keys.subList(from, to);
            try {
                put(reader.read(batch, outcome.unread()), marked, outcome);
            } catch (RetryLaterException e) {
                throw stuck.failed(keys.get(largest), sizes[largest], e);
            }
            batch.forEach(stuck::arrived);
        }
        return outcome;
    }

    private void checkFits(DatabaseKey key, long size) {
        long most = Math.min(MOST_BYTES, setup.heapBytes() / COPIES_OF_A_VALUE);
        if (size > most) {
            throw new OperatorNeededException(String.format(
                    Locale.ROOT,
                    "The %s takes %,d MiB at the source. A copy key by key reads each value as a whole, up to %,d MiB. %s it"
                            + " out with --exclude",
                    key,
                    size >> 20,
                    most >> 20,
                    size > MOST_BYTES
                            ? "Split it, or leave"
                            : "Give Java a heap of " + (((size * COPIES_OF_A_VALUE) >> 30) + 1)
                                    + " GiB (-Xmx), or leave"));
        }
    }

    private void put(List<Value> values, boolean marked, Outcome outcome)
            throws RetryLaterException, InterruptedException {
        List<ValueWriter.Value> toWrite = new ArrayList<>();
        long bytes = 0;
        for (Value value : values) {
            boolean differs = differs(value, outcome);
            if (differs && belongsInTarget(value)) {
                toWrite.add(new ValueWriter.Value(
                        context.selection().atTarget(value.key()), value.payload(), value.expireAt()));
            }
            // A comparison may have seen a key between a change and its reversal, so it must check the key again.
            if ((differs || marked) && context.touched().hasListeners()) {
                DatabaseKey targetKey = context.selection().atTarget(value.key());
                context.touched().key(targetKey.database(), targetKey.bytes());
            }
            byte[] payload = value.payload();
            if (payload != null) {
                bytes += payload.length;
                marks.delayNextRead(value.key(), payload.length);
            }
        }
        writer.put(toWrite);
        for (Value value : values) {
            byte[] payload = value.payload();
            if (marked) {
                setup.progress().of(value.shard()).changeRead();
            } else if (payload != null) {
                setup.progress().of(value.shard()).valueRead(payload.length);
            }
        }
        pace.bytes(bytes);
    }

    /** Whether the target must be written to. */
    private boolean differs(Value value, Outcome outcome) {
        byte[] payload = value.payload();
        boolean changesSilently = silentKeys.note(value.key(), payload);
        if (payload == null) {
            if (digests.remove(value.key())) {
                outcome.changed().add(value.key());
            }
            return true;
        }
        Digests.Change change = digests.put(value.key(), payload, value.expireAt(), value.toleranceMillis());
        boolean certain = switch (change) {
            case NEW, LENGTH -> true;
            case BYTES -> SilentlyChangingKeys.isString(payload);
            case EXPIRY -> value.toleranceMillis() == 0;
            case NONE, UNKNOWN -> false;
        };
        if (certain && !changesSilently) {
            outcome.changed().add(value.key());
        }
        return change != Digests.Change.NONE;
    }

    /** @throws OperatorNeededException if the key exists, and the target lacks its database */
    private boolean belongsInTarget(Value value) {
        if (!context.selection().takesAtSource(value.key())) {
            return false;
        }
        DatabaseKey targetKey = context.selection().atTarget(value.key());
        if (targetKey.database() >= context.databases() && value.payload() != null) {
            throw new OperatorNeededException("The source has the " + targetKey + ", and the target has only "
                    + context.databases() + " databases. Choose some with --databases, or another target");
        }
        return targetKey.database() < context.databases();
    }
}
