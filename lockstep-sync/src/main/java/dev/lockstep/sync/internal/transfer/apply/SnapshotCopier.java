package dev.lockstep.sync.internal.transfer.apply;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.TargetCapabilities;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.format.internal.rdb.DumpPayload;
import dev.lockstep.format.internal.rdb.FieldGrace;
import dev.lockstep.format.internal.rdb.LibraryPayload;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.format.internal.rdb.ProvisionalTimes;
import dev.lockstep.format.internal.rdb.RawValue;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.format.internal.rdb.RdbSplitter;
import dev.lockstep.format.internal.rdb.RdbString;
import dev.lockstep.format.internal.rdb.RdbType;
import dev.lockstep.format.internal.rdb.RestoreEncoding;
import dev.lockstep.format.internal.rdb.SnapshotBytes;
import dev.lockstep.format.internal.rdb.SnapshotMetadata;
import dev.lockstep.sync.internal.transfer.target.ExpiryGrace;
import dev.lockstep.sync.internal.transfer.target.SlotRouting;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.LongConsumer;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Copies one RDB snapshot, from a live source or a file, to the target nodes that own its keys' slots. In a dry run it makes the same
 * decisions, but reports the writes to a sink instead of sending them. Confined to one thread.
 */
public final class SnapshotCopier {
    /* Every command replaces its key, and no key occurs twice, so neither order nor repetition matters. The copy can therefore resume from
     * any byte position before which all commands were acknowledged. That is safe until the first command of the replication stream has
     * been applied. */

    static final int KEYS_PER_PROGRESS_REPORT = 1 << 12;
    private static final int BYTES_PER_PROGRESS_REPORT = 1 << 20;

    /** Observes the keys and the progress of the copy. */
    public interface Callbacks {
        /**
         * Called for each key of the snapshot, even before the resume position.
         *
         * @return false to skip the key
         */
        boolean acceptKey(int database, ByteBuffer key);

        /** Called for each function library of the snapshot, even before the resume position. */
        default void onLibrary(byte[] code) throws RetryLaterException, InterruptedException {}

        /** Whether the function library at the cursor is to be sent. */
        default boolean shouldSendLibrary() {
            return true;
        }

        /** Reports that a large value, which begins near {@code start}, has been read up to a position. None of it is sent yet. */
        default void onValueRead(long start, long position) {}

        /** Reports how much of the large value between two positions has been sent. Must not use the target's connections. */
        default void onValueSent(long start, long end, double fraction)
                throws RetryLaterException, InterruptedException {}

        /** Reports that the target has acknowledged everything before this snapshot position. */
        void onAcknowledged(long position) throws RetryLaterException, InterruptedException;
    }

    private final SlotRouting routing;
    private final RdbFormat targetFormat;
    /** For each RDB type, the type and version under which the target's RESTORE accepts it. */
    private final Map<RdbType, RestoreEncoding> encodingsByType = new EnumMap<>(RdbType.class);

    private final Function<RdbType, RestoreEncoding> encodingOf;
    /** The cursor over the snapshot. Its current item is a key with its undecoded value, or a function library. */
    private final RdbSplitter splitter;

    private final Map<TargetNode, SnapshotWriter> writers = new LinkedHashMap<>();
    private final int databaseCount;
    private final KeySelection selection;
    private final Set<Loss> allowedLosses;
    private final Consumer<String> lossWarnings;
    private final LargeValueWriter largeValues;
    /** Null except in a dry run. */
    private @Nullable ModuleTypeProbe moduleProbe;

    private @Nullable SnapshotWriter lastWriter;

    /** Caches {@link #conversion()} for the current key. */
    private @Nullable ConvertedValue conversion;

    private long keysRead;
    private LongUnaryOperator keyExpiryMapper = ExpiryGrace::withGrace;
    /** Postpones the expiry times of hash fields until a load has finished; null to write the original times. */
    private @Nullable ProvisionalTimes provisionalFieldTimes;

    /** Receives the writes in place of the target; null except in a dry run. */
    private @Nullable DryRunSink dryRunSink;
    /** Checks the target's free memory before each write; null if that is not checked. */
    private @Nullable WriteAdmission admission;

    private boolean wroteProvisionalFieldTimes;
    private IntFunction<Lock> largeValueLocks = slot -> new ReentrantLock();
    private boolean mayOverwrite = true;
    private boolean unlinksFirst;
    private ValueProgress valueProgress = ValueProgress.NONE;
    private LongConsumer readObserver = _ -> {};

