package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.LoadResult;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.backup.memory.TargetFullException;
import dev.lockstep.sync.internal.transfer.apply.ExistingKeys;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.LeaseKeeper;
import dev.lockstep.sync.internal.transfer.state.TargetLease;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetRefusedException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.NetworkThreads;
import java.lang.ref.Reference;
import java.time.Duration;

/**
 * Runs one load of RDB and AOF files into a target: verifies the files, acquires the lease, does a dry run, and loads. A failover may lose
 * the target's last writes, and no AOF command may run twice. So a retry does not resume: it removes the loaded keys and loads the files
 * again. Single use. Confined to one thread.
 *
 * <p>Besides the data, a load writes four kinds of keys for its own use:
 *
 * <ul>
 *   <li>The lease, which keeps other loads and copies out of the target.
 *   <li>The <em>unfinished marker</em>: it exists while the data is incomplete, so that a later load can detect that.
 *   <li><em>Temporary keys</em>, in which values are built before a rename. After a failure they are called <em>leftovers</em>.
 *   <li>The <em>WAIT markers</em> of {@code ReplicaWait}: one dummy key per primary, so that WAIT has a write to wait for.
 * </ul>
 */
public final class LoadRun {
    private static final Clocks CLOCKS = new Clocks(System::nanoTime, System::currentTimeMillis);
    private static final int MAX_ATTEMPTS = 3;
    private static final long POLL_MILLIS = 200;
    private static final int REQUIRED_STABLE_POLLS = 10;
    private static final Duration RESHARDING_TIMEOUT = Duration.ofMinutes(10);

    /** Heap that is kept allocated during the dry run, so that a load that would barely fit fails before the target changes. */
    private static final int RESERVE_BYTES = 4 << 20;

    private static final String PARTIAL_LOAD_ADVICE =
            "The target contains only part of the data, and some keys may have the wrong TTL."
                    + " Repeat the load with --existing replace";
    private static final String PARTIAL_KEEP_ADVICE =
            "The target's existing keys were not modified, but some of the missing keys may have"
                    + " been loaded. Repeat the load with --existing keep";

    private final CopyOptions options;
    private final LoadReporter reporter;
    private final LoadFiles files;
    private final boolean writesData;
    private final TargetLease lease;
    private final TargetAccess targetAccess;
    private final KeptKeyReporter keptKeys;
    private final TargetLoader loader;
    private boolean targetChanged;

    private LoadRun(
            LoadFiles files,
            ServerAccess target,
            CopyOptions options,
            LoadOptions loadOptions,
            LoadReporter reporter,
            boolean writesData) {
        this.options = options;
        this.reporter = reporter;
        this.files = files;
        this.writesData = writesData;
        this.lease = new TargetLease(target, "files", options, CLOCKS.wallMillis());
        this.targetAccess = lease.newAccess(reporter::warn, CLOCKS.nanos());
        // Permits are extra keys by which a copy blocks late writes of its lost connections. A load cannot use them,
        // because it counts the target's keys and swaps databases outside of transactions.
        targetAccess.fence().disablePermits();
        this.keptKeys = new KeptKeyReporter(reporter.listener());
        this.loader = new TargetLoader(targetAccess, options, CLOCKS, reporter::warn, files, loadOptions, keptKeys);
    }

    /** Runs the load, or only its dry run if {@code writesData} is false. */
    public static LoadResult run(
            LoadSource source,
            Deployment target,
            CopyOptions options,
            LoadOptions loadOptions,
            LoadListener listener,
            boolean writesData)
            throws InterruptedException {
        LoadReporter reporter = new LoadReporter(listener);
        try (NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(target, threads, "lockstep-target");
                LoadFiles files = new LoadFiles(source.findFiles(reporter::warn), reporter)) {
            files.verify();
            if (!loadOptions.salvages() && !files.damageMessages().isEmpty()) {
                throw new OperatorNeededException(String.join(".\n", files.damageMessages())
                        + ".\nThe target is unchanged. " + source.damageAdvice(files.damagedFiles()));
            }
            return new LoadRun(files, access, options, loadOptions, reporter, writesData).checkAndLoad();
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        } finally {
            reporter.flushWarnings();
        }
    }

