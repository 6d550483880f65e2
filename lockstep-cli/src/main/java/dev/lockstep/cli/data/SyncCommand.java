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
import org.slf4j.event.Level;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * {@code lockstep sync}: continuously replicates one deployment to another, or loads files once. A member is one of several processes that
 * share a copy. The records named {@code ...Facts} are results that print as text or as JSON.
 *
 * <p>A cut-over ends a migration: it pauses the source, compares both sides, and stops the copy. It is started by {@code --cut-over}, or by
 * an order (a request) from the separate command {@code lockstep cut-over}. {@link OrderedCutOver} is its result in both cases.
 */
@Command(
        name = "sync",
        description = {
            "Copies one deployment to another, and then every change, until you press Ctrl-C.",
            "The two may be of different kinds, such as a single server and a Redis Cluster. Keys that only the target"
                    + " has are removed. Nothing else may write to the target, except for other copies with --copy-name.",
            "If the command is stopped or killed, start it again: it continues where it was, and applies nothing twice.",
            "To end a migration, leave it running, and use the command cut-over.",
            "With --from file:PATH it loads files once, and ends: a dump.rdb, an appendonlydir, an appendonly.aof, or a"
                    + " folder that has some. Commas separate several paths."
        },
        footer = {
            "",
            "If a URI has no password, that of LOCKSTEP_SOURCE_AUTH or LOCKSTEP_TARGET_AUTH is used, or else that of"
                    + " REDISCLI_AUTH. For sentinels these are LOCKSTEP_SOURCE_SENTINEL_AUTH,"
                    + " LOCKSTEP_TARGET_SENTINEL_AUTH and REDIS_SENTINEL_PASSWORD.",
            "",
            "For the forms of a URI see: ${ROOT-COMMAND-NAME} status --help",
            "",
            "Exit codes, besides those in ${ROOT-COMMAND-NAME} --help:",
            "  0    stopped by Ctrl-C, or --until-caught-up, a cut-over or a load is done",
            "  3    the two differ at the cut-over, or --salvage has left something out",
            "  130  --until-caught-up, --cut-over or a load was stopped before it was done",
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
            description =
                    "Share the copy of a cluster among N processes, each with its own --spool. This one is number I,"
                            + " from 0 to N-1, and copies only its own slots. Default: one process copies all.",
            order = 11)
    private Member member = Member.ONLY;

    @Option(
            names = "--spool",
            paramLabel = "FOLDER",
            description =
                    "Folder for data that has arrived and is not applied yet. With the same folder, a restarted copy can"
                            + " continue without copying everything again. Default: lockstep-spool.",
            order = 11)
    private @Nullable Path spool;

    @Option(
            names = "--spool-size",
            paramLabel = "SIZE",
            description =
                    "Size limit of that folder for each shard of the source, such as 512M. It must have room for a snapshot"
                            + " and for what is written meanwhile. Default: 8G.",
            converter = SizeConverter.class,
            order = 12)
    private @Nullable Long spoolSize;

    @Option(
            names = "--existing",
            paramLabel = "WHAT",
            description =
                    "What to do with keys that the target already has when a copy starts from the beginning. replace:"
                            + " remove those that the source does not have. fail: refuse to start. wipe: empty the target first."
                            + " Default: replace, but nothing is removed while the source holds no key at all. For files:"
                            + " fail. keep, only for files: leave them alone, and add the missing ones.",
            order = 10)
    private Existing existing = Existing.REPLACE;

    @Option(
            names = "--rate",
            paramLabel = "N",
            description =
                    "Limit for what is sent to the target per second: a number of keys (later of commands) such as 5000, or"
                            + " of bytes such as 20M. Without PSYNC it also limits the reads at the source. Default: no limit.",
            converter = Rate.Converter.class,
            order = 13)
    private Rate rate = Rate.NONE;

    @Option(
            names = "--ignore-source-memory",
            description =
                    "Start even if the backlog that a copy needs would fill the source's maxmemory, and eviction cannot"
                            + " make room for it. The source may then refuse writes.",
            order = 14)
    private boolean ignoreSourceMemory;

    @Option(
            names = "--accept-loss",
            description =
                    "Copy a source that came back with less than half of its keys, and remove the others from the target."
                            + " Holds until the copy is live again.",
            order = 15)
    private boolean acceptLoss;

    @Option(
            names = "--pin-target",
            description =
                    "Remember the target in the spool folder, and refuse to start if its address leads to another deployment"
                            + " that holds keys. Use it wherever sync is restarted automatically.",
            order = 15)
    private boolean pinTarget;

    @Option(
            names = "--lose",
            paramLabel = "WHAT",
            split = ",",
            description =
                    "Parts of values to drop if the target cannot hold them: field-expiry, member-expiry, released-entries,"
                            + " duplicate-ids. Default: the copy stops at such a value.",
            order = 16)
    private String[] droppedFeatures = {};

    @Option(
            names = "--way",
            paramLabel = "WAY",
            description =
                    "psync: copy as a replica does. key-by-key: read each key that changes, which promises less. Default: auto,"
                            + " which is psync unless the source refuses it.",
            converter = CopyModeConverter.class,
            order = 17)
    private Way copyMode = Way.AUTO;

    @Option(
            names = "--psync-command",
            paramLabel = "NAME",
            description = "The name of PSYNC at the source, if it was renamed there. Default: PSYNC.",
            order = 17)
    private String psyncCommand = "PSYNC";

    @Option(
            names = "--psync-command-at",
            paramLabel = "NODE=NAME",
            description = "The same for one node, given as HOST:PORT. Can be repeated.",
            converter = NodePsync.Converter.class,
            order = 17)
    private NodePsync[] psyncCommandAt = {};

    @Option(
            names = "--salvage",
            description =
                    "For files: load what is before the first damage of each server's files. Default: load nothing.",
            order = 18)
    private boolean salvage;

    @Mixin
    private final LoadTargetOptions loadOptions = new LoadTargetOptions();

    @Option(
            names = "--dry-run",
            description =
                    "Check both sides, print what would fail and what to expect, and change nothing. Exit code 0 if nothing"
                            + " stands in the way, else 1.",
            order = 19)
    private boolean dryRun;

    @Option(
            names = "--until-caught-up",
            description = "Stop as soon as the target has everything that the source has written.",
            order = 20)
    private boolean untilCaughtUp;

    @Option(
            names = "--cut-over",
            description =
                    "For a migration: once the target has caught up, compare the two, pause the writes of the source, and end"
                            + " the copy. Exit code 0 if the application can now use the target, 3 if the two differ.",
            order = 21)
    private boolean cutOver;

    @Option(
            names = "--compare-paused",
            description =
                    "With --cut-over: compare every key while writes are paused. Default: compare while writes go on, and"
                            + " pause only for the keys that changed last.",
            order = 22)
    private boolean comparePaused;

    @Option(
            names = "--writes-stopped",
            description =
                    "With --cut-over, for a source that cannot pause writes: you have stopped them. The cut-over fails if a"
                            + " client writes all the same.",
            order = 23)
    private boolean writesStopped;

    @Option(
            names = "--hold",
            paramLabel = "TIME",
            description = "How much longer the source accepts no writes after --cut-over, at least 10s. Default: 60s.",
            order = 24)
    private Duration extraPause = Duration.ofMinutes(1);

    @Option(
            names = "--overwrite-cut-over",
            paramLabel = "TIME",
            description =
                    "Overwrite a target that the command cut-over has handed to the application. Without it, sync refuses,"
                            + " and names the TIME.",
            converter = CutOverTimeConverter.class,
            order = 25)
    private @Nullable Instant overwriteCutOver;

    @Mixin
    private final ServiceOptions serviceOptions = new ServiceOptions();

    @Mixin
    @SuppressWarnings("UnusedVariable") // picocli acts on it by itself
    private final ConfigOption config = new ConfigOption();

    @Mixin
    private final CommonOptions common =
            CommonOptions.withJson(30, "Print one JSON object per line, at each --interval.");

    @Override
    public Integer call() throws Exception {
        Output output = common.output(serviceOptions.isLogEnabled());
        if (!deployments.files().isEmpty()) {
            return load(output);
        }
        common.rejectOptions(
                List.of("--salvage", "--allow-eviction", "--ignore-target-memory", "--require-fit", "--kept-keys"),
                "a deployment; it is for --from file:PATH");
        if (existing == Existing.KEEP) {
            throw common.usageError("--existing keep is for --from file:PATH and for restore: a copy that follows"
                    + " its source must be the only writer of its keys. Choose fail or replace");
        }
        validateMemberOptions();
        SyncSettings settings = common.validate(() ->
                applyOptions(Sync.from(deployments.from()).to(deployments.to())).member(member));
        // The address and token of the HTTP server; empty without --listen.
        Optional<Access> access = common.validate(serviceOptions::httpAccess);
        Verify verify = common.validate(() -> newVerify().rate(serviceOptions.verifyRate()));
        if (dryRun) {
            return StopSignal.run(ExitCode.INTERRUPTED, () -> preflight(settings, output));
        }
        SyncLog log = new SyncLog(output, serviceOptions.isLogEnabled());
        ExitCode whenStopped = untilCaughtUp || cutOver ? ExitCode.INTERRUPTED : ExitCode.OK;
        Runnable afterStop = () -> log.logResumePoint(spool == null ? Path.of("lockstep-spool") : spool);
        return StopSignal.run(whenStopped, () -> run(settings, access, verify, log, output), afterStop);
    }

    private void validateMemberOptions() {
        if (common.isGiven("--member") && cutOver) {
            throw common.usageError(
                    "--cut-over cannot go with --member, because one pause must cover all members. Leave them"
                            + " running, and use '" + Output.commandName() + " cut-over --to TARGET'");
        }
        if (common.isGiven("--member") && existing == Existing.WIPE) {
            throw common.usageError(
                    "--existing wipe cannot go with --member, because it would remove what the other members have"
                            + " copied. Empty the target before you start the first member, and leave the option out");
        }
    }

    private int load(Output output) throws Exception {
        common.rejectOptions(DEPLOYMENT_ONLY_OPTIONS, "files, which are loaded once; leave it out");
        if (pinTarget) { // the systemd unit passes it whatever the source is
            output.event(Level.WARN, "--pin-target has no effect on files, which are loaded once");
            pinTarget = false;
        }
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
                .pinTarget(pinTarget)
                .endsByCutOver(cutOver)
                .writesStopped(writesStopped)
                .lose(droppedFeatures)
                .way(copyMode)
                .psyncCommand(psyncCommand);
        for (NodePsync each : psyncCommandAt) {
            settings = settings.psyncCommand(each.node(), each.name());
        }
        settings = common.isGiven("--existing") ? settings.existing(existing) : settings;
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
        // The service runs the HTTP server of --listen and the periodic comparison of --verify-every.
        try (SyncService service = new SyncService(rates, member)) {
            // First, so that a port that is taken leaves the servers untouched.
            access.map(service::listen).ifPresent(uri -> log.printMessage("Listening on " + uri));
            log.info("Copying from " + deployments.from() + " to " + deployments.to()
                    + (member.isOnly() ? "" : " as member " + member));
            try (Sync sync = settings.listener(log).start()) {
                log.attach(sync);
                service.attach(sync);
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
                    log.info("The cut-over is done, and the copy has ended. A restarted sync refuses this target");
                    return ExitCode.OK;
                }
                // With --cut-over, the copy has caught up, so cut over now. Otherwise report the ordered cut-over, if
                // there was one.
                return cutOver
                        ? cutOver(sync, output)
                        : cutOverResult.map(end -> report(end, output)).orElse(ExitCode.OK);
            }
        }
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
        // Redraw in place only for plain text, and if stdout (descriptor 1) is a terminal.
        try (Screen screen =
                Screen.open(output, !output.isJson() && !serviceOptions.isLogEnabled() && Output.isTerminal(1))) {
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
                    log.throwIfSourceIsEmpty();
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
                    extraPause,
                    comparePaused ? onlyDuringPause(incrementalComparison) : incrementalComparison,
                    output.isJson() ? text -> {} : output::line);
        } catch (TopologyException e) { // not a failure to connect: the copy was already running
            throw new SyncException(
                    "The two could not be compared: " + e.getMessage()
                            + ". The source takes writes again, and the copy is unchanged; start the cut-over again",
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
        output.result(facts, stdout -> facts.print(stdout, "the same command continues it"));
        return facts.exitCode();
    }

    private void printProgress(SyncFacts facts, SyncLog log, Output output, Screen screen) {
        if (serviceOptions.isLogEnabled()) {
            log.info("After " + SyncText.line(facts));
        } else if (Output.isTerminal(1)) {
            screen.show(SyncText.lines(facts));
        } else {
            output.line(SyncText.line(facts));
        }
    }
}
