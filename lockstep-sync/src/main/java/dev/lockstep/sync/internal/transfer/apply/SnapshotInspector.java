package dev.lockstep.sync.internal.transfer.apply;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.format.internal.rdb.DumpPayload;
import dev.lockstep.format.internal.rdb.FieldGrace;
import dev.lockstep.format.internal.rdb.FormatGap;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.format.internal.rdb.ModuleData;
import dev.lockstep.format.internal.rdb.ProvisionalTimes;
import dev.lockstep.format.internal.rdb.RdbDamageException;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.format.internal.rdb.RdbSplitter;
import dev.lockstep.format.internal.rdb.RdbString;
import dev.lockstep.format.internal.rdb.RestoreEncoding;
import dev.lockstep.format.internal.rdb.SnapshotBytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;

/**
 * Read-only passes over an RDB snapshot: lists its keys, checks that a target can store its values, and finds the key that caused an error.
 * Each pass reads from the beginning with a new {@code RdbSplitter}, a cursor over the keys and function libraries. The static methods,
 * which {@code SnapshotCopier} shares, process a cursor's current value, and add the key's name to any error.
 */
public final class SnapshotInspector {

    private final SnapshotBytes snapshot;

    public SnapshotInspector(SnapshotBytes snapshot) {
        this.snapshot = snapshot;
    }

    /** A snapshot has metadata keys if its server was the target of a copy. */
    static boolean isMetadataKey(int database, RdbString key) {
        return database == 0 && MetadataKeys.isMetadataKey(key.view());
    }

    private RdbSplitter openCursor() {
        return new RdbSplitter(snapshot, RdbSplitter.DEFAULT_WINDOW_BYTES, /* verifiesChecksum= */ false);
    }

    /** Passes each key and its database to the consumer. */
    public void forEach(BiConsumer<Integer, ByteBuffer> consumer) throws IOException, InterruptedException {
        forEachWithExpiry((key, expireAtMillis) -> consumer.accept(key.database(), key.name()));
    }

    /** Passes each key with its expiry time in epoch milliseconds, negative if it has none. The name's buffer is reused. */
    public void forEachWithExpiry(ObjLongConsumer<DatabaseKey> consumer) throws IOException, InterruptedException {
        RdbSplitter cursor = openCursor();
        for (RdbSplitter.Item item = cursor.next(); item != RdbSplitter.Item.END; item = cursor.next()) {
            if (item == RdbSplitter.Item.KEY) {
                consumer.accept(new DatabaseKey(cursor.db(), cursor.key().view()), cursor.expireAtMillis());
            }
        }
    }

    /**
     * Fails at the first value that the target cannot store. Returns early if the two RDB formats rule out such a value; otherwise reads
     * the whole snapshot, waiting for it to arrive.
     *
     * @param moduleProbe tests at the target whether it can load a module's data type, once per type
     * @param allowedLosses the parts of values, such as hash field expiry times, that may be dropped
     * @param isSelected whether a key of a database is to be copied
     * @throws OperatorNeededException with the name of the key
     */
    public void requireTargetSupportsAllValues(
            RdbFormat target,
            ModuleTypeProbe moduleProbe,
            Set<Loss> allowedLosses,
            BiPredicate<Integer, byte[]> isSelected)
            throws IOException, InterruptedException, RetryLaterException {
        RdbSplitter headerCursor = openCursor();
        headerCursor.next();
        if (!FormatGap.between(headerCursor.facts().format(), target).mayRefuse(allowedLosses)) {
            return;
        }
        RdbSplitter cursor = openCursor();
        for (RdbSplitter.Item item = cursor.next(); item != RdbSplitter.Item.END; item = cursor.next()) {
            RestoreEncoding encoding = RestoreEncoding.of(cursor.value().type(), target);
            boolean hasNewModuleType = moduleProbe.unprobedType(cursor.value()) != null;
            if (!hasNewModuleType && !cursor.value().mayBeRefused(encoding)) {
                continue;
            }
            if (item == RdbSplitter.Item.FUNCTION) {
                throw DumpPayload.librariesRefused(encoding);
            }
            RdbString key = cursor.key();
            if (!isMetadataKey(cursor.db(), key) && isSelected.test(cursor.db(), key.copy())) {
                // The conversion is itself a check: it throws if the target cannot store the value.
                probeModuleType(cursor, convert(cursor, target, allowedLosses), moduleProbe);
            }
        }
    }

