package dev.lockstep.sync.internal.transfer.apply;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.TargetLease;
import dev.lockstep.sync.internal.transfer.target.Databases;
import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Implements the {@code --existing} option, which decides what happens to keys that the target already has before a copy or a load of
 * files. Confined to one thread.
 *
 * <p>A key is selected if it matches the user's database and key filters. {@code fail} refuses a target with selected keys, {@code replace}
 * replaces the selected keys, and {@code wipe} empties the target.
 */
public final class ExistingKeys {

    private static final int MAX_COUNTED_KEYS = 100_000;
    /** A SCAN page has about 1,000 keys. */
    private static final int MAX_ROUGH_COUNT_PAGES = 200;

    private static final RespCommand FLUSHALL = RespCommand.of("FLUSHALL", "ASYNC");

    private final TargetNodes primaries;
    private final TargetAccess targetAccess;
    private final TargetLease lease;
    private final Consumer<String> warnings;

    public ExistingKeys(
            TargetNodes primaries, TargetAccess targetAccess, TargetLease lease, Consumer<String> warnings) {
        this.primaries = primaries;
        this.targetAccess = targetAccess;
        this.lease = lease;
        this.warnings = warnings;
    }

    /** A lower bound of the number of selected keys. */
    public long roughCount() throws RetryLaterException, InterruptedException {
        return count(MAX_ROUGH_COUNT_PAGES).keys;
    }

    private KeyCounter count(int maxPages) throws RetryLaterException, InterruptedException {
        KeyCounter counter = new KeyCounter();
        TargetKeyScan scan = TargetKeyScan.of(primaries, SlotSets.all(), targetAccess.selection(), counter);
        for (int page = 0; page < maxPages && counter.keys < MAX_COUNTED_KEYS && scan.scanNextPage(); page++) {
            // each page adds to the count
        }
        return counter;
    }

    /** Deletes the selected keys ({@code --existing replace}). */
    public void remove() throws RetryLaterException, InterruptedException {
        new TargetSweep(primaries, SlotSets.all(), targetAccess.selection()).deleteAll(Databases.ALL);
    }

    /** Throws if the target has any selected key ({@code --existing fail}). */
    public void requireNone(Operation operation) throws RetryLaterException, InterruptedException {
        KeyCounter counter = count(Integer.MAX_VALUE);
        if (counter.hasStagedKeys) {
            warnings.accept("An interrupted restore or file import has left temporary keys (lockstep:load:*) on the"
                    + " target. To remove them, run the restore or import again");
        }
        if (counter.example != null) {
            throw new SyncException("The target already has " + counter.describeCount()
                    + (counter.keys == 1 ? " key that was " : " keys that were ") + operation.origin
                    + (counter.keys == 1 ? ": '" : ", such as '") + counter.example + "' (database "
                    + counter.exampleDatabase + "). Nothing was changed. " + operation.advice
                    + (targetAccess.selection().isAll()
                            ? "To overwrite the target, use --existing replace (deletes keys that are not in the source)"
                                    + " or --existing wipe (deletes all keys first)"
                            : "To overwrite the selected keys and leave all others unchanged, use --existing replace"));
        }
    }

    /** What needs the target to be empty, with its parts of the error message. */
    public enum Operation {
        FIRST_COPY("not written by this sync", "Check that --from and --to are not swapped. "),
        COPY_OVER_OTHER_SOURCE("copied from another source", "Check --from and --to. "),
        LOAD("not loaded from these files", "To add only the missing keys, use --existing keep. ");

        private final String origin;
        private final String advice;

        Operation(String origin, String advice) {
            this.origin = origin;
            this.advice = advice;
        }
    }

    private static final class KeyCounter implements TargetKeyScan.PageHandler {
        private long keys;
        private @Nullable String example;
        private int exampleDatabase;
        /** Whether the scan found keys under the temporary names that a load uses while it builds them. They are not counted. */
        private boolean hasStagedKeys;

        String describeCount() {
            return String.format(Locale.ROOT, "%s%,d", keys < MAX_COUNTED_KEYS ? "" : "at least ", keys);
        }

