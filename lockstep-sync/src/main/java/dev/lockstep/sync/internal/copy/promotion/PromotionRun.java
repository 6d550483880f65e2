package dev.lockstep.sync.internal.copy.promotion;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.PromotionResult;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.SpoolReplay;
import dev.lockstep.sync.internal.copy.promotion.StandbyState.Pending;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.DeploymentIdentity;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.Canaries;
import dev.lockstep.sync.internal.transfer.state.CopyMetadata;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.CopyRegistry;
import dev.lockstep.sync.internal.transfer.state.CutOverMark;
import dev.lockstep.sync.internal.transfer.state.LeaseKeeper;
import dev.lockstep.sync.internal.transfer.state.MetadataCleanup;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.state.SlotAssignment;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Promotes the target of a copy without the source. It checks that the source is gone, drains the running processes, applies the spools of
 * dead ones, and fences them all. It then marks the target, and takes the expiry grace off its keys. A dry run only checks.
 */
public final class PromotionRun {

    /* One transaction commits the promotion: it writes the cut-over mark and the StandbyState, and deletes the copy's records. Before
     * it, the target is an ordinary copy that sync can resume. After it, no sync starts, and a repeated run finds in the StandbyState
     * what is left to do. So a run may be killed at any point, and a failure of the target only makes it start over. */

    private static final Duration TARGET_OUTAGE_TIMEOUT = Duration.ofMinutes(1);
    private static final long RETRY_MILLIS = 500;
    private static final Duration REPORT_INTERVAL = Duration.ofSeconds(5);

    /**
     * Within this time, running a finished promotion again repeats its result. Later it is refused: the application may have gone back to
     * the source since, which the target does not show.
     */
    private static final Duration REPEAT_WINDOW = Duration.ofHours(1);

    /** The keys identify the copy. The spools are the directories of processes that have died. */
    public record Options(
            MetadataKeys keys,
            boolean isDryRun,
            boolean acceptsIncomplete,
            boolean ignoresLiveSource,
            List<Path> spools) {}

    private record Outcome(
            StandbyState state,
            List<String> refusals,
            @Nullable Instant promotedAt) {}

    private final ServerAccess target;
    private final Options options;
    private final MetadataKeys keys;
    private final Supplier<SpoolReplay> newSpoolReplay;
    private final Consumer<String> progress;
    private final Clocks clocks;

    public PromotionRun(
            ServerAccess target,
            Options options,
            Supplier<SpoolReplay> newSpoolReplay,
            Consumer<String> progress,
            Clocks clocks) {
        this.target = target;
        this.options = options;
        this.keys = options.keys();
        this.newSpoolReplay = newSpoolReplay;
        this.progress = progress;
        this.clocks = clocks;
    }

    /** Starts over after each failure of the target, until one outage has lasted for a minute. */
    public PromotionResult run() throws InterruptedException {
        Long outageStartNanos = null;
        String lastProblem = "";
        while (true) {
            long attemptStartNanos = clocks.nowNanos();
            String problem;
            try (TargetNodes primaries = newParts(KeySelection.ALL, /* takesOver= */ false)
                    .targetAccess()
                    .connectWithoutLease()) {
                boolean hasTargetFailed = outageStartNanos != null;
                return hasCopy(primaries) ? promote(primaries, hasTargetFailed) : resume(primaries);
            } catch (RetryLaterException e) {
                problem = String.valueOf(e.getMessage());
            } catch (OperatorNeededException e) {
                if (!(e.getCause() instanceof RetryLaterException cause)) {
                    throw e;
                }
                problem = String.valueOf(cause.getMessage());
            }
            long nowNanos = clocks.nowNanos();
            if (outageStartNanos == null || nowNanos - attemptStartNanos > TARGET_OUTAGE_TIMEOUT.toNanos()) {
                outageStartNanos = nowNanos; // an attempt that has worked for so long ends in a new outage
            } else if (nowNanos - outageStartNanos > TARGET_OUTAGE_TIMEOUT.toNanos()) {
                throw new SyncException("Cannot finish promoting the target after retrying for a minute: " + problem
                        + ". Do not switch the application to the target yet. Run the command again");
            }
            if (!problem.equals(lastProblem)) {
                progress.accept("Waiting for the target: " + problem);
            }
            lastProblem = problem;
            Thread.sleep(RETRY_MILLIS);
        }
    }

