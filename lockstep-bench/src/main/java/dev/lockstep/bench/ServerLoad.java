package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.cluster.SlotHash;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Measures the load that idle Lockstep clients put on the servers, normally and while a primary is down. The numbers come from the servers'
 * INFO counters.
 *
 * <p>Each client has its own threads and connections, so to a server it looks like an application process.
 */
public final class ServerLoad {

    private static final List<Options.Spec> OPTIONS = List.of(
            new Options.Spec(
                    "--clients", "number of clients; no client and one client are also measured as baselines", 100, 2),
            new Options.Spec("--millis", "duration of the measurement, in milliseconds", 5_000, 1),
            new Options.Spec("--shards", "number of cluster shards; 0 for Sentinel", 0, 0));

    /**
     * The failure detection timeout. It is long enough that no failover starts, so the clients search for a primary during the whole
     * measurement.
     */
    private static final Duration DOWN_AFTER = Duration.ofMinutes(2);

    private static final String KEY = "load";

    private ServerLoad() {}

    public static void main(String... arguments) throws InterruptedException {
        run(System.out, arguments);
    }

    /**
     * The load on one server.
     *
     * @param commands commands per second
     * @param infos INFO commands per second
     * @param cpu percent of one core
     */
    record Row(
            String situation, String server, int clients, long connections, double commands, double infos, double cpu) {

        private String markdown() {
            return format(
                    "| %s | %s | %d | %d | %,.0f | %s | %.1f |",
                    situation,
                    server,
                    clients,
                    connections,
                    commands,
                    Double.isNaN(infos) ? "" : format("%,.0f", infos),
                    cpu);
        }
    }

    static List<Row> run(PrintStream out, String... arguments) throws InterruptedException {
        Options options = Options.parse(ServerLoad.class, OPTIONS, arguments);
        int shards = options.number("--shards");
        LocalRedis plan = shards == 0
                ? LocalRedis.sentinel().replicas(2).downAfter(DOWN_AFTER)
                : LocalRedis.cluster().shards(shards).replicas(1).nodeTimeout(DOWN_AFTER);
        Map<String, List<Row>> bySituationAndServer = new LinkedHashMap<>();
        for (int clients : List.of(0, 1, options.number("--clients"))) {
            try (LocalDeployment redis = plan.config("appendonly", "no").start()) {
                if (clients == 0) {
                    out.println(redis.serverVersion() + ", " + new Servers(shards, shards == 0 ? 2 : 1) + ".");
                }
                for (Row row : measure(redis, clients, options.number("--millis"))) {
                    bySituationAndServer
                            .computeIfAbsent(row.situation() + row.server(), key -> new ArrayList<>())
                            .add(row);
                }
            }
        }
        List<Row> rows =
                bySituationAndServer.values().stream().flatMap(List::stream).toList();
        out.println(
                "\n| Situation | Server | Clients | Connections | Commands/s | `INFO`/s | CPU (percent of a core) |");
        out.println("|---|---|---|---|---|---|---|");
        rows.forEach(row -> out.println(row.markdown()));
        return rows;
    }

    private static List<Row> measure(LocalDeployment redis, int clients, int millis) throws InterruptedException {
        boolean cluster = redis.sentinels().isEmpty();
        LocalServer primary = cluster ? redis.primary(SlotHash.getSlot(KEY)) : redis.primary();
        Map<String, LocalServer> servers = new LinkedHashMap<>();
        servers.put("The primary", primary);
        servers.put("Its replica", redis.replicas(primary).getFirst());
        if (cluster) {
            servers.put(
                    "Another primary",
                    redis.primaries().stream()
                            .filter(other -> !other.equals(primary))
                            .findFirst()
                            .orElseThrow());
        } else {
            servers.put("A sentinel", redis.sentinels().getFirst());
        }
        List<Lockstep> connected = new ArrayList<>();
        try {
            for (int i = 0; i < clients; i++) {
                Lockstep client = Servers.connect(redis);
                connected.add(client);
                client.primary().sync().set(KEY, "written");
                client.replica().sync().get(KEY);
            }
            List<Row> rows = sampleCounters("At rest", servers, clients, millis);
            primary.kill();
            servers.values().remove(primary);
            rows.addAll(sampleCounters("Primary down", servers, clients, millis));
            return rows;
        } finally {
            connected.forEach(Lockstep::close);
        }
    }

    private static List<Row> sampleCounters(String situation, Map<String, LocalServer> servers, int clients, int millis)
            throws InterruptedException {
        Thread.sleep(millis); // until the clients have settled, and their code is compiled
        List<String> names = List.copyOf(servers.keySet());
        List<ServerCounters> before =
                servers.values().stream().map(ServerCounters::of).toList();
        Thread.sleep(millis);
        List<ServerCounters> after =
                servers.values().stream().map(ServerCounters::of).toList();
        List<Row> rows = new ArrayList<>();
        for (int i = 0; i < names.size(); i++) {
            ServerCounters from = before.get(i);
            ServerCounters to = after.get(i);
            double seconds = (to.sampledAtNanos() - from.sampledAtNanos()) / 1e9;
            rows.add(new Row(
                    situation,
                    names.get(i),
                    clients,
                    to.connections(),
                    (to.commands() - from.commands()) / seconds,
                    (to.infoCalls() - from.infoCalls()) / seconds,
                    100 * (to.cpuSeconds() - from.cpuSeconds()) / seconds));
        }
        return rows;
    }
}