    /** Where the item begins that the splitter is reading; {@code Long.MAX_VALUE} between reads, which turns progress reports off. */
    private long readingFrom;

    /**
     * @param targetFormat the target's own RDB format
     * @param databaseCount the number of databases in the target
     * @param selection the keys to copy, and their names in the target. Other keys are skipped
     * @param allowedLosses the parts of values, such as hash field expiry times, that may be dropped if the target does not support them
     * @param lossWarnings receives a warning for each part that is dropped, and for a value that blocks the target
     */
    public SnapshotCopier(
            SnapshotBytes snapshot,
            SlotRouting routing,
            RdbFormat targetFormat,
            int databaseCount,
            KeySelection selection,
            Set<Loss> allowedLosses,
            Consumer<String> lossWarnings) {
        this.allowedLosses = allowedLosses;
        this.lossWarnings = lossWarnings;
        this.largeValues = new LargeValueWriter(routing, selection, slot -> largeValueLocks.apply(slot), lossWarnings);
        this.selection = selection;
        this.databaseCount = databaseCount;
        this.routing = routing;
        this.targetFormat = targetFormat;
        this.encodingOf = type -> RestoreEncoding.of(type, targetFormat);
        this.splitter = new RdbSplitter(snapshot.observed(position -> readObserver.accept(position)));
    }

    /**
     * Overrides how expiry times are written. By default keys get the expiry grace, so that none expires during the copy.
     *
     * @param forKeys maps a key's expiry time to the time to write
     * @param forFields null, the default, if hash fields keep their original times
     */
    public void setExpiryMapping(LongUnaryOperator forKeys, @Nullable ProvisionalTimes forFields) {
        keyExpiryMapper = forKeys;
        provisionalFieldTimes = forFields;
    }

    /** Sets the locks that concurrent copiers share, since each source slot has only one temporary key for building large values. */
    public void setLargeValueLocks(IntFunction<Lock> shared) {
        largeValueLocks = shared;
    }

    /** If the target may already hold keys of the snapshot, MSETs are kept shorter, and old values are unlinked in the background. */
    public void setMayOverwrite(boolean overwrites) throws RetryLaterException, InterruptedException {
        mayOverwrite = overwrites;
        unlinksFirst = overwrites && largeValues.optionalCommands().unlinksBeforeOverwrite();
    }

    public void setAdmission(WriteAdmission newAdmission) {
        admission = newAdmission;
        largeValues.setAdmission(newAdmission);
    }

    /** Makes {@link #run} pass its writes to a sink instead of storing keys. It also probes module types at the target. */
    public void enableDryRun(DryRunSink sink) {
        dryRunSink = sink;
        moduleProbe = new ModuleTypeProbe(routing, selection);
    }

    /** Whether any hash field was written with a provisional (postponed) expiry time, which must be corrected after the load. */
    public boolean wroteProvisionalFieldTimes() {
        return wroteProvisionalFieldTimes;
    }

    /** The snapshot's metadata, as far as it has been read. */
    public SnapshotMetadata facts() {
        return splitter.facts();
    }

    /** Whether the current key has an expiry time. May be called from {@link Callbacks#acceptKey}. */
    public boolean currentKeyExpires() {
        return splitter.expireAtMillis() >= 0;
    }

    public long keysRead() {
        return keysRead;
    }

    /**
     * Copies everything after the resume position, blocking for bytes that have not arrived yet.
     *
     * @throws OperatorNeededException if the target cannot store a value, or the snapshot is damaged
     */
    public void run(long resumePosition, Callbacks callbacks)
            throws IOException, InterruptedException, RetryLaterException {
        valueProgress =
                fraction -> callbacks.onValueSent(splitter.value().startPosition(), splitter.position(), fraction);
        readObserver = position -> {
            if (position - readingFrom > BYTES_PER_PROGRESS_REPORT) {
                callbacks.onValueRead(readingFrom, position);
            }
        };
        long reportedPosition = 0;
        try {
            for (RdbSplitter.Item item = nextItem(); item != RdbSplitter.Item.END; item = nextItem()) {
                boolean isUnsent = splitter.position() > resumePosition;
                if (item == RdbSplitter.Item.KEY) {
                    if (offerKey(callbacks) && isUnsent) {
                        sendKey();
                    }
                } else {
                    callbacks.onLibrary(LibraryPayload.code(splitter.value()));
                    if (isUnsent && callbacks.shouldSendLibrary()) {
                        sendFunctions();
                    }
                }
                if (++keysRead % KEYS_PER_PROGRESS_REPORT == 0
                        || splitter.position() - reportedPosition > BYTES_PER_PROGRESS_REPORT) {
                    reportedPosition = splitter.position();
                    callbacks.onAcknowledged(Math.max(resumePosition, acknowledgedPosition()));
                }
            }
            for (TargetNode primary : routing.all()) {
                writer(primary).flushAndAwait(splitter.position());
            }
        } finally {
            writers.values().forEach(SnapshotWriter::discard);
        }
    }

