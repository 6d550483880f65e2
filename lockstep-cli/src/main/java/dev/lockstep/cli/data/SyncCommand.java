package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ConfigOption;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.Screen;
import dev.lockstep.cli.shared.SizeConverter;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.Load;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.Sync;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.SyncSettings;
import dev.lockstep.sync.Way;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.watch.Access;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * {@code lockstep sync}: continuously replicates one deployment to another, or loads files once.
 *
 * <p>A cut-over is started by {@code --cut-over}, or by an order (a request) from the separate command {@code lockstep cut-over}.
 * {@link OrderedCutOver} is its result in both cases.
 */
@Command(
        name = "sync",
        description = {
            "Copies one deployment to another, then replicates changes continuously.",
            "Source and target can have different topologies, such as a single server and a Redis"
                    + " Cluster. A new copy needs a target without the selected keys. Nothing else may write to"
                    + " the target, except other syncs with --copy-name.",
            "Runs until Ctrl-C. After a stop or a crash, run the same command again: sync resumes without"
                    + " applying any write twice. To complete a migration, leave it running and use the cut-over command.",
            "With --from file:PATH, loads files once and exits. PATH is a dump.rdb, an"
                    + " appendonlydir, an appendonly.aof, or a directory that contains them. Separate several"
                    + " paths with commas."
        },
        footer = {
            "",
            "If a URI has no password, LOCKSTEP_SOURCE_AUTH or LOCKSTEP_TARGET_AUTH is used, then"
                    + " REDISCLI_AUTH. For sentinels, LOCKSTEP_SOURCE_SENTINEL_AUTH or"
                    + " LOCKSTEP_TARGET_SENTINEL_AUTH is used, then REDIS_SENTINEL_PASSWORD.",
            "",
            "For the URI syntax, see: ${ROOT-COMMAND-NAME} status --help",
            "",
            "Exit codes (see also ${ROOT-COMMAND-NAME} --help):",
            "  0    stopped by Ctrl-C, caught up, cut-over complete, or files loaded",
            "  3    source and target differ at the cut-over, or --salvage skipped data",
            "  130  --until-caught-up, --cut-over or a file import was interrupted",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} sync --from redis://old:6379 --to redis-cluster://new:7000",
            "  ${ROOT-COMMAND-NAME} sync --from file:dump.rdb --to redis-cluster://new:7000"
        })
public final class SyncCommand implements Callable<Integer> {
    private static final Duration MAX_POLL_INTERVAL = Duration.ofSeconds(1);
    private static final List<String> DEPLOYMENT_ONLY_OPTIONS = List.of(
            "--member",
            "--spool",
            "--spool-size",
            "--ignore-source-memory",
            "--accept-loss",
            "--way",
            "--psync-command",
            "--psync-command-at",
            "--cut-over",
            "--compare-paused",
            "--writes-stopped",
            "--hold",
            "--leave-source-open",
            "--allow-unfenced-target",
            "--overwrite-cut-over",
            "--listen",
            "--verify-every",
            "--verify-rate");

    @Mixin
    private final DeploymentPair deployments = new DeploymentPair();

    @Mixin
    private final KeySelectionOptions keys = new KeySelectionOptions();

    @Option(
            names = "--member",
            paramLabel = "I/N",
            description = "Run as process I (0 to N-1) of N processes that sync a cluster together. Each process copies"
                    + " its share of the slots, and needs its own --spool. Default: a single process.",
            order = 11)
    private Member member = Member.ONLY;

    @Option(
            names = "--spool",
            paramLabel = "DIR",
            description = "Directory that buffers data not yet applied to the target. Reuse it after a restart to"
                    + " resume without a new full copy. Only its owner can read it. Default: lockstep-spool.",
            order = 11)
    private @Nullable Path spool;

    @Option(
            names = "--spool-size",
            paramLabel = "SIZE",
            description = "Size limit of the spool directory per source shard, such as 512M. It must hold a"
                    + " snapshot plus the writes made while the snapshot is copied. Default: 8G.",
            converter = SizeConverter.class,
            order = 12)
    private @Nullable Long spoolSize;

