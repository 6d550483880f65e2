package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.LoadResult;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.memory.TargetFullException;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.CopyOptions;
import dev.lockstep.sync.internal.sink.ExistingKeys;
import dev.lockstep.sync.internal.sink.KeyWalk;
import dev.lockstep.sync.internal.sink.LeaseKeeper;
import dev.lockstep.sync.internal.sink.ReplicaWait;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetRefusedException;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import dev.lockstep.topology.internal.ErrorCode;
import java.lang.ref.Reference;
import java.time.Duration;

/** Takes a target, checks files against it, and loads them. Serves once. Confined to one thread. */
public final class LoadRun {
    /* The target may lose its last writes in a failover, and no command may run twice. So this class then removes the loaded keys,
     * and loads the files again. */

    private static final int ATTEMPTS = 3;
    private static final long POLL_MILLIS = 200;
    private static final int POLLS_AT_REST = 10;
    private static final Duration LONGEST_MOVE = Duration.ofMinutes(10);

    /** The check keeps so much of the heap occupied, so that a load that would only just fit fails before the target changes. */
    private static final int RESERVE_BYTES = 4 << 20;

    private static final String PARTIAL = "The target holds a part of the data, perhaps with expiry times that are too"
            + " late. Load it again with --existing replace";
    private static final String PARTLY_ADDED =
            "The target's own keys were not written, and it may have got some of the missing ones."
                    + " Load it again with --existing keep";

    private final CopyOptions options;
    private final LoadOptions loadOptions;
    private final LoadReport report;
    private boolean targetChanged;

    public LoadRun(CopyOptions options, LoadOptions loadOptions, LoadListener listener) {
        this.options = options;
        this.loadOptions = loadOptions;
        this.report = new LoadReport(listener);
    }

    /** @param loads false to stop after the check */
    public LoadResult run(LoadSource source, Deployment target, boolean loads) throws InterruptedException {
        try (NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(target, threads, "lockstep-target");
                LoadFiles files = new LoadFiles(source.find(report::warn), report)) {
            files.read();
            if (!loadOptions.salvages() && !files.damage().isEmpty()) {
                throw new OperatorNeededException(String.join(".\n", files.damage()) + ".\nThe target is unchanged. "
                        + source.advice(files.damaged()));
            }
            return checkAndLoad(files, access, loads);
        } catch (OperatorNeededException e) {
            throw e.forUser();
        } finally {
            report.tellWarnings();
        }
    }

    private LoadResult checkAndLoad(LoadFiles files, ServerAccess target, boolean loads) throws InterruptedException {
        CopyContext context =
                new CopyContext(target, "files", options, report::warn, System::nanoTime, System::currentTimeMillis);
        context.fence().useNoPermits();
        KeptKeys kept = new KeptKeys(report.listener());
        TargetLoad load = new TargetLoad(context, files, loadOptions, kept);
        try (LeaseKeeper keeper = takeLease(load, context, loads)) {
            UnfinishedLoad unfinished;
            long keys;
            try (TargetNodes primaries = context.connect()) {
                unfinished = new UnfinishedLoad(primaries, context);
                keys = check(load, primaries, unfinished, context, keeper, loads);
            }
            if (!loads) {
                kept.summary(false).ifPresent(report::warn);
                return files.result(0, keys);
            }
            boolean done = false;
            try {
                LoadResult result = load(load, kept, unfinished, context, keeper);
                done = true;
                return result;
            } catch (TargetFullException e) {
                if (options.existing == Existing.KEEP) {
                    throw e;
                }
                removeLoaded(load, unfinished, context);
                throw new SyncException(
                        e.getMessage()
                                + ".\nThe loaded keys were removed again, so the target has none of the selected keys",
                        e);
            } finally {
                if (targetChanged && !done) {
                    tidy(load, context);
                }
            }
        } catch (RetryLaterException | OperatorNeededException | TargetRefusedException | TargetFullException e) {
            throw new SyncException(
                    String.valueOf(e.getMessage()).replaceFirst("\\.$", "") + ".\n"
                            + (targetChanged ? partialAdvice() : "The target is unchanged"),
                    e);
        } catch (InterruptedException e) {
            if (targetChanged) {
                report.warn(partialAdvice());
            }
            throw e;
        }
    }

