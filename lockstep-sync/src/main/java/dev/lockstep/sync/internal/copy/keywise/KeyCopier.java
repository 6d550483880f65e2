package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.copy.copier.ShardProgress;
import dev.lockstep.sync.internal.copy.keywise.ValueReader.Value;
import dev.lockstep.sync.internal.copy.keywise.WrittenValueDigests.LastWritten;
import dev.lockstep.sync.internal.transfer.apply.ValueProgress;
import dev.lockstep.sync.internal.transfer.apply.ValueWriter;
import dev.lockstep.sync.internal.transfer.proof.KeyChangeNotifier;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.source.DumpCost;
import dev.lockstep.sync.internal.transfer.source.ValueSizeLimit;
import dev.lockstep.sync.internal.transfer.target.KeyHashes;
import dev.lockstep.sync.internal.transfer.target.LargeKeyFailures;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Copies batches of keys from source to target with DUMP and RESTORE, within the user's rate limit, and skips values that have not changed.
 * Confined to one thread.
 *
 * <p>Streams and HyperLogLogs can change without a notification, for example by XACK. So with each of them this class also reads a
 * <em>summary</em> (XINFO STREAM, or the HyperLogLog's header). Comparing summaries later reveals such changes without a DUMP.
 */
final class KeyCopier {

    /** The values of one pipeline wait in the source's output buffer, so their size is limited. */
    private static final long MAX_PIPELINE_BYTES = 4 << 20;

    /** The size that is assumed of a key if the source does not report it. */
    private static final long ASSUMED_VALUE_BYTES = 128 << 10;

    /**
     * On its first read, a key of at least this size gets a TYPE query, so that a stream's summary can be read together with its value. For
     * a smaller stream it is cheaper to repeat the DUMP later.
     */
    private static final long TYPE_CHECK_MIN_BYTES = 4 << 10;

    /** An estimate of the time to send a reply, which the server's own measurement of a command leaves out. */
    private static final long SENDING_NANOS_PER_BYTE = 1;

    /** Why keys are read. */
    enum Origin {
        /** They were in the queue of changed keys. */
        DIRTY,
        /** A round has come to them. */
        SCAN
    }

    /** What to do with a large key that has been read before. */
    enum LargeKeyMode {
        /** Do not read it yet: repeated reads of large keys are throttled. */
        DEFER,
        /** Read it, and measure the cost to the source. */
        MEASURE,
        READ
    }

    /** The time that the source spent reading one key, and whether its value differed from the target's. */
    record ReadCost(DatabaseKey key, String shard, long nanos, boolean differed) {}

    /**
     * @param unread the keys that could not be read right now
     * @param changed the keys that have certainly changed, in a way that a change feed should have reported
     * @param deferred the keys skipped by {@link LargeKeyMode#DEFER}, with their sizes
     * @param costs the results of {@link LargeKeyMode#MEASURE}
     */
    record Outcome(
            List<DatabaseKey> unread,
            List<DatabaseKey> changed,
            Map<DatabaseKey, Long> deferred,
            List<ReadCost> costs) {}

    /** The keys that are read now, the size of each in bytes, and the summary commands that some are read with. */
    @SuppressWarnings("ArrayRecordComponent") // nobody compares plans
    private record ReadPlan(List<DatabaseKey> keys, long[] sizes, Map<DatabaseKey, RespCommand> summaries) {}

    private final ValueReader reader;
    private final ValueWriter writer;
    private final TargetAccess targetAccess;
    private final KeyChangeNotifier changedKeys;
    private final KeywiseCopier.SharedState shared;
    /** A digest of each value written to the target, by which unchanged values are recognized. */
    private final WrittenValueDigests digests;

    private final SilentlyChangingKeys silentKeys;
    private final BatchPacer pacer;
    /** Counts the connection failures per large key, and ends the copy if the same key keeps failing. */
    private final LargeKeyFailures largeKeyFailures;

    KeyCopier(
            ValueReader reader,
            ValueWriter writer,
            KeywiseCopier.SharedState shared,
            WorkerPartition partition,
            SilentlyChangingKeys silentKeys,
            BatchPacer pacer) {
        this.reader = reader;
        this.writer = writer;
        this.targetAccess = shared.parts().targetAccess();
        this.changedKeys = shared.parts().changedKeys();
        this.shared = shared;
        this.digests = new WrittenValueDigests(partition.fractionOf(shared.heapBytes() / 8), KeyHashes.newHasher());
        this.silentKeys = silentKeys;
        this.pacer = pacer;
        this.largeKeyFailures = targetAccess.largeKeyFailures();
    }

    /** Copies keys. After an exception this object must be discarded, because its digests are ahead of the target. */
    Outcome copy(List<DatabaseKey> requested, Origin origin, LargeKeyMode mode)
            throws RetryLaterException, InterruptedException {
        return copy(requested, origin, mode, key -> false);
    }

    /**
     * As the other overload, but skips needless deletions.
     *
     * @param existsOnlyIfWritten true for a key that the target can have only if this copier wrote it. If the source lacks such a key and
     *     it was never written, no deletion is sent
     */
    Outcome copy(
            List<DatabaseKey> requested, Origin origin, LargeKeyMode mode, Predicate<DatabaseKey> existsOnlyIfWritten)
            throws RetryLaterException, InterruptedException {
        Outcome outcome = new Outcome(new ArrayList<>(), new ArrayList<>(), new LinkedHashMap<>(), new ArrayList<>());
        pacer.acquireKeys(requested.size());
        ReadPlan plan = planReads(requested, origin, mode, outcome);
        List<DatabaseKey> keys = plan.keys();
        long[] sizes = plan.sizes();
        // Copy in batches of at most MAX_PIPELINE_BYTES, or of one key. A failure is blamed on the batch's largest key.
        for (int from = 0, to = 0; from < keys.size(); from = to) {
            int largest = from;
            long batchBytes = 0;
            for (; to < keys.size() && (to == from || batchBytes + sizes[to] <= MAX_PIPELINE_BYTES); to++) {
                batchBytes += sizes[to];
                largest = sizes[to] > sizes[largest] ? to : largest;
            }
            List<DatabaseKey> batch = keys.subList(from, to);
            ReadTimer timer = mode == LargeKeyMode.MEASURE ? new ReadTimer() : null;
            // Blocks until the values fit into the heap budget that all workers share.
            shared.valueMemory().acquire(batchBytes);
            try {
                int unreadBefore = outcome.unread().size();
                List<Value> values = reader.read(batch, plan.summaries(), timer, outcome.unread());
                // Skip keys that neither side has. They are common, since a tracked key is tried in each database.
                values.removeIf(value -> value.payload() == null
                        && digests.lastWritten(value.key()) == LastWritten.NOTHING
                        && existsOnlyIfWritten.test(value.key()));
                List<DatabaseKey> differing = writeChanged(values, origin, outcome);
                if (timer != null) {
                    outcome.costs().addAll(apportionCosts(values, timer, batchBytes, Set.copyOf(differing)));
                }
                if (outcome.unread().size() > unreadBefore) {
                    reader.followSlotMoves();
                }
            } catch (RetryLaterException e) {
                throw largeKeyFailures.recordFailure(keys.get(largest), sizes[largest], e);
            } finally {
                shared.valueMemory().release(batchBytes);
            }
            batch.forEach(largeKeyFailures::recordSuccess);
        }
        return outcome;
    }

    /** Asks the source for the keys' sizes, adds the deferred keys to the outcome, and chooses the summaries to read with the others. */
    private ReadPlan planReads(List<DatabaseKey> requested, Origin origin, LargeKeyMode mode, Outcome outcome)
            throws RetryLaterException, InterruptedException {
        long[] reportedSizes = reader.readSizes(requested); // 0 if the key is missing, negative if unknown
        List<DatabaseKey> keys = new ArrayList<>();
        long[] sizes = new long[reportedSizes.length];
        List<DatabaseKey> possibleStreams = new ArrayList<>();
        Map<DatabaseKey, RespCommand> summaries = new HashMap<>();
        for (int i = 0; i < reportedSizes.length; i++) {
            DatabaseKey key = requested.get(i);
            long size = reportedSizes[i] < 0 ? ASSUMED_VALUE_BYTES : reportedSizes[i];
            checkFits(key, size);
            LastWritten last = size == 0 ? LastWritten.NOTHING : digests.lastWritten(key);
            boolean isLargeReread = last == LastWritten.LARGE
                    || (last == LastWritten.SMALL && reportedSizes[i] >= DumpCost.LARGE_BYTES);
            if (mode == LargeKeyMode.DEFER && isLargeReread) {
                outcome.deferred().put(key, size);
                if (origin == Origin.DIRTY) {
                    notifyKeyChanged(key); // the target lacks this change for now
                }
                continue;
            }
            sizes[keys.size()] = size;
            keys.add(key);
            RespCommand summary = size == 0 ? null : silentKeys.summaryCommandForRead(key);
            if (summary != null) {
                summaries.put(key, summary);
            } else if (origin == Origin.SCAN && last == LastWritten.NOTHING && size >= TYPE_CHECK_MIN_BYTES) {
                possibleStreams.add(key);
            }
        }
        reader.findStreams(possibleStreams)
                .forEach(key -> summaries.put(key, KeySummary.NONE.commandForRead(key, /* isStream= */ true)));
        return new ReadPlan(keys, sizes, summaries);
    }

    /**
     * Divides the time that each primary spent on a batch among its values, in proportion to their payload lengths.
     *
     * @param size the total bytes of the batch's keys in the source's memory; used to estimate the time if a primary does not report it
     */
    private static List<ReadCost> apportionCosts(
            List<Value> values, ReadTimer timer, long size, Set<DatabaseKey> differing) {
        Map<String, Long> lengths = new HashMap<>();
        values.forEach(value -> lengths.merge(value.shard(), length(value), Long::sum));
        long totalLength = values.stream().mapToLong(KeyCopier::length).sum();
        List<ReadCost> costs = new ArrayList<>();
        for (Value value : values) {
            long measuredNanos = timer.nanosSpentBy(value.shard());
            double nanosPerByte = measuredNanos > 0
                    ? (double) measuredNanos / lengths.getOrDefault(value.shard(), totalLength)
                    : (double) DumpCost.estimatedNanos(Math.max(size, totalLength)) / totalLength;
            long nanos = (long) ((nanosPerByte + SENDING_NANOS_PER_BYTE) * length(value));
            costs.add(new ReadCost(value.key(), value.shard(), nanos, differing.contains(value.key())));
        }
        return costs;
    }

    private static long length(Value value) {
        byte[] payload = value.payload();
        return payload == null ? 1 : payload.length; // never 0, since lengths are divisors
    }

    /** Returns those of the given streams and HyperLogLogs whose summary is unchanged. */
    Set<DatabaseKey> findUnchanged(List<DatabaseKey> suspected) throws RetryLaterException, InterruptedException {
        List<DatabaseKey> keys = suspected.stream()
                .filter(key -> silentKeys.recheckCommand(key) != null)
                .toList();
        pacer.acquireKeys(keys.size());
        Set<DatabaseKey> unchanged = new HashSet<>();
        for (int from = 0, to = 0; from < keys.size(); from = to) {
            for (long batchBytes = 0; to < keys.size() && batchBytes < MAX_PIPELINE_BYTES; to++) {
                batchBytes += silentKeys.summaryBytes(keys.get(to));
            }
            List<DatabaseKey> batch = keys.subList(from, to);
            List<Reply> replies =
                    reader.executeAtOwners(batch, key -> Objects.requireNonNull(silentKeys.recheckCommand(key)));
            for (int i = 0; i < batch.size(); i++) {
                if (silentKeys.isUnchanged(batch.get(i), replies.get(i))) {
                    unchanged.add(batch.get(i));
                }
            }
            pacer.acquireBytes(
                    batch.stream().mapToLong(silentKeys::summaryBytes).sum());
        }
        return unchanged;
    }

    /** Makes the next copy of this key write it to the target, even if it has not changed at the source. */
    void forceExpiryRewrite(DatabaseKey key) {
        digests.forgetExpiry(key);
    }

    /** Notifies listeners, such as a running comparison of source and target, that they must check this key again. */
    private void notifyKeyChanged(DatabaseKey key) {
        if (changedKeys.hasListeners()) {
            DatabaseKey targetKey = targetAccess.selection().toTargetKey(key);
            changedKeys.onKeyChanged(targetKey.database(), targetKey.bytes());
        }
    }

    private void checkFits(DatabaseKey key, long size) {
        if (size > ValueSizeLimit.maxBytes(shared.heapBytes())) {
            throw new OperatorNeededException(ValueSizeLimit.tooLargeMessage(key, size, shared.heapBytes()));
        }
    }

    /** Writes the values that differ from what was last written to the target, and returns their keys. A null payload deletes its key. */
    private List<DatabaseKey> writeChanged(List<Value> values, Origin origin, Outcome outcome)
            throws RetryLaterException, InterruptedException {
        List<ValueWriter.Value> toWrite = new ArrayList<>();
        List<Value> originals = new ArrayList<>();
        List<DatabaseKey> differing = new ArrayList<>();
        long bytes = 0;
        for (Value value : values) {
            boolean differs = recordAndCheckChanged(value, outcome);
            if (differs) {
                differing.add(value.key());
            }
            if (differs && belongsInTarget(value)) {
                originals.add(value);
                toWrite.add(new ValueWriter.Value(
                        targetAccess.selection().toTargetKey(value.key()), value.payload(), value.expireAtMillis()));
            }
            // Notify even for a dirty key with an unchanged value: it may have been changed and changed back, and a
            // running comparison of source and target may have seen the state in between.
            if (differs || origin == Origin.DIRTY) {
                notifyKeyChanged(value.key());
            }
            byte[] payload = value.payload();
            bytes += payload == null ? 0 : payload.length;
        }
        if (!toWrite.isEmpty()) {
            // After a failover, the copy may be reading a server that the application has abandoned. A flush of that
            // server must not empty the target, so this throws if one may have happened.
            boolean hasMissingKeys = toWrite.stream().anyMatch(value -> value.payload() == null);
            shared.abandonment().checkNotFlushed(hasMissingKeys);
        }
        // A large scanned value counts as progress part by part while it is sent. The loop below counts the rest.
        IdentityHashMap<Value, Integer> countedBytes = new IdentityHashMap<>();
        writer.put(
                toWrite,
                index -> origin == Origin.DIRTY ? ValueProgress.NONE : partCounter(originals.get(index), countedBytes));
        for (Value value : values) {
            byte[] payload = value.payload();
            if (origin == Origin.DIRTY) {
                progressOf(value).onChangedKeyRead();
            } else if (payload != null) {
                progressOf(value).onScannedValueRead(payload.length - countedBytes.getOrDefault(value, 0));
            }
        }
        pacer.acquireBytes(bytes);
        return differing;
    }

    /** Counts a scanned value's parts as they are sent, and notes in {@code countedBytes} how much of it has been counted. */
    private ValueProgress partCounter(Value value, IdentityHashMap<Value, Integer> countedBytes) {
        return fraction -> {
            int sentBytes = (int) (fraction * Objects.requireNonNull(value.payload()).length);
            progressOf(value).onScannedPartSent(sentBytes - countedBytes.getOrDefault(value, 0));
            countedBytes.put(value, sentBytes);
        };
    }

    private ShardProgress progressOf(Value value) {
        return shared.progress().forShard(value.shard());
    }

    /** Records the value's digest, and returns whether the value must be written. Adds a key that has certainly changed to the outcome. */
    private boolean recordAndCheckChanged(Value value, Outcome outcome) {
        byte[] payload = value.payload();
        boolean changesSilently = silentKeys.onKeyRead(value.key(), payload, value.summary());
        if (payload == null) {
            boolean wasPersistent = digests.remove(value.key());
            if (wasPersistent) { // a key with an expiry time may simply have expired
                outcome.changed().add(value.key());
            }
            return true;
        }
        WrittenValueDigests.Change change =
                digests.put(value.key(), payload, value.expireAtMillis(), value.toleranceMillis());
        // Different bytes of equal length prove a change only for a string, since a hash table may just be reordered.
        // A different expiry proves one only if it was read exactly.
        boolean certainlyChanged = switch (change) {
            case NEW, LENGTH -> true;
            case BYTES -> SilentlyChangingKeys.isString(payload);
            case EXPIRY -> value.toleranceMillis() == 0;
            case NONE, UNKNOWN -> false;
        };
        if (certainlyChanged && !changesSilently) {
            outcome.changed().add(value.key());
        }
        return change != WrittenValueDigests.Change.NONE;
    }

    /** @throws OperatorNeededException if the key exists, and the target lacks its database */
    private boolean belongsInTarget(Value value) {
        if (!targetAccess.selection().selectsSourceKey(value.key())) {
            return false;
        }
        DatabaseKey targetKey = targetAccess.selection().toTargetKey(value.key());
        if (targetKey.database() >= targetAccess.databaseCount() && value.payload() != null) {
            throw new OperatorNeededException("Cannot copy the " + targetKey
                    + ": the target has only "
                    + (targetAccess.databaseCount() == 1 ? "database 0" : targetAccess.databaseCount() + " databases")
                    + ". Select databases with --databases, or use another target");
        }
        return targetKey.database() < targetAccess.databaseCount();
    }
}
