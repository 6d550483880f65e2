package dev.lockstep.bench;

import dev.lockstep.client.Durability;
import dev.lockstep.client.Lockstep;
import dev.lockstep.client.View;
import dev.lockstep.local.LocalDeployment;
import java.io.IOException;
import java.util.List;

/**
 * Benchmarks the throughput and latency of writes that two replicas must confirm: Lockstep against SET and WAIT with Jedis and Lettuce.
 * Prints a Markdown table for each number of writers.
 */
public final class DurableWrites {

    private static final int REPLICAS = 2;
    private static final List<Options.Spec> OPTIONS = Options.roundSpecs(
            7, 1_000, 2, new Options.Spec("--writers", "number of writers; 0 tests 1, 16, 64 and 256 in turn", 0, 0));

    private static final List<ResultTable.Column> COLUMNS = List.of(
            new ResultTable.Column("writes/s", 0, true),
            new ResultTable.Column("p50 latency (µs)", 0, false),
            new ResultTable.Column("p99 latency (µs)", 0, false));

    private DurableWrites() {}

    public static void main(String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(DurableWrites.class, OPTIONS, arguments);
        try (LocalDeployment redis = new Servers(0, REPLICAS).start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            Results results = new Results(
                    "durable-writes",
                    "SET of 100 bytes; " + redis.serverVersion() + ", " + new Servers(0, REPLICAS),
                    options,
                    System.out);
            int only = options.number("--writers");
            for (int writers : only == 0 ? List.of(1, 16, 64, 256) : List.of(only)) {
                compare(redis, cache, writers, options.number("--millis"), results);
            }
            results.write();
        }
    }

    private static void compare(LocalDeployment redis, Lockstep cache, int writers, int millis, Results results)
            throws InterruptedException, IOException {
        int port = redis.primary().port();
        View<String, String> durable = cache.primary().writing(Durability.allReplicas());
        List<WriteMethod> methods = List.of(
                WriteMethod.lockstep("Lockstep, async, allReplicas()", durable, writers),
                WriteMethod.blockingLockstep("Lockstep, a thread per writer, allReplicas()", durable, writers),
                WriteMethod.jedis(port, writers, REPLICAS),
                WriteMethod.lettuce(port, writers, REPLICAS),
                WriteMethod.sharedLettuce(port, writers, REPLICAS),
                WriteMethod.lockstep("Lockstep, async, no durability", cache.primary(), writers));
        try {
            results.compare(
                    writers == 1 ? "1 writer" : writers + " writers",
                    COLUMNS,
                    methods,
                    WriteMethod::name,
                    method -> new DurableRound(method, writers).run(millis));
        } finally {
            methods.forEach(method -> method.closer().run());
        }
    }
}
