package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.transfer.apply.ValueWriter;
import dev.lockstep.sync.internal.transfer.proof.KeyChangeNotifier;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Copies suspect keys from the source again, while the replication stream continues. Confined to one thread. */
final class KeyRepair implements KeyChangeNotifier.Listener {
    /* A key is read at the source, together with the replication offset of that read. The stream is applied up to that offset and held
     * (paused) there. At that point the value that was read is correct, and overwrites the target's. Keys that were computed from the
     * key meanwhile are suspect too, and are repaired next.
     *
     * The values of a batch have different offsets, and each hold costs round trips. So the stream is held only at the highest offset. A
     * value is still correct there unless a command after its read has used the key; such a key is read again. The key that has been
     * suspect longest is read last, at the highest offset, so each batch repairs at least that one.
     *
     * If the stream does not reach the offset, or reaches it under another replication ID, the source has lost those writes. The values
     * are dropped and read again.
     *
     * A crash does no harm: a key that is still stored as suspect is read and written again. The write needs no checkpoint, since its
     * slot has all earlier commands and no later ones. */

    private static final Logger LOG = LoggerFactory.getLogger(KeyRepair.class);
    private static final long READ_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long SLOW_LINK_WAIT_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final int BATCH_KEYS = 2_000;
    private static final int ROUND_TRIPS_PER_BATCH = 4;

    private final SuspectKeys suspectKeys;
    private final SuspectKeyStore store;
    private final SourceReader source;
    private final ShardRecordWriter recordWriter;
    private final @Nullable SlotMigrationCoordinator migrations;
    private final CopyParts parts;
    private final CopySession session;
    private final StreamApplier applier;
    /** Decides and tracks the expiry times that a repair writes. */
    private final CatchUp catchUp;
    /** The current batch: values that have been read, and wait for the stream to reach {@code holdOffset}. */
    private final Map<DatabaseKey, SourceReader.Value> pendingValues = new HashMap<>();

    private final List<DatabaseKey> repaired = new ArrayList<>(); // but still stored as suspect
    private final ValueWriter writer;
    /** Reads source keys by their target names, which differ if the user maps databases or prefixes. */
    private final KeyTranslator translator;

    private long batchStartNanos;
    private long lastPersistNanos;
    private long lastPromptReplyNanos;
    /** The highest offset of the values, at which the stream is held. */
    private long holdOffset;

    /** How long the read of the current batch has kept the stream waiting. */
    private long readNanos;

    /** The end of the received stream after the last batch that was slow, and had keys with expiry times. */
    private long slowBatchEndOffset = Long.MIN_VALUE;

    /** @param migrations null if the source is not a cluster */
    KeyRepair(
            CopySession session,
            StreamApplier applier,
            SuspectKeys suspectKeys,
            CatchUp catchUp,
            ShardRecordWriter recordWriter,
            @Nullable SlotMigrationCoordinator migrations) {
        this.session = session;
        this.applier = applier;
        this.catchUp = catchUp;
        this.suspectKeys = suspectKeys;
        this.recordWriter = recordWriter;
        this.migrations = migrations;
        this.store = session.suspectKeyStore();
        this.source = session.reader();
        this.parts = session.parts();
        this.writer = parts.newValueWriter(session.primaries());
        this.translator = new KeyTranslator(source, parts.selection());
        this.batchStartNanos = parts.nowNanos() - READ_INTERVAL_NANOS;
        this.lastPersistNanos = batchStartNanos;
        this.lastPromptReplyNanos = batchStartNanos;
    }

    boolean isDone() {
        return suspectKeys.isEmpty() && pendingValues.isEmpty();
    }

    /**
     * Whether keys await repair that may have expired while a slow batch held up the stream. They must be repaired with grace, or their own
     * batch would make further keys expire.
     */
    boolean hasKeysFromSlowBatch() {
        return suspectKeys.consistentOffset() < slowBatchEndOffset;
    }

