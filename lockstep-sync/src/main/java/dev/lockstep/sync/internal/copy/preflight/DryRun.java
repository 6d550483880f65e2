package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.server.WriteBlock;
import dev.lockstep.sync.internal.transfer.source.ChangeDetection;
import dev.lockstep.sync.internal.transfer.source.PsyncSupport;
import dev.lockstep.sync.internal.transfer.source.SourceChecks;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.MemberKeys;
import dev.lockstep.sync.internal.transfer.state.Membership;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Runs the checks of a normal start, plus those that would delay a start too much, and reports all findings. Confined to one thread. */
public final class DryRun {

    private static final long WRITE_RATE_SAMPLE_MILLIS = 1_000;
    private static final String[] SOURCE_SETTINGS = {"client-output-buffer-limit", SourceChecks.DISKLESS};
    private static final String[] TARGET_SETTINGS = {
        "databases",
        "cluster-databases",
        "proto-max-bulk-len",
        "client-query-buffer-limit",
        "min-replicas-to-write",
        "stop-writes-on-bgsave-error"
    };

    private static final class TargetFacts {
        final List<ServerFacts> servers = new ArrayList<>();
        DeploymentFacts.StoredCopy storedCopy = DeploymentFacts.StoredCopy.NONE;
        List<Finding> memberConflicts = List.of();

        @Nullable
        String leaseHolder;
    }

    private final CopyOptions options;
    private final ServerAccess source;
    private final ServerAccess target;
    private final Clocks clocks;
    private final PreflightRun startChecks;

    public DryRun(ServerAccess source, ServerAccess target, CopyOptions options, Clocks clocks) {
        this.options = options;
        this.source = source;
        this.target = target;
        this.clocks = clocks;
        this.startChecks = new PreflightRun(source, target, options);
    }

    private MetadataKeys metadataKeys() {
        return options.selection.metadataKeys();
    }

    /** Takes a few seconds, unless it waits for a server that is loading or busy. */
    public Preflight run() throws InterruptedException {
        return new Preflight(CheckRetrier.retry(this::collectFindings, CheckRetrier.WHILE_LOADING_OR_BUSY));
    }

    private List<Finding> collectFindings() throws RetryLaterException, InterruptedException {
        startChecks.requireDistinctDeployments();
        List<Finding> unserved = TargetProbes.checkAllSlotsServed(target);
        if (!unserved.isEmpty()) {
            return unserved; // such a cluster rejects all commands on keys
        }
        List<Finding> otherTarget = startChecks.checkPin();
        if (!otherTarget.isEmpty()) {
            return otherTarget;
        }
        List<NodeAddress> primaries = source.primaries();
        InspectedDeployment sourceSide = InspectedDeployment.read(
                source, source.queryEach(primaries, Readiness::readFacts), MetadataKeys.UNNAMED);
        InspectedDeployment targetSide = InspectedDeployment.read(
                target, target.queryEach(target.primaries(), Readiness::readFacts), metadataKeys());
        // The target's record of an earlier run can be resumed only if it is from this source.
        boolean isSameSource = sourceSide.isSourceOf(targetSide.storedRecord());
        CopyRecord storedRecord = isSameSource ? targetSide.storedRecord() : CopyRecord.EMPTY;
        PsyncSupport psyncSupport = startChecks.probePsync();
        CopyMethod method = startChecks.chooseMethod(psyncSupport, storedRecord);
        List<ServerFacts> sources = source.queryEach(
                primaries,
                server -> inspect(server, requiredSourceCommands(method, psyncSupport, server), SOURCE_SETTINGS));
        TargetFacts atTarget = inspectTarget(isSameSource, storedRecord);
        // The write rate is compared with the replication backlog, which a key-by-key copy does not use.
        long writeRate = method.isKeywise() ? DeploymentFacts.NOT_MEASURED : measureWriteRate(primaries);
        DeploymentFacts facts = new DeploymentFacts(
                sources, atTarget.servers, target.isSharded(), atTarget.storedCopy, atTarget.leaseHolder, writeRate);

        // The user reads the findings in this order.
        List<Finding> findings = new ArrayList<>(PreflightChecks.all(facts, options, method.isKeywise()));
        if (method.isKeywise()) {
            findings.addAll(checkKeywiseSource(method, primaries, sources));
        } else {
            findings.add(psyncFinding(method, psyncSupport));
            sources.forEach(server -> SourceChecks.checkSnapshot(server).ifPresent(findings::add));
        }
        findings.addAll(atTarget.memberConflicts);
        findings.addAll(checkTargetMayBeOverwritten(sourceSide, targetSide));
        if (storedRecord.shards().isEmpty() && !options.endsByCutOver) { // a planned cut-over checks this below
            findings.addAll(SelectionCheck.checkAnyKeyMatches(source, options));
        }
        findings.addAll(startChecks.checkMethodAndCutOver(method, sources));
        if (!options.endsByCutOver) {
            findings.add(new CutOverChecks(source, target, options).predictCutOver());
        }
        if (!WriteBlock.isBlocked(target)) {
            findings.addAll(TargetProbes.checkRestore(target, metadataKeys()));
        }
        findings.addAll(TargetProbes.checkLibraries(source, target, options.selection));
        findings.addAll(startChecks.findMappingConflicts(method));
        findings.addAll(ValueCompatibilityCheck.run(options, source, target));
        findings.addAll(method.isKeywise() ? List.of() : checkSpool(sources));
        return findings;
    }

