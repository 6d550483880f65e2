package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.apply.ValueWriter;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Pending;
import dev.lockstep.sync.internal.keywise.ValueReader.Value;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.StuckKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.source.DumpCost;
import dev.lockstep.sync.internal.source.WholeValues;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;

/** Makes single keys of the target equal to the source's, as fast as the user allows. Confined to one thread. */
final class KeyCopier {

    /** The values of one pipeline wait in the source's output buffer, so their size is limited. */
    private static final long PIPELINE_BYTES = 4 << 20;

    /** The size that is assumed of a key if the source does not report it. */
    private static final long UNKNOWN_BYTES = 128 << 10;

    /** A smaller stream is read once more to get its first summary, which costs less than asking each key for its type. */
    private static final long TYPED_BYTES = 4 << 10;

    /** A server does not count the time that it takes to send a reply. */
    private static final long SENDING_NANOS_PER_BYTE = 1;

    /** What to do with a large key that has been read before. */
    enum Large {
        /** Leave it unread, since it must rest first. */
        REST,
        /** It has rested: read it, and measure the source's work. */
        MEASURE,
        READ
    }

    /**
     * The source's work on one key.
     *
     * @param differed whether the target had to be written to
     */
    record Work(DatabaseKey key, String shard, long nanos, boolean differed) {}

    /**
     * @param unread the keys that could not be read at this moment
     * @param changed the keys that have certainly changed, in a way that a feed should have reported
     * @param resting the keys that {@link Large#REST} has left unread, with their sizes
     * @param work what {@link Large#MEASURE} has found
     */
    record Outcome(
            List<DatabaseKey> unread, List<DatabaseKey> changed, Map<DatabaseKey, Long> resting, List<Work> work) {}

    private final ValueReader reader;
    private final ValueWriter writer;
    private final CopyContext context;
    private final KeywiseCopier.Setup setup;
    private final Digests digests;
    private final SilentlyChangingKeys silentKeys;
    private final ReadPace pace;
    private final StuckKeys stuck;

    KeyCopier(
            ValueReader reader,
            ValueWriter writer,
            KeywiseCopier.Setup setup,
            Share share,
            SilentlyChangingKeys silentKeys,
            ReadPace pace) {
        this.reader = reader;
        this.writer = writer;
        this.context = setup.context();
        this.setup = setup;
        this.digests = new Digests(share.of(setup.heapBytes() / 8), context.newHash());
        this.silentKeys = silentKeys;
        this.pace = pace;
        this.stuck = context.stuckKeys();
    }

    /**
     * After an exception this object is of no further use, because its digests are ahead of the target.
     *
     * @param marked true if the keys come from marks, false if from a round
     */
    Outcome copy(List<DatabaseKey> wanted, boolean marked, Large large)
            throws RetryLaterException, InterruptedException {
        return copy(wanted, marked, large, key -> false);
    }

    /** @param onlyIfWritten whether the target can have this key only if this object has written it */
    Outcome copy(List<DatabaseKey> wanted, boolean marked, Large large, Predicate<DatabaseKey> onlyIfWritten)
            throws RetryLaterException, InterruptedException {
        Outcome outcome = new Outcome(new ArrayList<>(), new ArrayList<>(), new LinkedHashMap<>(), new ArrayList<>());
        pace.keys(wanted.size());
        long[] reported = reader.sizes(wanted);
        List<DatabaseKey> keys = new ArrayList<>();
        long[] sizes = new long[reported.length];
        List<DatabaseKey> untyped = new ArrayList<>();
        Map<DatabaseKey, CommandWords> summaries = new HashMap<>();
        for (int i = 0; i < reported.length; i++) {
            DatabaseKey key = wanted.get(i);
            long size = reported[i] < 0 ? UNKNOWN_BYTES : reported[i];
            checkFits(key, size);
            Digests.Last last = size == 0 ? Digests.Last.NOTHING : digests.last(key);
            if (large == Large.REST
                    && (last == Digests.Last.LARGE
                            || (last == Digests.Last.SMALL && reported[i] >= DumpCost.LARGE_BYTES))) {
                outcome.resting().put(key, size);
                if (marked) {
                    touch(key);
                }
                continue;
            }
            sizes[keys.size()] = size;
            keys.add(key);
            CommandWords summary = size == 0 ? null : silentKeys.askWithRead(key);
            if (summary != null) {
                summaries.put(key, summary);
            } else if (!marked && last == Digests.Last.NOTHING && size >= TYPED_BYTES) {
                untyped.add(key);
            }
        }
        reader.streams(untyped).forEach(key -> summaries.put(key, Summary.NONE.askWithRead(key, true)));
        for (int from = 0, to = 0; from < keys.size(); from = to) {
            int largest = from;
            long sum = 0;
            for (; to < keys.size() && (to == from || sum + sizes[to] <= PIPELINE_BYTES); to++) {
                sum += sizes[to];
                largest = sizes[to] > sizes[largest] ? to : largest;
            }
            List<DatabaseKey> batch = keys.subList(from, to);
            ReadTimes times = large == Large.MEASURE ? new ReadTimes() : null;
            setup.room().enter(sum);
            try {
                int unreadBefore = outcome.unread().size();
                int part = times == null ? pace.part() : batch.size();
                List<Pending<List<Value>>> reads = new ArrayList<>();
                for (int at = 0; at < batch.size(); at += part) {
                    reads.add(reader.read(
                            batch.subList(at, Math.min(batch.size(), at + part)), summaries, times, outcome.unread()));
                }
                for (Pending<List<Value>> read : reads) {
                    List<Value> values = read.await();
                    // Neither side has these. Tracking names no database, so that is usual in all databases but one.
                    values.removeIf(value -> value.payload() == null
                            && digests.last(value.key()) == Digests.Last.NOTHING
                            && onlyIfWritten.test(value.key()));
                    List<DatabaseKey> differing = put(values, marked, outcome);
                    if (times != null) {
                        outcome.work().addAll(work(values, times, sum, Set.copyOf(differing)));
                    }
                }
                if (outcome.unread().size() > unreadBefore) {
                    reader.followSlotMoves();
                }
            } catch (RetryLaterException e) {
                throw stuck.failed(keys.get(largest), sizes[largest], e);
            } finally {
                setup.room().leave(sum);
            }
            batch.forEach(stuck::arrived);
        }
        return outcome;
    }

