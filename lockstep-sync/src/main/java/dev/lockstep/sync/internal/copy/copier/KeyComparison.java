package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.format.internal.rdb.PayloadContent;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.ExpiryGrace;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/** Counts the target's keys that a primary of the source lacks, or has with another value. Confined to one thread. */
final class KeyComparison {

    /** Larger values are not compared, since reading them would block the servers. */
    private static final long MAX_VALUE_BYTES = 8 << 20;

    private static final long BATCH_BYTES = MAX_VALUE_BYTES / 4;

    /** The size that is assumed if a server refuses MEMORY USAGE. */
    private static final long UNKNOWN_SIZE_BYTES = 64 << 10;

    /** Allows for the clocks of the two sides. */
    private static final long EXPIRY_MARGIN_MILLIS = 2_000;

    /** The expiry time that Redis reports for a key without one. */
    private static final long NO_EXPIRY = -1;

    private final ServerConnection source;
    private final ExpiryQuery sourceExpiry;
    private final TargetAccess targetAccess;
    private final Clocks clocks;

    private long total;
    private long missing;
    private long changed;

    KeyComparison(ServerConnection source, ExpiryQuery sourceExpiry, TargetAccess targetAccess, Clocks clocks) {
        this.source = source;
        this.sourceExpiry = sourceExpiry;
        this.targetAccess = targetAccess;
        this.clocks = clocks;
    }

    long total() {
        return total;
    }

    long missing() {
        return missing;
    }

    long changed() {
        return changed;
    }

    /** Compares keys of the database that the target's connection has selected, in each source database that is mapped to it. */
    void add(ServerConnection target, int database, List<byte[]> names, boolean comparesValues)
            throws RetryLaterException, InterruptedException {
        List<DatabaseKey> keys = names.stream()
                .filter(name -> Staging.kindOf(name) == null) // a restore into the source renames these
                .map(name -> DatabaseKey.of(database, name))
                .toList();
        targetAccess.throttle().keys().acquire(keys.size());
        total += keys.size();
        Set<DatabaseKey> absent = new HashSet<>(keys);
        for (int sourceDatabase : targetAccess.selection().sourceDatabases(database)) {
            List<Reply> expiries = source.callInDatabase(
                    sourceDatabase,
                    keys.stream()
                            .map(key -> sourceExpiry.commandFor(sourceName(key)))
                            .toList(),
                    error -> error.code().isRedirect());
            List<DatabaseKey> present = new ArrayList<>();
            for (int i = 0; i < keys.size(); i++) {
                // After a redirect the key counts as present, since its slot is moving to another shard.
                if (expiries.get(i).number(NO_EXPIRY) != ExpiryQuery.NO_SUCH_KEY && absent.remove(keys.get(i))) {
                    present.add(keys.get(i));
                }
            }
            if (comparesValues) {
                compareValues(target, sourceDatabase, present);
            }
        }
        countMissing(target, absent);
    }

    private byte[] sourceName(DatabaseKey key) {
        return targetAccess.selection().toSourceKeys(key).getFirst().bytes();
    }

    /** A key that the source lacks counts as missing unless it is about to expire in the target too. */
    private void countMissing(ServerConnection target, Set<DatabaseKey> absent)
            throws RetryLaterException, InterruptedException {
        List<ExpiryQuery.PendingExpiry> expiries = absent.stream()
                .map(key -> target.expiryQuery().send(target, key.bytes()))
                .toList();
        long dueMillis = clocks.nowMillis() + EXPIRY_MARGIN_MILLIS;
        for (ExpiryQuery.PendingExpiry expiry : expiries) {
            long millis = expiry.awaitMillis();
            long trueMillis = ExpiryGrace.hasGrace(millis) ? ExpiryGrace.withoutGrace(millis) : millis;
            if (millis == NO_EXPIRY || trueMillis > dueMillis) {
                missing++;
            }
        }
    }

    private void compareValues(ServerConnection target, int sourceDatabase, List<DatabaseKey> keys)
            throws RetryLaterException, InterruptedException {
        List<Reply> sourceSizes = askSource(sourceDatabase, keys, RespCommand::memoryUsage);
        List<Reply> targetSizes = askTarget(target, keys, RespCommand::memoryUsage);
        List<DatabaseKey> batch = new ArrayList<>();
        long batchBytes = 0;
        for (int i = 0; i < keys.size(); i++) {
            long bytes = Math.max(
                    sourceSizes.get(i).number(UNKNOWN_SIZE_BYTES),
                    targetSizes.get(i).number(UNKNOWN_SIZE_BYTES));
            if (bytes <= MAX_VALUE_BYTES) {
                batch.add(keys.get(i));
                batchBytes += bytes;
            }
            if (batchBytes >= BATCH_BYTES || i == keys.size() - 1) {
                compareBatch(target, sourceDatabase, batch);
                batch.clear();
                batchBytes = 0;
            }
        }
    }

    private void compareBatch(ServerConnection target, int sourceDatabase, List<DatabaseKey> keys)
            throws RetryLaterException, InterruptedException {
        List<Reply> sourceValues = askSource(sourceDatabase, keys, RespCommand::dump);
        List<Reply> targetValues = askTarget(target, keys, RespCommand::dump);
        for (int i = 0; i < keys.size(); i++) {
            byte[] atSource = sourceValues.get(i).bytes();
            byte[] atTarget = targetValues.get(i).bytes();
            if (atSource != null && atTarget != null && PayloadContent.differs(atSource, atTarget)) {
                changed++;
            }
        }
    }

    private List<Reply> askSource(int database, List<DatabaseKey> keys, Function<byte[], RespCommand> command)
            throws RetryLaterException, InterruptedException {
        return source.callInDatabase(
                database,
                keys.stream().map(key -> command.apply(sourceName(key))).toList(),
                _ -> true); // an error only leaves its key uncompared
    }

    private static List<Reply> askTarget(
            ServerConnection target, List<DatabaseKey> keys, Function<byte[], RespCommand> command)
            throws RetryLaterException, InterruptedException {
        return keys.isEmpty()
                ? List.of()
                : target.callAll(
                        keys.stream().map(key -> command.apply(key.bytes())).toList());
    }
}