    @Option(
            names = "--existing",
            paramLabel = "WHAT",
            description =
                    "What a new copy does if the target already has keys: fail (refuse to start), replace (overwrite"
                            + " them, and delete those that are not in the source), wipe (first empty the target) or keep (when"
                            + " loading files, add only the missing keys). Default: fail.",
            order = 10)
    private Existing existing = Existing.FAIL;

    @Option(
            names = "--rate",
            paramLabel = "N",
            description = "Maximum write rate to the target: keys or commands per second, such as 5000, or bytes per"
                    + " second, such as 20M. In key-by-key mode, this also limits reads from the source. Corrections"
                    + " of expiry times do not count. Default: no limit.",
            converter = Rate.Converter.class,
            order = 13)
    private Rate rate = Rate.NONE;

    @Option(
            names = "--ignore-source-memory",
            description = "Start even if the replication backlog would fill the source's maxmemory."
                    + " The source may then evict keys or reject writes.",
            order = 14)
    private boolean ignoreSourceMemory;

    @Option(
            names = "--accept-loss",
            paramLabel = "TIME",
            description = "Remove writes from the target that the source has lost, or never had. TIME is the one in"
                    + " sync's error message, and accepts no later loss. For a cache, 'always' accepts every loss.",
            converter = EventTimeConverter.OrAlways.class,
            order = 15)
    private Instant acceptLoss = Instant.EPOCH;

    @Option(
            names = "--pin-target",
            negatable = true,
            fallbackValue = "true",
            defaultValue = "true",
            description = "Remember the target in the spool directory, and refuse to restart if --to later points to a"
                    + " different, non-empty deployment, or the target has lost its cut-over mark. Default: on.",
            order = 15)
    private boolean pinTarget;

    @Option(
            names = "--fail-on-empty",
            negatable = true,
            fallbackValue = "true",
            defaultValue = "true",
            description =
                    "Refuse a new copy, and a cut-over, if the source has keys but none is selected. Also refuse to replace the target's"
                            + " keys with an empty source. Default: on.",
            order = 15)
    private boolean failOnEmpty;

    @Option(
            names = "--allow-unfenced-target",
            description = "Copy to a target that rejects both CLIENT KILL and WATCH. After a lost connection, a delayed"
                    + " write may then be applied twice, or overwrite a newer value.",
            order = 15)
    private boolean allowUnfencedTarget;

    @Option(
            names = "--lose",
            paramLabel = "WHAT",
            split = ",",
            description = "Metadata that sync may discard if the target cannot store it: field-expiry (hash field"
                    + " TTLs), member-expiry (set member TTLs), released-entries (XNACK state), duplicate-ids (XADD"
                    + " IDMP deduplication). By default, sync stops with an error instead.",
            order = 16)
    private String[] droppedFeatures = {};

    @Option(
            names = "--way",
            paramLabel = "WAY",
            description = "How to read the source. psync connects as a replica. key-by-key copies the current value"
                    + " of each changed key, so it can skip intermediate values and does not preserve transactions"
                    + " or the order of writes. Default: auto (psync, unless the source rejects PSYNC).",
            converter = CopyModeConverter.class,
            order = 17)
    private Way copyMode = Way.AUTO;

    @Option(
            names = "--psync-command",
            paramLabel = "NAME",
            description = "Name of the PSYNC command, if it is renamed on the source. Default: PSYNC.",
            order = 17)
    private String psyncCommand = "PSYNC";

    @Option(
            names = "--psync-command-at",
            paramLabel = "NODE=NAME",
            description = "Name of the PSYNC command on one node, as HOST:PORT=NAME. Can be repeated.",
            converter = NodePsync.Converter.class,
            order = 17)
    private NodePsync[] psyncCommandAt = {};

    @Option(
            names = "--salvage",
            description = "With --from file:PATH, load each server's files up to the first point of corruption and skip"
                    + " the rest. By default, nothing is loaded if a file is corrupt.",
            order = 18)
    private boolean salvage;

    @Mixin
    private final LoadTargetOptions loadOptions = new LoadTargetOptions();

    @Option(
            names = "--dry-run",
            description = "Check source and target without changing anything. Exits with 0 if the sync can start,"
                    + " otherwise with 1.",
            order = 19)
    private boolean dryRun;