    private LoadResult checkAndLoad() throws InterruptedException {
        try (LeaseKeeper leaseKeeper = acquireLease()) {
            UnfinishedLoadMarker unfinishedMarker;
            long targetKeyCount;
            try (TargetNodes primaries = targetAccess.connect()) {
                unfinishedMarker = new UnfinishedLoadMarker(primaries, options.selection, CLOCKS, reporter::warn);
                targetKeyCount = dryRun(primaries, unfinishedMarker, progressSink(primaries, leaseKeeper));
            }
            if (!writesData) {
                keptKeys.summary(/* loaded= */ false).ifPresent(reporter::warn);
                return files.toResult(/* expired= */ 0, targetKeyCount);
            }
            return loadOrCleanUp(unfinishedMarker, leaseKeeper);
        } catch (RetryLaterException | OperatorNeededException | TargetRefusedException | TargetFullException e) {
            throw new SyncException(
                    withoutFullStop(e) + ".\n" + (targetChanged ? partialAdvice() : "The target is unchanged"), e);
        } catch (InterruptedException e) {
            if (targetChanged) {
                reporter.warn(partialAdvice());
            }
            throw e;
        }
    }

    private LoadResult loadOrCleanUp(UnfinishedLoadMarker unfinishedMarker, LeaseKeeper leaseKeeper)
            throws RetryLaterException, InterruptedException {
        boolean done = false;
        try {
            LoadResult result = loadWithRetries(unfinishedMarker, leaseKeeper);
            done = true;
            return result;
        } catch (TargetFullException e) {
            if (options.existing == Existing.KEEP) {
                throw e; // the loaded keys cannot be told from the existing ones
            }
            removeLoaded(unfinishedMarker);
            throw new SyncException(
                    e.getMessage()
                            + ".\nThe keys loaded so far were deleted, so the target has none of the selected keys",
                    e);
        } finally {
            if (targetChanged && !done) {
                removeTemporaryKeys(unfinishedMarker);
            }
        }
    }

    /**
     * Acquires the lease, which a server at its maxmemory refuses to store. A killed load may have filled the server with temporary
     * keys. So this removes them without the lease, and tries once more.
     */
    private LeaseKeeper acquireLease() throws RetryLaterException, InterruptedException {
        for (boolean mayClean = writesData; ; mayClean = false) {
            try {
                return LeaseKeeper.start(targetAccess, lease, options);
            } catch (OperatorNeededException e) {
                if (!(e.getCause() instanceof RetryLaterException cause && cause.code() == ErrorCode.OOM)) {
                    throw e;
                }
                if (!mayClean) {
                    String hint = writesData
                            ? ""
                            : ". If an earlier load was killed, run that command again to remove its temporary keys";
                    throw new OperatorNeededException(
                            withoutFullStop(e) + ". Raise the target's maxmemory, or delete keys" + hint, e);
                }
            }
            try (TargetNodes primaries = targetAccess.connectWithoutLease()) {
                // Delete only while no other process holds the lease, which is stored on the records connection's node.
                lease.awaitNoOwner(primaries.recordsConnection());
                loader.removeStagedKeys(primaries, _ -> lease.awaitNoOwner(primaries.recordsConnection()));
            }
        }
    }

    /**
     * Deletes the loaded keys after the target has run out of memory: partial data is of no use, and would leave the target nearly full.
     */
    private void removeLoaded(UnfinishedLoadMarker unfinishedMarker) throws RetryLaterException, InterruptedException {
        try (TargetNodes primaries = targetAccess.connect()) {
            if (loader.hasWrittenFinalNames()) {
                loader.removeSelected(primaries, _ -> {});
            }
            unfinishedMarker.clear(primaries);
        }
    }

    private String partialAdvice() {
        if (options.existing == Existing.FAIL && !loader.hasWrittenFinalNames()) {
            return "No key was loaded. Repeat the load";
        }
        return options.existing == Existing.KEEP ? PARTIAL_KEEP_ADVICE : PARTIAL_LOAD_ADVICE;
    }

    private static String withoutFullStop(Exception failure) {
        return String.valueOf(failure.getMessage()).replaceFirst("\\.$", "");
    }

