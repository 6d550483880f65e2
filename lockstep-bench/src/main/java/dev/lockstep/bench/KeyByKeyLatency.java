package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.SampleLoad;
import dev.lockstep.sync.Sync;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import redis.clients.jedis.Jedis;

/**
 * Measures how a key-by-key copy, which reads changed keys with DUMP instead of using PSYNC, affects the latency of the source's clients.
 * It also measures how far the target lags for the hot key, a frequently written sorted set of the {@link SampleLoad}. Prints Markdown.
 */
public final class KeyByKeyLatency {

    private static final List<Options.Spec> OPTIONS = Options.roundSpecs(
            5, 10_000, 1, new Options.Spec("--rate", "commands per second; a third are writes", 1_500, 3));

    private static final List<ResultTable.Column> COLUMNS = List.of(
            new ResultTable.Column("GET p90 latency (µs)", 0, true),
            new ResultTable.Column("GET p99 latency (µs)", 0, false),
            new ResultTable.Column("Source CPU (%)", 1, false));

    /** A member of the hot key whose score is the time of its latest write, so that the target shows its own lag. */
    private static final String TIMESTAMP_MEMBER = "clock";

    private static final int LAG_SAMPLES_PER_SECOND = 10;
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private final LocalDeployment source;
    private final LocalDeployment target;
    private final Options options;
    private final SampleLoad load = new SampleLoad(new SplittableRandom(1));

    /** The samples of the hot key's lag, for each round with a copy. */
    private final List<double[]> lagsMillis = new ArrayList<>();

    private KeyByKeyLatency(LocalDeployment source, LocalDeployment target, Options options) {
        this.source = source;
        this.target = target;
        this.options = options;
    }

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(KeyByKeyLatency.class, OPTIONS, arguments);
        try (LocalDeployment source = Servers.STANDALONE.start();
                LocalDeployment target = Servers.STANDALONE.start()) {
            return new KeyByKeyLatency(source, target, options).measure(out);
        }
    }

    private Results measure(PrintStream out) throws InterruptedException, IOException {
        // Denying PSYNC makes sync copy key by key.
        source.primary().command("ACL", "SETUSER", "default", "-psync");
        try (Jedis jedis = Servers.jedis(source.primary())) {
            SampleLoad.first().forEach(command -> send(jedis, command));
        }
        Results results = new Results("key-by-key-latency", source.serverVersion(), options, out);
        results.compare(
                format("%,d commands/s", options.number("--rate")),
                COLUMNS,
                List.of(true, false),
                withCopy -> withCopy ? "Key by key, with CLIENT TRACKING" : "No sync",
                withCopy -> withCopy ? roundWithCopy() : round(new double[0]));
        double[] counted = lagsMillis.stream()
                .skip(options.number("--warmups"))
                .flatMapToDouble(Arrays::stream)
                .toArray();
        out.printf(
                Locale.ROOT,
                "%nReplication lag of the hot key: median %.1f s, maximum %.1f s.%n",
                LatencyTable.percentile(Arrays.stream(counted), 500) / 1e3,
                LatencyTable.percentile(Arrays.stream(counted), 1_000) / 1e3);
        results.write();
        return results;
    }

    private double[] roundWithCopy() throws InterruptedException {
        source.primary()
                .command("ZADD", SampleLoad.HOT_KEY, Long.toString(System.currentTimeMillis()), TIMESTAMP_MEMBER);
        try (Sync sync = Servers.sync(source, target).pinTarget(false).start()) {
            Servers.awaitCaughtUp(sync, TIMEOUT);
            double[] lagMillis = new double[callsPerRound(LAG_SAMPLES_PER_SECOND)];
            lagsMillis.add(lagMillis);
            double[] figures = round(lagMillis);
            Servers.awaitCaughtUp(sync, TIMEOUT);
            return figures;
        }
    }

    /** @param lagMillis receives the samples of the hot key's lag; empty without a copy */
    private double[] round(double[] lagMillis) throws InterruptedException {
        int writeRate = options.number("--rate") / 3;
        int readRate = options.number("--rate") - writeRate;
        List<SampleLoad.Command> writes =
                Stream.generate(load::nextWrite).limit(callsPerRound(writeRate)).toList();
        List<SampleLoad.Command> reads =
                Stream.generate(load::nextRead).limit(callsPerRound(readRate)).toList();
        ExecutorService threads = Executors.newCachedThreadPool();
        try (Jedis reader = Servers.jedis(source.primary());
                Jedis writer = Servers.jedis(source.primary());
                Jedis timestampWriter = Servers.jedis(source.primary());
                Jedis targetReader = Servers.jedis(target.primary())) {
            ServerCounters before = ServerCounters.of(source.primary());
            long startMillis = System.currentTimeMillis();
            // Three tasks: reads, writes, and lag sampling. Only the latencies of the reads (index 0) are reported.
            List<Future<double[]>> ended = threads.invokeAll(List.of(
                    atFixedRate(readRate, i -> send(reader, reads.get(i))),
                    atFixedRate(writeRate, i -> send(writer, writes.get(i))),
                    atFixedRate(LAG_SAMPLES_PER_SECOND, i -> {
                        if (i < lagMillis.length) {
                            lagMillis[i] = System.currentTimeMillis()
                                    - Math.max(
                                            (double) startMillis,
                                            targetReader.zscore(SampleLoad.HOT_KEY, TIMESTAMP_MEMBER));
                        }
                        timestampWriter.zadd(SampleLoad.HOT_KEY, (double) System.currentTimeMillis(), TIMESTAMP_MEMBER);
                    })));
            ServerCounters after = ServerCounters.of(source.primary());
            List<double[]> micros = new ArrayList<>();
            for (Future<double[]> each : ended) {
                micros.add(each.get());
            }
            // Percentiles are in thousandths: 900 is p90.
            return new double[] {
                LatencyTable.percentile(Arrays.stream(micros.getFirst()), 900),
                LatencyTable.percentile(Arrays.stream(micros.getFirst()), 990),
                100
                        * (after.cpuSeconds() - before.cpuSeconds())
                        / ((after.sampledAtNanos() - before.sampledAtNanos()) / 1e9)
            };
        } catch (ExecutionException e) {
            throw new IllegalStateException("The load generator failed", e);
        } finally {
            threads.shutdownNow();
        }
    }

    private int callsPerRound(int perSecond) {
        return Math.toIntExact(Math.max(1, (long) perSecond * options.number("--millis") / 1_000));
    }

    /** Makes calls at this rate for a round, and returns their latencies. */
    private Callable<double[]> atFixedRate(int perSecond, IntConsumer call) {
        return () -> {
            FixedRate schedule =
                    new FixedRate(perSecond, callsPerRound(perSecond), System::nanoTime, LockSupport::parkNanos);
            schedule.work(call);
            return schedule.latenciesMicros();
        };
    }

    private static void send(Jedis jedis, SampleLoad.Command command) {
        List<String> words = command.words();
        jedis.sendCommand(
                () -> words.getFirst().getBytes(StandardCharsets.US_ASCII),
                words.subList(1, words.size()).toArray(String[]::new));
    }
}
