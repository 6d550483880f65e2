package dev.lockstep.sync.internal.apply;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.ExpiryGrace;
import dev.lockstep.sync.internal.sink.SlotRouting;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.rdb.CutValue;
import dev.lockstep.sync.internal.rdb.DumpPayload;
import dev.lockstep.sync.internal.rdb.FieldGrace;
import dev.lockstep.sync.internal.rdb.LibraryPayload;
import dev.lockstep.sync.internal.rdb.Loss;
import dev.lockstep.sync.internal.rdb.ProvisionalTimes;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.rdb.RdbSplitter;
import dev.lockstep.sync.internal.rdb.RdbString;
import dev.lockstep.sync.internal.rdb.RdbType;
import dev.lockstep.sync.internal.rdb.RestoreStamp;
import dev.lockstep.sync.internal.rdb.SnapshotBytes;
import dev.lockstep.sync.internal.rdb.SnapshotFacts;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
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
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/** Copies one snapshot: sends the bytes of each key to the node that owns its slot. Confined to one thread. */
public final class SnapshotCopy {
    /* Every command replaces its key, and no key occurs twice. So neither the order of execution nor a repetition matters. The copy
     * can therefore resume from any mark: a position before which all commands were answered. That is safe until the first unit of
     * the stream has been applied. */

    static final int KEYS_PER_MARK = 1 << 12;

    /** Observes the keys and the progress of the copy. */
    public interface Watch {
        /**
         * Called for each key of the snapshot, even one before the mark.
         *
         * @return false if it is to be left out
         */
        boolean present(int database, ByteBuffer key);

        /**
         * Called for each function library of the snapshot, even one before the mark.
         *
         * @param code null if it is too long
         */
        default void library(byte @Nullable [] code) throws RetryLaterException, InterruptedException {}

        /** Whether the function library at the cursor is to be sent. */
        default boolean takesLibrary() {
            return true;
        }

        /** Everything before this place has been answered. */
        void marked(long place) throws RetryLaterException, InterruptedException;
    }

    private final SlotRouting route;
    private final RdbFormat target;
    private final Map<RdbType, RestoreStamp> stamps = new EnumMap<>(RdbType.class);
    private final Function<RdbType, RestoreStamp> stampOf;
    private final RdbSplitter splitter;
    private final Map<TargetNode, SnapshotWriter> writers = new LinkedHashMap<>();
    private final int databases;
    private final Selection selection;
    private final Set<Loss> losses;
    private final Consumer<String> leftOut;
    private final LargeValues large;
    private @Nullable ModuleTrial modules;
    /** The writer that was used last. */
    private @Nullable SnapshotWriter latest;

    private long keys;
    private LongUnaryOperator keyTimes = ExpiryGrace::graced;
    private @Nullable ProvisionalTimes fieldTimes;
    private @Nullable Rehearsal rehearsal;
    private @Nullable WriteAdmission admission;
    private boolean timedFields;
    private Lock building = new ReentrantLock();

    /**
     * @param target the target's own RDB format
     * @param databases how many the target has
     * @param selection keys outside it are skipped, as if the snapshot lacked them
     * @param losses the parts that values may lose
     * @param leftOut receives a warning for each part that a value lost
     */
    public SnapshotCopy(
            SnapshotBytes snapshot,
            SlotRouting route,
            RdbFormat target,
            int databases,
            Selection selection,
            Set<Loss> losses,
            Consumer<String> leftOut) {
        this.losses = losses;
        this.leftOut = leftOut;
        this.large = new LargeValues(route, selection);
        this.selection = selection;
        this.databases = databases;
        this.route = route;
        this.target = target;
        this.stampOf = type -> RestoreStamp.of(type, target);
        this.splitter = new RdbSplitter(snapshot);
    }

