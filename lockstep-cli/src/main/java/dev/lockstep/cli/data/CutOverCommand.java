package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.DeploymentConverter;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.CutOverOrder;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.Promotion;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * {@code lockstep cut-over}: requests, through the target deployment, that a running {@code sync} verify and end its copy, so that the
 * application can switch. With {@code --source-lost} it promotes the target without the source.
 */
@Command(
        name = "cut-over",
        description = {
            "Completes a migration, so the application can switch to the target.",
            "Requires a running sync, which can be on another host. Sync compares source and target while writes"
                    + " continue. It then pauses writes on the source (or asks you to stop the writers, if the source"
                    + " cannot pause), rechecks the recently changed keys, and closes the source to writes. This"
                    + " command shows the progress and reports when to switch.",
            "Ctrl-C cancels the cut-over, and sync keeps running.",
            "If the source is down, use --source-lost to fail over to the target. This works even if sync is not"
                    + " running, and reports the time up to which writes were replicated. If the failover is"
                    + " interrupted, run the command again."
        },
        footer = {
            "",
            "If the URI has no password, LOCKSTEP_TARGET_AUTH is used, then REDISCLI_AUTH. For"
                    + " sentinels, LOCKSTEP_TARGET_SENTINEL_AUTH is used, then REDIS_SENTINEL_PASSWORD.",
            "",
            "Exit codes (see also ${ROOT-COMMAND-NAME} --help):",
            "  0    done: point the application to the target now",
            "  1    no sync responded, or the cut-over was refused or failed",
            "  3    source and target differ",
            "  130  cancelled with Ctrl-C",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} cut-over --to redis-cluster://new:7000",
            "  ${ROOT-COMMAND-NAME} cut-over --to redis://standby:6379 --source-lost"
        })
public final class CutOverCommand implements Callable<Integer> {

    static final String STOP_THE_WRITERS =
            "Stop the writers now. This command detects that they have stopped, and tells you when to switch.";

    @Option(
            names = "--to",
            paramLabel = "URI",
            required = true,
            description = "The target of the sync, as a URI or HOST:PORT.",
            converter = DeploymentConverter.ForTarget.class,
            order = 1)
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Deployment to;

    @Option(
            names = "--copy-name",
            paramLabel = "NAME",
            description = "The --copy-name of the sync, if it has one.",
            order = 2)
    private @Nullable String copyName;

    @Mixin
    private final SourceReleaseOptions release = new SourceReleaseOptions();

    @Option(
            names = "--no-pause",
            description = "Do not pause writes on the source; prompt to stop the writers instead.",
            order = 4)
    private boolean noPause;

    @Option(
            names = "--quiet-for",
            paramLabel = "TIME",
            description =
                    "How long the source must receive no writes before the cut-over continues. Applies when you stop"
                            + " the writers yourself (see --no-pause). Default: 1.5s, or longer for a source with infrequent"
                            + " writes.",
            order = 4)
    private Duration quietPeriod = Duration.ZERO;

    @Option(
            names = "--compare-paused",
            description = "Compare all keys while writes are paused or stopped. Default: only the most recently"
                    + " changed keys.",
            order = 5)
    private boolean comparePaused;

    @Option(
            names = "--source-lost",
            description = "Fail over to the target when the source is down. Writes that sync has already buffered are"
                    + " applied first; any later writes are lost.",
            order = 10)
    private boolean sourceLost;

    @Option(
            names = "--dry-run",
            description = "With --source-lost, only report the state of the target and anything that would block"
                    + " the promotion.",
            order = 11)
    private boolean dryRun;

    @Option(
            names = "--accept-incomplete",
            description = "With --source-lost, proceed even if the full copy is unfinished, the target has lost"
                    + " keys, or sync cannot apply the data it has received.",
            order = 12)
    private boolean acceptIncomplete;

    @Option(
            names = "--ignore-live-source",
            description = "With --source-lost, fail over even if the source may still be reachable.",
            order = 13)
    private boolean ignoreLiveSource;