    private TargetFacts inspectTarget(boolean isSameSource, CopyRecord storedRecord)
            throws RetryLaterException, InterruptedException {
        TargetFacts facts = new TargetFacts();
        for (NodeAddress node : target.primaries()) {
            try (ServerConnection probe = target.probe(node)) {
                if (facts.servers.isEmpty()) { // the first primary owns slot 0, which has the copy's records and lease
                    String leaseKey = new MemberKeys(metadataKeys(), options.member).leaseOwnerKey();
                    facts.leaseHolder = probe.callOrError("GET", leaseKey).string();
                    facts.memberConflicts = memberConflicts(probe, isSameSource);
                    facts.storedCopy = storedCopy(probe, storedRecord);
                }
                List<RespCommand> needed =
                        RequiredCommands.ofTarget(anySlotOf(node), target.isSharded(), metadataKeys());
                facts.servers.add(inspect(probe, needed, TARGET_SETTINGS));
            }
        }
        return facts;
    }

    private List<Finding> checkKeywiseSource(CopyMethod method, List<NodeAddress> primaries, List<ServerFacts> sources)
            throws RetryLaterException, InterruptedException {
        ChangeDetection detection = ChangeDetection.probe(source, primaries);
        List<Finding> findings = new ArrayList<>(List.of(method.keywiseWarning(detection)));
        KeySelection atSource = options.selection.withoutMapping();
        findings.addAll(HotKeyCheck.run(source, primaries, detection, atSource));
        sources.forEach(server -> findings.addAll(KeywiseChecks.check(server)));
        long heapBytes = Runtime.getRuntime().maxMemory();
        findings.addAll(LargeKeyCheck.find(source, sources, atSource, heapBytes));
        return findings;
    }

    /** Looks for the mark of a cut-over, for other copies that are in the way, and for data that this copy would destroy. */
    private List<Finding> checkTargetMayBeOverwritten(InspectedDeployment sourceSide, InspectedDeployment targetSide)
            throws RetryLaterException, InterruptedException {
        List<Finding> findings = new ArrayList<>(startChecks.checkCutOverMarks(/* onMark= */ _ -> {}));
        findings.addAll(sourceSide.checkOtherCopies(targetSide, options.selection));
        if (new Preflight(findings).isClear()) { // otherwise the advice of the next check would mislead
            CopyOptions wholeCopy = options.with(next -> next.member = Member.ONLY);
            CopyParts parts = CopyParts.create(target, /* source= */ "", wholeCopy, /* warnings= */ _ -> {}, clocks);
            findings.addAll(TargetDataCheck.run(source, sourceSide, parts, targetSide.storedRecord()));
        }
        return findings;
    }

    private ServerFacts inspect(ServerConnection server, List<RespCommand> needed, String[] settings)
            throws RetryLaterException, InterruptedException {
        return new ServerInspection(server).facts(needed, clocks.wallMillis(), settings);
    }

    /** Finds running members whose options or source differ from this copy's. */
    private List<Finding> memberConflicts(ServerConnection records, boolean isSameSource)
            throws RetryLaterException, InterruptedException {
        try {
            String blocker = Membership.findConflict(records, options, isSameSource);
            return blocker == null ? List.of() : List.of(new Finding(Weight.FAILS, blocker, ""));
        } catch (ErrorReplyException e) {
            return List.of(Finding.unchecked(
                    "Cannot determine whether other sync processes (--member) are copying to the target: "
                            + e.getMessage(),
                    ""));
        }
    }

    private List<RespCommand> requiredSourceCommands(
            CopyMethod method, PsyncSupport psyncSupport, ServerConnection probe)
            throws RetryLaterException, InterruptedException {
        if (method.isKeywise()) {
            return KeywiseChecks.requiredCommands(ExpiryQuery.of(probe.facts().version()), source.isSharded());
        }
        // Skip the commands that a successful PSYNC probe has already tested, since a server before 7.0 cannot dry-run
        // them. Also skip PSYNC if it is renamed, as it then has other permissions.
        Set<String> tried;
        if (psyncSupport.verdict() == PsyncSupport.Verdict.SUPPORTED) {
            tried = Set.of("REPLCONF", "PSYNC");
        } else if (options.psyncName.isRenamed()) {
            tried = Set.of("PSYNC");
        } else {
            tried = Set.of();
        }
        return RequiredCommands.ofSource().stream()
                .filter(command -> !tried.contains(command.name()))
                .toList();
    }

