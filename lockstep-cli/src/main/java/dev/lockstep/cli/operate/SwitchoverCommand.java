package dev.lockstep.cli.operate;

import dev.lockstep.cli.shared.CommandRefusedException;
import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.doctor.Observation;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.TopologyWatcher;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep switchover}: makes a replica the primary, without losing a write. */
@Command(
        name = "switchover",
        description = {
            "Makes a replica the primary without losing an acknowledged write.",
            "Use it before maintenance, for example. If it cannot be sure that no write gets lost, it refuses and says"
                    + " why. If it fails halfway, or you stop it with Ctrl-C, it restores what it has changed."
        },
        footer = {
            "",
            "It works with a Sentinel group and with a Redis Cluster. If a cluster has several shards, --to is needed: it"
                    + " also says which shard you mean.",
            "",
            "Writes wait for less than a second. Clients that still use the old primary after that get the error"
                    + " READONLY or MOVED. With --to, a Sentinel group can take up to 10 s longer, because the sentinels"
                    + " must first see the priority of that replica.",
            "",
            "For the forms of a URI see: ${ROOT-COMMAND-NAME} status --help",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} switchover 'redis-sentinel://127.0.0.1:26379#mymaster'",
            "  ${ROOT-COMMAND-NAME} switchover --to 127.0.0.1:7003 redis-cluster://127.0.0.1:7000"
        })
public final class SwitchoverCommand implements Callable<Integer> {

    @Parameters(paramLabel = "URI", description = "The deployment, best in quotes.")
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Deployment deployment;

    @Option(
            names = "--to",
            paramLabel = "HOST:PORT",
            description = "The replica that becomes the primary. Default: the sentinels choose.",
            order = 1)
    private @Nullable NodeAddress to;

    @Option(
            names = "--accept-differences",
            description = "Go on even if applications could not log in or write at the new primary, or if it aborts"
                    + " an atomic slot migration.",
            order = 2)
    private boolean acceptDifferences;

    @Mixin
    private final CommonOptions common = CommonOptions.withJson(3, "Print one JSON object.");

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        return StopSignal.run(ExitCode.INTERRUPTED, () -> run(output));
    }

    private ExitCode run(Output output) {
        try (Observation observation = new Observation(deployment)) {
            observation.awaitPrimary();
            rejectUnsupportedEndpoint(observation.watcher());
            Switchover result = Switchover.run(observation.watcher(), to, acceptDifferences, output::progress);
            SwitchoverFacts facts = SwitchoverFacts.of(deployment, result);
            output.result(facts, facts::print);
            return ExitCode.OK;
        } catch (SwitchoverException e) {
            if (Thread.currentThread().isInterrupted()) {
                output.progress("lockstep: " + e.getMessage()); // the user must learn what the stop left behind
            }
            throw e;
        }
    }

    /**
     * Refuses a single redis:// address, whose clients this command cannot redirect, and a deployment that hides its replication offsets.
     */
    private void rejectUnsupportedEndpoint(TopologyWatcher watcher) {
        String advice = "If a managed service or a proxy is behind it, start the failover there";
        if (deployment.mode() == Deployment.Mode.STANDALONE) {
            throw refusal(
                    watcher.deployment().mode() == Deployment.Mode.CLUSTER
                            ? "redis:// names one address, and that leads to a Redis Cluster. " + advice
                                    + ". If you run the cluster yourself, give redis-cluster://host:port"
                            : "redis:// names one address, and nothing would lead its clients to another primary. "
                                    + advice
                                    + ". If sentinels watch the server, give them (redis-sentinel://host:26379#name)");
        }
        // unkeptPromises() maps each unsupported guarantee to its reason. Durable writes need replication offsets, as
        // a switchover does.
        String noOffsetsReason = watcher.current().unkeptPromises().get(Promise.DURABLE_WRITES);
        if (noOffsetsReason != null) {
            throw refusal(noOffsetsReason + ", so nothing proves that a replica has every write. " + advice);
        }
    }

    /** The command's own refusal, worded like those of {@link Switchover}. */
    private static CommandRefusedException refusal(String reason) {
        return new CommandRefusedException("The switchover was refused: " + reason + ". Nothing was changed");
    }
}
