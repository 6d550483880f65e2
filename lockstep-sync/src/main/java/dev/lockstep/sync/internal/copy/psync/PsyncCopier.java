package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copy.copier.CopyEvents;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.ShardProgress;
import dev.lockstep.sync.internal.copy.copier.SourceCopier;
import dev.lockstep.sync.internal.copy.copier.SourceCopier.Backlog;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.source.AbandonmentWatcher;
import dev.lockstep.sync.internal.transfer.source.PrimaryPolls;
import dev.lockstep.sync.internal.transfer.source.PsyncSourceFactory;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.sync.internal.transfer.spool.SpoolLimits;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Shard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Copies all shards of a source by PSYNC. Each shard has its own thread and its own spool. If several members share the copy, this one
 * takes only its assigned slots. Thread-safe.
 */
public final class PsyncCopier implements SourceCopier {

    private final ServerAccess source;
    /** Detects that the application has moved to another primary than the one being copied. */
    private final AbandonmentWatcher abandonment;

    private final CopyParts parts;
    private final CopyEvents events;
    private final PsyncSourceFactory psync;
    private final Path spoolRoot;
    private final List<ShardCopy> shardCopies = new CopyOnWriteArrayList<>();
    /** For a cluster, a thread that adds and removes shards, and restarts all of them once the order between their streams is lost. */
    private final ShardSupervisor supervisor;
    /** Tracks which shard's replication stream covers (carries the writes of) each slot, to order the streams while slots migrate. */
    private volatile SlotCoverage coverage = new SlotCoverage();
    /** Keeps a full copy from writing until the snapshots of all shards have been checked. */
    private volatile SnapshotCheckBarrier barrier = new SnapshotCheckBarrier();

    private final AtomicLong retiredCopyFailures = new AtomicLong();

    /** Later shards get higher numbers, so that none reuses the stored state of another. */
    private volatile int maxShardNumber;

    public PsyncCopier(ServerAccess source, AbandonmentWatcher abandonment, CopyParts parts, CopyEvents events) {
        this.source = source;
        this.abandonment = abandonment;
        this.parts = parts;
        this.events = events;
        this.psync = new PsyncSourceFactory(
                source,
                parts.options().psyncName,
                parts::nowNanos,
                parts.clocks().wallMillis());
        this.spoolRoot = parts.options()
                .spoolFolder(source.deployment(), parts.targetAccess().servers().deployment());
        this.supervisor = new ShardSupervisor(this, source, parts.targetAccess(), parts.options(), parts.clocks());
    }

    /** Starts the copies of all shards. Each resumes from its numbered progress record in the target, if it has one. */
    public void start(List<ShardRecord> records) {
        maxShardNumber =
                records.stream().mapToInt(ShardRecord::shardNumber).max().orElse(0);
        ShardNumbers numbers = ShardNumbers.of(shards(), records, member());
        Message mismatchReason = numbers.mismatchReason();
        if (mismatchReason == null) {
            startShards(numbers);
        } else if (source.isSharded()) {
            // The records do not match the current shards, so have the supervisor start a new full copy of all.
            coverage.markOrderLost(mismatchReason);
        } else {
            throw new SyncException("The target holds a copy of a different source: " + mismatchReason
                    + ". To start a new full copy, " + parts.metadataKeys().startOverAdvice());
        }
        if (source.isSharded()) {
            supervisor.start();
        }
    }

    private Member member() {
        return parts.options().member;
    }

    /** The source's shards, each with those of its slots that this process copies. */
    List<Shard> shards() {
        return member().isOnly()
                ? source.shards()
                : SlotPartitioner.restrictTo(parts.selection().slots(), source.shards());
    }

    /** Removes all spools, and starts a full copy of each shard. No shard's copy may be running. */
    void restartAll() {
        removeSpool(spoolRoot);
        startShards(ShardNumbers.fresh(shards(), member()));
    }

    private static void removeSpool(Path folder) {
        try {
            if (Files.isDirectory(folder)) {
                Spool.remove(folder);
            }
        } catch (IOException e) {
            throw new SyncException("Cannot delete the spool directory " + folder + ": " + e, e);
        }
    }

    private Path spoolOf(int number) {
        return spoolRoot.resolve(spoolName(number));
    }

    static String spoolName(int shardNumber) {
        return "shard-" + shardNumber;
    }

    private void startShards(ShardNumbers numbers) {
        retiredCopyFailures.set(transientFailureCount() + 1); // a restart of all shards counts too
        shardCopies.clear();
        SlotCoverage fresh = new SlotCoverage();
        numbers.shards()
                .forEach((number, shard) ->
                        fresh.addShard(number, shard.name(), numbers.slots().getOrDefault(number, new BitSet())));
        coverage = fresh;
        barrier = new SnapshotCheckBarrier();
        numbers.shards().forEach((number, shard) -> {
            if (!source.isSharded() || !shard.slots().isEmpty()) {
                barrier.expect(number, shard.name());
            }
        });
        parts.libraries().expectShards(numbers.shards().keySet());
        parts.targetAccess().memory().setShardCount(numbers.shards().size());
        numbers.shards().forEach(this::startShard);
    }

