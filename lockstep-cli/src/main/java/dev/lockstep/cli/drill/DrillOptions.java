package dev.lockstep.cli.drill;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyFault;
import dev.lockstep.drill.DatabaseDrillSettings;
import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseSetup;
import dev.lockstep.drill.DrillEndpoint;
import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.FaultKind;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code lockstep drill}, and their conversion to settings. An option that is not given keeps the settings' default. */
final class DrillOptions {

    private static final String POSTGRESQL_RESOURCE = "/postgres-linux-x86_64.txz";

    enum Workload {
        /** The promises of the client, by {@link DrillOptions#clientSettings}. */
        CLIENT,
        /** Whether a copy stays equal, by {@link DrillOptions#copySettings}. */
        SYNC,
        /** Whether caches agree with their database, by {@link DrillOptions#databaseSettings}. */
        DATABASE;

        String id() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    @Option(
            names = "--workload",
            paramLabel = "WHAT",
            description = "What to test: client (the Java client's guarantees), sync (the target matches the source) or"
                    + " database (caches match the database). Default: client.",
            order = 0)
    private String workload = Workload.CLIENT.id();

    @Option(
            names = "--demo",
            description =
                    "Run a 30-second comparison of Lockstep and Lettuce under replication lag and a primary failure.",
            order = 0)
    private boolean demo;

    @Option(
            names = "--topology",
            paramLabel = "KIND",
            description =
                    "Servers to start: sentinel, cluster, or endpoint (behind a single address). Default: sentinel.",
            order = 1)
    private @Nullable String topology;

    @Option(
            names = "--endpoint",
            paramLabel = "MODEL",
            description = "Endpoint to simulate with --topology endpoint: elasticache, azure, envoy, plain or service"
                    + " (Kubernetes). Pass an unknown name to list all endpoint types. Default: elasticache.",
            order = 1)
    private @Nullable String endpoint;

    @Option(
            names = "--source",
            paramLabel = "KIND",
            description = "Source topology for --workload sync: standalone, sentinel or cluster. Default: chosen by the"
                    + " seed.",
            order = 9)
    private @Nullable String source;

    @Option(
            names = "--target",
            paramLabel = "KIND",
            description = "Target topology for --workload sync; same values as --source.",
            order = 10)
    private @Nullable String target;

    @Option(
            names = "--keys",
            paramLabel = "N",
            description = "Initial number of keys in the source for --workload sync.",
            order = 11)
    private @Nullable Integer keys;

    @Option(
            names = "--without-psync",
            paramLabel = "HOW",
            description =
                    "With --workload sync, test sync with PSYNC disabled on the source. The value selects how"
                            + " changes are detected: tracking (CLIENT TRACKING), events (keyspace notifications) or none"
                            + " (repeated full scans). The set of faults is fixed, and the default rate is 2000 writes per second.",
            order = 11)
    private @Nullable String withoutPsync;

    @Option(
            names = "--members",
            paramLabel = "N",
            description =
                    "With --workload sync, copy a cluster with N sync processes, each handling two shards. Injects a"
                            + " fixed set of overlapping faults every 20s.",
            order = 11)
    private @Nullable Integer members;

    @Option(
            names = "--duration",
            paramLabel = "TIME",
            description =
                    "How long to run the workload, up to 1h. The minimum is 5s for --workload client, otherwise 10s."
                            + " Default: 60s for client with a random fault schedule, 40s for sync, 30s for"
                            + " database.",
            order = 2)
    private @Nullable Duration duration;

    @Option(
            names = "--faults",
            paramLabel = "LIST",
            description = "Comma-separated faults to inject. Pass an unknown name to list the available faults. The"
                    + " default depends on --workload: client (all faults), database (slot migrations and faults on"
                    + " the primary), sync (the set named 'usual'). Atomic and cancelled slot migrations are never"
                    + " included by default.",
            order = 3)
    private @Nullable String faults;

    @Option(
            names = "--seed",
            paramLabel = "N",
            description =
                    "Random seed for the faults and the workload. The same seed gives the same schedule. Default: 1.",
            order = 4)
    private @Nullable Long seed;

    @Option(
            names = "--rate",
            paramLabel = "N",
            description = "Calls per second per client; with --workload sync, writes per second.",
            order = 5)
    private @Nullable Integer rate;

    @Option(names = "--threads", paramLabel = "N", description = "Threads per client.", order = 6)
    private @Nullable Integer threads;

    @Option(names = "--timeout", paramLabel = "TIME", description = "Timeout of each call.", order = 7)
    private @Nullable Duration timeout;

