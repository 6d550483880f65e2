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
import java.time.Duration;
import java.time.Instant;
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
            "Tells a running sync to end its copy, so that the application can switch to the target.",
            "The order goes through the target, so sync may run anywhere, also as a service. It compares both sides while"
                    + " writes go on. Then it pauses the source's writes, or tells you to stop the writers if the source"
                    + " cannot pause, and compares the rest. This command shows the progress, and says when to switch.",
            "Ctrl-C calls the cut-over off, and sync goes on copying.",
            "With --source-lost it promotes a standby without its source, whether sync runs or not. It says up to when the"
                    + " target has the source's writes. If it is interrupted, run it again."
        },
        footer = {
            "",
            "If the URI has no password, that of LOCKSTEP_TARGET_AUTH is used, or else that of REDISCLI_AUTH. For sentinels"
                    + " these are LOCKSTEP_TARGET_SENTINEL_AUTH and REDIS_SENTINEL_PASSWORD.",
            "",
            "Exit codes, besides those in ${ROOT-COMMAND-NAME} --help:",
            "  0    done: point the application to the target now",
            "  1    no sync took the order, or the cut-over was refused or failed",
            "  3    the two sides differ",
            "  130  called off by Ctrl-C",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} cut-over --to redis-cluster://new:7000",
            "  ${ROOT-COMMAND-NAME} cut-over --to redis://standby:6379 --source-lost"
        })
public final class CutOverCommand implements Callable<Integer> {

    static final String STOP_THE_WRITERS =
            "Stop the writers now. The cut-over sees by itself when they have stopped, and then tells you to switch.";

    @Option(
            names = "--to",
            paramLabel = "URI",
            required = true,
            description = "The target that sync was given.",
            converter = DeploymentConverter.ForTarget.class,
            order = 1)
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Deployment to;

    @Option(
            names = "--copy-name",
            paramLabel = "NAME",
            description = "The name of the copy, if sync was given one.",
            order = 2)
    private @Nullable String copyName;

    @Option(
            names = "--hold",
            paramLabel = "TIME",
            description =
                    "How much longer a paused source accepts no writes after the cut-over, at least 10s. Default: 60s.",
            order = 3)
    private Duration extraPause = Duration.ofMinutes(1);

    @Option(
            names = "--no-pause",
            description = "Do not pause the source's writes, but tell me when to stop the writers.",
            order = 4)
    private boolean noPause;

    @Option(
            names = "--quiet-for",
            paramLabel = "TIME",
            description =
                    "Without a pause: how long the source must at least be without a write before the writers count as"
                            + " stopped. Default: 1.5s, or longer if the writes had long gaps.",
            order = 4)
    private Duration quietPeriod = Duration.ZERO;

    @Option(
            names = "--compare-paused",
            description =
                    "Compare every key while writes are paused or stopped. Default: only the keys that changed last.",
            order = 5)
    private boolean comparePaused;

    @Option(
            names = "--source-lost",
            description =
                    "End the copy without the source. A running sync first applies what it has received. The source's later"
                            + " writes are lost.",
            order = 10)
    private boolean sourceLost;

    @Option(
            names = "--dry-run",
            description = "With --source-lost: only say what the target has, and what would be refused.",
            order = 11)
    private boolean dryRun;

    @Option(
            names = "--accept-incomplete",
            description =
                    "With --source-lost: go on although the full copy has not finished, the target has lost keys, or sync"
                            + " cannot apply what it has received.",
            order = 12)
    private boolean acceptIncomplete;

    @Option(
            names = "--ignore-live-source",
            description =
                    "With --source-lost: go on although sync still reaches the source, or does not say whether it does.",
            order = 13)
    private boolean ignoreLiveSource;

    @Mixin
    private final CommonOptions common = CommonOptions.withJson(
            30, "Print one JSON object when the writers must stop, and one with the result. Progress goes to stderr.");

    /** The JSON message that tells a script to stop the application's writers. */
    record StopWritersNotice(int schemaVersion, boolean stopTheWriters) {}

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        if (sourceLost) {
            return promote(output);
        }
        common.rejectOptions(
                List.of("--dry-run", "--accept-incomplete", "--ignore-live-source"),
                "a source that still runs; it goes with --source-lost");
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
        // Ctrl-C interrupts the task, and gives the exit code INTERRUPTED.
        return StopSignal.run(ExitCode.INTERRUPTED, () -> {
            // give() submits the request, and waits for the result of the cut-over.
            OrderedCutOver result = request.give();
            // The facts are the result, printable as text or JSON. False means that this command has no key patterns.
            CutOverFacts facts = CutOverFacts.of(to, false, result);
            output.result(facts, stdout -> facts.print(stdout, adviceAfterFailure(facts)));
            return facts.exitCode();
        });
    }

    private int promote(Output output) throws Exception {
        common.rejectOptions(
                List.of("--hold", "--no-pause", "--quiet-for", "--compare-paused"), "a lost source; leave it out");
        Promotion promotion = common.validate(
                () -> (copyName == null ? Promotion.of(to) : Promotion.of(to).copyName(copyName))
                        .dryRun(dryRun)
                        .acceptIncomplete(acceptIncomplete)
                        .ignoreLiveSource(ignoreLiveSource));
        Callable<ExitCode> task = () -> {
            PromotionFacts facts = PromotionFacts.of(to, promotion.run(output::progress));
            output.result(facts, stdout -> facts.print(stdout, checkpointKey(), Instant.now()));
            return facts.exitCode();
        };
        return StopSignal.run(
                ExitCode.INTERRUPTED,
                task,
                () -> output.progress("Stopped. Do not switch the application before you have run the command again."));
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
        return "sync keeps running"
                + (facts.exitCode() == ExitCode.FINDINGS
                        ? ". Stop whatever else writes to the target. Then make sync copy everything again, with DEL '"
                                + checkpointKey() + "' at the target"
                        : "");
    }

    private CutOverOrder buildRequest() {
        CutOverOrder request = CutOverOrder.to(to)
                .hold(extraPause)
                .pause(!noPause)
                .quiet(quietPeriod)
                .comparePaused(comparePaused);
        return copyName == null ? request : request.copyName(copyName);
    }
}