    private RdbSplitter.Item nextItem() throws IOException, InterruptedException {
        readingFrom = splitter.position();
        RdbSplitter.Item item = splitter.next();
        readingFrom = Long.MAX_VALUE;
        return item;
    }

    /** Tells the callbacks of the current key if it is selected, and returns whether it is to be copied. */
    private boolean offerKey(Callbacks callbacks) {
        RdbString key = splitter.key();
        if (!isSelected() || !callbacks.acceptKey(splitter.db(), key.view())) {
            return false;
        }
        // If the source was itself the target of a copy, it has that copy's metadata keys. They are skipped, except for
        // the temporary keys if a load has found that later commands read them.
        return !SnapshotInspector.isMetadataKey(splitter.db(), key)
                || selection.mapping().staging().loadsTempKey(key.copy());
    }

    private boolean isSelected() {
        RdbString key = splitter.key();
        if (splitter.isKeyTruncated() && !selection.maySelectSourceKeyWithPrefix(splitter.db(), key.copy())) {
            return false;
        }
        splitter.requireWholeKey(", or leave the key out with --exclude 'PREFIX*'");
        return selection.isAll() || selection.selectsSourceKey(DatabaseKey.of(splitter.db(), key.copy()));
    }

    /** Maps the current key to its name, database, slot and expiry time in the target, and writes it there. */
    private void sendKey() throws IOException, InterruptedException, RetryLaterException {
        conversion = null;
        RdbString key = selection.mapping().renamesKeys()
                ? RdbString.of(selection.nameAtTarget(splitter.key().copy()))
                : splitter.key();
        int database = selection.databaseAtTarget(splitter.db());
        if (database >= databaseCount) {
            throw new OperatorNeededException("Cannot copy the key '" + SnapshotInspector.displayName(key)
                    + "' to database " + database + ": "
                    + TargetCapabilities.missingDatabaseText(routing.isSharded(), databaseCount));
        }
        int slot = routing.isSharded() ? key.slot() : 0;
        long expireAtMillis = splitter.expireAtMillis() < 0 ? -1 : mapExpiryMillis(key, splitter.expireAtMillis());
        sendValue(database, slot, key, expireAtMillis);
    }