    /**
     * Takes one step: reads the next batch, writes it once the stream has reached the hold offset, or drops it after a timeout.
     *
     * @param generation the shard's replication stream, as buffered on disk
     * @param mayRead whether to begin a batch
     * @param lagMillis how long the stream needs to reach the offset of a read
     */
    void advance(Generation generation, boolean mayRead, long lagMillis)
            throws RetryLaterException, InterruptedException {
        Latencies latencies = session.latencies();
        if (pendingValues.isEmpty()) {
            readBatchIfDue(generation, mayRead, latencies);
        } else if (applier.hasPassed(holdOffset)) {
            applier.applyQueued();
            completeBatch(generation);
        } else if (parts.nowNanos() - batchStartNanos
                > parts.targetAccess().timeout().plusMillis(lagMillis).toNanos()) {
            discardValues("sync did not catch up with the source's replication offset in time");
        }
        // Persisting takes round trips too, so a distant copy does it less often.
        long persistIntervalNanos = TimeUnit.MILLISECONDS.toNanos(4 * latencies.allowanceMillis());
        if (!repaired.isEmpty() && parts.nowNanos() - lastPersistNanos >= persistIntervalNanos) {
            persistRepairs();
        }
    }

    private void readBatchIfDue(Generation generation, boolean mayRead, Latencies latencies)
            throws RetryLaterException, InterruptedException {
        int batchSize = latencies.total().scaleBatchSize(BATCH_KEYS);
        // Add the keys that the final comparison of source and target wants copied again.
        parts.repairRequests()
                .take(this::holdsSlot, suspectKeys.spareCapacity(batchSize))
                .forEach(key -> suspectKeys.add(parts.selection().toTargetKey(key)));
        // While there is a backlog, pause for as long as a batch takes. Otherwise the stream would always be held.
        long pauseMillis = applier.appliedOffset() < generation.endOffset()
                ? ROUND_TRIPS_PER_BATCH * latencies.total().millis()
                : 0;
        long intervalNanos = READ_INTERVAL_NANOS + TimeUnit.MILLISECONDS.toNanos(pauseMillis);
        if (pollLinkAllowsRead()
                && mayRead
                && !suspectKeys.isEmpty()
                && parts.nowNanos() - batchStartNanos >= intervalNanos) {
            readValues(suspectKeys.oldest(batchSize));
            readNanos = parts.nowNanos() - batchStartNanos;
        }
    }

    /**
     * Samples the delay of the source's replies. A read holds up the stream, which on a link that has just become slow would make more keys
     * expire. So reads wait until the frequently renewed keys have got grace, and until the delay is well below the timeout.
     */
    private boolean pollLinkAllowsRead() {
        long delayMillis = session.source().timeline().replyDelayMillis();
        if (delayMillis == 0) {
            lastPromptReplyNanos = parts.nowNanos();
            return true;
        }
        return parts.nowNanos() - lastPromptReplyNanos > SLOW_LINK_WAIT_NANOS
                && delayMillis < parts.targetAccess().timeout().toMillis() / 4;
    }

    private boolean holdsSlot(int sourceSlot) {
        return migrations == null || migrations.coversSlot(sourceSlot);
    }

    /** Returns the keys that must be read. Those that need no repair are no longer suspect afterwards. */
    private List<DatabaseKey> dismissNeedless(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        List<DatabaseKey> toRead = new ArrayList<>();
        List<DatabaseKey> needNoRepair = new ArrayList<>();
        for (DatabaseKey key : keys) {
            if (holdsSlot(parts.selection().sourceSlot(key.bytes()))) {
                toRead.add(key);
            } else {
                needNoRepair.add(key); // its new shard's copy has written it again, or repairs it
            }
        }
        // A slot that the shard owns or imports is arriving, and has not left. Its keys stay suspect.
        if (migrations != null && !needNoRepair.isEmpty()) {
            BitSet ownedOrImporting = migrations.takeover().readOwnView().ownedOrImporting();
            needNoRepair.removeIf(key -> ownedOrImporting.get(parts.selection().sourceSlot(key.bytes())));
        }
        Set<DatabaseKey> fieldsAlsoMissing = findHashesWithFieldsMissingAtSource(toRead);
        toRead.removeIf(fieldsAlsoMissing::contains);
        needNoRepair.addAll(fieldsAlsoMissing);
        needNoRepair.forEach(suspectKeys::markRepaired);
        store.remove(needNoRepair);
        return toRead;
    }

    private void readValues(List<DatabaseKey> keys) throws RetryLaterException, InterruptedException {
        batchStartNanos = parts.nowNanos();
        List<DatabaseKey> toRead = dismissNeedless(keys);
        if (toRead.isEmpty()) {
            return;
        }
        try {
            translator.read(toRead).forEach(value -> pendingValues.put(value.key(), value));
        } catch (RetryLaterException e) {
            LOG.info("Cannot read keys from the source to repair them on the target: {}; retrying", e.getMessage());
            return;
        } catch (SourceReader.ValueTooLargeException e) {
            throw new DivergenceException(String.valueOf(e.getMessage()));
        }
        LongSummaryStatistics offsets = pendingValues.values().stream()
                .mapToLong(SourceReader.Value::offset)
                .summaryStatistics();
        if (offsets.getMin() < applier.enqueuedOffset()) {
            discardValues("the values were read at replication offset " + offsets.getMin()
                    + ", but sync is already at offset " + applier.enqueuedOffset());
        } else {
            holdOffset = offsets.getMax();
            applier.holdAfter(holdOffset);
            applier.changedKeys().addListener(this);
        }
    }

