package dev.lockstep.bench;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Benchmarks the throughput of Lockstep's client, with all calls on the primary, against Lettuce, Redisson and Jedis. All run in one
 * process against the same servers.
 *
 * <p>Prints a Markdown table for each load. {@link OtherClients} has the settings of the other clients.
 */
public final class Throughput {

    private static final List<Options.Spec> OPTIONS = Options.roundSpecs(
            9,
            1_000,
            3,
            new Options.Spec("--shape", "run only the Nth workload; 0 runs all", 0, 0),
            new Options.Spec("--distance", "round-trip time to the servers, in milliseconds", 0, 0),
            new Options.Spec("--shards", "number of cluster shards; 0 for no cluster", 0, 0),
            new Options.Spec(
                    "--replicas", "replicas per primary; --replicas 0 with --shards 0 runs a standalone server", 2, 0));

    private static final List<ResultTable.Column> COLUMNS = List.of(
            new ResultTable.Column("ops/s", 0, true),
            new ResultTable.Column("Client CPU time (µs/op)", 1, false),
            new ResultTable.Column("Server CPU time (µs/op)", 1, false));

    private Throughput() {}

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(Throughput.class, OPTIONS, arguments);
        Servers servers = new Servers(options.number("--shards"), options.number("--replicas"));
        try (LocalDeployment deployment = servers.start(Duration.ofMillis(options.number("--distance")));
                Lockstep cache = Servers.connect(deployment);
                OtherClients peers = servers.connectOtherClients(deployment)) {
            Results results = new Results(
                    "throughput-" + servers.kind(),
                    "Alternating GET and SET, values of 100 bytes, 10,000 keys; " + deployment.serverVersion() + ", "
                            + servers,
                    options,
                    out);
            List<Contender> contenders = peers.withLockstep(cache);
            Keys.fill(contenders.getFirst());
            RoundRunner load = new RoundRunner(options.number("--millis"));
            // Warm up under the busiest load: with a single caller, the JIT compiler would take minutes.
            load.warmUp(contenders, LoadShape.BUSIEST, options.number("--warmups"));
            List<Contender> withBatches = new ArrayList<>(contenders);
            withBatches.add(1, new Contender("Lockstep, batched", window -> new BatchCalls(cache.primary(), window)));
            for (LoadShape shape : LoadShape.forServers(servers, options.number("--shape"))) {
                results.compare(
                        shape.name(),
                        COLUMNS,
                        shape.window() > 1 ? withBatches : contenders,
                        Contender::name,
                        contender -> load.run(contender, shape).figures());
            }
            results.write();
            return results;
        }
    }
}