    /** A full server refuses the lease. If the private keys of a killed load have filled it, they are removed without one. */
    private LeaseKeeper takeLease(TargetLoad load, CopyContext context, boolean loads)
            throws RetryLaterException, InterruptedException {
        for (boolean mayClean = loads && options.existing == Existing.KEEP; ; mayClean = false) {
            try {
                return LeaseKeeper.start(context);
            } catch (OperatorNeededException e) {
                if (!(e.getCause() instanceof RetryLaterException cause && cause.code() == ErrorCode.OOM)) {
                    throw e;
                }
                if (!mayClean) {
                    throw new OperatorNeededException(
                            e.getMessage() + " Raise its maxmemory, or delete keys"
                                    + (loads && options.existing == Existing.KEEP
                                            ? ""
                                            : ". If a load with --existing keep was killed, run it again, which removes its temporary keys"),
                            e);
                }
            }
            try (TargetNodes primaries = TargetNodes.openWithoutLease(context)) {
                context.ownership().awaitNoOwner(primaries.records());
                load.removeLeftovers(primaries, bytes -> context.ownership().awaitNoOwner(primaries.records()));
            }
        }
    }

    /** The keys of an unfinished load are of no use, and would leave the target nearly full. */
    private static void removeLoaded(TargetLoad load, UnfinishedLoad unfinished, CopyContext context)
            throws RetryLaterException, InterruptedException {
        try (TargetNodes primaries = context.connect()) {
            load.removeSelected(primaries, bytes -> {});
            unfinished.end(primaries);
        }
    }

    private String partialAdvice() {
        return options.existing == Existing.KEEP ? PARTLY_ADDED : PARTIAL;
    }

