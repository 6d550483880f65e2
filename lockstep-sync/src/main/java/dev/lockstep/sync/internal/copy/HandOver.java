package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.sink.Canaries;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.CutOverMark;
import dev.lockstep.sync.internal.sink.Deal;
import dev.lockstep.sync.internal.sink.LeaseKeeper;
import dev.lockstep.sync.internal.sink.ReplicaWait;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Turns the target from a copy into a deployment of its own, by removing the copy's keys. Confined to one thread at a time. */
final class HandOver implements AutoCloseable {
    /* The shards' records are removed first, on the replicas too. Without them the other own keys mean nothing, and a restarted
     * copy begins with a full copy. In the opposite order, a process that died in between would leave records without checkpoints,
     * and the next process would apply commands twice.
     *
     * The target may lose its data during or after the comparison. So the canaries are checked before the records are removed. */

    private static final Logger LOG = LoggerFactory.getLogger(HandOver.class);
    private static final int ATTEMPTS = 3;

    private final LeaseKeeper keeper;
    private final CopyContext context;
    private final @Nullable String markedSource;
    /** Null unless the target may have it. */
    private @Nullable CutOverMark mark;

    private @Nullable TargetNodes connected;
    private boolean recordsMayBeGone;
    private boolean markStays;

    /** Whether the records are gone, and nobody has tried to remove the other own keys yet. */
    private boolean keysLeft;

    /** @param markedSource the source that a mark in the target shall name; null to leave no mark */
    HandOver(LeaseKeeper keeper, CopyContext context, @Nullable String markedSource) {
        this.markedSource = markedSource;
        this.keeper = keeper;
        this.context = context;
    }

    @FunctionalInterface
    private interface Step {
        void run(TargetNodes primaries) throws RetryLaterException, InterruptedException;
    }

    boolean isOrdered() {
        return markedSource != null;
    }

    /** Connects now, so that the pause need not wait for it. */
    void connect() throws InterruptedException {
        try {
            withRetries(1, primaries -> {});
        } catch (RetryLaterException e) {
            // The next step connects again, and reports a lasting failure.
        }
    }

    /** Waits for the target's replicas, so that a failover from now on loses nothing. */
    void awaitReplicas() throws InterruptedException {
        try {
            withRetries(1, primaries -> ReplicaWait.by(primaries, context).await());
        } catch (RetryLaterException e) {
            throw new SyncException(
                    "The target holds everything, but a failover there could still lose some of it: " + e.getMessage()
                            + ". The source takes writes again, and the copy is unchanged; try again",
                    e);
        }
    }

    /**
     * Removes the records of the shards. From then on the application may write to the target.
     *
     * @param shardNumbers the numbers of the records that must be there
     * @param proof is asked again if an attempt fails halfway
     * @param checkPause throws if the source may have accepted a write
     */
    void removeRecords(List<Integer> shardNumbers, Proof proof, Runnable checkPause) throws InterruptedException {
        try {
            withRetries(ATTEMPTS, primaries -> {
                context.fence().shutOutClosedWriters(primaries); // a late write would overwrite the application's
                checkPause.run();
                ReplicaWait replicated = ReplicaWait.by(primaries, context);
                if (!recordsMayBeGone) {
                    checkRecords(shardNumbers, primaries);
                } else if (!stillHolds(proof)) { // the records, which would show a flush of the target, may be gone
                    throw emptied();
                }
                recordsMayBeGone = true;
                context.ownership().membership().outliveDeal(true);
                deleteRecords(primaries.records());
                if (context.options().deal != null) { // a member that takes the cut-over for failed must not go on
                    context.fence().shutOutFormerWriters(primaries);
                }
                replicated.await();
            });
        } catch (RetryLaterException e) {
            throw notRemoved(e);
        }
        keysLeft = true;
    }

    /** What a member checks before member 0 removes the records. */
    void requireNothingLost(List<Integer> shardNumbers) throws InterruptedException {
        try {
            withRetries(ATTEMPTS, primaries -> {
                context.fence().shutOutClosedWriters(primaries);
                checkRecords(shardNumbers, primaries);
            });
        } catch (RetryLaterException e) {
            throw new SyncException("The target could not be checked: " + e.getMessage() + ". Give the order again", e);
        }
    }

    /** In one transaction with the mark, since a copy that finds neither would overwrite the target. */
    private void deleteRecords(ServerConnection node) throws RetryLaterException, InterruptedException {
        CommandWords delete =
                CommandWords.of("DEL", context.own().records(), context.own().deal());
        if (markedSource == null) {
            node.ask(delete);
            return;
        }
        Instant now = Instant.ofEpochSecond(context.wallClock().getAsLong() / 1_000);
        CutOverMark left =
                new CutOverMark(context.selection(), now, context.own().name(), markedSource);
        mark = left;
        node.askInTransaction(left.writing(), delete);
    }

