package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.KeyMapping;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.Way;
import dev.lockstep.sync.internal.transfer.server.CommandProbe;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.server.WriteBlock;
import dev.lockstep.sync.internal.transfer.source.KeyConflicts;
import dev.lockstep.sync.internal.transfer.source.PsyncSupport;
import dev.lockstep.sync.internal.transfer.source.SourceChecks;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.CutOverMark;
import dev.lockstep.sync.internal.transfer.state.TargetIdentity;
import dev.lockstep.sync.internal.transfer.state.TargetPin;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the checks before every start of a copy. A failure is thrown as a {@code SyncException}, and a warning is logged. Call
 * {@link #awaitPsyncSupport} first and {@link #requireCopyPossible} next: they read the facts that later checks use. Confined to one
 * thread.
 *
 * <p>The package-private methods are shared with {@code DryRun}, which reports the findings instead.
 */
public final class PreflightRun {
    /* A check that could not be run has not passed, so it is retried. The source is retried after any failure but an authentication error,
     * as in a running copy. The target is retried only while it replies LOADING or BUSY; otherwise the start fails, and may be tried again. */

    private static final Logger LOG = LoggerFactory.getLogger(PreflightRun.class);
    private static final long PAUSE_PROBE_SECONDS = 2;

    private final CopyOptions options;
    private final ServerAccess source;
    private final ServerAccess target;
    private final Set<Finding> logged = new HashSet<>();

    private List<ServerFacts> sources = List.of();

    private List<ServerFacts> targets = List.of();

    public PreflightRun(ServerAccess source, ServerAccess target, CopyOptions options) {
        this.options = options;
        this.source = source;
        this.target = target;
    }

    /**
     * Waits for the source, and probes whether it allows PSYNC. If the copy method is chosen automatically, it also waits until the source
     * is ready to answer that.
     */
    public PsyncSupport awaitPsyncSupport() throws InterruptedException {
        return retryAtSource(() -> {
            sources = source.queryEach(source.primaries(), Readiness::readFacts);
            PsyncSupport psyncSupport = probePsync();
            if (psyncSupport.verdict() == PsyncSupport.Verdict.NOT_READY && options.way == Way.AUTO) {
                throw new RetryLaterException(Message.of("sync.source.way-undecided", psyncSupport.reason()));
            }
            return psyncSupport;
        });
    }

    PsyncSupport probePsync() throws InterruptedException {
        if (options.way == Way.KEY_BY_KEY) {
            return new PsyncSupport(PsyncSupport.Verdict.UNKNOWN, "PSYNC support was not checked");
        }
        return PsyncSupport.probe(source, source.shardsWithSlots(), options.psyncName);
    }

    /** @param storedRecord the target's record of a copy from this source */
    public CopyMethod chooseMethod(PsyncSupport psyncSupport, CopyRecord storedRecord) {
        return CopyMethod.of(options.way, psyncSupport, options.psyncName.isRenamed(), storedRecord.shards());
    }

    private MetadataKeys metadataKeys() {
        return options.selection.metadataKeys();
    }

    /** @throws SyncException if the copy, or the cut-over that is to end it, would certainly fail */
    public void requireCopyPossible(PsyncSupport psyncSupport) throws InterruptedException {
        List<Finding> unserved = TargetProbes.checkAllSlotsServed(target);
        if (!unserved.isEmpty()) { // a cluster that is being set up gets its slots soon, so a later start may succeed
            throw new SyncException(
                    unserved.getFirst().toString(),
                    new RetryLaterException(unserved.getFirst().message()));
        }
        targets = retryAtTarget(() -> target.queryEach(
                target.primaries(), server -> Readiness.readFacts(server, "databases", "cluster-databases")));
        requireDistinctDeployments();
        throwOrWarn(retryAtTarget(this::checkPin));
        CopyMethod method = chooseMethod(psyncSupport, CopyRecord.EMPTY);
        requireUsable(method);
        throwOrWarn(PreflightChecks.fatal(DeploymentFacts.ofServers(sources, targets, target.isSharded()), options));
        throwOrWarn(retryAtTarget(() -> checkMethodAndCutOver(method, sources)));
    }

    private void requireUsable(CopyMethod method) {
        Finding blocker = method.blockingFinding(metadataKeys());
        if (blocker != null) {
            throw new SyncException(blocker.toString());
        }
    }

    /** Waits while a harmless write gets no reply, because the target is still paused as the source of a recent cut-over. */
    public void awaitTargetUnpaused() throws InterruptedException {
        retryAtTarget(() -> {
            try (ServerConnection probe = target.probe(target.primaries().getFirst())) {
                CompletableFuture<Reply> reply = probe.send(CommandProbe.harmlessWrite(0));
                for (int waits = 0; ; waits++) {
                    try {
                        return reply.get(PAUSE_PROBE_SECONDS, TimeUnit.SECONDS);
                    } catch (ExecutionException e) {
                        throw RetryLaterException.of(e);
                    } catch (TimeoutException e) {
                        Shard shard = target.shardOf(probe.node());
                        if (shard == null || !ShardNodes.primary(shard).reachable()) {
                            throw new RetryLaterException(Message.of("sync.target.not-responding", probe.node()));
                        }
                        if (waits == 0) {
                            LOG.warn(
                                    "Waiting for target server {} to accept writes. If it was the source of a recent cut-over, its writes stay paused for that cut-over's --hold",
                                    probe.node());
                        }
                    }
                }
            }
        });
    }

    /** Checks what this copy method needs, and what the cut-over needs if one is planned. */
    List<Finding> checkMethodAndCutOver(CopyMethod method, List<ServerFacts> primaries)
            throws RetryLaterException, InterruptedException {
        List<Finding> findings = new ArrayList<>();
        if (!method.isKeywise()) {
            primaries.forEach(server -> SourceChecks.checkMemory(server, options.ignoresSourceMemory)
                    .ifPresent(findings::add));
            // Detects a cluster behind a proxy, which would refuse the copy's cross-slot transactions.
            findings.addAll(TargetProbes.checkHiddenCluster(target, metadataKeys()));
        }
        if (options.endsByCutOver) {
            findings.addAll(new CutOverChecks(source, target, options).checkAll());
        }
        return findings;
    }

    static void throwIfBlocking(List<Finding> findings) {
        List<Finding> blockers = new Preflight(findings).obstacles();
        if (!blockers.isEmpty()) {
            throw new SyncException(blockers.getFirst().toString());
        }
    }

    /** Throws the first blocking finding. If there is none, logs each new warning. */
    private void throwOrWarn(List<Finding> findings) {
        throwIfBlocking(findings);
        for (Finding finding : findings) {
            if (finding.weight() == Weight.WARNING && logged.add(finding)) {
                LOG.warn("{}", finding);
            }
        }
    }

    private static <T> T retryAtSource(CheckRetrier.Check<T> check) throws InterruptedException {
        return CheckRetrier.retry(check, CheckRetrier.UNLESS_AUTH_FAILED);
    }

    private static <T> T retryAtTarget(CheckRetrier.Check<T> check) throws InterruptedException {
        return CheckRetrier.retry(check, CheckRetrier.WHILE_LOADING_OR_BUSY);
    }

    /** A deployment that is copied into itself would never catch up: each write would come back in the source's stream. */
    void requireDistinctDeployments() {
        Set<@Nullable String> sourceRunIds = new HashSet<>();
        for (Shard shard : source.shards()) {
            shard.nodes().forEach(node -> sourceRunIds.add(node.runId()));
        }
        for (Shard shard : target.shards()) {
            Node primary = shard.primary();
            if (primary != null && primary.runId() != null && sourceRunIds.contains(primary.runId())) {
                throw new SyncException("Target server " + primary.address()
                        + " is also part of the source; expected two separate deployments. Check both URIs");
            }
        }
    }

    /** @throws SyncException if a mapping would turn two keys of the source into one */
    public void checkMapping(PsyncSupport psyncSupport) throws InterruptedException {
        throwOrWarn(retryAtSource(() -> findMappingConflicts(chooseMethod(psyncSupport, CopyRecord.EMPTY))));
    }

    /** @throws SyncException if the source has keys, but none is selected */
    public void checkSelection() throws InterruptedException {
        throwOrWarn(retryAtSource(() -> SelectionCheck.checkAnyKeyMatches(source, options)));
    }

    /** Finds the keys of the source that a mapping would turn into one. */
    List<Finding> findMappingConflicts(CopyMethod method) throws RetryLaterException, InterruptedException {
        KeySelection selection = options.selection;
        if (selection.mapping().isIdentity()) {
            return List.of();
        }
        if (method.isKeywise() && selection.mergesDatabases()) {
            return List.of(new Finding(
                    Weight.FAILS,
                    "Merging several databases into one requires PSYNC, but this sync copies key by key",
                    "Select a single database with --databases, or map each to a separate database"));
        }
        for (NodeAddress node : source.primaries()) {
            try (ServerConnection probe = source.probe(node)) {
                String conflicts = KeyConflicts.find(probe, selection);
                if (conflicts != null) {
                    return List.of(new Finding(
                            Weight.FAILS,
                            "The key mapping causes a conflict: " + conflicts,
                            KeyMapping.CONFLICT_ADVICE));
                }
            }
        }
        return List.of(new Finding(Weight.OK, "The key mapping causes no collisions between source keys", ""));
    }

    /** Reports a failure if the target is another deployment than the one that an earlier run has noted in its local pin file. */
    List<Finding> checkPin() throws RetryLaterException, InterruptedException {
        if (!options.pinsTarget) {
            return List.of();
        }
        try (ServerConnection probe = target.probe(target.primaries().getFirst())) {
            String rejection = new TargetPin(target, options).rejectionReason(probe);
            return rejection == null ? List.of() : List.of(new Finding(Weight.FAILS, rejection, ""));
        } catch (ErrorReplyException e) {
            return List.of(); // a dry run names the missing permission, and a start repeats this check for its lease
        }
    }

    /**
     * Reports a failure if a cut-over has handed the target to the application, or may have.
     *
     * @param onMark receives the time of this copy's cut-over mark, if that is the obstacle
     */
    List<Finding> checkCutOverMarks(Consumer<Instant> onMark) throws RetryLaterException, InterruptedException {
        try (ServerConnection probe = target.probe(target.primaries().getFirst())) {
            List<CutOverMark> marks = CutOverMark.read(probe);
            String rejection = CutOverMark.rejectionReason(marks, options);
            if (rejection != null) {
                CutOverMark.latestOf(metadataKeys(), marks)
                        .map(CutOverMark::time)
                        .ifPresent(onMark);
            } else if (marks.isEmpty()
                    && options.overwritesCutOverUpTo.equals(Instant.EPOCH)
                    && WriteBlock.isBlocked(source)
                    && TargetIdentity.holdsKeys(target, probe)) {
                // The target has no mark, but the closed source shows that there was a cut-over.
                rejection =
                        "Cannot sync: a cut-over has closed the source, so the target may have newer data. Nothing was"
                                + " overwritten. Disable any automatic restart of this sync. If no application uses the target,"
                                + " first run lockstep reopen for the source";
            }
            return rejection == null ? List.of() : List.of(new Finding(Weight.FAILS, rejection, ""));
        } catch (ErrorReplyException e) {
            return List.of(new Finding(Weight.FAILS, String.valueOf(e.getMessage()), ""));
        }
    }

    /**
     * Refuses a source that is itself a copy of the target, and a target in which another copy or a cut-over is in the way. Returns what it
     * has read of the source.
     */
    public InspectedDeployment checkOtherCopies() throws InterruptedException {
        InspectedDeployment sourceSide =
                retryAtSource(() -> InspectedDeployment.read(source, sources, MetadataKeys.UNNAMED));
        InspectedDeployment targetSide = retryAtTarget(() -> InspectedDeployment.read(target, targets, metadataKeys()));
        // A mark is also noted in the local pin file, which still blocks the copy if the target is flushed.
        throwOrWarn(retryAtTarget(() -> checkCutOverMarks(time -> new TargetPin(target, options).onHandedOver(time))));
        throwOrWarn(sourceSide.checkOtherCopies(targetSide, options.selection));
        // A copy that was started by PSYNC cannot continue key by key. Only the record that was just read shows that.
        if (options.way == Way.KEY_BY_KEY && sourceSide.isSourceOf(targetSide.storedRecord())) {
            requireUsable(chooseMethod(probePsync(), targetSide.storedRecord()));
        }
        return sourceSide;
    }
}