    @Option(
            names = "--server-bin",
            paramLabel = "FILE",
            description =
                    "The redis-server or valkey-server binary to run. Default: the one on the PATH, or the bundled"
                            + " Redis if you run Lockstep from a source checkout.",
            order = 8)
    private @Nullable Path serverBin;

    @Option(
            names = "--database-faults",
            paramLabel = "LIST",
            description = "Comma-separated faults to inject with --workload database, or 'none'. Database faults:"
                    + " end-connections, restart, switchover. Application faults: stale-address, stop-pod,"
                    + " cut-pod-redis, cut-pod-database. --follow adds waiting-replica, kill-follower and"
                    + " cut-followers. Default: all.",
            order = 12)
    private @Nullable String databaseFaults;

    @Option(
            names = "--database-bin",
            paramLabel = "FILE",
            description = "With --workload database, a MariaDB or MySQL server binary to run instead of PostgreSQL."
                    + " Requires --database-driver.",
            order = 13)
    private @Nullable Path databaseBin;

    @Option(
            names = "--database-driver",
            paramLabel = "JAR",
            description = "JDBC driver for --database-bin. With --follow, its directory must also contain the"
                    + " mysql-binlog-connector-java and zstd-jni jars.",
            order = 14)
    private @Nullable Path databaseDriver;

    @Option(
            names = "--pgpool-bin",
            paramLabel = "FILE",
            description =
                    "With --workload database, a Pgpool-II binary to run in front of PostgreSQL, routing reads to a"
                            + " replica.",
            order = 15)
    private @Nullable Path pgpoolBin;

    @Option(
            names = "--no-controls",
            description =
                    "With --workload database, reduce the load by skipping the conventional caches that normally run"
                            + " as a baseline.",
            order = 17)
    private boolean noControls;

    @Option(
            names = "--follow",
            description = "With --workload database, test a cache that is invalidated by reading the database's"
                    + " change log (WAL or binlog), rather than by the application code that writes the data.",
            order = 17)
    private boolean follow;

    /** Throws an IllegalArgumentException for an unknown workload. */
    Workload workload() {
        return Arrays.stream(Workload.values())
                .filter(known -> known.id().equals(workload))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException(
                        "Invalid value '" + workload + "' for --workload: expected client, sync or database"));
    }

    /** Returns the settings for {@code --workload database}. Throws IllegalArgumentException for an invalid or inapplicable option. */
    DatabaseDrillSettings databaseSettings() {
        rejectSyncOptions();
        rejectIfSet("--demo", demo ? true : null, "remove the option");
        String advice = "this workload has fixed load settings, so remove the option";
        rejectIfSet("--endpoint", endpoint, "remove the option");
        rejectIfSet("--rate", rate, advice);
        rejectIfSet("--threads", threads, advice);
        rejectIfSet("--timeout", timeout, advice);
        DrillSettings.Topology kind = parseTopology();
        DatabaseDrillSettings settings = DatabaseDrillSettings.random(kind, seed == null ? 1 : seed)
                .withServerBin(serverBin)
                .withDatabase(database());
        settings = duration == null ? settings : settings.withDuration(duration);
        return faults == null ? settings : settings.withFaults(FaultKind.parse(faults, kind));
    }

    private DatabaseSetup database() {
        if (databaseBin != null && databaseDriver == null) {
            throw new IllegalArgumentException(
                    "--database-bin requires a JDBC driver, which is not bundled for licensing reasons;"
                            + " add --database-driver with the jar of mariadb-java-client or mysql-connector-j");
        }
        if (databaseBin == null && DrillOptions.class.getResource(POSTGRESQL_RESOURCE) == null) {
            throw new IllegalArgumentException(
                    "--workload database requires PostgreSQL, which this package does not include;"
                            + " use the full jar: java -jar lockstep.jar drill --workload database");
        }
        // FOLLOWED and USUAL are the default setups with and without --follow.
        return new DatabaseSetup(
                databaseFaults == null
                        ? (follow ? DatabaseSetup.FOLLOWED : DatabaseSetup.USUAL).faults()
                        : DatabaseFault.parse(databaseFaults),
                requireFile("--database-bin", databaseBin),
                requireFile("--database-driver", databaseDriver),
                requireFile("--pgpool-bin", pgpoolBin),
                !noControls,
                follow);
    }

    private static @Nullable Path requireFile(String option, @Nullable Path file) {
        if (file != null && !Files.isRegularFile(file)) {
            throw new IllegalArgumentException("Invalid value for " + option + ": " + file + " is not a file");
        }
        return file;
    }