    @Option(
            names = "--until-caught-up",
            description = "Exit as soon as the target has caught up with the source.",
            order = 20)
    private boolean untilCaughtUp;

    @Option(
            names = "--cut-over",
            description = "Complete a migration: once the target has caught up, compare it with the source, close"
                    + " the source to writes, and end the sync. Exits with 0 if the application can switch,"
                    + " or 3 if the data differs.",
            order = 21)
    private boolean cutOver;

    @Option(
            names = "--compare-paused",
            description = "With --cut-over, compare all keys while writes are paused. Default: compare while"
                    + " writes continue, and pause only to recheck the most recently changed keys.",
            order = 22)
    private boolean comparePaused;

    @Option(
            names = "--writes-stopped",
            description = "With --cut-over, do not pause the source. You must stop all writers first. Use this if the"
                    + " source rejects CLIENT PAUSE. The cut-over fails if a client is still writing.",
            order = 23)
    private boolean writesStopped;

    @Mixin
    private final SourceReleaseOptions release = new SourceReleaseOptions();

    @Option(
            names = "--overwrite-cut-over",
            paramLabel = "TIME",
            description = "Overwrite a target even though the application has already been cut over to it. To confirm,"
                    + " pass the time of that cut-over, as shown in sync's error message.",
            converter = EventTimeConverter.class,
            order = 25)
    private @Nullable Instant overwriteCutOver;

    @Mixin
    private final ServiceOptions serviceOptions = new ServiceOptions();

    @Mixin
    @SuppressWarnings("UnusedVariable") // picocli acts on it by itself
    private final ConfigOption config = new ConfigOption();

    @Mixin
    private final CommonOptions common =
            CommonOptions.withJson(30, "Print progress as JSON, one object per line at each --interval.");

    @Override
    public Integer call() throws Exception {
        Output output = common.output(serviceOptions.isLogEnabled());
        if (!deployments.files().isEmpty()) {
            return load(output);
        }
        common.rejectOptionsRequiring(List.of("--salvage"), "--from file:PATH");
        common.rejectOptionsRequiring(LoadTargetOptions.NAMES, "--from file:PATH");
        if (existing == Existing.KEEP) {
            throw common.usageError("--existing keep works only with --from file:PATH or the restore command. To sync"
                    + " from a running server, use --existing fail to require an empty target, or --existing replace"
                    + " to overwrite the target and delete its extra keys");
        }
        validateMemberOptions();
        SyncSettings settings =
                common.validate(() -> applyOptions(Sync.from(deployments.from()).to(deployments.to()))
                        .member(member)
                        .pinTarget(pinTarget));
        Optional<Access> access = common.validate(serviceOptions::httpAccess);
        Verify verify = common.validate(() -> newVerify().rate(serviceOptions.verifyRate()));
        if (dryRun) {
            return StopSignal.run(ExitCode.INTERRUPTED, () -> preflight(settings, output));
        }
        common.warnIfPasswordIsVisible(output, "LOCKSTEP_SOURCE_AUTH or LOCKSTEP_TARGET_AUTH");
        SyncLog log = new SyncLog(output, serviceOptions.isLogEnabled());
        ExitCode whenStopped = untilCaughtUp || cutOver ? ExitCode.INTERRUPTED : ExitCode.OK;
        Runnable afterStop = () -> log.logResumePoint(spool == null ? Path.of("lockstep-spool") : spool);
        return StopSignal.run(whenStopped, () -> run(settings, access, verify, log, output), afterStop);
    }

    private void validateMemberOptions() {
        if (common.isGiven("--member") && cutOver) {
            throw common.usageError(
                    "--cut-over cannot be used with --member, because all sync processes must cut over together."
                            + " Start each process without --cut-over, then run '" + Output.commandName()
                            + " cut-over --to TARGET'");
        }
        if (common.isGiven("--member") && existing == Existing.WIPE) {
            throw common.usageError(
                    "--existing wipe cannot be used with --member, because it would delete what the other"
                            + " sync processes have copied. Empty the target before starting the first process"
                            + " instead");
        }
    }

