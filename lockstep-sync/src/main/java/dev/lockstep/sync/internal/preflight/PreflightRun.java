package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.KeyMap;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.outlet.CopyOptions;
import dev.lockstep.sync.internal.outlet.CopyRecord;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.PsyncName;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.source.KeyConflicts;
import dev.lockstep.sync.internal.source.PsyncOffer;
import dev.lockstep.sync.internal.source.SourceChecks;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks both sides before a copy begins, and changes nothing. Confined to one thread. */
public final class PreflightRun {

    private static final Logger LOG = LoggerFactory.getLogger(PreflightRun.class);
    private static final long MEASURED_MILLIS = 1_000;
    private static final long ASK_AGAIN_MILLIS = 500;
    private static final String[] SOURCE_SETTINGS = {"client-output-buffer-limit", SourceChecks.DISKLESS};
    private static final String[] TARGET_SETTINGS = {
        "databases", "proto-max-bulk-len", "min-replicas-to-write", "stop-writes-on-bgsave-error"
    };

    private final CopyOptions options;
    private final ServerAccess source;
    private final ServerAccess target;
    private final LongSupplier wallClock;

    public PreflightRun(ServerAccess source, ServerAccess target, CopyOptions options, LongSupplier wallClock) {
        this.options = options;
        this.source = source;
        this.target = target;
        this.wallClock = wallClock;
    }

    /** Whether the nodes that a copy would replicate from allow that. */
    public PsyncOffer offer() throws InterruptedException {
        List<NodeAddress> nodes = source.shardsWithSlots().stream()
                .flatMap(shard -> psync().nodeToReplicate(shard).stream())
                .toList();
        PsyncOffer offer = PsyncOffer.of(source, nodes, psync());
        // The answer decides between PSYNC and key by key for the whole run, so an unclear one is worth a retry.
        for (int again = 0; again < 2 && offer.verdict() == PsyncOffer.Verdict.NOT_READY; again++) {
            Thread.sleep(ASK_AGAIN_MILLIS);
            offer = PsyncOffer.of(source, nodes, psync());
        }
        return offer;
    }

    /** @param storedRecord the target's record of a copy from this source */
    public CopyWay way(PsyncOffer offer, CopyRecord storedRecord) {
        return CopyWay.of(options.way, offer, psync().isRenamed(), storedRecord.shards());
    }

    private OwnKeys own() {
        return options.selection.own();
    }

    private PsyncName psync() {
        return options.psync;
    }

    /**
     * The cheap checks before every copy.
     *
     * @throws SyncException if the copy would certainly fail
     */
    public void require(PsyncOffer offer) throws InterruptedException {
        checkApart();
        CopyWay way = way(offer, CopyRecord.NOTHING);
        Finding obstacle = way.obstacle(own());
        if (obstacle != null) {
            throw new SyncException(obstacle.toString());
        }
        try {
            List<ServerFacts> sources = source.askEach(source.primaries(), server -> server.facts());
            List<ServerFacts> targets = target.askEach(target.primaries(), server -> server.facts("databases"));
            List<Finding> fatal = PreflightChecks.fatal(
                    new DeploymentFacts(
                            sources, targets, target.isSharded(), DeploymentFacts.StoredCopy.NOTHING, null, -1),
                    options.selection);
            if (!fatal.isEmpty()) {
                throw new SyncException(fatal.get(0).toString());
            }
            for (Finding finding : way.isKeywise() ? List.<Finding>of() : sourceMemory(sources)) {
                if (finding.weight() == Weight.FAILS) {
                    throw new SyncException(finding.toString());
                }
                LOG.warn("{}", finding);
            }
        } catch (RetryLaterException e) {
            // The copy itself retries, and reports a lasting failure.
            LOG.info("A check before the copy failed: {}", e.getMessage());
        }
    }

