package dev.lockstep.bench;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalProcess;
import dev.lockstep.readthrough.CachedDatabase;
import io.lettuce.core.RedisClient;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Benchmarks the delay from a database commit to the deletion of its cached keys in Redis: with Lockstep's reader of the database log, and
 * with Debezium's engine if that is on the class path.
 *
 * <p>Each round starts one of them in a new JVM, and warms it up. Keyspace notifications time the deletions, so all are measured alike.
 */
public final class FollowSpeed {

    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec("--rounds", "measured rounds per implementation", 3, 1),
            new Options.Spec("--warmups", "warm-up rounds, not measured", 0, 0),
            new Options.Spec("--commits", "single-row commits per round", 500, 1),
            new Options.Spec("--rows", "rows in the large update", 100_000, 100));

    private static final List<ResultTable.Column> COLUMNS = List.of(
            new ResultTable.Column("p50 latency (ms)", 2, true),
            new ResultTable.Column("p99 latency (ms)", 1, true),
            new ResultTable.Column("rows/s", 0, true));

    /**
     * A program under benchmark, which reads the database log and deletes the keys of changed rows.
     *
     * @param program a main class or a source file. Its arguments are the database URL, the Redis URI and {@code setting}
     */
    private record Deleter(String name, String program, String setting) {}

    /** An application process that only reads the database log and invalidates keys. */
    static final class Following {
        private Following() {}

        public static void main(String... arguments) throws SQLException, InterruptedException {
            PriceTable.cache(CachedDatabase.of(Lockstep.connect(arguments[1]), PriceTable.pool(arguments[0])));
            Thread.sleep(Long.MAX_VALUE);
        }
    }

    private final LocalDeployment servers;
    private final RedisCommands<String, String> redis;
    private final PriceTable table;
    private final int commits;
    private final int rows;
    private final Map<String, Long> deletedAtNanos = new ConcurrentHashMap<>();

    private FollowSpeed(LocalDeployment servers, RedisClient client, PriceTable table, Options options) {
        this.servers = servers;
        this.table = table;
        commits = options.number("--commits");
        rows = options.number("--rows");
        redis = client.connect().sync();
        var events = client.connectPubSub();
        events.addListener(new RedisPubSubAdapter<>() {
            @Override
            public void message(String channel, String key) {
                deletedAtNanos.putIfAbsent(key, System.nanoTime());
            }
        });
        events.sync().subscribe("__keyevent@0__:del");
    }

    public static void main(String... arguments) throws Exception {
        run(System.out, arguments);
    }

    static Results run(PrintStream out, String... arguments) throws InterruptedException, IOException, SQLException {
        Options options = Options.parse(FollowSpeed.class, OPTIONS, arguments);
        List<Deleter> deleters = new ArrayList<>(List.of(new Deleter("Lockstep", Following.class.getName(), "")));
        if (FollowSpeed.class.getResource("/io/debezium/engine/DebeziumEngine.class") != null) {
            String source = SyncProcess.checkout()
                    .resolve("lockstep-bench/debezium/DebeziumDeleter.java")
                    .toString();
            Stream.of("default", "tuned")
                    .forEach(setting -> deleters.add(new Deleter("Debezium, " + setting, source, setting)));
        }
        int rows = options.number("--rows");
        try (LocalDeployment redis = Servers.STANDALONE.start();
                RedisClient client = RedisClient.create(redis.uri());
                PriceTable table = new PriceTable(Math.max(rows, 4 * options.number("--commits")))) {
            Results results = new Results(
                    "follow",
                    options.number("--commits") + " single-row commits, and one commit of " + rows + " rows; "
                            + redis.serverVersion() + " and " + table.version(),
                    options,
                    out);
            results.compare(
                    "Invalidation latency (commit to eviction)",
                    COLUMNS,
                    deleters,
                    Deleter::name,
                    new FollowSpeed(redis, client, table, options)::runRound);
            results.write();
            return results;
        }
    }

    private double[] runRound(Deleter deleter) throws InterruptedException {
        await(table::dropSlots);
        redis.flushall();
        LocalProcess process = LocalProcess.start(folder -> List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx1g",
                "-XX:-UsePerfData",
                // Under load Debezium warns for each row, which would slow it down.
                "-Dorg.slf4j.simpleLogger.log.io.debezium=error",
                "-Djava.io.tmpdir=" + folder,
                "-cp",
                System.getProperty("java.class.path"),
                deleter.program(),
                table.url(),
                servers.uri(),
                deleter.setting()));
        try (process) {
            // Waits until the new process deletes keys.
            fill(1);
            await(() -> {
                table.updateRows(0, 1);
                return redis.exists(key(0)) == 0;
            });
            // Three warm-up runs, whose results are discarded.
            measureRowsPerSecond();
            measureLatenciesMillis(4 * commits, 0);
            measureRowsPerSecond();
            double[] millis = measureLatenciesMillis(commits, 10);
            return new double[] {millis[millis.length / 2], millis[millis.length * 99 / 100], measureRowsPerSecond()};
        }
    }

    /**
     * Commits single-row updates, and returns the sorted delays until their keys are deleted. The pauses between commits vary, so that they
     * do not align with a polling interval.
     */
    private double[] measureLatenciesMillis(int count, int maxPauseMillis) throws InterruptedException {
        fill(count);
        redis.configSet("notify-keyspace-events", "Eg");
        deletedAtNanos.clear();
        long[] committedAtNanos = new long[count];
        for (int id = 0; id < count; id++) {
            Thread.sleep(maxPauseMillis == 0 ? 0 : 1 + id * 7L % maxPauseMillis);
            table.updateRows(id, id + 1);
            committedAtNanos[id] = System.nanoTime();
        }
        await(() -> IntStream.range(0, count).allMatch(id -> deletedAtNanos.containsKey(key(id))));
        redis.configSet("notify-keyspace-events", "");
        return IntStream.range(0, count)
                .mapToDouble(id -> (Objects.requireNonNull(deletedAtNanos.get(key(id))) - committedAtNanos[id]) / 1e6)
                .sorted()
                .toArray();
    }

    private double measureRowsPerSecond() throws InterruptedException {
        fill(rows);
        table.updateRows(0, rows);
        long committedAtNanos = System.nanoTime();
        // the log reader keeps a few keys of its own
        await(() -> redis.dbsize() < 100 && redis.keys("prices:~v2:[0-9]*").isEmpty());
        return rows * 1e9 / (System.nanoTime() - committedAtNanos);
    }

    private void fill(int count) {
        redis.mset(IntStream.range(0, count).boxed().collect(Collectors.toMap(FollowSpeed::key, id -> "old")));
    }

    private static String key(int id) {
        return "prices:~v2:" + id;
    }

    static void await(BooleanSupplier condition) throws InterruptedException {
        long startNanos = System.nanoTime();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - startNanos > TIMEOUT.toNanos()) {
                throw new IllegalStateException(
                        "No change arrived from the database log for " + TIMEOUT.toSeconds() + " s");
            }
            Thread.sleep(5);
        }
    }
}