    /** Removes the keys that a failed load has written for itself. */
    private void tidy(TargetLoad load, CopyContext context) {
        try (TargetNodes primaries = context.connect()) {
            ReplicaWait.removeMarkers(primaries);
            load.removeLeftovers(primaries, bytes -> {});
            return;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (RetryLaterException | OperatorNeededException | TargetRefusedException e) {
            // The failure of the load itself says more.
        }
        report.warn(
                "The target may keep keys that begin with lockstep:. The same command removes them when it runs again");
    }

    /** Returns how many keys the target has besides those of loads. */
    private long check(
            TargetLoad load,
            TargetNodes primaries,
            UnfinishedLoad unfinished,
            CopyContext context,
            LeaseKeeper keeper,
            boolean loads)
            throws RetryLaterException, InterruptedException {
        context.ownership().register().join(primaries.records());
        if (options.existing == Existing.FAIL) {
            new ExistingKeys(primaries, context)
                    .requireNone("the files have not", ". --existing keep adds only the keys that are missing");
        }
        if (options.existing == Existing.KEEP) {
            unfinished.checkForKeep();
        }
        report.begin(LoadListener.Phase.CHECK, load.files().bytes());
        if (loads && options.existing == Existing.KEEP) {
            load.removeLeftovers(primaries, progress(primaries, keeper)); // they would count against the free memory
        } else if (options.existing == Existing.KEEP) {
            load.warnOfLeftovers(primaries, progress(primaries, keeper));
        }
        byte[] reserve = new byte[RESERVE_BYTES];
        try {
            if (!load.check(primaries, progress(primaries, keeper)).isCertain()) {
                report.listener().memoryUnknown();
            }
        } finally {
            Reference.reachabilityFence(reserve);
        }
        if (options.existing == Existing.WIPE) {
            new ExistingKeys(primaries, context).warnOfWipe();
        } else if (options.existing == Existing.REPLACE && !loads) {
            new ExistingKeys(primaries, context).warnOfReplace();
        }
        return primaries.keyCount() - OwnKeys.LEASE_KEY_COUNT - (unfinished.wasThere() ? 1 : 0);
    }

    private LoadResult load(
            TargetLoad load, KeptKeys kept, UnfinishedLoad unfinished, CopyContext context, LeaseKeeper keeper)
            throws RetryLaterException, InterruptedException {
        for (int attempt = 1; ; attempt++) {
            try (TargetNodes primaries = attempt == 1 ? connect(context) : connectAtRest(context)) {
                report.begin(LoadListener.Phase.LOAD, load.files().bytes());
                targetChanged = true;
                new TargetStore(primaries).forgetCopy(); // a stopped copy must not resume on other data
                if (options.existing == Existing.WIPE) {
                    new ExistingKeys(primaries, context).wipe();
                } else if (options.existing == Existing.REPLACE || (attempt > 1 && options.existing != Existing.KEEP)) {
                    load.removeSelected(primaries, progress(primaries, keeper));
                }
                if (options.existing != Existing.KEEP) {
                    unfinished.begin(primaries);
                }
                if (attempt > 1 || options.existing != Existing.KEEP) {
                    load.removeLeftovers(primaries, progress(primaries, keeper));
                }
                long expired = load.load(primaries, progress(primaries, keeper));
                awaitReplicas(primaries, context);
                keeper.throwFailure();
                if (options.existing != Existing.KEEP) {
                    unfinished.end(primaries);
                }
                kept.summary(true).ifPresent(report::warn);
                return load.files().result(expired, leave(primaries, keeper));
            } catch (RetryLaterException e) {
                if (e.code() == ErrorCode.OOM) {
                    throw new OperatorNeededException(e.getMessage() + " Raise the target's maxmemory", e);
                }
                if (attempt == ATTEMPTS) {
                    throw e;
                }
                report.warn("The load starts again, because " + e.getMessage());
            }
        }
    }

    /** Waits for the end of a failover. */
    private static TargetNodes connect(CopyContext context) throws RetryLaterException, InterruptedException {
        long since = context.now();
        while (true) {
            try {
                return writable(context, false);
            } catch (RetryLaterException e) {
                if (context.now() - since > context.timeout().toNanos()) {
                    throw e;
                }
                Thread.sleep(POLL_MILLIS);
            }
        }
    }

    /** Also waits for the end of a resharding, which is at rest for a moment after each slot. */
    private TargetNodes connectAtRest(CopyContext context) throws RetryLaterException, InterruptedException {
        long since = context.now();
        for (int pollsAtRest = 0; pollsAtRest < POLLS_AT_REST && context.shape().sharded(); Thread.sleep(POLL_MILLIS)) {
            try {
                writable(context, true).close();
                pollsAtRest++;
            } catch (RetryLaterException e) {
                if (!e.areSlotsMoving()) {
                    break;
                }
                if (context.now() - since > LONGEST_MOVE.toNanos()) {
                    throw e;
                }
                pollsAtRest = 0;
                report.warn("Slots of the target are moving. The load waits up to " + LONGEST_MOVE.toMinutes()
                        + " minutes for that to end");
            }
        }
        return connect(context);
    }

    /** Connects, and proves by a write that changes nothing that the primaries take writes. */
    private static TargetNodes writable(CopyContext context, boolean atRest)
            throws RetryLaterException, InterruptedException {
        TargetNodes primaries = context.connect();
        try {
            if (atRest) {
                KeyWalk.requireNoOpenSlots(primaries);
            }
            ReplicaWait.removeMarkers(primaries);
            return primaries;
        } catch (RetryLaterException | RuntimeException | InterruptedException e) {
            primaries.close();
            throw e;
        }
    }

    /** Reports progress, and ends the load if the lease or a primary is lost. */
    private ProgressSink progress(TargetNodes primaries, LeaseKeeper keeper) {
        return bytes -> {
            if (report.advance(bytes)) {
                keeper.throwFailure();
                primaries.check();
            }
        };
    }

    private void awaitReplicas(TargetNodes primaries, CopyContext context)
            throws RetryLaterException, InterruptedException {
        ReplicaWait replicas = ReplicaWait.by(primaries, context);
        try {
            replicas.await();
        } catch (RetryLaterException e) {
            report.warn("Only the primaries are known to have all data: " + e.getMessage());
        }
        primaries.check();
    }

    /** Removes the load's own keys, and returns how many others the target has. */
    private static long leave(TargetNodes primaries, LeaseKeeper keeper)
            throws RetryLaterException, InterruptedException {
        ReplicaWait.removeMarkers(primaries);
        keeper.stopRenewing();
        primaries.records().ask("DEL", primaries.own().owner(), primaries.own().epoch());
        return primaries.keyCount();
    }
}
