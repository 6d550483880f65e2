package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.sink.CopyOptions;
import dev.lockstep.sync.internal.sink.CopyRecord;
import dev.lockstep.sync.internal.sink.Membership;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.source.PsyncOffer;
import dev.lockstep.sync.internal.source.SourceChecks;
import dev.lockstep.sync.internal.failure.ErrorReplyException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Set;
import java.util.function.LongSupplier;

/** Makes the checks of a start, and those that take too long for one. It changes nothing. Confined to one thread. */
public final class DryRun {

    private static final long MEASURED_MILLIS = 1_000;
    private static final String[] SOURCE_SETTINGS = {"client-output-buffer-limit", SourceChecks.DISKLESS};
    private static final String[] TARGET_SETTINGS = {
        "databases",
        "proto-max-bulk-len",
        "client-query-buffer-limit",
        "min-replicas-to-write",
        "stop-writes-on-bgsave-error"
    };

    private final CopyOptions options;
    private final ServerAccess source;
    private final ServerAccess target;
    private final LongSupplier wallClock;
    private final PreflightRun start;

    public DryRun(ServerAccess source, ServerAccess target, CopyOptions options, LongSupplier wallClock) {
        this.options = options;
        this.source = source;
        this.target = target;
        this.wallClock = wallClock;
        this.start = new PreflightRun(source, target, options);
    }

    private OwnKeys own() {
        return options.selection.own();
    }

    /** Takes a few seconds, unless it waits for a server that is loading or busy. */
    public Preflight run() throws InterruptedException {
        try {
            return new Preflight(Waiting.until(this::findings, Waiting.WHILE_AT_WORK));
        } catch (RetryLaterException e) {
            throw new SyncException("A check failed: " + e.getMessage() + ". Try again", e);
        }
    }

    private List<Finding> findings() throws RetryLaterException, InterruptedException {
        start.checkApart();
        List<Finding> unserved = TargetTrials.slots(target);
        if (!unserved.isEmpty()) {
            return unserved; // such a cluster answers no question about keys
        }
        List<NodeAddress> primaries = source.primaries();
        KnownDeployment sourceSide =
                KnownDeployment.read(source, source.askEach(primaries, Readiness::facts), OwnKeys.UNNAMED);
        KnownDeployment targetSide =
                KnownDeployment.read(target, target.askEach(target.primaries(), Readiness::facts), own());
        CopyRecord storedRecord =
                sourceSide.isSourceOf(targetSide.storedRecord()) ? targetSide.storedRecord() : CopyRecord.NOTHING;
        PsyncOffer offer = start.offerNow();
        CopyWay way = start.way(offer, storedRecord);
        List<ServerFacts> sources = source.askEach(
                primaries,
                server -> new ServerInspection(server)
                        .facts(neededAtSource(way, offer, server), wallClock, SOURCE_SETTINGS));
        List<ServerFacts> targets = new ArrayList<>();
        DeploymentFacts.StoredCopy storedCopy = DeploymentFacts.StoredCopy.NOTHING;
        String owner = null;
        List<Finding> besideMembers = List.of();
        boolean lost = false;
        for (NodeAddress node : target.primaries()) {
            try (ServerConnection probe = target.probe(node)) {
                if (targets.isEmpty()) {
                    owner = probe.askOrError("GET", own().owner(options.member)).string();
                    besideMembers = besideMembers(probe, sourceSide.isSourceOf(targetSide.storedRecord()));
                    storedCopy = storedCopy(probe, storedRecord);
                    lost = KnownDeployment.hasLossNote(probe, own());
                }
                targets.add(new ServerInspection(probe)
                        .facts(
                                NeededRights.ofTarget(anySlotOf(node), target.isSharded(), own()),
                                wallClock,
                                TARGET_SETTINGS));
            }
        }
        long writeRate = way.isKeywise() ? -1 : writeRate(primaries, sources);
        List<Finding> findings = new ArrayList<>(PreflightChecks.all(
                new DeploymentFacts(sources, targets, target.isSharded(), storedCopy, owner, writeRate),
                options.selection,
                options.existing,
                way.isKeywise()));
        if (way.isKeywise()) {
            ChangeDetection detection = ChangeDetection.offeredBy(source, primaries);
            findings.add(way.warning(detection));
            findings.addAll(HotKeyCheck.run(source, primaries, detection, options.selection.atSource()));
            sources.forEach(server -> findings.addAll(KeywiseChecks.of(server)));
            findings.addAll(LargeKeys.find(
                    source,
                    sources,
                    options.selection.atSource(),
                    Runtime.getRuntime().maxMemory()));
        } else {
            findings.add(asReplica(way, offer));
            sources.forEach(server -> SourceChecks.snapshot(server).ifPresent(findings::add));
        }
        if (!options.acceptsLoss && (lost || (storedCopy.exists() && !way.isKeywise()))) {
            SourceChecks.loss(
                            sources,
                            storedRecord.shards().stream()
                                    .map(ShardRecord::history)
                                    .toList(),
                            lost)
                    .ifPresent(findings::add);
        }
        findings.addAll(besideMembers);
        findings.addAll(start.cutOverMarks());
        findings.addAll(sourceSide.besideOthers(targetSide, options.selection));
        // The keys of a shared target may all belong to other copies.
        if (!own().isNamed()
                && !options.emptiesTarget
                && !storedCopy.exists()
                && isEmpty(sources)
                && !isEmpty(targets)) {
            findings.add(new Finding(
                    Weight.FAILS,
                    "The source holds no key, but the target does: nothing will be removed, and the copy waits until the"
                            + " source has one",
                    "Did you swap source and target? To have the target emptied, choose --existing replace"));
        }
        findings.addAll(start.ofWayAndEnd(way, sources));
        if (!options.endsByCutOver) {
            findings.add(new CutOverChecks(source, target, options).outlook());
        }
        findings.addAll(TargetTrials.restore(target, own()));
        findings.addAll(TargetTrials.libraries(source, target, own()));
        findings.addAll(start.mapping(way));
        findings.addAll(ValueSurvey.run(options, source, target));
        findings.addAll(way.isKeywise() ? List.of() : spool(sources));
        return findings;
    }

