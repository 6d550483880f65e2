package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.KeySelection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SourceLostDataException;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.Staging;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.SourceLossGuard;
import dev.lockstep.sync.internal.sink.SourceProcess;
import dev.lockstep.sync.internal.sink.TargetKeyScan;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.sink.TargetSweep;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * Keeps a key-by-key copy from emptying its target because the source is empty, or has restarted without its data. Each time the copy
 * connects, this class checks every primary that is not the same server process as when the copy was last live (caught up and following the
 * source). Confined to one thread.
 *
 * <p>This class counts the target's keys that the source lacks. If they are more than half, {@code SourceLossGuard} records a <em>loss</em>
 * in the target and stops the copy, until the user passes {@code --accept-loss}.
 *
 * <p>The copy's state in the target consists of numbered records: one per source shard, and one for the copying process itself (the copy
 * record). A loss is stored under such a number.
 */
final class SourceDataLossCheck {

    private static final int SCAN_COUNT = 1_000;

    private final SourcePrimaries source;
    private final ValueReader reader;
    private final TargetNodes target;
    private final TargetStore store;
    private final KeywiseRecords records;
    private final KeywiseCopier.SharedState setup;
    private final CopyContext context;
    private final SourceLossGuard guard;

    SourceDataLossCheck(
            SourcePrimaries source,
            TargetNodes target,
            TargetStore store,
            KeywiseRecords records,
            KeywiseCopier.SharedState setup) {
        this.source = source;
        this.reader = new ValueReader(source);
        this.records = records;
        this.target = target;
        this.store = store;
        this.setup = setup;
        this.context = setup.context();
        this.guard = new SourceLossGuard(context, store, records.copyRecordNumber());
    }

    /**
     * Runs the check. Call it after connecting, before anything is written to the target.
     *
     * @return whether the copy has been live before; also true if the user has accepted a loss
     * @throws SourceLostDataException if the source has lost its data
     */
    boolean check() throws RetryLaterException, InterruptedException {
        Set<SourceProcess> lastLivePrimaries = primariesWhenLive();
        boolean wasLiveOrHasLoss = !lastLivePrimaries.isEmpty() || guard.hasRecordedLoss();
        if (wasLiveOrHasLoss && guard.clearLossIfAccepted()) {
            return true;
        }
        // Check each primary that is a new server process, and the primary of a recorded loss, even if it no longer
        // shows any sign of the loss. If the recorded address is no longer a primary, check all of them.
        String lossAddress = guard.primaryOfRecordedLoss();
        Predicate<Primary> isLossPrimary =
                primary -> primary.address().toString().equals(lossAddress);
        boolean lossAtUnknownPrimary =
                lossAddress != null && source.primaries().stream().noneMatch(isLossPrimary);
        for (Primary primary : source.primaries()) {
            if (lossAtUnknownPrimary
                    || isLossPrimary.test(primary)
                    || lastLivePrimaries.stream().noneMatch(primary.process()::isContinuationOf)) {
                if (wasLiveOrHasLoss) {
                    // If several processes share the copy, each can clear only a loss recorded under its own number.
                    int recordNumber = context.options().member.isOnly()
                            ? records.shardRecordNumber(source.primaries().indexOf(primary))
                            : records.copyRecordNumber();
                    guard.check(recordNumber, "a restart or a failover", missingKeyCounter(primary));
                }
                requireNotEmpty(primary);
            }
        }
        return !lastLivePrimaries.isEmpty();
    }

    /**
     * Reads from the target which server processes were the primaries when the copy was last live. Ignores the records of other processes
     * (members) that share the copy.
     */
    private Set<SourceProcess> primariesWhenLive() throws RetryLaterException, InterruptedException {
        Set<Integer> shardNumbers = new HashSet<>();
        store.readCopyRecord().shards().forEach(record -> shardNumbers.add(record.shardNumber()));
        shardNumbers.removeIf(recordNumber -> !context.options().member.owns(recordNumber));
        IntStream.range(0, source.primaries().size())
                .map(records::shardRecordNumber)
                .forEach(shardNumbers::add);
        Set<SourceProcess> primaries = new HashSet<>();
        for (int shardNumber : shardNumbers) {
            SourceProcess primary = guard.primaryWhenLive(shardNumber);
            if (primary != null) {
                primaries.add(primary);
            }
        }
        return primaries;
    }

    private SourceLossGuard.SuspectShard missingKeyCounter(Primary primary) {
        return new SourceLossGuard.SuspectShard() {
            @Override
            public TargetSweep.KeyCount countKeys() throws RetryLaterException, InterruptedException {
                List<DatabaseKey> page = new ArrayList<>();
                TargetKeyScan targetScan =
                        ScanRound.scanTarget(target, source.slotsOf(primary), context.selection(), page);
                long total = 0;
                long missing = 0;
                for (boolean more = true; more; page.clear()) {
                    more = targetScan.scanNextPage();
                    setup.throttle().keys().acquire(page.size());
                    // Temporary keys of a load or copy do not count.
                    page.removeIf(key -> Staging.kindOf(key.bytes()) != null);
                    total += page.size();
                    missing += reader.countMissing(page);
                }
                return new TargetSweep.KeyCount(total, missing);
            }

            @Override
            public String primary() {
                return primary.address().toString();
            }
        };
    }

    /** Makes the copy wait and retry if this primary has no keys at all, while the target has keys in its slots. */
    private void requireNotEmpty(Primary primary) throws RetryLaterException, InterruptedException {
        if (context.options().allowsEmptySource) {
            return;
        }
        SourceScan scan = new SourceScan(
                source, Map.of(primary, source.databases().getOrDefault(primary, List.of())), KeySelection.ALL);
        while (!scan.isDone()) {
            if (!scan.nextPage(SCAN_COUNT).isEmpty()) {
                return;
            }
        }
        if (new TargetSweep(target, source.slotsOf(primary), context.selection()).hasKeys()) {
            setup.progress().forShard(primary.shard()).onSourceEmpty();
            throw RetryLaterException.emptySource();
        }
    }
}