    private Finding psyncFinding(CopyMethod method, PsyncSupport psyncSupport) {
        Finding blocker = method.blockingFinding(metadataKeys());
        if (blocker != null) {
            return blocker;
        }
        return psyncSupport.verdict() == PsyncSupport.Verdict.SUPPORTED
                ? new Finding(
                        Weight.OK,
                        "The source supports " + options.psyncName + ", so sync will connect as a replica",
                        "")
                : Finding.unchecked(
                        "Sync will use " + options.psyncName + ", but could not check whether the source supports it ("
                                + psyncSupport.reason() + ")",
                        "");
    }

    /** Describes what an earlier run has stored. Its metadata keys are counted, so that they are not mistaken for user data. */
    private DeploymentFacts.StoredCopy storedCopy(ServerConnection probe, CopyRecord storedRecord)
            throws RetryLaterException, InterruptedException {
        Reply existingCount = probe.callOrError(
                "EXISTS",
                metadataKeys().recordsKey(),
                metadataKeys().leaseOwnerKey(),
                metadataKeys().leaseEpochKey(),
                metadataKeys().checkpointKey(0),
                metadataKeys().waitMarkerKey(0));
        return new DeploymentFacts.StoredCopy(
                storedRecord.isStarted(), storedRecord.selection(), existingCount.number(0));
    }

    /** The bytes that the source writes per second. A primary without a backlog does not count them, so its network input stands in. */
    private long measureWriteRate(List<NodeAddress> primaries) throws RetryLaterException, InterruptedException {
        List<ServerFacts> before = source.queryEach(primaries, Readiness::readFacts);
        Thread.sleep(WRITE_RATE_SAMPLE_MILLIS);
        List<ServerFacts> after = source.queryEach(primaries, Readiness::readFacts);
        long writeRate = 0;
        for (int i = 0; i < after.size(); i++) {
            ServerFacts current = after.get(i);
            long written = current.number("master_repl_offset") - before.get(i).number("master_repl_offset");
            boolean hasBacklog = current.number("repl_backlog_active") == 1;
            // The leading "0" turns a missing field into zero.
            writeRate += hasBacklog
                    ? Math.max(0, written)
                    : (long) (1024 * Double.parseDouble("0" + current.text("instantaneous_input_kbps")));
        }
        return writeRate;
    }

    private List<Finding> checkSpool(List<ServerFacts> sources) {
        Path folder =
                options.spoolFolder(source.deployment(), target.deployment()).toAbsolutePath();
        Path nearest = folder;
        while (nearest != null && !Files.exists(nearest)) {
            nearest = nearest.getParent();
        }
        LongSummaryStatistics sizes = sources.stream()
                .mapToLong(server -> server.number("used_memory_dataset"))
                .summaryStatistics();
        long largestShardBytes = sizes.getMax();
        long totalBytes = sizes.getSum();
        List<Finding> findings = new ArrayList<>();
        try {
            if (nearest == null || !Files.isDirectory(nearest) || !Files.isWritable(nearest)) {
                return List.of(new Finding(
                        Weight.FAILS,
                        "Cannot use the spool directory " + folder + ": " + nearest + " is not writable",
                        "Choose another directory with --spool"));
            }
            long usableBytes = Files.getFileStore(nearest).getUsableSpace();
            if (usableBytes < totalBytes) {
                findings.add(new Finding(
                        Weight.WARNING,
                        "The source's data uses " + (totalBytes >> 20)
                                + " MiB of memory, but the spool directory, where sync buffers snapshots, has only "
                                + (usableBytes >> 20) + " MiB free: the snapshots may not fit",
                        "Choose another directory with --spool, or free up disk space"));
            }
        } catch (IOException e) {
            findings.add(Finding.unchecked(
                    "Cannot determine the free disk space in the spool directory: " + e.getMessage(), ""));
        }
        if (largestShardBytes > options.maxSpoolBytes) {
            findings.add(new Finding(
                    Weight.WARNING,
                    "A source shard has " + (largestShardBytes >> 20)
                            + " MiB of data in memory, but its disk buffer (spool) is limited to "
                            + (options.maxSpoolBytes >> 20) + " MiB: its snapshot may not fit",
                    "Increase --spool-size"));
        }
        return findings.isEmpty()
                ? List.of(new Finding(Weight.OK, "The spool directory " + folder + " has enough free space", ""))
                : findings;
    }

    private int anySlotOf(NodeAddress primary) {
        Shard shard = target.shardOf(primary);
        return shard == null || shard.slots().isEmpty()
                ? 0
                : shard.slots().getFirst().first();
    }
}