    @Option(
            names = "--spool",
            paramLabel = "DIR",
            description =
                    "With --source-lost, the --spool of a sync that is no longer running. The writes buffered there are"
                            + " applied first. Repeat it for members with directories of their own.",
            order = 14)
    private List<Path> spools = new ArrayList<>();

    @Mixin
    private final CommonOptions common = CommonOptions.withJson(
            30,
            "Print a JSON object when it is time to stop the writers, and another with the result. Progress"
                    + " goes to stderr.");

    /** The JSON message that tells a script to stop the application's writers. */
    record StopWritersNotice(int schemaVersion, boolean stopTheWriters) {}

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        if (sourceLost) {
            return promote(output);
        }
        common.rejectOptionsRequiring(
                List.of("--dry-run", "--accept-incomplete", "--ignore-live-source", "--spool"), "--source-lost");
        CutOverOrder request = common.validate(this::buildRequest).listener(new CutOverListener() {
            @Override
            public void step(String line) {
                output.progress(line);
            }

            @Override
            public void stopTheWriters() {
                output.result(new StopWritersNotice(1, true), stdout -> stdout.line(STOP_THE_WRITERS));
            }
        });
        return StopSignal.run(ExitCode.INTERRUPTED, () -> {
            // give() submits the request, and waits for the result of the cut-over.
            OrderedCutOver result = request.give();
            CutOverFacts facts = CutOverFacts.of(to, /* byPattern= */ false, result);
            output.result(facts, stdout -> facts.print(stdout, adviceAfterFailure(facts)));
            return facts.exitCode();
        });
    }

    private int promote(Output output) throws Exception {
        common.rejectOptions(
                List.of("--leave-source-open", "--hold", "--no-pause", "--quiet-for", "--compare-paused"),
                "--source-lost");
        Promotion promotion = common.validate(this::buildPromotion);
        Callable<ExitCode> task = () -> {
            PromotionFacts facts = PromotionFacts.of(to, promotion.run(output::progress));
            output.result(facts, stdout -> facts.print(stdout, checkpointKey(), Instant.now()));
            return facts.exitCode();
        };
        return StopSignal.run(
                ExitCode.INTERRUPTED,
                task,
                () -> output.progress(
                        "Interrupted; the promotion of the target may be incomplete. Run the command again before you"
                                + " switch the application to the target."));
    }

    /** The name of sync's key for slot 0, with which the names of its other keys in that slot begin. */
    private String checkpointKey() {
        return "lockstep:ck:" + (copyName == null ? "" : copyName + ":") + "{1bz}";
    }

    /**
     * Returns advice on how to continue. If the two sides differ ({@code FINDINGS}), no later cut-over can succeed. The advice is then to
     * delete sync's checkpoint key, which forces a full copy. The key's hash tag is fixed.
     */
    private String adviceAfterFailure(CutOverFacts facts) {
        return "The sync keeps running"
                + (facts.exitCode() == ExitCode.FINDINGS
                        ? ". To fix the differences, make sure that nothing else writes to the target. Then force a new"
                                + " full copy by running DEL '" + checkpointKey() + "' on the target"
                        : "");
    }

    private Promotion buildPromotion() {
        Promotion promotion = Promotion.of(to)
                .dryRun(dryRun)
                .acceptIncomplete(acceptIncomplete)
                .ignoreLiveSource(ignoreLiveSource);
        for (Path directory : spools) {
            promotion = promotion.spool(directory);
        }
        return copyName == null ? promotion : promotion.copyName(copyName);
    }

    private CutOverOrder buildRequest() {
        CutOverOrder request = CutOverOrder.to(to)
                .leaveSourceOpen(release.leavesOpen())
                .hold(release.hold())
                .pause(!noPause)
                .quiet(quietPeriod)
                .comparePaused(comparePaused);
        return copyName == null ? request : request.copyName(copyName);
    }
}