    /** @param hasTargetFailed after an outage of the target, processes get longer to reconnect before they count as dead */
    private PromotionResult promote(TargetNodes primaries, boolean hasTargetFailed)
            throws RetryLaterException, InterruptedException {
        TargetStore store = new TargetStore(primaries);
        CopyRecord copy = store.readCopyRecord();
        KeySelection selection = CopyRecord.parseSelection(copy.selection());
        String source = describeSource(copy, new CopyMetadata(store).read(CopyMetadata.Field.SOURCE));
        try (CopyProcesses processes = new CopyProcesses(store.connection(), keys, clocks.nanos(), progress);
                SpoolReplayStep spools = new SpoolReplayStep(options.spools(), newSpoolReplay.get())) {
            List<String> earlyRefusals = checkAndDrain(primaries, processes, spools, hasTargetFailed);
            StandbyState state = inspect(primaries);
            // A takeover ends the running processes, so it needs a prospect of success. Spools may complete the copy.
            boolean maySucceed = earlyRefusals.isEmpty() && (isCompleteEnough(state) || spools.hasSpools());
            Outcome outcome = maySucceed && !options.isDryRun()
                    ? takeOver(selection, source, spools, store)
                    : new Outcome(state, earlyRefusals, /* promotedAt= */ null);
            List<String> refusals = new ArrayList<>(outcome.refusals());
            if (outcome.promotedAt() == null && !isCompleteEnough(outcome.state())) { // only explains the refusal
                boolean hasDataToApply = processes.backlog().isAdvancing() || spools.hasSpools();
                boolean mayFinish = options.isDryRun() && refusals.isEmpty() && hasDataToApply;
                refusals.add(PromotionChecks.refuseIncomplete(mayFinish));
            }
            List<String> warnings = PromotionChecks.warnings(target, primaries, selection);
            warnings.addAll(spools.warnings());
            return new PromotionResult(
                    source,
                    outcome.promotedAt(),
                    outcome.state().shards(),
                    countSuspectKeys(store.connection()),
                    processes.unappliedBytes() + spools.unappliedBytes(),
                    refusals,
                    warnings);
        }
    }

    /** Takes the lease and applies the dead processes' spools. It then promotes the target, if its final state allows that. */
    private Outcome takeOver(KeySelection selection, String source, SpoolReplayStep spools, TargetStore store)
            throws RetryLaterException, InterruptedException {
        CopyParts parts = newParts(selection, /* takesOver= */ true);
        try (LeaseKeeper lease = LeaseKeeper.start(parts.targetAccess(), parts.lease(), parts.options())) {
            List<String> refusals = spools.apply(parts, store.connection(), options.acceptsIncomplete(), progress);
            try (TargetNodes writer = parts.targetAccess().connect()) { // fences all processes of the copy
                StandbyState finalState = inspect(writer); // only now can nobody change it
                if (!refusals.isEmpty() || !isCompleteEnough(finalState)) {
                    return new Outcome(finalState, refusals, /* promotedAt= */ null);
                }
                Instant promotedAt = commit(writer, parts, source, finalState);
                finish(writer, parts, lease, finalState);
                return new Outcome(finalState, refusals, promotedAt);
            }
        }
    }

    /** Has the running processes apply their spools, and opens those of dead ones. Returns the refusals of the first step that has any. */
    private List<String> checkAndDrain(
            TargetNodes primaries, CopyProcesses processes, SpoolReplayStep spools, boolean hasTargetFailed)
            throws RetryLaterException, InterruptedException {
        List<String> refusals = PromotionChecks.refuseUnwritableServers(primaries);
        if (refusals.isEmpty()) {
            refusals = checkSourceGone(primaries, processes, hasTargetFailed);
        }
        if (!refusals.isEmpty()) {
            return refusals;
        }
        if (!options.isDryRun()) {
            processes.drain();
        }
        // Only now is it known which processes are dead, since one may die in its drain.
        refusals = spools.open(new TargetStore(primaries).readCopyRecord(), processes);
        return refusals.isEmpty() && !options.isDryRun() ? checkAfterDrain(primaries, processes) : refusals;
    }