    /** Removes the WAIT markers and temporary keys after a failed load. Only warns if that fails too. */
    private void removeTemporaryKeys(UnfinishedLoadMarker unfinishedMarker) {
        try (TargetNodes primaries = targetAccess.connect()) {
            ReplicaWait.removeMarkers(primaries);
            loader.removeLeftovers(primaries, _ -> {});
            if (!loader.hasWrittenFinalNames() && !unfinishedMarker.existedAtStart()) {
                unfinishedMarker.clear(primaries);
            }
            return;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (RetryLaterException | OperatorNeededException | TargetRefusedException e) {
            // The load's own failure is more informative, so this one only causes the warning below.
        }
        reporter.warn("Cannot clean up after the failed load, so temporary keys with the prefix 'lockstep:' may remain"
                + " on the target. Run the same command again to remove them");
    }

    /**
     * Checks that the target can take the files. It changes no user data, but before a real load it deletes the leftovers of an earlier
     * one.
     *
     * @return the number of keys in the target, without the lease and the unfinished marker
     */
    private long dryRun(TargetNodes primaries, UnfinishedLoadMarker unfinishedMarker, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        // Throws if the target's registry of copies lists one that conflicts with this load.
        lease.registry().register(primaries.recordsConnection());
        if (options.existing == Existing.FAIL) {
            existingKeys(primaries).requireNone(ExistingKeys.Operation.LOAD);
        }
        if (options.existing == Existing.KEEP) {
            // KEEP would preserve the partial data of an earlier unfinished load, so this throws or warns after one.
            unfinishedMarker.checkForKeep();
        }
        reporter.beginPhase(LoadListener.Phase.CHECK, files.totalBytes());
        // Leftovers would count against the free memory. A load with KEEP sets no marker, so they are always possible.
        boolean mayHaveLeftovers = options.existing == Existing.KEEP
                || (unfinishedMarker.existedAtStart() && options.existing != Existing.WIPE);
        if (mayHaveLeftovers && writesData) {
            loader.removeLeftovers(primaries, progress);
            loader.removeStagedKeys(primaries, progress);
        } else if (mayHaveLeftovers) {
            loader.warnOfLeftovers(primaries, progress);
        }
        byte[] reserve = new byte[RESERVE_BYTES];
        try {
            if (!loader.check(primaries, progress).isCertainToFit()) {
                reporter.listener().memoryUnknown();
            }
        } finally {
            Reference.reachabilityFence(reserve);
        }
        if (options.existing == Existing.WIPE) {
            existingKeys(primaries).warnOfWipe();
        } else if (options.existing == Existing.REPLACE && !writesData) {
            existingKeys(primaries).warnOfReplace();
        }
        return primaries.keyCount() - MetadataKeys.LEASE_KEY_COUNT - (unfinishedMarker.existedAtStart() ? 1 : 0);
    }

    private ExistingKeys existingKeys(TargetNodes primaries) {
        return new ExistingKeys(primaries, targetAccess, lease, reporter::warn);
    }

    private LoadResult loadWithRetries(UnfinishedLoadMarker unfinishedMarker, LeaseKeeper leaseKeeper)
            throws RetryLaterException, InterruptedException {
        for (int attempt = 1; ; attempt++) {
            try (TargetNodes primaries = attempt == 1 ? connect() : connectWhenSlotsStable()) {
                ProgressSink progress = progressSink(primaries, leaseKeeper);
                reporter.beginPhase(LoadListener.Phase.LOAD, files.totalBytes());
                targetChanged = true;
                prepareTarget(primaries, unfinishedMarker, /* isRetry= */ attempt > 1, progress);
                // The loader reports each key that it leaves out because the target has it. Only KEEP permits that.
                ConcurrentWrites concurrentWrites = new ConcurrentWrites();
                long expired = loader.load(
                        primaries, options.existing == Existing.KEEP ? keptKeys : concurrentWrites, progress);
                awaitReplicas(primaries);
                leaseKeeper.throwIfFailed();
                if (options.existing != Existing.KEEP) {
                    unfinishedMarker.clear(primaries);
                }
                concurrentWrites.requireNone();
                keptKeys.summary(/* loaded= */ true).ifPresent(reporter::warn);
                return files.toResult(expired, releaseAndCountKeys(primaries, leaseKeeper));
            } catch (RetryLaterException e) {
                if (e.code() == ErrorCode.OOM) {
                    throw new OperatorNeededException(withoutFullStop(e) + ". Raise the target's maxmemory", e);
                }
                if (attempt == MAX_ATTEMPTS) {
                    throw e;
                }
                reporter.warn("Restarting the load, because " + e.getMessage());
            }
        }
    }

    /** Removes what the policy or an earlier attempt requires, and marks the target's data as incomplete. */
    private void prepareTarget(
            TargetNodes primaries, UnfinishedLoadMarker unfinishedMarker, boolean isRetry, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        new TargetStore(primaries).deleteCopyRecords(); // a stopped copy must not resume on other data
        if (options.existing == Existing.WIPE) {
            existingKeys(primaries).wipe();
        } else if (options.existing == Existing.REPLACE
                || (options.existing == Existing.FAIL && loader.hasWrittenFinalNames())) {
            loader.removeSelected(primaries, progress);
        }
        if (options.existing != Existing.KEEP) {
            unfinishedMarker.set(primaries);
        }
        if (isRetry || options.existing != Existing.KEEP) { // for KEEP, the dry run has just removed them
            loader.removeLeftovers(primaries, progress);
        }
    }

    /** Connects, retrying until the timeout so as to outlast a failover. */
    private TargetNodes connect() throws RetryLaterException, InterruptedException {
        long startNanos = CLOCKS.nowNanos();
        while (true) {
            try {
                return connectWritable(/* requireStableSlots= */ false);
            } catch (RetryLaterException e) {
                if (CLOCKS.nowNanos() - startNanos > targetAccess.timeout().toNanos()) {
                    throw e;
                }
                Thread.sleep(POLL_MILLIS);
            }
        }
    }

    /** Also waits for the end of a resharding. That takes several polls, since slots look stable briefly after each migration. */
    private TargetNodes connectWhenSlotsStable() throws RetryLaterException, InterruptedException {
        long startNanos = CLOCKS.nowNanos();
        int stablePolls = 0;
        while (stablePolls < REQUIRED_STABLE_POLLS
                && targetAccess.capabilities().sharded()) {
            try {
                connectWritable(/* requireStableSlots= */ true).close();
                stablePolls++;
            } catch (RetryLaterException e) {
                if (!e.areSlotsMoving()) {
                    break;
                }
                if (CLOCKS.nowNanos() - startNanos > RESHARDING_TIMEOUT.toNanos()) {
                    throw e;
                }
                stablePolls = 0;
                reporter.warn("The target cluster is migrating slots. Waiting up to " + RESHARDING_TIMEOUT.toMinutes()
                        + " minutes for the migration to finish");
            }
            Thread.sleep(POLL_MILLIS);
        }
        return connect();
    }

    /** Connects, and verifies that every primary accepts writes. Deleting the WAIT markers serves as the harmless test write. */
    private TargetNodes connectWritable(boolean requireStableSlots) throws RetryLaterException, InterruptedException {
        TargetNodes primaries = targetAccess.connect();
        try {
            if (requireStableSlots) {
                TargetKeyScan.requireNoOpenSlots(primaries);
            }
            ReplicaWait.removeMarkers(primaries);
            return primaries;
        } catch (RetryLaterException | RuntimeException | InterruptedException e) {
            primaries.close();
            throw e;
        }
    }

    /** Reports progress, and ends the load if the lease or a primary is lost. */
    private ProgressSink progressSink(TargetNodes primaries, LeaseKeeper leaseKeeper) {
        return bytes -> {
            if (reporter.advance(bytes)) {
                leaseKeeper.throwIfFailed();
                primaries.throwIfFailed();
            }
        };
    }

    private void awaitReplicas(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        ReplicaWait replicas = ReplicaWait.create(primaries);
        try {
            replicas.await();
        } catch (RetryLaterException e) {
            reporter.warn("Cannot confirm that the target's replicas received all loaded data: " + e.getMessage());
        }
        primaries.throwIfFailed();
    }

    /** Deletes the WAIT markers and the lease, and returns how many keys remain in the target. */
    private static long releaseAndCountKeys(TargetNodes primaries, LeaseKeeper leaseKeeper)
            throws RetryLaterException, InterruptedException {
        ReplicaWait.removeMarkers(primaries);
        leaseKeeper.stopRenewing();
        MetadataKeys keys = primaries.metadataKeys();
        primaries.recordsConnection().call("DEL", keys.leaseOwnerKey(), keys.leaseEpochKey());
        return primaries.keyCount();
    }
}
