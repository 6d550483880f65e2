package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.Objects;
import redis.clients.jedis.Jedis;

/**
 * Benchmarks {@code lockstep sync} in key-by-key mode (copying with DUMP instead of PSYNC) and {@code lockstep verify} (comparing two
 * deployments) against a minimal SCAN and DUMP program. Prints Markdown tables.
 */
public final class KeyTools {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "measured runs per program", 3, 1),
            new Options.Spec("--warmups", "warm-up rounds, not measured", 0, 0),
            new Options.Spec("--keys", "total number of strings and hashes", 300_000, 1));

    private static final List<ResultTable.Column> COLUMNS = List.of(
            new ResultTable.Column("Duration (s)", 2, true),
            new ResultTable.Column("Client CPU time (s)", 2, true),
            new ResultTable.Column("Server CPU time (s)", 2, true),
            new ResultTable.Column("Commands per key", 1, false));

    private static final int HEAP_MEGABYTES = 256;

    private static final String FILL_HASHES_SCRIPT = """
            local fields = {}
            for i = 1, 20 do fields[i] = 'field-' .. i end
            for i = 1, ARGV[1] do fields[2] = i redis.call('HSET', 'hash:' .. i, unpack(fields)) end""";

    private KeyTools() {}

    public static void main(String... arguments) throws InterruptedException, IOException {
        run(System.out, arguments).write();
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException {
        Options options = Options.parse(KeyTools.class, OPTIONS, arguments);
        int keys = options.number("--keys");
        SyncProcess.prepare();
        try (LocalDeployment source = Servers.STANDALONE.start();
                LocalDeployment target = Servers.STANDALONE.start();
                Jedis jedis = Servers.jedis(source.primary())) {
            CopyData.COMPRESSIBLE.fill(jedis, keys - keys / 4);
            jedis.eval(FILL_HASHES_SCRIPT, 0, String.valueOf(keys / 4));
            Results results = new Results("key-tools", source.serverVersion(), options, out);
            results.compare(
                    format("Copy of %,d keys, key by key", keys),
                    COLUMNS,
                    withBaseline(PlainKeyTool.Copy.class, "sync", "--way", "key-by-key", "--until-caught-up"),
                    CopyMethod::name,
                    method -> {
                        target.primary().command("FLUSHALL");
                        return round(method, source.primary(), target.primary(), keys);
                    });
            results.compare(
                    format("`verify` of %,d keys", keys),
                    COLUMNS,
                    withBaseline(PlainKeyTool.Compare.class, "verify"),
                    CopyMethod::name,
                    method -> round(method, source.primary(), target.primary(), keys));
            return results;
        }
    }

    private static List<CopyMethod> withBaseline(Class<?> plain, String command, String... options) {
        return List.of(
                new LockstepCopy(HEAP_MEGABYTES, command, List.of(options)),
                new ProcessCopy("Plain program", plain, HEAP_MEGABYTES));
    }

    private static double[] round(CopyMethod method, LocalServer source, LocalServer target, int keys)
            throws IOException, InterruptedException {
        List<ServerCounters> before = List.of(ServerCounters.of(source), ServerCounters.of(target));
        CopyMethod.Cost cost = method.copy(source, target);
        List<ServerCounters> after = List.of(ServerCounters.of(source), ServerCounters.of(target));
        if ((Long) Objects.requireNonNull(target.command("DBSIZE")) < keys) {
            throw new IllegalStateException("Keys are missing from the target after copying with " + method.name());
        }
        double cpuSeconds = 0;
        double commands = 0;
        for (int i = 0; i < before.size(); i++) {
            cpuSeconds += after.get(i).cpuSeconds() - before.get(i).cpuSeconds();
            commands += after.get(i).commands() - before.get(i).commands();
        }
        return new double[] {cost.seconds(), cost.cpuSeconds(), cpuSeconds, commands / keys};
    }
}