    /**
     * For some hashes, only certain fields are suspect. Returns the hashes for which the source lacks all of those fields too. They need no
     * repair: if the fields ever existed, the stream contains their removal.
     */
    private Set<DatabaseKey> findHashesWithFieldsMissingAtSource(List<DatabaseKey> keys) throws InterruptedException {
        List<DatabaseKey> hashes =
                keys.stream().filter(key -> suspectKeys.fields(key) != null).toList();
        List<Set<ByteBuffer>> fields = hashes.stream()
                .map(key -> Objects.requireNonNull(suspectKeys.fields(key)))
                .toList();
        try {
            List<Boolean> areFieldsMissing = source.areFieldsMissing(translator.toSource(hashes), fields);
            return IntStream.range(0, hashes.size())
                    .filter(areFieldsMissing::get)
                    .mapToObj(hashes::get)
                    .collect(Collectors.toSet());
        } catch (RetryLaterException e) {
            return Set.of(); // reading the keys fails in the same way
        }
    }

    /** Drops a pending value if the stream uses its key after the offset of the read. The key stays suspect, and is read again. */
    @Override
    public void onKeyChanged(int database, byte[] key) {
        pendingValues.computeIfPresent(DatabaseKey.of(database, key), (_, value) -> isOutdated(value) ? null : value);
    }

    @Override
    public void onAllKeysChanged() {
        pendingValues.values().removeIf(this::isOutdated);
    }

    private boolean isOutdated(SourceReader.Value value) {
        return value.offset() < applier.enqueuedOffset();
    }

    /** Drops the values that were read, and releases the stream. The keys are read again once the copy has caught up. */
    void suspend() {
        if (!pendingValues.isEmpty()) {
            discardValues("sync is lagging");
        }
    }

    private void discardValues(String reason) {
        LOG.info("Postponed copying keys that may differ on the target, because {}; retrying", reason);
        release();
    }

    private void release() {
        pendingValues.clear();
        applier.changedKeys().removeListener(this);
        applier.releaseHold();
    }

    private void completeBatch(Generation generation) throws RetryLaterException, InterruptedException {
        List<SourceReader.Value> batch = List.copyOf(pendingValues.values());
        if (!batch.stream()
                .allMatch(value -> generation.replicationIdAt(value.offset()).equals(value.replicationId()))) {
            discardValues("the source's replication ID has changed");
            return;
        }
        long writeStartNanos = parts.nowNanos();
        writeValues(batch);
        long busyMillis = TimeUnit.NANOSECONDS.toMillis(readNanos + parts.nowNanos() - writeStartNanos);
        if (busyMillis > LiveDecision.maxLiveLagMillis(session.latencies())
                && batch.stream().anyMatch(value -> value.expireAtMillis() >= 0)) {
            slowBatchEndOffset = generation.endOffset();
        }
        for (SourceReader.Value value : batch) {
            suspectKeys.markRepaired(value.key());
            repaired.add(value.key());
        }
        if (batch.size() > BATCH_KEYS / 2) {
            batchStartNanos -= READ_INTERVAL_NANOS; // skips the interval, since more keys are probably waiting
        }
        release();
    }

    /** Counts the repair in the shard's record, and removes the keys from the stored set. Until then a restart repairs them again. */
    private void persistRepairs() throws RetryLaterException, InterruptedException {
        repaired.removeIf(suspectKeys::contains);
        recordWriter.write(recordWriter.record().withRepairCounted());
        store.remove(repaired);
        repaired.clear();
        lastPersistNanos = parts.nowNanos();
    }

    private void writeValues(List<SourceReader.Value> batch) throws RetryLaterException, InterruptedException {
        List<ValueWriter.Value> values = new ArrayList<>();
        for (SourceReader.Value value : batch) {
            values.add(new ValueWriter.Value(
                    value.key(), value.payload(), catchUp.prepareRepair(value.key(), value.expireAtMillis())));
        }
        writer.put(values);
    }
}