    /**
     * Divides each primary's time among its values by their lengths.
     *
     * @param size of all keys in the source's memory, for a primary that does not count its time
     */
    private static List<Work> work(List<Value> values, ReadTimes times, long size, Set<DatabaseKey> differing) {
        Map<String, Long> lengths = new HashMap<>();
        values.forEach(value -> lengths.merge(value.shard(), length(value), Long::sum));
        long all = values.stream().mapToLong(KeyCopier::length).sum();
        List<Work> work = new ArrayList<>();
        for (Value value : values) {
            long measured = times.nanos(value.shard());
            double perByte = measured > 0
                    ? (double) measured / lengths.getOrDefault(value.shard(), all)
                    : (double) DumpCost.estimatedNanos(Math.max(size, all)) / all;
            long nanos = (long) ((perByte + SENDING_NANOS_PER_BYTE) * length(value));
            work.add(new Work(value.key(), value.shard(), nanos, differing.contains(value.key())));
        }
        return work;
    }

    private static long length(Value value) {
        byte[] payload = value.payload();
        return payload == null ? 1 : payload.length;
    }

    /** Those of these streams and HyperLogLogs whose summary shows that they have not changed without a report. */
    Set<DatabaseKey> unchanged(List<DatabaseKey> suspected) throws RetryLaterException, InterruptedException {
        List<DatabaseKey> keys = suspected.stream()
                .filter(key -> silentKeys.askAgain(key) != null)
                .toList();
        pace.keys(keys.size());
        Set<DatabaseKey> unchanged = new HashSet<>();
        for (int from = 0, to = 0; from < keys.size(); from = to) {
            for (long sum = 0; to < keys.size() && sum < PIPELINE_BYTES; to++) {
                sum += silentKeys.summaryBytes(keys.get(to));
            }
            List<DatabaseKey> batch = keys.subList(from, to);
            List<Reply> answers = reader.askOwners(batch, key -> Objects.requireNonNull(silentKeys.askAgain(key)));
            for (int i = 0; i < batch.size(); i++) {
                if (silentKeys.isUnchanged(batch.get(i), answers.get(i))) {
                    unchanged.add(batch.get(i));
                }
            }
            pace.bytes(batch.stream().mapToLong(silentKeys::summaryBytes).sum());
        }
        return unchanged;
    }

    /** Writes this key at its next read, although it has not changed at the source. */
    void distrustExpiry(DatabaseKey key) {
        digests.forgetExpiry(key);
    }

    private void touch(DatabaseKey key) {
        if (context.touched().hasListeners()) {
            DatabaseKey targetKey = context.selection().atTarget(key);
            context.touched().key(targetKey.database(), targetKey.bytes());
        }
    }

    private void checkFits(DatabaseKey key, long size) {
        if (size > WholeValues.mostBytes(setup.heapBytes())) {
            throw new OperatorNeededException(WholeValues.tooLarge(key, size, setup.heapBytes()));
        }
    }

    /** Returns the keys that differed. */
    private List<DatabaseKey> put(List<Value> values, boolean marked, Outcome outcome)
            throws RetryLaterException, InterruptedException {
        List<ValueWriter.Value> toWrite = new ArrayList<>();
        List<DatabaseKey> differing = new ArrayList<>();
        long bytes = 0;
        for (Value value : values) {
            boolean differs = differs(value, outcome);
            if (differs) {
                differing.add(value.key());
            }
            if (differs && belongsInTarget(value)) {
                toWrite.add(new ValueWriter.Value(
                        context.selection().atTarget(value.key()), value.payload(), value.expireAt()));
            }
            // A comparison may have seen a key between a change and its reversal, so it must check the key again.
            if (differs || marked) {
                touch(value.key());
            }
            byte[] payload = value.payload();
            bytes += payload == null ? 0 : payload.length;
        }
        if (!toWrite.isEmpty()) {
            setup.abandonment().checkNotFlushed(toWrite.stream().anyMatch(value -> value.payload() == null));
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
        return differing;
    }

    /** Whether the target must be written to. */
    private boolean differs(Value value, Outcome outcome) {
        byte[] payload = value.payload();
        boolean changesSilently = silentKeys.note(value.key(), payload, value.summary());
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
