package dev.lockstep.sync;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.outlet.Canaries;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.LeaseKeeper;
import dev.lockstep.sync.internal.outlet.ReplicaWait;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.outlet.TargetStore;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.source.SourcePause;
import dev.lockstep.sync.internal.trouble.DivergenceException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Ends a copy while the source's writes are paused: applies the rest, runs the proof, and removes the copy's own keys. */
final class CutOverRun {
    /* Every write that the source acknowledged is at or below the offsets that were read after the pause began. So a target that
     * has reached them holds everything. The proof checks that before anything is removed.
     *
     * The shards' records are removed first, on the replicas too. Without them the other own keys mean nothing, and a restarted
     * copy begins with a full copy. In the opposite order, a process that died in between would leave records without checkpoints,
     * and the next process would apply commands twice.
     *
     * The target may lose its data during or after the comparison. A lane that notices this counts a setback, and the canaries are
     * checked before the records are removed. */

    private static final Duration DRAIN = Duration.ofSeconds(30);
    private static final long LOOK_MILLIS = 5;
    private static final int ATTEMPTS = 3;

    private final ShardCopies lanes;
    private final LeaseKeeper keeper;
    private final CopyContext context;
    private final Runnable end;
    private final Consumer<String> told;
    private boolean forgotten;

    /**
     * @param end stops all lanes, and prevents new ones
     * @param told receives a line for the user at each step
     */
    CutOverRun(ShardCopies lanes, LeaseKeeper keeper, CopyContext context, Runnable end, Consumer<String> told) {
        this.end = end;
        this.lanes = lanes;
        this.keeper = keeper;
        this.context = context;
        this.told = told;
    }

    CutOver run(SourcePause pause, Proof proof, Duration hold) throws InterruptedException {
        told.accept("Pausing writes at all primaries of the source ...");
        drain(pause, pause.begin());
        awaitReplicas();
        told.accept("The target holds all that was acknowledged. Comparing ...");
        long setbacks = lanes.setbacks();
        boolean equal = proof.holds();
        List<SourcePause.PausedAt> stands = pause.checkNow();
        throwFailure();
        checkUndisturbed(setbacks);
        if (!equal) {
            return new CutOver(false, pause.elapsed(), Duration.ZERO);
        }
        drain(pause, stands);
        end.run();
        lanes.throwFailure();
        checkUndisturbed(setbacks);
        if (missing(stands) != null) {
            throw new SyncException(
                    "The copy ended before the cut-over was done. The source takes writes again; start it again");
        }
        pause.checkNow();
        removeOwnKeys(pause, stands, proof);
        Duration held = pause.hold(hold);
        return new CutOver(true, pause.elapsed(), held);
    }

    /** Waits for the target's replicas, so that a failover from now on loses nothing. */
    private void awaitReplicas() throws InterruptedException {
        try (TargetNodes primaries = context.connect()) {
            ReplicaWait.by(primaries, context).await(context::now);
        } catch (RetryLaterException e) {
            throw new SyncException(
                    "The target holds everything, but a failover there could still lose some of it: " + e.getMessage()
                            + ". The source takes writes again, and the copy is unchanged; try again",
                    e);
        }
    }

    /** A lane's progress does not change while it has lost the target, so only its setbacks show that. */
    private void checkUndisturbed(long setbacks) {
        if (lanes.setbacks() != setbacks) {
            throw new SyncException(
                    "The target was lost for a moment while it was compared, or something else hindered the"
                            + " copy; expected that nothing did. The source takes writes again; see that the servers of the target"
                            + " keep running, and start again");
        }
    }

    private void throwFailure() {
        keeper.throwFailure();
        lanes.throwFailure();
    }

    private void drain(SourcePause pause, List<SourcePause.PausedAt> stands) throws InterruptedException {
        long since = context.now();
        for (String missing = missing(stands); missing != null; missing = missing(stands)) {
            pause.check();
            throwFailure();
            if (context.now() - since > DRAIN.toNanos()) {
                throw new SyncException(missing + " " + DRAIN.toSeconds()
                        + " s after writes were paused. The source takes writes again, and the copy is"
                        + " unchanged; try again when it lags less");
            }
            Thread.sleep(LOOK_MILLIS);
        }
    }