    /** The thorough checks, which take a second or two. */
    public Preflight run() throws InterruptedException {
        checkApart();
        try {
            List<NodeAddress> primaries = source.primaries();
            KnownDeployment sourceSide = KnownDeployment.read(source, OwnKeys.UNNAMED);
            KnownDeployment targetSide = KnownDeployment.read(target, own());
            CopyRecord storedRecord =
                    sourceSide.isSourceOf(targetSide.storedRecord()) ? targetSide.storedRecord() : CopyRecord.NOTHING;
            PsyncOffer offer = offer();
            CopyWay way = way(offer, storedRecord);
            List<ServerFacts> sources = source.askEach(
                    primaries,
                    server -> new ServerInspection(server)
                            .facts(neededAtSource(way, server), wallClock, SOURCE_SETTINGS));
            List<ServerFacts> targets = new ArrayList<>();
            DeploymentFacts.StoredCopy storedCopy = DeploymentFacts.StoredCopy.NOTHING;
            String owner = null;
            boolean lost = false;
            for (NodeAddress node : target.primaries()) {
                try (ServerConnection probe = target.probe(node)) {
                    if (targets.isEmpty()) {
                        owner = probe.askOrError("GET", own().owner()).string();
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
                findings.add(way.warning(ChangeDetection.offeredBy(source, primaries)));
                sources.forEach(server -> findings.addAll(KeywiseChecks.of(server)));
            } else {
                findings.add(asReplica(way, offer));
                findings.addAll(sourceMemory(sources));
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
            String circle = sourceSide.circleWith(targetSide, options.selection);
            if (circle != null) {
                findings.add(new Finding(Weight.FAILS, circle, ""));
            }
            findings.addAll(targetSide.sharing(options.selection));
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
            findings.addAll(mapping(way));
            findings.addAll(ValueSurvey.run(options, source, target));
            findings.addAll(way.isKeywise() ? List.of() : spool(sources));
            return new Preflight(findings);
        } catch (RetryLaterException e) {
            throw new SyncException("A check failed: " + e.getMessage() + ". Try again", e);
        }
    }

    private List<CommandWords> neededAtSource(CopyWay way, ServerConnection probe)
            throws RetryLaterException, InterruptedException {
        if (way.isKeywise()) {
            return KeywiseChecks.needed(ExpiryTimes.of(probe.facts().version()), source.isSharded());
        }
        // PsyncOffer has tried a renamed PSYNC already, and no finding may show its name.
        return NeededRights.ofSource().stream()
                .filter(command -> !(psync().isRenamed() && command.name().equals("PSYNC")))
                .toList();
    }

    private Finding asReplica(CopyWay way, PsyncOffer offer) {
        Finding obstacle = way.obstacle(own());
        if (obstacle != null) {
            return obstacle;
        }
        return offer.verdict() == PsyncOffer.Verdict.OFFERED
                ? new Finding(Weight.OK, "The source offers " + psync() + ", so sync follows it as a replica does", "")
                : new Finding(
                        Weight.OK,
                        "Sync will ask for " + psync() + ", which could not be tried (" + offer.why() + ")",
                        "");
    }

    /** A deployment that is copied into itself would never be in step: each write would come back in the source's stream. */
    private void checkApart() {
        Set<@Nullable String> processes = new HashSet<>();
        for (Shard shard : source.shards()) {
            shard.nodes().forEach(node -> processes.add(node.runId()));
        }
        for (Shard shard : target.shards()) {
            Node primary = shard.primary();
            if (primary != null && primary.runId() != null && processes.contains(primary.runId())) {
                throw new SyncException("The server " + primary.address()
                        + " of the target belongs to the source too; expected two deployments. Check both URIs");
            }
        }
    }

    /** @throws SyncException if a mapping would turn two keys of the source into one */
    public void checkMapping(PsyncOffer offer) throws InterruptedException {
        try {
            List<Finding> obstacles = new Preflight(mapping(way(offer, CopyRecord.NOTHING))).obstacles();
            if (!obstacles.isEmpty()) {
                throw new SyncException(obstacles.get(0).toString());
            }
        } catch (RetryLaterException e) {
            throw new SyncException("A check before the copy failed: " + e.getMessage() + ". Start again", e);
        }
    }

    /** Finds the keys of the source that a mapping would turn into one. */
    private List<Finding> mapping(CopyWay way) throws RetryLaterException, InterruptedException {
        Selection selection = options.selection;
        if (selection.map().isNone()) {
            return List.of();
        }
        if (way.isKeywise() && selection.merges()) {
            return List.of(new Finding(
                    Weight.FAILS,
                    "Several databases become one, which needs PSYNC, and the source refuses that",
                    "Choose one of them with --databases, or give each a database of its own"));
        }
        for (NodeAddress node : source.primaries()) {
            try (ServerConnection probe = source.probe(node)) {
                String conflicts = KeyConflicts.find(probe, selection);
                if (conflicts != null) {
                    return List.of(new Finding(Weight.FAILS, "Keys cannot be mapped: " + conflicts, KeyMap.ADVICE));
                }
            }
        }
        return List.of(new Finding(Weight.OK, "No two keys of the source become one", ""));
    }

    /** Refuses a source that is itself a copy of the target, and a target in which another copy is in the way. Returns the source. */
    public KnownDeployment checkOtherCopies() throws InterruptedException {
        try {
            KnownDeployment sourceSide = KnownDeployment.read(source, OwnKeys.UNNAMED);
            KnownDeployment targetSide = KnownDeployment.read(target, own());
            String circle = sourceSide.circleWith(targetSide, options.selection);
            String objection = circle != null ? circle : targetSide.listed().objection(options.selection);
            if (objection != null) {
                throw new SyncException(objection);
            }
            return sourceSide;
        } catch (RetryLaterException e) {
            throw new SyncException("A check before the copy failed: " + e.getMessage() + ". Start again", e);
        }
    }

    private List<Finding> sourceMemory(List<ServerFacts> sources) {
        return sources.stream()
                .flatMap(server -> SourceChecks.memory(server, options.ignoresSourceMemory).stream())
                .toList();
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
        List<ServerFacts> after = source.askEach(primaries, server -> server.facts());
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
            findings.add(new Finding(Weight.WARNING, "The room for the spool is not known: " + e.getMessage(), ""));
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