    /** Writes the current value in one of three ways: unchanged, converted for the target, or built piece by piece. */
    private void sendValue(int database, int slot, RdbString key, long expireAtMillis)
            throws IOException, InterruptedException, RetryLaterException {
        SnapshotWriter writer = writer(routing.nodeOf(slot));
        RawValue value = splitter.value();
        RestoreEncoding encoding = encodingsByType.computeIfAbsent(value.type(), encodingOf);
        if (moduleProbe != null && moduleProbe.unprobedType(value) != null) {
            SnapshotInspector.probeModuleType(splitter, conversion(), moduleProbe);
        }
        // Not null if the value has field expiry times that must be postponed, which requires re-encoding it.
        ProvisionalTimes provisional = FieldGrace.appliesTo(value.type()) ? provisionalFieldTimes : null;
        DryRunSink sink = dryRunSink;
        // The memory check, if there is one, may require that the value is written in pieces.
        boolean mayWriteWhole = admission == null
                || !admission.appliesTo(writer.primary())
                || admission.admitValue(
                        writer.primary(),
                        key.length(),
                        conversion(),
                        () -> writer.flushAndAwait(value.startPosition()));
        // Pieces also avoid blocking the target. They can fall back to a RESTORE, so a dry run checks that instead.
        boolean prefersPieces =
                sink == null && value.mayBeSlowToRestore() && conversion().isSplittable();
        boolean isSendableUnchanged = provisional == null
                && !prefersPieces
                && mayWriteWhole
                && value.isRestorableAsIs(encoding)
                && (largeValues.fitsInOnePayload(writer.primary(), value.payloadLength())
                        || largeValues.shouldTryOversizedPayload(writer.primary(), value.type()));
        if (isSendableUnchanged) {
            if (sink == null) {
                writer.writeKey(database, slot, key, value, encoding, expireAtMillis);
            } else {
                byte[] name = key.copy();
                boolean isPlainString =
                        expireAtMillis < 0 && value.decodeString(SnapshotWriter.MAX_MSET_VALUE_BYTES) != null;
                sink.onSnapshotValue(slot, database, name, conversion(), expireAtMillis, /* needsPieces= */ false);
                sink.onWholeKeyWrite(slot, database, name, isPlainString, value.payloadLength());
            }
            return;
        }
        ConvertedValue converted = convertAndPostponeFields(provisional);
        boolean fitsInOnePayload = mayWriteWhole && largeValues.fitsInOnePayload(writer.primary(), converted.length());
        if (sink != null) {
            byte[] name = key.copy();
            if (fitsInOnePayload) {
                sink.onWholeKeyWrite(slot, database, name, /* isPlainString= */ false, converted.length());
            } else {
                largeValues.dryRun(database, name, converted, sink);
            }
            sink.onSnapshotValue(slot, database, name, converted, expireAtMillis, !fitsInOnePayload);
            return;
        }
        if (prefersPieces || !fitsInOnePayload) {
            // The large value writer uses two connections directly: that of the key's node, and that of the owner of
            // slot 0, where it registers its temporary key. Flushing completes their batches and selects database 0.
            writer(routing.nodeOf(0)).flushAndAwait(value.startPosition());
            writer.flushAndAwait(value.startPosition());
            DatabaseKey name = DatabaseKey.of(database, key.copy());
            LargeValueWriter.Write write =
                    new LargeValueWriter.Write(name, converted, expireAtMillis, fitsInOnePayload);
            if (largeValues.tryPut(write, valueProgress)) {
                return;
            }
        }
        writer.writeConvertedKey(database, value.startPosition(), key, converted, expireAtMillis);
    }

    /** Also warns of what the conversion drops. */
    private ConvertedValue convertAndPostponeFields(@Nullable ProvisionalTimes provisional)
            throws IOException, InterruptedException, RetryLaterException {
        ConvertedValue converted = conversion();
        converted.warnings().forEach(lossWarnings);
        if (provisional == null) {
            return converted;
        }
        ConvertedValue postponed = SnapshotInspector.withFieldGrace(splitter, converted, provisional);
        wroteProvisionalFieldTimes |= postponed != converted;
        return postponed;
    }

    private ConvertedValue conversion() throws IOException, InterruptedException, RetryLaterException {
        if (conversion == null) {
            conversion = SnapshotInspector.convert(splitter, targetFormat, allowedLosses);
        }
        return conversion;
    }

    private SnapshotWriter writer(TargetNode primary) {
        SnapshotWriter writer = lastWriter;
        if (writer == null || writer.primary() != primary) {
            writer = writers.computeIfAbsent(
                    primary,
                    node -> new SnapshotWriter(
                            node, /* ignoresMissingKeys= */ false, mayOverwrite, unlinksFirst, valueProgress));
            lastWriter = writer;
        }
        return writer;
    }

    private long mapExpiryMillis(RdbString key, long expireAtMillis) {
        try {
            return keyExpiryMapper.applyAsLong(expireAtMillis);
        } catch (OperatorNeededException e) {
            throw SnapshotInspector.errorForKey(splitter.db(), key.copy(), e);
        }
    }

    private void sendFunctions() throws IOException, InterruptedException, RetryLaterException {
        RestoreEncoding encoding = RestoreEncoding.of(splitter.value().type(), targetFormat);
        if (!encoding.isAccepted()) {
            throw DumpPayload.librariesRefused(encoding);
        }
        for (TargetNode primary : routing.all()) {
            writer(primary).writeFunctions(splitter.value(), encoding);
        }
    }

    /** The snapshot position before which the target has acknowledged all commands. */
    private long acknowledgedPosition() {
        long position = splitter.position();
        for (SnapshotWriter writer : writers.values()) {
            position = writer.acknowledgedPosition(position);
        }
        return position;
    }
}