    /** What the target lacks, as text for the user; null if it has everything. */
    private @Nullable String missing(List<SourcePause.PausedAt> stands) {
        List<SyncProgress.Lane> now = lanes.progress();
        for (SourcePause.PausedAt stand : stands) {
            SyncProgress.Lane lane = now.stream()
                    .filter(each -> each.shard().equals(stand.shard()))
                    .findFirst()
                    .orElse(null);
            if (lane == null || lane.phase() != SyncProgress.Phase.LIVE) {
                return "The copy of shard " + stand.shard() + " was not live";
            }
            if (lane.applied() < stand.offset()) {
                return "The target still lacked " + (stand.offset() - lane.applied()) + " bytes of shard "
                        + stand.shard();
            }
        }
        return null;
    }

    private void removeOwnKeys(SourcePause pause, List<SourcePause.PausedAt> stands, Proof proof)
            throws InterruptedException {
        for (int attempt = 1; ; attempt++) {
            pause.check();
            try {
                removeOnce(stands, proof);
                return;
            } catch (RetryLaterException e) {
                if (attempt == ATTEMPTS) {
                    throw new SyncException(
                            "The target holds everything, but its keys " + OwnKeys.PREFIX
                                    + "* could not be removed: " + e.getMessage()
                                    + ". The source takes writes again; start the copy again",
                            e);
                }
            }
        }
    }

    private void removeOnce(List<SourcePause.PausedAt> stands, Proof proof)
            throws RetryLaterException, InterruptedException {
        try (TargetNodes primaries = context.connect()) {
            ReplicaWait replicated = ReplicaWait.by(primaries, context);
            Replies records = primaries.records().replies();
            if (!forgotten) {
                checkRemembered(stands, primaries, records);
            } else if (!proof.holds()) { // the canaries, which would show a flush of the target, may be gone
                throw emptied();
            }
            forgotten = true;
            records.ask(CommandWords.of("DEL", OwnKeys.RECORDS));
            replicated.await(context::now);
            removeOthers(primaries, records);
            keeper.rest(); // or it would take the missing lease for a loss
            records.ask(CommandWords.of("DEL", OwnKeys.OWNER, OwnKeys.EPOCH));
            replicated.await(context::now);
        }
    }

    /** Whether the target is the one that was copied to, and has lost nothing since. */
    private void checkRemembered(List<SourcePause.PausedAt> stands, TargetNodes primaries, Replies records)
            throws RetryLaterException, InterruptedException {
        Map<Integer, ShardRecord> remembered = new HashMap<>();
        TargetStore.memory(records).lanes().forEach(record -> remembered.put(record.lane(), record));
        for (SourcePause.PausedAt stand : stands) {
            ShardRecord record = remembered.get(lanes.numberOf(stand.shard()));
            if (record == null || record.phase() != ShardRecord.Phase.LIVE) {
                throw emptied();
            }
            try {
                if (!new Canaries(primaries, record).check().equals(record)) {
                    throw emptied(); // of its latest writes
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

    /** Removes all own keys except the records, the lease and the epoch. Temporary keys do not outlast their transaction. */
    private void removeOthers(TargetNodes primaries, Replies records) throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Reply>> gone = new ArrayList<>();
        gone.add(records.send(CommandWords.of("UNLINK", OwnKeys.DOUBTS)));
        for (int slot = 0; slot < (primaries.isSharded() ? KeySlot.COUNT : 1); slot++) {
            gone.add(primaries
                    .of(slot)
                    .replies()
                    .send(CommandWords.of("UNLINK", OwnKeys.checkpoints(slot), OwnKeys.waitMarker(slot))));
        }
        for (CompletableFuture<Reply> each : gone) {
            records.await(each, CommandWords.of("UNLINK"));
        }
    }
}