    private List<String> checkSourceGone(TargetNodes primaries, CopyProcesses processes, boolean hasTargetFailed)
            throws RetryLaterException, InterruptedException {
        boolean isSourceAlive = processes.checkSourceAlive(hasTargetFailed);
        if (!options.ignoresLiveSource()) {
            return isSourceAlive
                    ? PromotionChecks.refuseLiveSource(processes)
                    : PromotionChecks.refuseSilentProcesses(processes);
        }
        if (isSourceAlive && !isCompleteEnough(inspect(primaries))) { // a drain would abort the arriving snapshot
            return List.of("Cannot promote the target: its full copy is incomplete, and the source is"
                    + " still reachable. Wait for sync to finish the full copy");
        }
        return List.of();
    }

    /** The drain may have filled the target, and a process may have fallen silent or stalled in it. */
    private List<String> checkAfterDrain(TargetNodes primaries, CopyProcesses processes)
            throws RetryLaterException, InterruptedException {
        List<String> refusals = PromotionChecks.refuseUnwritableServers(primaries);
        if (refusals.isEmpty() && !options.ignoresLiveSource()) {
            refusals = PromotionChecks.refuseSilentProcesses(processes);
        }
        if (refusals.isEmpty() && !options.acceptsIncomplete()) {
            refusals = PromotionChecks.refuseUnappliedSpool(processes);
        }
        return refusals;
    }

    /** Whether the target has a copy that has not been ended. If it has lost the records, any other key of the copy shows that. */
    private boolean hasCopy(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        ServerConnection node = primaries.recordsConnection();
        CopyRecord copy = TargetStore.readCopyRecord(node, keys);
        if (copy.selection() != null || copy.isStarted()) {
            return true;
        }
        // Without its records, the keys of a named copy cannot be told from those of the others.
        if (keys.isNamed() || CutOverMark.latestOf(keys, CutOverMark.read(node)).isPresent()) {
            return false;
        }
        Reply leaseKeys = node.call("EXISTS", keys.leaseEpochKey(), keys.leaseOwnerKey());
        return leaseKeys.number(0) > 0 || Canaries.existAny(primaries);
    }

    private StandbyState inspect(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        StandbyState state = StandbyState.inspect(primaries);
        if (!hasCopy(primaries)) {
            throw new RetryLaterException("a concurrent cut-over has removed the sync's records from the target");
        }
        return state;
    }

    private boolean isCompleteEnough(StandbyState state) {
        return state.isComplete() || options.acceptsIncomplete();
    }

    /** Finishes a promotion that was committed earlier, or only repeats its result. */
    private PromotionResult resume(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        ServerConnection node = primaries.recordsConnection();
        CutOverMark mark = CutOverMark.latestOf(keys, CutOverMark.read(node)).orElse(null);
        if (mark == null) {
            List<String> others = CopyRegistry.read(node).otherNames(keys);
            throw new SyncException("The target has no synced copy"
                    + (keys.isNamed() ? " named '" + keys.name() + "'" : "")
                    + (others.isEmpty()
                            ? " to promote: the sync metadata key '" + keys.recordsKey()
                                    + "' does not exist. Use the same --to and --copy-name as for 'lockstep sync'."
                                    + " If they already match, the target has lost or evicted that key"
                            : " to promote. Pass one of these names with --copy-name: " + String.join(", ", others)));
        }
        StandbyState state = StandbyState.read(node, keys, mark);
        if (state == null) {
            throw new SyncException("There is nothing to promote: a cut-over already ended the sync at " + mark.time());
        }
        Instant promotedAt = mark.time();
        List<String> warnings = PromotionChecks.warnings(target, primaries, mark.selection());
        List<String> refusals = new ArrayList<>();
        if (state.pending() == Pending.NONE
                && clocks.nowMillis() - mark.time().toEpochMilli() > REPEAT_WINDOW.toMillis()) {
            refusals.add("The target is not a standby. It was promoted at " + mark.time()
                    + ", and nothing has been copied to it since");
            promotedAt = null;
        } else if (state.pending() == Pending.NONE) {
            warnings.add("The target was already promoted, and nothing has been copied to it since");
        } else if (options.isDryRun()) {
            warnings.add("A promotion began at " + mark.time()
                    + ", but has not finished. Run this command without --dry-run to finish it");
            promotedAt = null;
        } else {
            progress.accept("Finishing the promotion that began at " + mark.time() + " ...");
            CopyParts parts = newParts(mark.selection(), /* takesOver= */ false);
            try (LeaseKeeper lease = LeaseKeeper.start(parts.targetAccess(), parts.lease(), parts.options());
                    TargetNodes writer = parts.targetAccess().connect()) {
                finish(writer, parts, lease, state);
            }
        }
        return new PromotionResult(
                mark.source(), promotedAt, state.shards(), countSuspectKeys(node), 0, refusals, warnings);
    }

