package dev.lockstep.bench;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import java.io.IOException;
import java.io.PrintStream;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;

/**
 * Benchmarks the latency of blocking calls at a fixed rate, through Lockstep, Lettuce, Redisson and Jedis, against one server. The clients
 * alternate in short rounds. Prints a Markdown table for each rate.
 */
public final class Latency {
    private static final int THREADS = 16;
    private static final List<Options.Spec> OPTIONS = Options.roundSpecs(
            10, 1_000, 1, new Options.Spec("--rate", "calls per second; 0 tests 1,000 and then 10,000", 0, 0));

    private final ExecutorService pool = Executors.newFixedThreadPool(THREADS);
    private final Options options;

    private Latency(Options options) {
        this.options = options;
    }

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments);
    }

    static void run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        new Latency(Options.parse(Latency.class, OPTIONS, arguments)).measure(out);
    }

    private void measure(PrintStream out) throws InterruptedException, IOException {
        Servers servers = Servers.STANDALONE;
        try (LocalDeployment deployment = servers.start();
                Lockstep cache = Servers.connect(deployment);
                OtherClients peers = servers.connectOtherClients(deployment)) {
            out.println("Alternating GET and SET from " + THREADS + " threads, values of 100 bytes, 10,000 keys; "
                    + deployment.serverVersion() + ", " + servers + "; " + options.describeRounds() + ".");
            List<Contender> contenders = peers.withLockstep(cache);
            Keys.fill(contenders.getFirst());
            warmUp(contenders);
            int only = options.number("--rate");
            for (int rate : only == 0 ? List.of(1_000, 10_000) : List.of(only)) {
                Map<String, List<double[]>> rounds = InterleavedRounds.runByName(
                        contenders, Contender::name, options, client -> round(client, rate));
                out.print("\n" + new LatencyTable(rate, rounds).markdown());
            }
        } finally {
            pool.shutdownNow();
        }
    }

    /** Calls at full speed, because at a low rate the JIT compiler would take minutes. This also fills the clients' pools. */
    private void warmUp(List<Contender> contenders) throws InterruptedException, IOException {
        RoundRunner load = new RoundRunner(options.number("--millis"));
        LoadShape shape = new LoadShape("the warm-up", THREADS, 1, 1);
        load.warmUp(contenders, shape, 2 * options.number("--warmups"));
    }

    private double[] round(Contender contender, int rate) throws InterruptedException {
        int count = Math.toIntExact(Math.max(1, (long) rate * options.number("--millis") / 1_000));
        FixedRate schedule = new FixedRate(rate, count, System::nanoTime, LockSupport::parkNanos);
        Callable<Object> thread = Executors.callable(() -> {
            try (Calls calls = contender.calls().apply(1)) {
                schedule.work(i -> CallingThread.call(calls, Keys.randomKey(ThreadLocalRandom.current()), i % 2 == 1));
            }
        });
        try {
            for (Future<Object> ended : pool.invokeAll(Collections.nCopies(THREADS, thread))) {
                ended.get();
            }
        } catch (ExecutionException e) {
            throw new IllegalStateException(contender.name() + " failed at " + rate + " calls/s", e);
        }
        return schedule.latenciesMicros();
    }
}