    private int load(Output output) throws Exception {
        common.rejectOptions(
                DEPLOYMENT_ONLY_OPTIONS, "--from file:PATH; the option applies only to a sync from a running server");

        Load load = common.validate(() -> Load.from(deployments.files().toArray(Path[]::new))
                .to(deployments.to())
                .with(this::applyOptions)
                .salvage(salvage));
        LoadProgress progress = new LoadProgress(output, serviceOptions.interval());
        return StopSignal.run(ExitCode.INTERRUPTED, () -> {
            LoadFacts facts =
                    loadOptions.run(load, deployments.to(), existing == Existing.KEEP, dryRun, progress, common);
            output.result(facts, facts::print);
            return facts.exitCode();
        });
    }

    private SyncSettings applyOptions(SyncSettings base) {
        SyncSettings settings = keys.applyTo(base)
                .keysPerSecond(rate.keys())
                .bytesPerSecond(rate.bytes())
                .ignoreSourceMemory(ignoreSourceMemory)
                .acceptLoss(acceptLoss)
                .failOnEmpty(failOnEmpty)
                .allowUnfencedTarget(allowUnfencedTarget)
                .leaveSourceOpen(release.leavesOpen())
                .existing(existing)
                .endsByCutOver(cutOver)
                .writesStopped(writesStopped)
                .lose(droppedFeatures)
                .way(copyMode)
                .psyncCommand(psyncCommand);
        for (NodePsync each : psyncCommandAt) {
            settings = settings.psyncCommand(each.node(), each.name());
        }

        if (overwriteCutOver != null) {
            settings = settings.overwriteCutOver(overwriteCutOver);
        }
        settings = spool == null ? settings : settings.spool(spool);
        return spoolSize == null ? settings : settings.spoolBytes(spoolSize);
    }

    private Verify newVerify() {
        return keys.applyTo(Verify.between(deployments.from(), deployments.to()))
                .lose(droppedFeatures);
    }

    private ExitCode preflight(SyncSettings settings, Output output) throws InterruptedException {
        PreflightFacts facts = PreflightFacts.of(deployments, settings.preflight());
        output.result(facts, facts::print);
        return facts.ready() ? ExitCode.OK : ExitCode.FAILURE;
    }

    private ExitCode run(SyncSettings settings, Optional<Access> access, Verify verify, SyncLog log, Output output)
            throws InterruptedException {
        SyncRateTracker rates = new SyncRateTracker(
                deployments.from().toString(), deployments.to().toString(), member);
        try (SyncService service = new SyncService(rates, member)) {
            // First, so that a port that is taken leaves the servers untouched.
            access.map(service::listen).ifPresent(uri -> log.printMessage("Listening on " + uri));
            log.info("Copying from " + deployments.from() + " to " + deployments.to()
                    + (member.isOnly() ? "" : " with --member " + member));
            while (true) {
                try (Sync sync = settings.listener(log).start()) {
                    log.attach(sync);
                    service.attach(sync);
                    return copy(sync, service, verify, rates, log, output);
                } catch (SyncException | TopologyException e) {
                    if (!isService() || !SyncService.needsOperator(e)) {
                        throw e;
                    }
                    service.awaitOperator(e, existing != Existing.FAIL, log);
                }
            }
        }
    }

    /** A supervisor would only restart such a process if it ended. */
    private boolean isService() {
        return serviceOptions.isUnattended() && !untilCaughtUp && !cutOver;
    }

    private ExitCode copy(
            Sync sync, SyncService service, Verify verify, SyncRateTracker rates, SyncLog log, Output output)
            throws InterruptedException {
        Duration verifyInterval = serviceOptions.verifyEvery();
        if (verifyInterval != null) {
            service.startComparing(verify.slots(sync.slots()), verifyInterval);
        }
        Optional<OrderedCutOver> cutOverResult;
        try {
            cutOverResult = monitor(sync, rates, log, output);
        } finally {
            service.stopComparing();
        }
        if (cutOverResult.isPresent() && serviceOptions.isLogEnabled()) {
            log.info("Cut-over complete; sync has ended. To protect the application's new writes, any later run of"
                    + " sync will refuse to overwrite this target");
            return ExitCode.OK;
        }
        if (untilCaughtUp && !cutOver && !output.isJson()) {
            log.printMessage("Done: the target has caught up with the source"
                    + (member.isOnly() ? "" : " for the hash slots assigned to --member " + member)
                    + ". To copy later writes, run sync again.");
        }
        // With --cut-over, the copy has caught up, so cut over now. Otherwise report the ordered cut-over, if there was
        // one.
        return cutOver
                ? cutOver(sync, output)
                : cutOverResult.map(end -> report(end, output)).orElse(ExitCode.OK);
    }