    private Instant commit(TargetNodes writer, CopyParts parts, String source, StandbyState state)
            throws RetryLaterException, InterruptedException {
        ServerConnection node = writer.recordsConnection();
        List<ShardRecord> shards = new TargetStore(writer).readCopyRecord().shards();
        SlotAssignment assignment = SlotAssignment.read(node, keys);
        if (assignment != null) { // a killed run may have left the members' leases behind
            node.call(parts.lease().membership().deleteLeasesCommand(assignment));
        }
        Instant now = Instant.ofEpochSecond(clocks.nowMillis() / 1_000);
        CutOverMark mark = new CutOverMark(parts.selection(), now, keys.name(), source);
        node.callInTransaction(
                mark.writeCommand(shards),
                state.writeCommand(keys, mark),
                RespCommand.of("DEL", keys.recordsKey(), keys.slotAssignmentKey()));
        return now;
    }

    private void finish(TargetNodes writer, CopyParts parts, LeaseKeeper lease, StandbyState state)
            throws RetryLaterException, InterruptedException {
        // A failover that lost the mark would let sync resume with expiry times that it does not expect.
        ReplicaWait.create(writer).await();
        if (state.pending() == Pending.EXPIRY_TIMES) {
            restoreExpiryTimes(writer, parts);
        }
        parts.newValueWriter(writer).removeLeftovers(slot -> true);
        MetadataCleanup.run(writer, parts.targetAccess(), parts.lease(), parts.options(), lease);
        writer.recordsConnection().call(StandbyState.finishCommand(keys));
    }

    private void restoreExpiryTimes(TargetNodes writer, CopyParts parts)
            throws RetryLaterException, InterruptedException {
        progress.accept("Restoring the original TTLs, which sync extended while catching up with the source ...");
        AtomicLong scanned = new AtomicLong();
        TargetKeyScan scan = new TargetSweep(writer, SlotSets.all(), parts.selection())
                .expiryScan((database, key, millis) -> {
                    scanned.incrementAndGet();
                    return TargetSweep.withoutGrace(database, key, millis);
                });
        long lastReportNanos = clocks.nowNanos();
        while (scan.scanNextPage()) {
            parts.lease().throwIfLost();
            if (clocks.nowNanos() - lastReportNanos > REPORT_INTERVAL.toNanos()) {
                lastReportNanos = clocks.nowNanos();
                progress.accept(String.format(Locale.ROOT, "%,d keys processed ...", scanned.get()));
            }
        }
    }

    private int countSuspectKeys(ServerConnection node) throws RetryLaterException, InterruptedException {
        return node.call("SMEMBERS", keys.suspectKeysKey()).elements().size();
    }

    /** Formats the address that a live copy has stored: "[seeds] null" as "seeds", and "[seeds] name" as "seeds#name". */
    private static String describeSource(CopyRecord copy, @Nullable String configuredAddress) {
        if (configuredAddress != null) {
            return configuredAddress.replaceFirst("^\\[(.*)] null$", "$1").replaceFirst("^\\[(.*)] ", "$1#");
        }
        DeploymentIdentity source = copy.source();
        if (source == null) {
            return "an unknown address";
        }
        TreeSet<String> servers = new TreeSet<>(source.servers());
        return source.mode() == Deployment.Mode.CLUSTER
                ? "the cluster of node " + servers.first()
                : String.join(", ", servers);
    }

    /** Creates what a copy needs to write to the target. With {@code takesOver}, its lease is taken from the holder at once. */
    private CopyParts newParts(KeySelection selection, boolean takesOver) {
        CopyOptions copyOptions = new CopyOptions().with(next -> {
            next.selection = new KeySelection(selection.databases(), selection.filter(), selection.mapping(), keys);
            next.promotes = takesOver;
            next.allowsUnfencedTarget = true; // the copy has been accepted, and only its end is left
        });
        return CopyParts.create(target, /* source= */ "", copyOptions, progress, clocks);
    }
}
