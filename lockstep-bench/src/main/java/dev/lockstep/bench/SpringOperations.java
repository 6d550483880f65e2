package dev.lockstep.bench;

import static dev.lockstep.bench.SpringWorkload.cacheMiss;
import static dev.lockstep.bench.SpringWorkload.checkAndSet;
import static dev.lockstep.bench.SpringWorkload.hash;
import static dev.lockstep.bench.SpringWorkload.pipelinedTransactions;
import static dev.lockstep.bench.SpringWorkload.readRequest;
import static dev.lockstep.bench.SpringWorkload.sessionRequest;
import static dev.lockstep.bench.SpringWorkload.set;
import static dev.lockstep.bench.SpringWorkload.transaction;
import static dev.lockstep.bench.SpringWorkload.workers;
import static dev.lockstep.bench.Text.format;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.management.CompilationMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Benchmarks common Redis operations of a Spring Boot application, with Lockstep and with Spring Data Redis alone. Prints Markdown tables.
 */
public final class SpringOperations {

    static final List<Options.Spec> OPTIONS = Options.roundSpecs(
            11,
            150,
            10,
            new Options.Spec("--jit", "maximum seconds per benchmark to wait for JIT compilation to end", 180, 0),
            new Options.Spec("--table", "run only the Nth table of benchmarks; 0 runs all", 0, 0),
            new Options.Spec("--row", "run only the Nth benchmark of each table; 0 runs all", 0, 0),
            new Options.Spec("--shards", "number of cluster shards for the web request benchmarks", 30, 3));

    /** The JVM reports a compilation only when it ends, so the window must be longer than the longest one. */
    private static final Duration JIT_WINDOW = Duration.ofSeconds(5);

    /** The share of a window that an idle compiler may take. It never stops entirely, since rare paths keep getting hot. */
    private static final double JIT_IDLE_SHARE = 0.02;

    /** The setup of a table. DISTANT is one server with simulated latency, and WEB is a large cluster behind HTTP requests. */
    private enum Target {
        LOCAL,
        DISTANT,
        TLS,
        CLUSTER,
        WEB
    }

    private record Table(String title, Target target, List<SpringWorkload> rows) {}

    private SpringOperations() {}

    public static void main(String[] arguments) throws IOException, InterruptedException {
        run(Options.parse(SpringOperations.class, OPTIONS, arguments), System.out);
    }

    private static List<Table> tables(int shards) {
        List<SpringWorkload> families = Stream.of(100, 1000)
                .flatMap(size -> SpringWorkload.commandFamilies(size).stream())
                .toList();
        return List.of(
                new Table(
                        "One server",
                        Target.LOCAL,
                        List.of(
                                transaction(2),
                                checkAndSet(),
                                transaction(1000),
                                transaction(10_000),
                                hash(10_000),
                                set(100_000),
                                set(1_000_000))),
                new Table(
                        "One server, 1 ms away",
                        Target.DISTANT,
                        List.of(
                                transaction(2),
                                pipelinedTransactions(20),
                                pipelinedTransactions(200),
                                workers(32),
                                cacheMiss(true),
                                cacheMiss(false))),
                new Table("One server with TLS", Target.TLS, List.of(transaction(2))),
                new Table(
                        shards + " shards with a replica each, no pool",
                        Target.WEB,
                        List.of(sessionRequest(), readRequest())),
                new Table("One server", Target.LOCAL, families),
                new Table("3 shards", Target.CLUSTER, families));
    }

    static void run(Options options, PrintStream out) throws IOException, InterruptedException {
        for (Table table : select(tables(options.number("--shards")), options.number("--table"))) {
            try (LocalDeployment servers = start(table.target, options.number("--shards"));
                    SpringContender withLockstep = new SpringContender(true, properties(table.target, servers));
                    SpringContender withoutLockstep = new SpringContender(false, properties(table.target, servers))) {
                out.println("| " + table.title
                        + " | Lockstep time (µs) | Spring Data Redis time (µs) | Time ratio |\n|---|---|---|---|");
                List<String> stillCompiling = new ArrayList<>();
                for (SpringWorkload row : select(table.rows, options.number("--row"))) {
                    servers.flushAll();
                    List<SpringWorkload.Operation> operations = Stream.of(withLockstep, withoutLockstep)
                            .map(row.setUp())
                            .toList();
                    if (table.target == Target.DISTANT) {
                        servers.distance(Duration.ZERO); // more calls a second warm up sooner
                    }
                    if (!warmUp(operations, Duration.ofSeconds(options.number("--jit")))) {
                        stillCompiling.add(row.name());
                    }
                    if (table.target == Target.DISTANT) {
                        servers.distance(Duration.ofMillis(1));
                    }
                    out.println(measure(row.name(), operations, options));
                }
                out.println();
                if (!stillCompiling.isEmpty()) {
                    out.println("The warm-up reached its limit of " + options.number("--jit")
                            + " s while the JIT compiler was still busy. Affected results: "
                            + String.join("; ", stillCompiling) + ".\n");
                }
            }
        }
    }