    private void rejectDatabaseOptions() {
        String advice = "use --workload " + Workload.DATABASE.id();
        rejectIfSet("--database-faults", databaseFaults, advice);
        rejectIfSet("--database-bin", databaseBin, advice);
        rejectIfSet("--database-driver", databaseDriver, advice);
        rejectIfSet("--pgpool-bin", pgpoolBin, advice);
        rejectIfSet("--no-controls", noControls ? true : null, advice);
        rejectIfSet("--follow", follow ? true : null, advice);
    }

    private DrillSettings.Topology parseTopology() {
        return DrillSettings.Topology.parse(topology == null ? "sentinel" : topology);
    }

    private void rejectSyncOptions() {
        String advice = workload() == Workload.CLIENT ? "use --workload " + Workload.SYNC.id() : "remove the option";
        rejectIfSet("--source", source, advice);
        rejectIfSet("--target", target, advice);
        rejectIfSet("--members", members, advice);
        rejectIfSet("--keys", keys, advice);
        rejectIfSet("--without-psync", withoutPsync, advice);
    }

    /** Returns the settings for {@code --workload sync}. Throws IllegalArgumentException for an invalid or inapplicable option. */
    CopyDrillSettings copySettings() {
        rejectDatabaseOptions();
        rejectIfSet("--demo", demo ? true : null, "remove the option");
        rejectIfSet("--topology", topology, "use --source and --target");
        rejectIfSet("--endpoint", endpoint, "remove the option");
        rejectIfSet("--threads", threads, "this workload has a single writer thread, so remove the option");
        rejectIfSet("--timeout", timeout, "remove the option");
        CopyDrillSettings settings = CopyDrillSettings.random(seed == null ? 1 : seed);
        if (faults != null) {
            settings = settings.withFaults(CopyFault.parse(faults));
        }
        settings = settings.between(kind(source), kind(target)).withServerBin(serverBin);
        if (withoutPsync != null) {
            settings = settings.withoutPsync(CopyDrillSettings.Changes.parse(withoutPsync));
        }
        settings = members == null ? settings : settings.withMembers(members);
        settings = duration == null ? settings : settings.withDuration(duration);
        settings = rate == null ? settings : settings.withRate(rate);
        return keys == null ? settings : settings.withKeys(keys);
    }

    private static CopyDrillSettings.@Nullable Kind kind(@Nullable String id) {
        return id == null ? null : CopyDrillSettings.Kind.parse(id);
    }

    private void rejectIfSet(String option, @Nullable Object value, String advice) {
        if (value != null) {
            throw new IllegalArgumentException(
                    option + " is not supported with --workload " + workload + "; " + advice);
        }
    }

    /**
     * Returns the settings for {@code --workload client}. Throws IllegalArgumentException for an invalid or inapplicable option.
     *
     * @param isCampaign whether a series of drills with consecutive seeds will run
     */
    DrillSettings clientSettings(boolean isCampaign) {
        rejectDatabaseOptions();
        rejectSyncOptions();
        DrillSettings.Topology kind = parseTopology();
        boolean fixedScenario = !isCampaign && seed == null && duration == null && faults == null;
        // story() is the fixed default sequence of faults.
        DrillSettings settings =
                fixedScenario ? DrillSettings.story(kind) : DrillSettings.random(kind, seed == null ? 1 : seed);
        if (demo) {
            if (!fixedScenario || kind != DrillSettings.Topology.SENTINEL) {
                throw new IllegalArgumentException(
                        "--demo uses fixed servers and faults; remove --topology, --seed, --duration, --faults and"
                                + " --campaign");
            }
            settings = DrillSettings.demo();
        }
        if (endpoint != null) {
            if (kind != DrillSettings.Topology.ENDPOINT) {
                throw new IllegalArgumentException("--endpoint requires --topology endpoint");
            }
            settings = settings.withEndpoint(new DrillEndpoint(endpoint));
        }
        if (duration != null) {
            settings = settings.withDuration(duration);
        }
        if (faults != null) {
            Set<FaultKind> kinds = FaultKind.parse(faults, kind);
            if (faults.strip().equals("all")) {
                kinds.add(FaultKind.PAUSE_APP); // parse() omits this fault, since only the client drill supports it
            }
            settings = settings.withFaults(kinds);
        }
        DrillSettings.Load defaultLoad = settings.load();
        return settings.withServerBin(serverBin)
                .withLoad(new DrillSettings.Load(
                        threads == null ? defaultLoad.threads() : threads,
                        rate == null ? defaultLoad.rate() : rate,
                        timeout == null ? defaultLoad.timeout() : timeout));
    }
}
