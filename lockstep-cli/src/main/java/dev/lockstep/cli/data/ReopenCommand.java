package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.DeploymentConverter;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.sync.CutOverOrder;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.slf4j.event.Level;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code lockstep reopen}: lets a source that a cut-over has closed accept writes again. */
@Command(
        name = "reopen",
        description = {
            "Lets the source of a cut-over accept writes again.",
            "A cut-over closes its source, which then answers writes with NOREPLICAS. This command restores the"
                    + " former settings of its servers. The source lacks what was written to the target since, and"
                    + " its new writes do not reach the target. To go back with all data, sync in the other"
                    + " direction instead, which reopens the source too."
        },
        footer = {
            "",
            "If the URI has no password, LOCKSTEP_SOURCE_AUTH is used, then REDISCLI_AUTH. For"
                    + " sentinels, LOCKSTEP_SOURCE_SENTINEL_AUTH is used, then REDIS_SENTINEL_PASSWORD.",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} reopen redis://old:6379"
        })
public final class ReopenCommand implements Callable<Integer> {

    @Parameters(
            paramLabel = "URI",
            description = "The source of the cut-over, as a URI or HOST:PORT.",
            converter = DeploymentConverter.ForSource.class)
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Deployment source;

    @Mixin
    private final CommonOptions common = new CommonOptions();

    @Override
    public Integer call() throws InterruptedException {
        Output output = common.output();
        List<String> warnings = new ArrayList<>();
        List<NodeAddress> reopened = CutOverOrder.reopenSource(source, warnings::add);
        output.line(
                reopened.isEmpty()
                        ? "No server that answers was closed by a cut-over. Nothing was changed."
                        : "Reopened " + reopened.stream().map(String::valueOf).collect(Collectors.joining(", "))
                                + ". Writes there do not reach the target of the cut-over.");
        warnings.forEach(warning -> output.event(Level.WARN, warning));
        return (warnings.isEmpty() ? ExitCode.OK : ExitCode.FAILURE).code();
    }
}