    /** Starts the copy of a shard that has joined the source. */
    void addShard(Shard shard) {
        int number = ShardNumbers.nextNumber(maxShardNumber, member());
        removeSpool(spoolOf(number)); // an earlier run may have given the number to another shard
        coverage.addShard(number, shard.name(), new BitSet());
        parts.targetAccess().memory().setShardCount(shardCopies.size() + 1);
        startShard(number, shard);
    }

    private void startShard(int number, Shard shard) {
        maxShardNumber = Math.max(maxShardNumber, number);
        Spool spool = Spool.open(spoolOf(number), SpoolLimits.of(parts.options().maxSpoolBytes));
        ShardReceiver receiver = new ShardReceiver(psync, shard.name(), spool, PrimaryPolls.empty(parts::nowNanos));
        ShardCopy copy = new ShardCopy(
                number,
                shard.name(),
                source,
                abandonment,
                receiver,
                parts,
                events,
                barrier,
                source.isSharded() ? coverage : null);
        shardCopies.add(copy);
        copy.start();
    }

    /**
     * Opens the barrier if all shards are ready. The barrier opens only when it is polled, and shards that resume their streams never wait
     * at it. Left closed, it would make a later full copy of one shard depend on the others.
     */
    void pollBarrier() {
        barrier.pollPendingShards();
    }

    /** Why the order between the shards' streams is not known any more; null if it is. */
    @Nullable
    Message orderLostReason() {
        return coverage.orderLostReason();
    }

    /** The copies whose streams cover no slot. */
    List<ShardCopy> copiesWithoutSlots() {
        return shardCopies.stream()
                .filter(copy -> coverage.slots(copy.number()).isEmpty())
                .toList();
    }

    /** Waits until a shard's copy has applied this offset. Returns whether it did so in time, and its stream still covers no slot. */
    boolean awaitAppliedWithoutSlots(ShardCopy copy, long offset, long timeoutNanos) throws InterruptedException {
        return coverage.await(Map.of(copy.number(), offset), parts::nowNanos, timeoutNanos)
                && coverage.slots(copy.number()).isEmpty();
    }

    /** Removes a copy that has stopped. */
    void remove(ShardCopy copy) {
        copy.release();
        retiredCopyFailures.addAndGet(copy.transientFailureCount());
        shardCopies.remove(copy);
        removeSpool(spoolOf(copy.number()));
        coverage.removeShard(copy.number());
        barrier.removeShard(copy.number());
    }

    boolean isCopying(Shard shard) {
        return shardNumberOf(shard.name()) >= 0;
    }

    @Override
    public int shardNumberOf(String shard) {
        return shardCopies.stream()
                .filter(copy -> copy.shard().equals(shard))
                .mapToInt(ShardCopy::number)
                .findFirst()
                .orElse(-1);
    }

    @Override
    public List<SyncProgress.Lane> progress() {
        List<SyncProgress.Lane> progress =
                new ArrayList<>(shardCopies.stream().map(ShardCopy::progress).toList());
        for (Shard shard : shards()) {
            if (!shard.slots().isEmpty() && !isCopying(shard)) { // it is about to be copied
                progress.add(new ShardProgress(shard.name(), parts::nowNanos, events).toLane());
            }
        }
        return progress;
    }

    @Override
    public void setSuspended(boolean suspend) {
        shardCopies.forEach(copy -> copy.setSuspended(suspend));
    }

    @Override
    public Backlog backlog() {
        return ShardCopy.backlogOf(shardCopies);
    }

    @Override
    public BooleanSupplier inSyncCondition(Duration timeout) {
        Map<String, Long> goalOffsets = new HashMap<>();
        return () -> hasReachedGoals(progress(), goalOffsets);
    }

    /**
     * Whether every shard is live, and the target holds what the shard had written when this test first found it live.
     *
     * @param goalOffsets those offsets by shard, which the caller keeps between calls
     */
    private static boolean hasReachedGoals(List<SyncProgress.Lane> progress, Map<String, Long> goalOffsets) {
        boolean allReached = !progress.isEmpty();
        for (SyncProgress.Lane shard : progress) {
            if (shard.phase() == SyncProgress.Phase.LIVE && shard.problem().isEmpty()) {
                allReached &= shard.applied() >= goalOffsets.computeIfAbsent(shard.shard(), _ -> shard.written());
            } else {
                goalOffsets.remove(shard.shard());
                allReached = false;
            }
        }
        return allReached;
    }

    @Override
    public long transientFailureCount() {
        return retiredCopyFailures.get()
                + shardCopies.stream()
                        .mapToLong(ShardCopy::transientFailureCount)
                        .sum();
    }

    @Override
    public void throwIfFailed() {
        shardCopies.forEach(ShardCopy::throwIfFailed);
        supervisor.throwIfFailed();
    }

    /** Reports for every shard why it does not advance. */
    void reportBlocked(Message reason) {
        shardCopies.forEach(copy -> copy.reportBlocked(reason));
    }

    /** Stops all shards' copies after the transactions in flight. */
    void stopAll() {
        ShardCopy.stopAndRelease(shardCopies, parts.targetAccess().timeout());
    }

    @Override
    public void close() {
        supervisor.stop();
        stopAll();
    }
}
