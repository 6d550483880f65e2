package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.Staging;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.KeyWalk;
import dev.lockstep.sync.internal.sink.LossGuard;
import dev.lockstep.sync.internal.sink.SourceProcess;
import dev.lockstep.sync.internal.sink.Sweep;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SourceLostDataException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** Keeps a source that is empty, or has come back without its data, from emptying the target. Confined to one thread. */
final class SourceKeyChecks {

    private static final int PAGE = 1_000;

    private final SourcePrimaries source;
    private final ValueReader reader;
    private final TargetNodes target;
    private final TargetStore store;
    private final KeywiseRecords records;
    private final KeywiseCopier.Setup setup;
    private final CopyContext context;
    private final LossGuard guard;

    SourceKeyChecks(
            SourcePrimaries source,
            TargetNodes target,
            TargetStore store,
            KeywiseRecords records,
            KeywiseCopier.Setup setup) {
        this.source = source;
        this.reader = new ValueReader(source);
        this.records = records;
        this.target = target;
        this.store = store;
        this.setup = setup;
        this.context = setup.context();
        this.guard = new LossGuard(context, store, records.number());
    }

    /**
     * Must precede the session's first write.
     *
     * @return whether the copy has been live before
     * @throws SourceLostDataException if the source has lost its data
     */
    boolean check() throws RetryLaterException, InterruptedException {
        Set<SourceProcess> whenLive = primariesWhenLive();
        boolean guarded = !whenLive.isEmpty() || guard.hasFoundLoss();
        if (guarded && guard.forgetLossIfAccepted()) {
            return true;
        }
        // A loss that was found stays, even when the process no longer shows a trace of it.
        String lostAt = guard.primaryOfFoundLoss();
        Predicate<Primary> hasLost = primary -> primary.address().toString().equals(lostAt);
        boolean lostSomewhere = lostAt != null && source.all().stream().noneMatch(hasLost);
        for (Primary primary : source.all()) {
            if (lostSomewhere || hasLost.test(primary) || whenLive.stream().noneMatch(primary.process()::continues)) {
                if (guarded) {
                    // A member may forget only a loss that is noted under its own number.
                    int number = context.options().member.isOnly()
                            ? records.numberOfPrimary(source.all().indexOf(primary))
                            : records.number();
                    guard.check(number, "after a restart or a failover", suspect(primary));
                }
                checkHasKeys(primary);
            }
        }
        return !whenLive.isEmpty();
    }

    /** The primaries when the copy was last live. */
    private Set<SourceProcess> primariesWhenLive() throws RetryLaterException, InterruptedException {
        Set<Integer> shardNumbers = new HashSet<>();
        store.storedRecord().shards().forEach(record -> shardNumbers.add(record.shardNumber()));
        shardNumbers.removeIf(number -> !context.options().member.owns(number));
        IntStream.range(0, source.all().size()).map(records::numberOfPrimary).forEach(shardNumbers::add);
        Set<SourceProcess> primaries = new HashSet<>();
        for (int shardNumber : shardNumbers) {
            SourceProcess primary = guard.primaryWhenLive(shardNumber);
            if (primary != null) {
                primaries.add(primary);
            }
        }
        return primaries;
    }

    private LossGuard.Suspect suspect(Primary primary) {
        return new LossGuard.Suspect() {
            @Override
            public Sweep.Count countKeys() throws RetryLaterException, InterruptedException {
                List<DatabaseKey> page = new ArrayList<>();
                KeyWalk walk = Round.walk(target, source.slotsOf(primary), context.selection(), page);
                long all = 0;
                long lacking = 0;
                for (boolean more = true; more; page.clear()) {
                    more = walk.page();
                    setup.throttle().keys().take(page.size());
                    page.removeIf(key -> Staging.kind(key.bytes()) != null);
                    all += page.size();
                    lacking += reader.countMissing(page);
                }
                return new Sweep.Count(all, lacking);
            }

            @Override
            public String primary() {
                return primary.address().toString();
            }
        };
    }

    private void checkHasKeys(Primary primary) throws RetryLaterException, InterruptedException {
        if (context.options().emptiesTarget) {
            return;
        }
        SourceScan scan = new SourceScan(
                source, Map.of(primary, source.databases().getOrDefault(primary, List.of())), Selection.ALL);
        while (!scan.isDone()) {
            if (!scan.page(PAGE).isEmpty()) {
                return;
            }
        }
        if (new Sweep(target, source.slotsOf(primary), context.selection()).findsSome()) {
            setup.progress().of(primary.shard()).sourceIsEmpty();
            throw RetryLaterException.emptySource();
        }
    }
}
