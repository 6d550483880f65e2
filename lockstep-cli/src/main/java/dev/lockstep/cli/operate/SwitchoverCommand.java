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
import java.util.EnumSet;
import java.util.Set;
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
            "Promotes a replica to primary without losing an acknowledged write.",
            "Typically used before maintenance. The switchover is refused if any write could be lost. If it"
                    + " fails or is interrupted with Ctrl-C, its changes are rolled back."
        },
        footer = {
            "",
            "Works with Sentinel and Redis Cluster. In a cluster with several shards, --to is"
                    + " required and also selects the shard.",
            "",
            "Writes are paused for less than a second, or about a second longer while waiting for the"
                    + " sentinels. Clients that then still use the old primary get a READONLY or MOVED error."
                    + " With Sentinel and --to, the command can take up to"
                    + " 10 s longer, because the sentinels must first pick up the replica's new priority.",
            "",
            "For the URI syntax, see: ${ROOT-COMMAND-NAME} status --help",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} switchover 'redis-sentinel://127.0.0.1:26379#mymaster'",
            "  ${ROOT-COMMAND-NAME} switchover --to 127.0.0.1:7003 redis-cluster://127.0.0.1:7000"
        })
public final class SwitchoverCommand implements Callable<Integer> {

    @Parameters(paramLabel = "URI", description = "The deployment, as a redis-sentinel:// or redis-cluster:// URI.")
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Deployment deployment;

    @Option(
            names = "--to",
            paramLabel = "HOST:PORT",
            description = "The replica to promote. Default: chosen by the sentinels.",
            order = 1)
    private @Nullable NodeAddress to;

    @Option(
            names = "--accept-differences",
            description = "Proceed even if the new primary lacks a user, a module or the primary's persistence, would"
                    + " reject writes or evict keys, or an atomic slot migration would be aborted.",
            order = 2)
    private boolean acceptDifferences;

    @Option(
            names = "--wait-for-sentinels",
            negatable = true,
            description = "Pause writes about 1 s longer, until the sentinels name the new primary, and then disconnect"
                    + " the clients, so that they get no READONLY or UNBLOCKED error. Default: only for clients"
                    + " that cannot be Lockstep's. Before Redis 7.2, the option can fail writes of Lockstep's"
                    + " client.",
            order = 3)
    private @Nullable Boolean waitForSentinels;

    @Mixin
    private final CommonOptions common = CommonOptions.withJson(4, "Print one JSON object.");

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        return StopSignal.run(ExitCode.INTERRUPTED, () -> run(output));
    }

    private ExitCode run(Output output) {
        try (Observation observation = new Observation(deployment)) {
            observation.awaitPrimary();
            rejectUnsupportedEndpoint(observation.watcher());
            Switchover result =
                    Switchover.run(observation.watcher(), to, options(), output::progress, output::progress);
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

    private Set<Switchover.Option> options() {
        Set<Switchover.Option> options = EnumSet.noneOf(Switchover.Option.class);
        if (acceptDifferences) {
            options.add(Switchover.Option.ACCEPT_DIFFERENCES);
        }
        if (waitForSentinels != null) {
            options.add(
                    waitForSentinels ? Switchover.Option.WAIT_FOR_SENTINELS : Switchover.Option.NO_WAIT_FOR_SENTINELS);
        }
        return options;
    }

    /**
     * Refuses a single redis:// address, whose clients this command cannot redirect, and a deployment that hides its replication offsets.
     */
    private void rejectUnsupportedEndpoint(TopologyWatcher watcher) {
        String advice = "If this is a managed service or a proxy, use its own failover feature";
        if (deployment.mode() == Deployment.Mode.STANDALONE) {
            throw refusal(
                    watcher.deployment().mode() == Deployment.Mode.CLUSTER
                            ? "the redis:// address belongs to a Redis Cluster. If you run the cluster yourself,"
                                    + " rerun with a redis-cluster://host:port URI. " + advice
                            : "a redis:// URI is a fixed address, so clients would not find the new primary. If"
                                    + " Sentinel monitors the server, rerun with a redis-sentinel://host:26379#name"
                                    + " URI. " + advice);
        }
        // unkeptPromises() maps each unsupported guarantee to its reason. Durable writes need replication offsets, as
        // a switchover does.
        String noOffsetsReason = watcher.current().unkeptPromises().get(Promise.DURABLE_WRITES);
        if (noOffsetsReason != null) {
            throw refusal(noOffsetsReason + ", so Lockstep cannot verify that a replica has all writes. " + advice);
        }
    }

    /** The command's own refusal, worded like those of {@link Switchover}. */
    private static CommandRefusedException refusal(String reason) {
        return new CommandRefusedException("The switchover was refused: " + reason + ". Nothing was changed");
    }
}