    /** After a failure, the application stays with the source, so the target must accept a new copy. */
    void removeMark() {
        CutOverMark left = mark;
        if (left == null) {
            return;
        }
        boolean interrupted = Thread.interrupted();
        try {
            withRetries(ATTEMPTS, primaries -> primaries.records().ask(left.removing()));
        } catch (RetryLaterException | RuntimeException | InterruptedException e) {
            interrupted |= e instanceof InterruptedException;
            markStays = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** What the user has to do if the copy has ended with a failed cut-over. */
    String howToGoOn() {
        return mark != null && markStays
                ? "The target may still have the cut-over's mark, so start sync again with --overwrite-cut-over "
                        + mark.time()
                : "Start sync again";
    }

    private SyncException notRemoved(RetryLaterException why) {
        return new SyncException(
                "The target holds everything, but its keys " + context.own().prefix() + "* could not be removed: "
                        + why.getMessage() + ". The source takes writes again; start the copy again",
                why);
    }

    private static boolean stillHolds(Proof proof) throws InterruptedException {
        try {
            return proof.holds();
        } catch (SyncException e) { // its text would say that the copy is unchanged
            throw new SyncException(
                    "The target failed while the copy's keys were removed, and could not be compared again. The"
                            + " source takes writes again; start the copy again",
                    e);
        }
    }

    /** Removes all other own keys. Temporary keys do not outlast their transaction. */
    void removeOtherOwnKeys() throws InterruptedException {
        try {
            unlinkOwnKeys();
        } catch (RetryLaterException e) {
            throw notRemoved(e);
        }
    }

    private void unlinkOwnKeys() throws RetryLaterException, InterruptedException {
        keysLeft = false;
        withRetries(ATTEMPTS, primaries -> {
            ReplicaWait replicated = ReplicaWait.by(primaries, context);
            ServerConnection records = primaries.records();
            List<CompletableFuture<Reply>> replies = new ArrayList<>();
            replies.add(records.send(CommandWords.of("UNLINK", context.own().doubts())));
            for (int slot = 0; slot < (primaries.isSharded() ? KeySlot.COUNT : 1); slot++) {
                replies.add(primaries
                        .of(slot)
                        .connection()
                        .send(CommandWords.of(
                                "UNLINK",
                                context.own().checkpoints(slot),
                                context.own().waitMarker(slot))));
            }
            for (CompletableFuture<Reply> each : replies) {
                records.await(each, CommandWords.of("UNLINK"));
            }
            context.fence().remove(primaries);
            keeper.stopRenewing(); // or it would take the missing lease for a loss
            context.ownership().register().leave(records);
            records.ask("DEL", context.own().owner(), context.own().epoch());
            Deal deal = context.options().deal;
            if (deal != null) {
                records.ask(context.ownership().membership().removingLeases(deal));
            }
            replicated.await();
        });
    }

    private void withRetries(int attempts, Step step) throws RetryLaterException, InterruptedException {
        for (int attempt = 1; ; attempt++) {
            try {
                step.run(primaries());
                return;
            } catch (RetryLaterException e) {
                disconnect();
                if (attempt == attempts) {
                    throw e;
                }
            }
        }
    }

    private TargetNodes primaries() throws RetryLaterException, InterruptedException {
        TargetNodes primaries = connected;
        if (primaries != null) {
            try {
                primaries.check();
                return primaries;
            } catch (RetryLaterException e) { // a server may close an idle connection
                disconnect();
            }
        }
        primaries = context.connect();
        connected = primaries;
        return primaries;
    }

    /** Checks that the target is the one that was copied to, and has lost nothing since. */
    private static void checkRecords(List<Integer> shardNumbers, TargetNodes primaries)
            throws RetryLaterException, InterruptedException {
        Map<Integer, ShardRecord> stored = new HashMap<>();
        new TargetStore(primaries).storedRecord().shards().forEach(each -> stored.put(each.shardNumber(), each));
        for (int shardNumber : shardNumbers) {
            ShardRecord record = stored.get(shardNumber);
            if (record == null || record.phase() != ShardRecord.Phase.LIVE) {
                throw emptied();
            }
            try {
                if (!new Canaries(primaries, record).check().equals(record)) {
                    throw emptied(); // a server has lost its latest writes
                }
            } catch (DivergenceException e) {
                throw emptied();
            }
        }
    }

    private static SyncException emptied() {
        return new SyncException(
                "The target was emptied after it was compared, or a server of it has come back without its"
                        + " data; expected all that the copy has written there. The source takes writes again; start the copy again");
    }

    /** Removes the other own keys, if the cut-over has left them to keep its pause short. */
    @Override
    public void close() {
        try {
            if (keysLeft) {
                unlinkOwnKeys();
            }
        } catch (RetryLaterException | RuntimeException e) {
            warnOfKeys(String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            warnOfKeys("it was interrupted");
            Thread.currentThread().interrupt();
        } finally {
            disconnect();
        }
    }

    private void warnOfKeys(String why) {
        LOG.warn(
                "The target may still have keys {}*, which are no longer used; delete them. Their removal failed: {}",
                context.own().prefix(),
                why);
    }

    private void disconnect() {
        if (connected != null) {
            connected.close();
            connected = null;
        }
    }
}