    /**
     * Replaces the usual expiry times: a grace for keys, and none for fields.
     *
     * @param ofKeys gives the time that is written for a key
     * @param ofFields null if hash fields get their true times
     */
    public void times(LongUnaryOperator ofKeys, @Nullable ProvisionalTimes ofFields) {
        keyTimes = ofKeys;
        fieldTimes = ofFields;
    }

    /** For snapshots that are copied side by side and may have keys in the same slot, which has only one temporary key. */
    public void buildLargeValuesUnder(Lock shared) {
        building = shared;
    }

    public void admitBy(WriteAdmission guard) {
        admission = guard;
        large.admitBy(guard);
    }

    /** Makes {@link #run} take all its decisions, and try the types of modules, but store no key. */
    public void rehearse(Rehearsal instead) {
        rehearsal = instead;
        modules = new ModuleTrial(route, selection);
    }

    /** Whether a hash field has got a time with {@link FieldGrace}. */
    public boolean timedFields() {
        return timedFields;
    }

    /** The snapshot's metadata, as far as it has been read. */
    public SnapshotFacts facts() {
        return splitter.facts();
    }

    /** Whether the current key has an expiry time. A {@link Watch} may ask while it handles that key. */
    public boolean keyExpires() {
        return splitter.expireAt() >= 0;
    }

    /** How many keys have been read. */
    public long keys() {
        return keys;
    }

    /**
     * Copies everything after the mark, and waits for bytes that have not arrived.
     *
     * @throws OperatorNeededException if the target cannot take a value, or the snapshot is damaged
     */
    public void run(long mark, Watch watch) throws IOException, InterruptedException, RetryLaterException {
        try {
            for (RdbSplitter.Item item = splitter.next(); item != RdbSplitter.Item.END; item = splitter.next()) {
                boolean isKey = item == RdbSplitter.Item.KEY;
                boolean taken = !isKey || isSelected();
                if (isKey && taken) {
                    RdbString key = splitter.key();
                    taken = watch.present(splitter.db(), ByteBuffer.wrap(key.data(), key.from(), key.length()))
                            && (!SnapshotKeys.isOwn(splitter.db(), key)
                                    || selection.map().staging().carries(SnapshotKeys.copy(key)));
                } else if (!isKey) {
                    RdbString code = splitter.value().plain(Integer.MAX_VALUE);
                    watch.library(
                            code != null
                                    ? SnapshotKeys.copy(code)
                                    : rehearsal != null ? LibraryPayload.code(splitter.value()) : null);
                }
                if (taken && splitter.position() > mark) {
                    if (isKey) {
                        sendKey();
                    } else if (watch.takesLibrary()) {
                        sendFunctions();
                    }
                }
                if (++keys % KEYS_PER_MARK == 0) {
                    watch.marked(Math.max(mark, answered()));
                }
            }
            for (TargetNode primary : route.all()) {
                writer(primary).end(splitter.position());
            }
        } finally {
            writers.values().forEach(SnapshotWriter::discard);
        }
    }

    private boolean isSelected() {
        RdbString key = splitter.key();
        return selection.isAll() || selection.takesAtSource(DatabaseKey.of(splitter.db(), SnapshotKeys.copy(key)));
    }