    /** Probes the current value's module type at the target, unless that was done already. An error names the key. */
    static void probeModuleType(RdbSplitter cursor, ConvertedValue value, ModuleTypeProbe moduleProbe)
            throws IOException, InterruptedException, RetryLaterException {
        String type = moduleProbe.unprobedType(cursor.value());
        try {
            if (type != null) {
                moduleProbe.probe(type, value);
            }
        } catch (OperatorNeededException e) {
            throw errorAt(cursor, e);
        }
    }

    /**
     * Fails at the first value that could not be loaded even into a server of the snapshot's own version.
     *
     * @param warnings receives a message for data that only some targets support
     */
    public void checkOffline(ProvisionalTimes fieldTimes, Consumer<String> warnings)
            throws IOException, InterruptedException, RetryLaterException {
        RdbSplitter cursor = openCursor();
        while (cursor.next() != RdbSplitter.Item.END) {
            String module = cursor.value().moduleType();
            if (module != null) {
                warnings.accept("The files contain values of the module type '" + module
                        + "', so the target must have that module loaded");
            } else if (FieldGrace.appliesTo(cursor.value().type())) {
                // Throws if a load could not postpone the expiry times of its fields.
                withFieldGrace(cursor, convert(cursor, cursor.facts().format(), Set.of()), fieldTimes);
            }
        }
        cursor.facts().skippedModuleTypes().forEach(type -> warnings.accept(ModuleData.notCopiedWarning(type)));
    }

    /** Returns the current value with provisional (postponed) expiry times for its hash fields. An error names the key. */
    static ConvertedValue withFieldGrace(RdbSplitter cursor, ConvertedValue value, ProvisionalTimes fieldTimes)
            throws IOException, InterruptedException, RetryLaterException {
        try {
            return value.withFieldGrace(fieldTimes);
        } catch (OperatorNeededException e) {
            throw errorAt(cursor, e);
        } catch (RdbDamageException e) {
            throw errorAt(cursor, new OperatorNeededException("its value is corrupt: " + e.getMessage(), e));
        }
    }

    /** Converts the current value to a format that the target reads. An error names the key. */
    static ConvertedValue convert(RdbSplitter cursor, RdbFormat target, Set<Loss> allowedLosses)
            throws IOException, InterruptedException, RetryLaterException {
        try {
            return cursor.value().conversion(target, allowedLosses);
        } catch (OperatorNeededException e) {
            throw errorAt(cursor, e);
        }
    }

    private static OperatorNeededException errorAt(RdbSplitter cursor, OperatorNeededException cause) {
        return errorForKey(cursor.db(), cursor.key().copy(), cause);
    }

    /** Adds the key's name to an error. Snapshot damage stays the direct cause, since a new snapshot may fix it. */
    static OperatorNeededException errorForKey(int database, byte[] key, OperatorNeededException cause) {
        return new OperatorNeededException(
                "The key '" + KeyText.abbreviate(Staging.finalNameOf(key)) + "' (database " + database
                        + ") cannot be copied: " + cause.getMessage(),
                cause.getCause() instanceof RdbDamageException damage ? damage : cause);
    }

    /** Describes a target error, naming the key whose value begins at this snapshot position. */
    public String describeErrorAt(long position, String error) throws IOException, InterruptedException {
        RdbSplitter cursor = openCursor();
        while (cursor.next() != RdbSplitter.Item.END) {
            if (cursor.value().startPosition() == position) {
                String message = "key '" + displayName(cursor.key()) + "' (database " + cursor.db() + "): " + error
                        + LargeValueWriter.errorHint(error);
                String type = cursor.value().moduleType();
                return type == null || !ModuleTypeProbe.isUnsupportedTypeError(error)
                        ? message
                        : message + ". The value " + ModuleTypeProbe.describeUnsupportedType(type);
            }
        }
        return "snapshot entry at byte " + position + ": " + error;
    }

    static String displayName(RdbString key) {
        return KeyText.abbreviate(Staging.finalNameOf(key.copy()));
    }
}