        @Override
        public void onPage(TargetNode primary, int database, List<byte[]> scannedKeys) {
            List<byte[]> page = scannedKeys.stream()
                    .filter(key -> Staging.kindOf(key) == null)
                    .toList();
            hasStagedKeys |= page.size() < scannedKeys.size();
            if (example == null && !page.isEmpty()) {
                example = KeyText.abbreviate(page.getFirst());
                exampleDatabase = database;
            }
            keys += page.size();
        }
    }

    public void warnOfReplace() throws RetryLaterException, InterruptedException {
        KeyCounter counter = count(Integer.MAX_VALUE);
        if (counter.example != null) {
            warnings.accept("--existing replace first deletes existing keys on the target (" + counter.describeCount()
                    + " in total), such as '" + counter.example + "'");
        }
    }

    /** Warns if {@link #wipe} will remove keys that are not selected. */
    public void warnOfWipe() throws InterruptedException {
        if (targetAccess.selection().isAll() || targetAccess.metadataKeys().isNamed()) {
            return;
        }
        long[] unselectedCount = {0};
        String countText;
        try {
            TargetKeyScan scan = TargetKeyScan.of(
                    primaries,
                    SlotSets.all(),
                    KeySelection.ALL,
                    (primary, database, keys) -> unselectedCount[0] += keys.stream()
                            .filter(key -> !targetAccess.selection().selects(database, key))
                            .count());
            scan.run();
            if (unselectedCount[0] == 0) {
                return;
            }
            countText = String.format(Locale.ROOT, "%,d in total", unselectedCount[0]);
        } catch (RetryLaterException | OperatorNeededException e) {
            countText = "number unknown"; // the flush works even if a scan does not
        }
        warnings.accept("--existing wipe also deletes target keys outside the selection (" + countText
                + "). To keep the keys that you did not select, use --existing replace instead");
    }

    /**
     * Flushes all databases, and waits for the replicas. A named copy ({@code --copy-name}) may share the target with other copies, so it
     * removes only its selected keys.
     */
    public void wipe() throws RetryLaterException, InterruptedException {
        ReplicaWait replicaWait = ReplicaWait.create(primaries);
        if (targetAccess.metadataKeys().isNamed()) {
            remove();
        } else {
            flush();
        }
        replicaWait.await();
    }

    /**
     * Runs FLUSHALL on each primary. That also deletes the lease and the permits, without which this process may not write, so the same
     * transaction recreates them. Falls back to scanning and deleting if FLUSHALL is refused.
     */
    private void flush() throws RetryLaterException, InterruptedException {
        for (TargetNode primary : primaries.all()) {
            if (!tryFlush(primary)) {
                new TargetSweep(primaries, SlotSets.all(), KeySelection.ALL).deleteAll(Databases.ALL);
                return;
            }
        }
    }

    /** Returns false if FLUSHALL is renamed or not permitted, in which case the server discards the transaction. */
    private boolean tryFlush(TargetNode primary) throws RetryLaterException, InterruptedException {
        ServerConnection node = primary.connection();
        List<RespCommand> restoreCommands = new ArrayList<>(targetAccess.fence().restoreCommands(primaries, primary));
        // The lease is stored in slot 0.
        if (primaries.owns(primary, 0)) {
            restoreCommands.addAll(lease.restoreCommands()); // or another process could take the target now
        }
        CompletableFuture<Reply> multiReply = node.send(RespCommand.MULTI);
        CompletableFuture<Reply> flushReply = node.send(FLUSHALL);
        List<CompletableFuture<Reply>> restoreReplies =
                restoreCommands.stream().map(node::send).toList();
        CompletableFuture<Reply> execReply = node.send(RespCommand.EXEC);
        node.await(multiReply, RespCommand.MULTI);
        if (node.awaitOrError(flushReply, FLUSHALL) instanceof Reply.Failure failure && !failure.isTransient()) {
            node.awaitOrError(execReply, RespCommand.EXEC);
            return false;
        }
        node.await(flushReply, FLUSHALL);
        for (CompletableFuture<Reply> each : restoreReplies) {
            node.await(each, RespCommand.of("SET"));
        }
        node.await(execReply, RespCommand.EXEC);
        return true;
    }
}