    private void sendKey() throws IOException, InterruptedException, RetryLaterException {
        RestoreStamp stamp = stamps.computeIfAbsent(splitter.value().type(), stampOf);
        RdbString key = selection.map().renames()
                ? RdbString.of(selection.nameAtTarget(SnapshotKeys.copy(splitter.key())))
                : splitter.key();
        int database = selection.databaseAtTarget(splitter.db());
        if (route.isSharded() && database != 0) {
            throw new OperatorNeededException("The key '" + SnapshotKeys.shown(key) + "' is in database " + database
                    + ", and a Redis Cluster has database 0 only; copy to a target that is no cluster");
        }
        if (database >= databases) {
            throw new OperatorNeededException("The key '" + SnapshotKeys.shown(key) + "' is in database " + database
                    + ", and the target has " + databases + ". Set databases in its configuration to more");
        }
        int slot = route.isSharded() ? KeySlot.of(key.data(), key.from(), key.length()) : 0;
        long expireAt = splitter.expireAt() < 0 ? -1 : timeToWrite(key, splitter.expireAt());
        SnapshotWriter writer = writer(route.of(slot));
        CutValue value = splitter.value();
        if (modules != null && modules.untriedType(value) != null) {
            SnapshotKeys.tryModule(splitter, SnapshotKeys.conversion(splitter, target, losses), modules);
        }
        ProvisionalTimes provisional = FieldGrace.concerns(value.type()) ? fieldTimes : null;
        Rehearsal instead = rehearsal;
        boolean admitsWhole = admission == null
                || !admission.watches(writer.primary())
                || admission.admitValue(
                        writer.primary(),
                        key.length(),
                        SnapshotKeys.conversion(splitter, target, losses),
                        () -> writer.end(value.from()));
        if (provisional == null
                && admitsWhole
                && value.fits(stamp)
                && (large.isOnePayload(writer.primary(), value.payloadLength())
                        || large.isWorthATry(writer.primary(), value.type()))) {
            if (instead == null) {
                writer.key(database, slot, key, value, stamp, expireAt);
            } else {
                byte[] name = SnapshotKeys.copy(key);
                boolean isPlain = expireAt < 0 && value.plain(SnapshotWriter.PLAIN_BYTES) != null;
                instead.value(slot, database, name, SnapshotKeys.conversion(splitter, target, losses), expireAt);
                instead.wholeKey(slot, database, name, isPlain, value.payloadLength());
            }
            return;
        }
        Conversion conversion = SnapshotKeys.conversion(splitter, target, losses);
        conversion.warnings().forEach(leftOut);
        if (provisional != null) {
            Conversion graced = SnapshotKeys.withFieldGrace(splitter, conversion, provisional);
            timedFields |= graced != conversion;
            conversion = graced;
        }
        boolean isOnePayload = admitsWhole && large.isOnePayload(writer.primary(), conversion.length());
        if (instead != null) {
            byte[] name = SnapshotKeys.copy(key);
            instead.value(slot, database, name, conversion, expireAt);
            if (isOnePayload) {
                instead.wholeKey(slot, database, name, false, conversion.length());
            } else {
                large.rehearse(database, name, conversion, instead);
            }
        } else if (isOnePayload) {
            writer.converted(database, value.from(), key, conversion, expireAt);
        } else {
            // The note of the temporary key is in database 0 of the node with slot 0.
            writer(route.of(0)).end(value.from());
            writer.end(value.from());
            building.lockInterruptibly();
            try {
                large.put(database, SnapshotKeys.copy(key), conversion, expireAt);
            } finally {
                building.unlock();
            }
        }
    }

    private SnapshotWriter writer(TargetNode primary) {
        SnapshotWriter writer = latest;
        if (writer == null || writer.primary() != primary) {
            writer = writers.computeIfAbsent(primary, SnapshotWriter::new);
            latest = writer;
        }
        return writer;
    }

    private long timeToWrite(RdbString key, long expireAt) {
        try {
            return keyTimes.applyAsLong(expireAt);
        } catch (OperatorNeededException e) {
            throw SnapshotKeys.named(splitter.db(), SnapshotKeys.copy(key), e);
        }
    }

    private void sendFunctions() throws IOException, InterruptedException, RetryLaterException {
        RestoreStamp stamp = RestoreStamp.of(splitter.value().type(), target);
        if (!stamp.isAccepted()) {
            throw DumpPayload.librariesRefused(stamp);
        }
        for (TargetNode primary : route.all()) {
            writer(primary).functions(splitter.value(), stamp);
        }
    }

    /** The position before which all commands are answered. */
    private long answered() {
        long place = splitter.position();
        for (SnapshotWriter writer : writers.values()) {
            place = writer.answered(place);
        }
        return place;
    }
}
