package dev.lockstep.cli.operate;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.DurationConverter;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.Screen;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Observation;
import dev.lockstep.doctor.Severity;
import dev.lockstep.doctor.Snapshot;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.ShellText;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep status}: shows the primaries, their slots, and the lag of each replica. */
@Command(
        name = "status",
        description = {
            "Shows the primaries, replication lag, sentinels and current problems.",
            "For a Redis Cluster, also shows the slots of each primary."
        },
        footer = {
            "",
            "URI syntax:",
            "  host:6379",
            "  redis://host:6379",
            "  redis-sentinel://host:26379,host:26379#mymaster",
            "  redis-cluster://host:7000,host:7001",
            "For TLS, use rediss instead of redis. To configure TLS separately for the sentinels, add the parameter"
                    + " sentinelTls=yes or sentinelTls=no. The scheme valkey is an alias for redis.",
            "",
            "If the servers announce addresses that you cannot reach, map them with comma-separated pairs:",
            "  redis-cluster://host:7000?addressTranslation=10.0.0.5:6379=localhost:7001",
            "",
            "A password in the URI is visible in the process list. Set REDISCLI_AUTH instead, and"
                    + " REDIS_SENTINEL_PASSWORD for sentinels. Or use password files:",
            "  redis-sentinel://host?passwordFile=FILE&sentinelPasswordFile=FILE#mymaster",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} status --watch 'redis-sentinel://127.0.0.1:26379#mymaster'",
            "  ${ROOT-COMMAND-NAME} status --json --fail-on warn redis://127.0.0.1:6379"
        })
public final class StatusCommand implements Callable<Integer> {

    @Parameters(paramLabel = "URI", description = "The deployment. Quote the URI.")
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Deployment deployment;

    @Option(
            names = {"-w", "--watch"},
            arity = "0..1",
            paramLabel = "TIME",
            description = "Refresh until Ctrl-C, at this interval. Default: 1s.",
            parameterConsumer = DurationConverter.OptionalValueConsumer.class,
            order = 1)
    private @Nullable Duration watchInterval;

    @Option(
            names = "--fail-on",
            paramLabel = "LEVEL",
            description =
                    "Exit with 3 if a problem has at least this severity: error (commands fail, or no failover is possible) or warn"
                            + " (such as a replica that is down). Default: error.",
            order = 3)
    private @Nullable Severity failOn;

    @Option(
            names = "--backup",
            paramLabel = "DIR",
            description = "Also check that this backup has a recent restore point.",
            order = 5)
    private @Nullable Path backup;

    @Mixin
    private final BackupAgeOption backupAge = new BackupAgeOption();

    @Mixin
    private final CommonOptions common =
            CommonOptions.withJson(2, "Print one JSON object. With --watch, print one per line.");

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        if (watchInterval != null && failOn != null) {
            throw common.usageError("--fail-on and --watch cannot be combined");
        }
        if (watchInterval != null) {
            common.warnIfPasswordIsVisible(output, "REDISCLI_AUTH");
        }
        return StopSignal.run(watchInterval == null ? ExitCode.INTERRUPTED : ExitCode.OK, () -> run(output));
    }

    private ExitCode run(Output output) throws InterruptedException {
        try (Observation observation = new Observation(deployment)) {
            // A person wants the advice now. For a script, a short failover has never been a failure.
            Optional<Finding> outage = observation.confirmedOutage();
            if (outage.isPresent() && watchInterval != null) {
                return watch(observation, watchInterval, output);
            }
            if (outage.isPresent() && Output.stdoutIsTerminal()) {
                show(toStatus(observation, observation.snapshot()), output::lines, output);
                return failOn != null ? ExitCode.FINDINGS : ExitCode.CANNOT_CONNECT;
            }
            outage.ifPresent(
                    finding -> output.progress(ShellText.quoteUnsafe("The primary is down. " + finding.fixSummary())));
            try {
                observation.awaitPrimary();
            } catch (TopologyException e) {
                if (Thread.currentThread().isInterrupted()) {
                    throw e;
                }
                if (watchInterval == null || e.kind() != TopologyException.Kind.NO_PRIMARY) {
                    return showWithoutPrimary(observation, e, output);
                }
                // With --watch, keep going: the user may have started the command during a failover.
            }
            return watchInterval == null ? showOnce(observation, output) : watch(observation, watchInterval, output);
        }
    }

    private ExitCode showOnce(Observation observation, Output output) {
        Snapshot snapshot = observation.settledSnapshot();
        DeploymentStatus status = toStatus(observation, snapshot);
        show(status, output::lines, output);
        // A no-primary finding without a shard means that a proxy answers, but the server behind it does not.
        boolean onlyProxyAnswers = snapshot.findings().stream()
                .anyMatch(finding -> finding.code().equals("no-primary") && finding.shard() == null);
        if (onlyProxyAnswers && failOn == null) {
            return ExitCode.CANNOT_CONNECT;
        }
        Severity threshold = failOn == null ? Severity.ERROR : failOn;
        return threshold.isReached(DeploymentStatus.findings(snapshot, status.backup()))
                ? ExitCode.FINDINGS
                : ExitCode.OK;
    }

    private DeploymentStatus toStatus(Observation observation, Snapshot snapshot) {
        return DeploymentStatus.of(
                deployment.toString(),
                observation.watcher().deployment(),
                snapshot,
                backup == null ? null : backupAge.examine(backup));
    }

    private ExitCode watch(Observation observation, Duration interval, Output output) throws InterruptedException {
        try (Screen screen = Screen.open(output, !output.isJson())) {
            // Stop when stdout is closed, as by the end of a pipe.
            while (output.hasReader()) {
                show(toStatus(observation, observation.snapshot()), screen, output);
                Thread.sleep(interval.toMillis());
            }
            return ExitCode.OK;
        }
    }

    /** Without a primary, still shows the remaining nodes and what the sentinels report. */
    private ExitCode showWithoutPrimary(Observation observation, TopologyException failure, Output output) {
        DeploymentStatus status = toStatus(observation, observation.snapshot());
        if (output.isJson() || status.anyServerAnswered() || backup != null) {
            show(status, output::lines, output);
        }
        if (failOn != null && failure.kind() == TopologyException.Kind.NO_PRIMARY) {
            return ExitCode.FINDINGS;
        }
        throw failure;
    }

    private static void show(DeploymentStatus status, Screen screen, Output output) {
        output.result(
                status,
                _ -> screen.show(
                        Output.stdoutIsTerminal()
                                ? StatusText.terminalLines(status, Output.terminalColumns())
                                : StatusText.lines(status)));
    }
}
