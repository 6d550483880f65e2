package dev.lockstep.cli.operate;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ConfigOption;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.cli.shared.TokenOption;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.TypedPath;
import dev.lockstep.watch.Access;
import dev.lockstep.watch.Watch;
import dev.lockstep.watch.WatchSettings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code lockstep watch}: monitors deployments, copies (running {@code sync} processes) and backups. It serves a web page and metrics, and
 * sends alarms.
 */
@Command(
        name = "watch",
        description = {
            "Monitors deployments, sync processes and backups, and sends alarms.",
            "Serves a dashboard, /metrics for Prometheus, /healthz and a JSON API until Ctrl-C. It"
                    + " never modifies a server."
        },
        footer = {
            "",
            "For the URI syntax, see: ${ROOT-COMMAND-NAME} status --help",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} watch 'redis-sentinel://127.0.0.1:26379#mymaster'",
            "  ${ROOT-COMMAND-NAME} watch shop=redis-cluster://10.0.0.1:7000 --alarm-command ./page-me"
        })
public final class WatchCommand implements Callable<Integer> {

    @Parameters(paramLabel = "[NAME=]URI", description = "The deployments, each as a URI or HOST:PORT.")
    private List<String> deployments = new ArrayList<>();

    @Option(
            names = "--copy",
            paramLabel = "[NAME=]URL",
            description = "Monitor the 'lockstep sync' process that listens at this URL, such as"
                    + " http://127.0.0.1:9641. If a job is split across processes with 'sync --member', give them all"
                    + " the same NAME. Can be repeated.",
            order = 1)
    private List<String> copies = new ArrayList<>();

    @Option(
            names = "--copy-lag",
            paramLabel = "TIME",
            description = "Report a sync job as lagging when its target is this far behind its source. Default: 10s.",
            order = 2)
    private @Nullable Duration copyLag;

    @Option(
            names = "--replica-lag",
            paramLabel = "TIME",
            description = "Replication lag at which a replica is reported as lagging. Default: 10s.",
            order = 3)
    private @Nullable Duration replicaLag;

    @Mixin
    private final AcceptOption accepted = new AcceptOption();

    @Option(
            names = "--backup",
            paramLabel = "[NAME=]DIR",
            description = "Monitor the backup in this directory. Can be repeated.",
            order = 5)
    private List<String> backups = new ArrayList<>();

    @Mixin
    private final BackupAgeOption backupAge = new BackupAgeOption();

    @Option(
            names = "--history",
            paramLabel = "DIR",
            description = "Directory that stores seven days of monitoring history. Default: lockstep-history.",
            order = 7)
    private Path history = Path.of("lockstep-history");

    @Mixin
    private final AlarmOptions alarms = new AlarmOptions();

    @Option(
            names = "--listen",
            paramLabel = "ADDRESS",
            description = "Serve HTTP on HOST:PORT. A port alone binds to 127.0.0.1. Default: 9640.",
            order = 40)
    private String listen = "9640";

    @Mixin
    private final TokenOption token = new TokenOption();

    @Mixin
    @SuppressWarnings("UnusedVariable") // picocli acts on it by itself
    private final ConfigOption config = new ConfigOption();

    @Mixin
    private final CommonOptions common = new CommonOptions();

    @Override
    public Integer call() throws Exception {
        Output output = common.output(/* asService= */ true);
        if (alarms.isTest()) {
            // The settings require an HTTP address, so the test passes a placeholder: port 0 and no token.
            WatchSettings settings =
                    common.validate(() -> alarms.addTo(new WatchSettings(Access.of("0", null), history)));
            return (Watch.testAlarm(settings, output::line) ? ExitCode.OK : ExitCode.FAILURE).code();
        }
        WatchSettings settings = common.validate(this::settings);
        common.warnIfPasswordIsVisible(output, "REDISCLI_AUTH");
        return StopSignal.run(ExitCode.OK, () -> {
            try (Watch watch = Watch.start(settings)) {
                output.line("The page is at " + watch.uri());
                // Blocks until Ctrl-C interrupts this thread.
                new CountDownLatch(1).await();
                return ExitCode.OK;
            }
        });
    }

    private WatchSettings settings() {
        if (deployments.isEmpty() && copies.isEmpty() && backups.isEmpty()) {
            throw common.usageError("Nothing to watch. Specify a deployment, such as redis://127.0.0.1:6379");
        }
        WatchSettings settings = alarms.addTo(new WatchSettings(token.httpAccess(listen), history));
        for (String text : deployments) {
            NamedArgument named = NamedArgument.uri(text);
            settings.deployment(named.name(), Deployment.parse(named.value(), System.getenv()));
        }
        for (String text : copies) {
            NamedArgument named = NamedArgument.url(text);
            settings.copy(named.name(), named.value());
        }
        for (String text : backups) {
            NamedArgument named = NamedArgument.folder(text);
            Path folder = TypedPath.of(named.value());
            settings.backup(named.name(), folder, () -> backupAge.examine(folder));
        }
        accepted.parseAll().forEach(settings::accept);
        if (replicaLag != null) {
            settings.replicaLag(replicaLag);
        }
        if (copyLag != null) {
            settings.copyLag(copyLag);
        }
        return settings;
    }
}
