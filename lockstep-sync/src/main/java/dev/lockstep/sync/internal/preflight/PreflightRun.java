package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.Way;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.KeyMap;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.sink.CopyOptions;
import dev.lockstep.sync.internal.sink.CopyRecord;
import dev.lockstep.sync.internal.sink.CutOverMark;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.source.KeyConflicts;
import dev.lockstep.sync.internal.source.PsyncOffer;
import dev.lockstep.sync.internal.source.SourceChecks;
import dev.lockstep.sync.internal.failure.ErrorReplyException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The checks before every copy. They change nothing, and {@link DryRun} makes each of them too. Confined to one thread. */
public final class PreflightRun {
    /* A check that could not be made has not passed, so it waits for the server. The source is awaited whatever hinders it, as a
     * running copy does. A target that does not say that it is at work ends the start, which may be tried again. */

    private static final Logger LOG = LoggerFactory.getLogger(PreflightRun.class);

    private final CopyOptions options;
    private final ServerAccess source;
    private final ServerAccess target;
    private final Set<Finding> logged = new HashSet<>();

    /** The primaries of both sides, as {@link #offer} and {@link #require} have found them. */
    private List<ServerFacts> sources = List.of();

    private List<ServerFacts> targets = List.of();

    public PreflightRun(ServerAccess source, ServerAccess target, CopyOptions options) {
        this.options = options;
        this.source = source;
        this.target = target;
    }

    /** Waits for the source, and asks whether it replicates. It also waits for that answer if it chooses the way. */
    public PsyncOffer offer() throws InterruptedException {
        return atSource(() -> {
            sources = source.askEach(source.primaries(), Readiness::facts);
            PsyncOffer offer = offerNow();
            if (offer.verdict() == PsyncOffer.Verdict.NOT_READY && options.way == Way.AUTO) {
                throw new RetryLaterException(offer.why() + ". If that stays, choose the way with --way");
            }
            return offer;
        });
    }

    PsyncOffer offerNow() throws InterruptedException {
        if (options.way == Way.KEY_BY_KEY) {
            return new PsyncOffer(PsyncOffer.Verdict.UNKNOWN, "it was not asked");
        }
        return PsyncOffer.of(source, source.shardsWithSlots(), options.psync);
    }

    /** @param storedRecord the target's record of a copy from this source */
    public CopyWay way(PsyncOffer offer, CopyRecord storedRecord) {
        return CopyWay.of(options.way, offer, options.psync.isRenamed(), storedRecord.shards());
    }

    private OwnKeys own() {
        return options.selection.own();
    }

    /** @throws SyncException if the copy, or the cut-over that is to end it, would certainly fail */
    public void require(PsyncOffer offer) throws InterruptedException {
        List<Finding> unserved = TargetTrials.slots(target);
        if (!unserved.isEmpty()) { // a cluster that is being set up gets its slots soon, so a later start may succeed
            throw new SyncException(
                    unserved.get(0).toString(),
                    new RetryLaterException(unserved.get(0).seen()));
        }
        targets = atTarget(() -> target.askEach(target.primaries(), server -> Readiness.facts(server, "databases")));
        checkApart();
        CopyWay way = way(offer, CopyRecord.NOTHING);
        Finding obstacle = way.obstacle(own());
        refuse(obstacle == null ? List.of() : List.of(obstacle));
        refuse(PreflightChecks.fatal(
                new DeploymentFacts(sources, targets, target.isSharded(), DeploymentFacts.StoredCopy.NOTHING, null, -1),
                options.selection));
        refuse(atTarget(() -> ofWayAndEnd(way, sources)));
    }

    /** What this way of copying needs, and the cut-over if one is to end the copy. */
    List<Finding> ofWayAndEnd(CopyWay way, List<ServerFacts> primaries)
            throws RetryLaterException, InterruptedException {
        List<Finding> findings = new ArrayList<>();
        if (!way.isKeywise()) {
            primaries.forEach(server ->
                    SourceChecks.memory(server, options.ignoresSourceMemory).ifPresent(findings::add));
            findings.addAll(TargetTrials.hiddenCluster(target, own()));
        }
        if (options.endsByCutOver) {
            findings.addAll(new CutOverChecks(source, target, options).all());
        }
        return findings;
    }

    static void requireNoObstacle(List<Finding> findings) {
        List<Finding> obstacles = new Preflight(findings).obstacles();
        if (!obstacles.isEmpty()) {
            throw new SyncException(obstacles.get(0).toString());
        }
    }

    /** Throws the first obstacle. If there is none, it logs each warning that is new. */
    private void refuse(List<Finding> findings) {
        requireNoObstacle(findings);
        for (Finding finding : findings) {
            if (finding.weight() == Weight.WARNING && logged.add(finding)) {
                LOG.warn("{}", finding);
            }
        }
    }

    private static <T> T atSource(Waiting.Check<T> check) throws InterruptedException {
        return awaited(check, Waiting.UNLESS_LOCKED_OUT);
    }

    private static <T> T atTarget(Waiting.Check<T> check) throws InterruptedException {
        return awaited(check, Waiting.WHILE_AT_WORK);
    }

    private static <T> T awaited(Waiting.Check<T> check, Predicate<RetryLaterException> isWorthIt)
            throws InterruptedException {
        try {
            return Waiting.until(check, isWorthIt);
        } catch (RetryLaterException e) {
            throw new SyncException("A check before the copy failed: " + e.getMessage() + ". Start again", e);
        }
    }

    /** A deployment that is copied into itself would never be in step: each write would come back in the source's stream. */
    void checkApart() {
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
        refuse(atSource(() -> mapping(way(offer, CopyRecord.NOTHING))));
    }

    /** Finds the keys of the source that a mapping would turn into one. */
    List<Finding> mapping(CopyWay way) throws RetryLaterException, InterruptedException {
        Selection selection = options.selection;
        if (selection.map().isNone()) {
            return List.of();
        }
        if (way.isKeywise() && selection.merges()) {
            return List.of(new Finding(
                    Weight.FAILS,
                    "Several databases become one, which needs PSYNC, and this copy is made key by key",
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

    /** Finds that a cut-over has handed the target to the application. */
    List<Finding> cutOverMarks() throws RetryLaterException, InterruptedException {
        try (ServerConnection probe = target.probe(target.primaries().get(0))) {
            String objection = CutOverMark.objection(CutOverMark.read(probe), options);
            return objection == null ? List.of() : List.of(new Finding(Weight.FAILS, objection, ""));
        } catch (ErrorReplyException e) {
            return List.of(new Finding(Weight.FAILS, String.valueOf(e.getMessage()), ""));
        }
    }

    /**
     * Refuses a source that is itself a copy of the target, and a target in which another copy or a cut-over is in the way. Call {@link #require}
     * first.
     *
     * @return the source
     */
    public KnownDeployment checkOtherCopies() throws InterruptedException {
        KnownDeployment sourceSide = atSource(() -> KnownDeployment.read(source, sources, OwnKeys.UNNAMED));
        KnownDeployment targetSide = atTarget(() -> KnownDeployment.read(target, targets, own()));
        refuse(atTarget(this::cutOverMarks));
        refuse(sourceSide.besideOthers(targetSide, options.selection));
        if (options.way == Way.KEY_BY_KEY && sourceSide.isSourceOf(targetSide.storedRecord())) {
            Finding obstacle = way(offerNow(), targetSide.storedRecord()).obstacle(own());
            refuse(obstacle == null ? List.of() : List.of(obstacle));
        }
        return sourceSide;
    }
}