    private List<Finding> besideMembers(ServerConnection records, boolean isSameSource)
            throws RetryLaterException, InterruptedException {
        try {
            String obstacle = Membership.obstacle(records, options, isSameSource);
            return obstacle == null ? List.of() : List.of(new Finding(Weight.FAILS, obstacle, ""));
        } catch (ErrorReplyException e) {
            return List.of(Finding.unchecked("Whether members copy to the target is not known: " + e.getMessage(), ""));
        }
    }

    private List<CommandWords> neededAtSource(CopyWay way, PsyncOffer offer, ServerConnection probe)
            throws RetryLaterException, InterruptedException {
        if (way.isKeywise()) {
            return KeywiseChecks.needed(ExpiryTimes.of(probe.facts().version()), source.isSharded());
        }
        // The offer has tried these, which a server before 7.0 cannot be asked about. A renamed PSYNC has other rights.
        Set<String> tried = offer.verdict() == PsyncOffer.Verdict.OFFERED
                ? Set.of("REPLCONF", "PSYNC")
                : options.psync.isRenamed() ? Set.of("PSYNC") : Set.of();
        return NeededRights.ofSource().stream()
                .filter(command -> !tried.contains(command.name()))
                .toList();
    }

    private Finding asReplica(CopyWay way, PsyncOffer offer) {
        Finding obstacle = way.obstacle(own());
        if (obstacle != null) {
            return obstacle;
        }
        return offer.verdict() == PsyncOffer.Verdict.OFFERED
                ? new Finding(
                        Weight.OK, "The source offers " + options.psync + ", so sync follows it as a replica does", "")
                : Finding.unchecked(
                        "Sync will ask for " + options.psync + ", which could not be tried (" + offer.why() + ")", "");
    }

    private static boolean isEmpty(List<ServerFacts> servers) {
        return servers.stream().allMatch(server -> server.keys().isEmpty());
    }

    private DeploymentFacts.StoredCopy storedCopy(ServerConnection probe, CopyRecord storedRecord)
            throws RetryLaterException, InterruptedException {
        Reply own = probe.askOrError(
                "EXISTS", own().records(), own().owner(), own().epoch(), own().checkpoints(0), own().waitMarker(0));
        return new DeploymentFacts.StoredCopy(storedRecord.isBegun(), storedRecord.selection(), own.number(0));
    }

    /** The bytes that the source writes per second. A primary without a backlog does not count them, so its network input stands in. */
    private long writeRate(List<NodeAddress> primaries, List<ServerFacts> before)
            throws RetryLaterException, InterruptedException {
        Thread.sleep(MEASURED_MILLIS);
        List<ServerFacts> after = source.askEach(primaries, Readiness::facts);
        long writeRate = 0;
        for (int i = 0; i < after.size(); i++) {
            ServerFacts now = after.get(i);
            long written = now.number("master_repl_offset") - before.get(i).number("master_repl_offset");
            boolean counts = now.number("repl_backlog_active") == 1;
            writeRate += counts
                    ? Math.max(0, written)
                    : (long) (1024 * Double.parseDouble("0" + now.text("instantaneous_input_kbps")));
        }
        return writeRate;
    }

    private List<Finding> spool(List<ServerFacts> sources) {
        Path folder =
                options.spoolFolder(source.deployment(), target.deployment()).toAbsolutePath();
        Path nearest = folder;
        while (nearest != null && !Files.exists(nearest)) {
            nearest = nearest.getParent();
        }
        LongSummaryStatistics sizes = sources.stream()
                .mapToLong(server -> server.number("used_memory_dataset"))
                .summaryStatistics();
        long largest = sizes.getMax();
        long all = sizes.getSum();
        List<Finding> findings = new ArrayList<>();
        try {
            if (nearest == null || !Files.isDirectory(nearest) || !Files.isWritable(nearest)) {
                return List.of(new Finding(
                        Weight.FAILS,
                        nearest + " cannot be written to, for the spool " + folder,
                        "Choose another --spool"));
            }
            long room = Files.getFileStore(nearest).getUsableSpace();
            if (room < all) {
                findings.add(new Finding(
                        Weight.WARNING,
                        "The data of the source takes " + (all >> 20)
                                + " MiB in memory, and the spool's disk has room for " + (room >> 20)
                                + " MiB: the snapshots may not fit",
                        "Choose another --spool, or make room"));
            }
        } catch (IOException e) {
            findings.add(Finding.unchecked("The room for the spool is not known: " + e.getMessage(), ""));
        }
        if (largest > options.spoolBytes) {
            findings.add(new Finding(
                    Weight.WARNING,
                    "A shard of the source has " + (largest >> 20) + " MiB of data in memory, and its spool may take "
                            + (options.spoolBytes >> 20) + " MiB: its snapshot may not fit",
                    "Give more with --spool-size"));
        }
        return findings.isEmpty() ? List.of(new Finding(Weight.OK, "The spool " + folder + " has room", "")) : findings;
    }

    private int anySlotOf(NodeAddress primary) {
        Shard shard = target.shardOf(primary);
        return shard == null || shard.slots().isEmpty()
                ? 0
                : shard.slots().get(0).first();
    }
}