    /**
     * Shows the progress until the copy has caught up (with {@code --until-caught-up} or {@code --cut-over}), or otherwise until an order
     * from {@code lockstep cut-over} has ended it.
     *
     * @return the result of the ordered cut-over; empty if the copy has only caught up
     */
    private Optional<OrderedCutOver> monitor(Sync sync, SyncRateTracker rates, SyncLog log, Output output)
            throws InterruptedException {
        // Check at least once a second, so that a failure ends the command even if --interval is long.
        Duration pollInterval = Collections.min(List.of(serviceOptions.interval(), MAX_POLL_INTERVAL));
        boolean inPlace = !output.isJson() && !serviceOptions.isLogEnabled() && Output.stdoutIsTerminal();
        try (Screen screen = Screen.open(output, inPlace)) {
            Consumer<SyncFacts> show =
                    facts -> output.result(facts, stdout -> printProgress(facts, log, stdout, screen));
            AtomicReference<Duration> nextShown = new AtomicReference<>(Duration.ZERO);
            Consumer<SyncProgress> onProgress = progress -> {
                SyncFacts facts = rates.summarize(progress);
                log.logProblemChanges(progress);
                if (progress.elapsed().compareTo(nextShown.get()) >= 0) {
                    nextShown.set(progress.elapsed().plus(serviceOptions.interval()));
                    show.accept(facts);
                }
            };
            if (untilCaughtUp || cutOver) {
                boolean caughtUp;
                do {
                    onProgress.accept(sync.progress());

                    caughtUp = sync.awaitInStep(pollInterval);
                } while (!caughtUp);
                show.accept(rates.summarize(sync.progress()));
                return Optional.empty();
            }
            // From now on, the copy executes requests from "lockstep cut-over".
            sync.acceptOrders(newVerify(), log);
            Optional<OrderedCutOver> cutOverResult;
            do {
                onProgress.accept(sync.progress());
                cutOverResult = sync.awaitOrderedCutOver(pollInterval);
            } while (cutOverResult.isEmpty());
            return cutOverResult;
        }
    }

    private ExitCode cutOver(Sync sync, Output output) throws InterruptedException {
        AtomicReference<@Nullable VerifyResult> verifyResult = new AtomicReference<>();
        Proof incrementalComparison = newVerify().liveProof(verifyResult::set);
        CutOver result;
        try {
            result = sync.cutOver(
                    release.hold(),
                    comparePaused ? onlyDuringPause(incrementalComparison) : incrementalComparison,
                    output.isJson() ? text -> {} : output::line);
        } catch (TopologyException e) { // not a failure to connect: the copy was already running
            throw new SyncException(
                    "The cut-over was aborted because source and target could not be compared. " + e.getMessage()
                            + ". The source accepts writes. Run the command again",
                    e);
        }
        return report(
                new OrderedCutOver(deployments.from().toString(), result, Objects.requireNonNull(verifyResult.get())),
                output);
    }

    /** Hides the incremental steps of a comparison, so that it reads every key while writes are paused. */
    private static Proof onlyDuringPause(Proof comparison) {
        return () -> comparison.holds();
    }

    private ExitCode report(OrderedCutOver result, Output output) {
        CutOverFacts facts = CutOverFacts.of(deployments.to(), keys.hasPatterns(), result);
        output.result(facts, stdout -> facts.print(stdout, "Run the command again to resume the sync"));
        return facts.exitCode();
    }

    private void printProgress(SyncFacts facts, SyncLog log, Output output, Screen screen) {
        if (serviceOptions.isLogEnabled()) {
            log.info("After " + SyncText.line(facts));
        } else if (Output.stdoutIsTerminal()) {
            screen.show(SyncText.lines(facts));
        } else {
            output.line(SyncText.line(facts));
        }
    }
}
