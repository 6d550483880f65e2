package dev.lockstep.cli.drill;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep up}: real servers on this machine, for as long as the command runs. */
@Command(
        name = "up",
        description = {
            "Runs real Redis servers on 127.0.0.1 until you press Ctrl-C.",
            "The first line of output is the URI for connecting to the servers. When the command exits for"
                    + " any reason, the servers are stopped. Their files are deleted unless --dir is set."
        },
        footer = {
            "",
            "Kill or pause any of the listed processes to see what happens. With Sentinel or a cluster, a replica"
                    + " is promoted when its primary fails.",
            "",
            "The Sentinel master name is mymaster. Sentinels require a password only if you set one for them."
                    + " Cluster slots are divided evenly among the shards.",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} up sentinel",
            "  ${ROOT-COMMAND-NAME} up cluster --shards 4",
            "  REDISCLI_AUTH=mypassword ${ROOT-COMMAND-NAME} up sentinel --replicas 1"
        })
public final class UpCommand implements Callable<Integer> {
    private static final int MAX_POLLS = 150;
    private static final long POLL_MILLIS = 100;

    @Parameters(
            paramLabel = "standalone|sentinel|cluster",
            converter = UpKind.Converter.class,
            description = "standalone: one server. sentinel: a primary, 2 replicas and 3 sentinels. cluster: 3 shards,"
                    + " each with a primary and a replica.")
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private UpKind kind;

    @Option(
            names = "--shards",
            paramLabel = "N",
            description = "Number of cluster shards. Automatic failover requires at least 3.",
            order = 0)
    private @Nullable Integer shards;

    @Option(names = "--replicas", paramLabel = "N", description = "Number of replicas per primary.", order = 1)
    private @Nullable Integer replicas;

    @Option(
            names = "--sentinels",
            paramLabel = "N",
            description = "Number of sentinels. A failover requires a majority of them.",
            order = 2)
    private @Nullable Integer sentinels;

    @Option(
            names = "--port",
            paramLabel = "PORT",
            description = "Port of the standalone server, the first sentinel or the first cluster node; the others use"
                    + " consecutive ports. Default: 6379, 26379 or 7000, or free ports if these are in use.",
            order = 3)
    private @Nullable Integer port;

    @Mixin
    private final PasswordOptions secrets = new PasswordOptions();

    @Option(names = "--tls", description = "Accept only TLS connections, using generated certificates.", order = 15)
    private boolean tls;

    @Option(
            names = "--server-bin",
            paramLabel = "FILE",
            description =
                    "The redis-server or valkey-server binary to run. Default: the one on the PATH, or the bundled"
                            + " Redis if you run Lockstep from a source checkout.",
            order = 20)
    private @Nullable Path serverBin;

    @Option(
            names = "--dir",
            paramLabel = "FOLDER",
            description = "Directory for data, configuration and logs. Must be new or empty.",
            order = 21)
    private @Nullable Path dir;

    @Mixin
    private final CommonOptions common = CommonOptions.withJson(30, "Print one JSON object instead of text.");

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        LocalRedis plan = common.validate(() -> plan(output));
        return StopSignal.run(ExitCode.OK, () -> run(plan, output));
    }

    private LocalRedis plan(Output output) {
        LocalRedis plan = kind.plan(size(), port, output).tls(tls);
        String password = secrets.password(System.getenv(), output);
        String sentinelPassword = secrets.sentinelPassword(output);
        if (password != null) {
            plan.password(password);
        }
        if (sentinelPassword != null) {
            if (kind == UpKind.CLUSTER) {
                throw common.usageError("A sentinel password cannot be used with a cluster, which has no sentinels");
            }
            plan.sentinelPassword(sentinelPassword);
        }
        if (serverBin != null) {
            plan.serverBin(serverBin);
        }
        if (dir != null) {
            plan.dir(dir);
        }
        return plan;
    }

    private UpKind.Size size() {
        return new UpKind.Size(shards, replicas, sentinels);
    }

    private LocalDeployment start(LocalRedis plan, Output output) {
        try {
            return plan.start();
        } catch (LocalRedisException e) {
            if (port != null || kind.defaultPortsAreFree(size())) {
                throw e;
            }
            kind.useFreePorts(plan, size(), output); // another process took a default port after the check
            return plan.start();
        }
    }

    /** Waits until CLUSTER SLOTS lists the replicas, because many clients ask only once, when they connect. */
    private static void awaitReplicas(LocalDeployment cluster) throws InterruptedException {
        int replicas = cluster.dataNodes().size() - cluster.primaries().size();
        for (LocalServer node : cluster.dataNodes()) {
            for (int polls = 0; polls < MAX_POLLS && listedReplicas(node) < replicas; polls++) {
                Thread.sleep(POLL_MILLIS);
            }
        }
    }

    private static int listedReplicas(LocalServer node) {
        int listed = 0;
        try {
            if (node.command("CLUSTER", "SLOTS") instanceof List<?> ranges) {
                for (Object range : ranges) {
                    // The first slot, the last one, the primary, and then the replicas
                    listed += range instanceof List<?> parts ? parts.size() - 3 : 0;
                }
            }
            return listed;
        } catch (LocalRedisException _) {
            return Integer.MAX_VALUE; // the user has already killed this node, which is allowed
        }
    }

    private ExitCode run(LocalRedis plan, Output output) throws InterruptedException {
        output.progress("Starting servers ...");
        try (LocalDeployment deployment = start(plan, output)) {
            if (kind == UpKind.CLUSTER) {
                awaitReplicas(deployment);
            }
            UpFacts facts = UpFacts.of(deployment, tls);
            output.result(facts, facts::print);
            output.progress("Press Ctrl-C to stop the servers" + (dir == null ? " and delete their files." : "."));
            Thread.sleep(Long.MAX_VALUE);
        }
        return ExitCode.OK;
    }
}