    private static <T> List<T> select(List<T> all, int number) {
        return number == 0 ? all : all.stream().skip(number - 1L).limit(1).toList();
    }

    private static LocalDeployment start(Target target, int shards) {
        LocalRedis plan = switch (target) {
            case LOCAL, DISTANT, TLS ->
                LocalRedis.standalone().links(target == Target.DISTANT).tls(target == Target.TLS);
            case CLUSTER -> LocalRedis.cluster().replicas(0);
            // Startup waits half the node timeout for each replica, so the timeout is short at first.
            case WEB ->
                LocalRedis.cluster()
                        .shards(shards)
                        .replicas(1)
                        .nodeTimeout(Duration.ofSeconds(5))
                        .startWithin(Duration.ofMinutes(5));
        };
        LocalDeployment servers = plan.config("appendonly", "no").start();
        if (target == Target.WEB) {
            // With a short timeout, the gossip of 60 nodes takes a whole core.
            servers.dataNodes().forEach(node -> node.command("CONFIG", "SET", "cluster-node-timeout", "60000"));
        }
        return servers;
    }

    private static List<String> properties(Target target, LocalDeployment servers) {
        LocalServer seed = servers.primaries().get(0);
        String host = "spring.data.redis.host=" + seed.host();
        String port = "spring.data.redis.port=" + seed.port();
        String nodes = "spring.data.redis.cluster.nodes=" + seed.host() + ":" + seed.port();
        return switch (target) {
            case LOCAL, DISTANT -> List.of(host, port);
            case TLS ->
                List.of(
                        host,
                        port,
                        "spring.data.redis.ssl.bundle=redis",
                        "spring.ssl.bundle.pem.redis.truststore.certificate=file:" + servers.caFile());
            case CLUSTER -> List.of(nodes);
            case WEB ->
                List.of(
                        nodes,
                        "spring.data.redis.lettuce.pool.enabled=false",
                        "spring.main.web-application-type=servlet",
                        "server.address=127.0.0.1",
                        "server.port=0",
                        "server.shutdown=immediate",
                        "server.tomcat.max-keep-alive-requests=-1",
                        "server.tomcat.basedir=" + servers.directory().resolve("tomcat"),
                        "lockstep.session.propagation=cookie");
        };
    }

    /**
     * Runs the operations by turns until the JIT compiler is idle, since it takes CPU time from them. Both applications run in this JVM.
     *
     * @return false if the limit came first
     */
    private static boolean warmUp(List<SpringWorkload.Operation> operations, Duration limit)
            throws IOException, InterruptedException {
        CompilationMXBean compiler = ManagementFactory.getCompilationMXBean();
        long startNanos = System.nanoTime();
        while (System.nanoTime() - startNanos < limit.toNanos()) {
            long compiledMillis = compiler.getTotalCompilationTime();
            long windowStartNanos = System.nanoTime();
            while (System.nanoTime() - windowStartNanos < JIT_WINDOW.toNanos()) {
                for (SpringWorkload.Operation operation : operations) {
                    microsPerOperation(operation, TimeUnit.MILLISECONDS.toNanos(100));
                }
            }
            if (compiler.getTotalCompilationTime() - compiledMillis < JIT_IDLE_SHARE * JIT_WINDOW.toMillis()) {
                return true;
            }
        }
        return false;
    }

    private static String measure(String name, List<SpringWorkload.Operation> operations, Options options)
            throws IOException, InterruptedException {
        long nanos = TimeUnit.MILLISECONDS.toNanos(options.number("--millis"));
        List<List<Double>> micros = InterleavedRounds.run(
                        operations, options.number("--warmups"), options.number("--rounds"), operation ->
                                new double[] {microsPerOperation(operation, nanos)})
                .values()
                .stream()
                .map(rounds -> rounds.stream().map(round -> round[0]).toList())
                .toList();
        return format(
                "| %s | %,.0f | %,.0f | %s |",
                name,
                Ratios.median(micros.get(0).stream()),
                Ratios.median(micros.get(1).stream()),
                Ratios.of(micros.get(0), micros.get(1)));
    }

    private static double microsPerOperation(SpringWorkload.Operation operation, long nanos)
            throws IOException, InterruptedException {
        long startNanos = System.nanoTime();
        for (int count = 1; ; count++) {
            try {
                operation.run();
            } catch (ExecutionException e) {
                throw new IllegalStateException(e);
            }
            long elapsedNanos = System.nanoTime() - startNanos;
            if (elapsedNanos >= nanos) {
                return elapsedNanos / 1e3 / count;
            }
        }
    }
}
