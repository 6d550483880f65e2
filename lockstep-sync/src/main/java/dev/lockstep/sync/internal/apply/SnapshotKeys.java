package dev.lockstep.sync.internal.apply;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyText;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.rdb.DumpPayload;
import dev.lockstep.sync.internal.rdb.FieldGrace;
import dev.lockstep.sync.internal.rdb.Gap;
import dev.lockstep.sync.internal.rdb.Loss;
import dev.lockstep.sync.internal.rdb.ModuleData;
import dev.lockstep.sync.internal.rdb.ProvisionalTimes;
import dev.lockstep.sync.internal.rdb.RdbDamageException;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.rdb.RdbSplitter;
import dev.lockstep.sync.internal.rdb.RdbString;
import dev.lockstep.sync.internal.rdb.RestoreStamp;
import dev.lockstep.sync.internal.rdb.SnapshotBytes;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;

/** Reads the keys of a snapshot from its beginning, without copying them. */
public final class SnapshotKeys {

    private final SnapshotBytes snapshot;

    public SnapshotKeys(SnapshotBytes snapshot) {
        this.snapshot = snapshot;
    }

    /** Whether this is an own key of another copy, whose target is this source. */
    static boolean isOwn(int database, RdbString key) {
        return database == 0 && OwnKeys.has(bytes(key));
    }

    private static ByteBuffer bytes(RdbString key) {
        return ByteBuffer.wrap(key.data(), key.from(), key.length());
    }

    private RdbSplitter walk() {
        return new RdbSplitter(snapshot, RdbSplitter.USUAL_WINDOW, false);
    }

    /** Passes each key and its database to the consumer. */
    public void forEach(BiConsumer<Integer, ByteBuffer> present) throws IOException, InterruptedException {
        forEachWithExpiry((key, expireAt) -> present.accept(key.database(), key.name()));
    }

    /** The time is negative for a key that does not expire. The name's buffer is reused. */
    public void forEachWithExpiry(ObjLongConsumer<DatabaseKey> present) throws IOException, InterruptedException {
        RdbSplitter keys = walk();
        for (RdbSplitter.Item item = keys.next(); item != RdbSplitter.Item.END; item = keys.next()) {
            if (item == RdbSplitter.Item.KEY) {
                present.accept(new DatabaseKey(keys.db(), bytes(keys.key())), keys.expireAt());
            }
        }
    }

    /** The number of keys, if all are own keys of another copy; -1 at the first other key. */
    public long ownOnly() throws IOException, InterruptedException {
        RdbSplitter keys = walk();
        long own = 0;
        for (RdbSplitter.Item item = keys.next(); item != RdbSplitter.Item.END; item = keys.next()) {
            if (item == RdbSplitter.Item.KEY) {
                if (!isOwn(keys.db(), keys.key())) {
                    return -1;
                }
                own++;
            }
        }
        return own;
    }

    /**
     * Fails at the first value that the target cannot hold. Waits for the whole snapshot, unless its RDB format can have no such value.
     *
     * @param copied whether a key of a database is to be copied
     * @throws OperatorNeededException names the key
     */
    public void requireAllFit(
            RdbFormat target, ModuleTrial modules, Set<Loss> allowed, BiPredicate<Integer, byte[]> copied)
            throws IOException, InterruptedException, RetryLaterException {
        RdbSplitter first = walk();
        first.next();
        if (!Gap.between(first.facts().format(), target).mayRefuse(allowed)) {
            return;
        }
        RdbSplitter keys = walk();
        for (RdbSplitter.Item item = keys.next(); item != RdbSplitter.Item.END; item = keys.next()) {
            RestoreStamp stamp = RestoreStamp.of(keys.value().type(), target);
            if (modules.untriedType(keys.value()) == null && !keys.value().mayBeRefused(stamp)) {
                continue;
            }
            if (item == RdbSplitter.Item.FUNCTION) {
                throw DumpPayload.librariesRefused(stamp);
            }
            if (!isOwn(keys.db(), keys.key()) && copied.test(keys.db(), copy(keys.key()))) {
                tryModule(keys, conversion(keys, target, allowed), modules);
            }
        }
    }

    /** Lets the target read the current value, if that has a module's type which was not tried yet. A refusal names the key. */
    static void tryModule(RdbSplitter at, Conversion value, ModuleTrial modules)
            throws IOException, InterruptedException, RetryLaterException {
        String type = modules.untriedType(at.value());
        try {
            if (type != null) {
                modules.run(type, value);
            }
        } catch (OperatorNeededException e) {
            throw named(at.db(), copy(at.key()), e);
        }
    }

    /**
     * Fails at the first value that a load could not even give to a server of the snapshot's own release.
     *
     * @param warnings receives what only some targets take
     */
    public void checkAlone(ProvisionalTimes fields, Consumer<String> warnings)
            throws IOException, InterruptedException, RetryLaterException {
        RdbSplitter keys = walk();
        while (keys.next() != RdbSplitter.Item.END) {
            String module = keys.value().moduleType();
            if (module != null) {
                warnings.accept("The files have values of the type '" + module + "', so a target needs that module");
            } else if (FieldGrace.concerns(keys.value().type())) {
                withFieldGrace(keys, conversion(keys, keys.facts().format(), Set.of()), fields);
            }
        }
        keys.facts().leftOut().forEach(type -> warnings.accept(ModuleData.leftOut(type)));
    }

    /** The current value with provisional times of its fields. A refusal names the key. */
    static Conversion withFieldGrace(RdbSplitter at, Conversion value, ProvisionalTimes fields)
            throws IOException, InterruptedException, RetryLaterException {
        try {
            return value.withFieldGrace(fields);
        } catch (OperatorNeededException e) {
            throw named(at.db(), copy(at.key()), e);
        } catch (RdbDamageException e) {
            throw named(
                    at.db(), copy(at.key()), new OperatorNeededException("its value is damaged: " + e.getMessage(), e));
        }
    }

    /** The current value in a form that the target reads. A refusal names the key. */
    static Conversion conversion(RdbSplitter at, RdbFormat target, Set<Loss> allowed)
            throws IOException, InterruptedException, RetryLaterException {
        try {
            return at.value().conversion(target, allowed);
        } catch (OperatorNeededException e) {
            throw named(at.db(), copy(at.key()), e);
        }
    }

    /** Adds the key to a refusal. Damage stays the direct cause, since a new snapshot may cure it. */
    static OperatorNeededException named(int database, byte[] key, OperatorNeededException why) {
        return new OperatorNeededException(
                "The key '" + KeyText.brief(key) + "' (database " + database + ") cannot be copied: "
                        + why.getMessage(),
                why.getCause() instanceof RdbDamageException damage ? damage : why);
    }

    static byte[] copy(RdbString key) {
        return Arrays.copyOfRange(key.data(), key.from(), key.from() + key.length());
    }

    /** The target's refusal of the value that begins at a place, with its key. */
    public String refusalAt(long place, String refusal) throws IOException, InterruptedException {
        RdbSplitter keys = walk();
        while (keys.next() != RdbSplitter.Item.END) {
            if (keys.value().from() == place) {
                String named = "key '" + shown(keys.key()) + "' (database " + keys.db() + "): " + refusal
                        + LargeValues.advice(refusal);
                String type = keys.value().moduleType();
                return type == null || !ModuleTrial.isUnreadable(refusal)
                        ? named
                        : named + ". " + ModuleTrial.advice(type);
            }
        }
        return "what stands at byte " + place + ": " + refusal;
    }

    static String shown(RdbString key) {
        return KeyText.brief(key.data(), key.from(), key.length());
    }
}
