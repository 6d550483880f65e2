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

/**
 * The options of {@code lockstep drill} (a fault-injection test), and their conversion to settings. An option that is not given keeps the
 * settings' default.
 */
final class DrillOptions {

    private static final String POSTGRESQL_RESOURCE = "/postgres-linux-x86_64.txz";

    /** What a drill tests. */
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
            description =
                    "client checks the promises of the client, sync whether a copy stays equal, database whether caches agree"
                            + " with the database behind them; default client.",
            order = 0)
    private String workload = Workload.CLIENT.id();

    @Option(
            names = "--demo",
            description =
                    "Compare Lockstep with Lettuce for half a minute, while replicas lag and the primary is killed.",
            order = 0)
    private boolean demo;

    @Option(
            names = "--topology",
            paramLabel = "KIND",
            description =
                    "Which servers to start: sentinel, cluster, or endpoint for servers behind one address; default sentinel.",
            order = 1)
    private @Nullable String topology;

    @Option(
            names = "--endpoint",
            paramLabel = "MODEL",
            description =
                    "With --topology endpoint, how the address behaves: elasticache, azure, envoy, plain, or service for a"
                            + " Kubernetes Service; default elasticache. An unknown name prints the whole list.",
            order = 1)
    private @Nullable String endpoint;

    @Option(
            names = "--source",
            paramLabel = "KIND",
            description =
                    "With --workload sync, what to copy from: standalone, sentinel or cluster; by default the seed"
                            + " decides.",
            order = 9)
    private @Nullable String source;

    @Option(
            names = "--target",
            paramLabel = "KIND",
            description = "With --workload sync, what to copy to. Takes the same values as --source.",
            order = 10)
    private @Nullable String target;

    @Option(
            names = "--keys",
            paramLabel = "N",
            description = "With --workload sync, how many keys the source holds before the copy begins.",
            order = 11)
    private @Nullable Integer keys;

    @Option(
            names = "--without-psync",
            paramLabel = "HOW",
            description =
                    "With --workload sync, the source refuses PSYNC. HOW it tells which keys change: tracking, events or none."
                            + " The faults are then a fixed set, and the default rate is 2000.",
            order = 11)
    private @Nullable String withoutPsync;

    @Option(
            names = "--members",
            paramLabel = "N",
            description =
                    "With --workload sync, how many processes share the copy of a cluster with two shards for each."
                            + " The faults are then a fixed set for every 20s, and overlap.",
            order = 11)
    private @Nullable Integer members;

    @Option(
            names = "--duration",
            paramLabel = "TIME",
            description =
                    "How long to make calls, 5s to 1h; default 60s if faults are drawn. With --workload sync about how"
                            + " long the faults go on, one every ten seconds; default 40s. With --workload database 10s to 1h;"
                            + " default 30s.",
            order = 2)
    private @Nullable Duration duration;

    @Option(
            names = "--faults",
            paramLabel = "LIST",
            description =
                    "The faults to draw from, separated by commas; default all. With --workload sync the default is usual:"
                            + " all but empty-source, exchange-source and those that cause lag; with --workload database all that strike a primary"
                            + " or move slots. Atomic and cancelled moves must be named. An unknown name prints the list.",
            order = 3)
    private @Nullable String faults;

    @Option(
            names = "--seed",
            paramLabel = "N",
            description = "Decides the faults and the workload. The same seed gives the same schedule; default 1.",
            order = 4)
    private @Nullable Long seed;

    @Option(
            names = "--rate",
            paramLabel = "N",
            description = "Calls per second of each client; with --workload sync, writes per second.",
            order = 5)
    private @Nullable Integer rate;

    @Option(names = "--threads", paramLabel = "N", description = "Threads per client.", order = 6)
    private @Nullable Integer threads;

    @Option(names = "--timeout", paramLabel = "TIME", description = "How long one call may take.", order = 7)
    private @Nullable Duration timeout;

    @Option(
            names = "--server-bin",
            paramLabel = "FILE",
            description =
                    "The redis-server or valkey-server to run. Default: the Redis of a checkout; in a package, the one on the PATH.",
            order = 8)
    private @Nullable Path serverBin;

    @Option(
            names = "--database-faults",
            paramLabel = "LIST",
            description = "With --workload database, what happens to the database: end-connections, restart,"
                    + " switchover; and to one process of the application: stale-address, stop-pod, cut-pod-redis,"
                    + " cut-pod-database. Separated by commas, or none; default all of these. With --follow also"
                    + " waiting-replica, kill-follower and cut-followers.",
            order = 12)
    private @Nullable String databaseFaults;

    @Option(
            names = "--database-bin",
            paramLabel = "FILE",
            description = "With --workload database, the server of MariaDB or MySQL to run instead of PostgreSQL."
                    + " Needs --database-driver.",
            order = 13)
    private @Nullable Path databaseBin;

    @Option(
            names = "--database-driver",
            paramLabel = "JAR",
            description = "With --workload database, the JDBC driver for --database-bin. With --follow, its folder must"
                    + " also have the jars of mysql-binlog-connector-java and zstd-jni.",
            order = 14)
    private @Nullable Path databaseDriver;

    @Option(
            names = "--pgpool-bin",
            paramLabel = "FILE",
            description =
                    "With --workload database, the Pgpool-II to run in front of PostgreSQL. It sends reads to a replica.",
            order = 15)
    private @Nullable Path pgpoolBin;

    @Option(
            names = "--older-release",
            paramLabel = "JAR",
            description = "With --workload database, the lockstep.jar of an older release. It makes the tables"
                    + " and runs half of the processes, as during a deployment.",
            order = 16)
    private @Nullable Path olderRelease;

    @Option(
            names = "--no-controls",
            description = "With --workload database, leave out the usual ways to evict, which lightens the load.",
            order = 17)
    private boolean noControls;

    @Option(
            names = "--follow",
            description =
                    "With --workload database, drill a cache that follows the database's log. Its writers tell nobody.",
            order = 17)
    private boolean follow;

    /** Throws an IllegalArgumentException for an unknown workload. */
    Workload workload() {
        return Arrays.stream(Workload.values())
                .filter(known -> known.id().equals(workload))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException(
                        "the workload is client, sync or database; got '" + workload + "'"));
    }

    /** Returns the settings for {@code --workload database}. Throws IllegalArgumentException for an invalid or inapplicable option. */
    DatabaseDrillSettings databaseSettings() {
        rejectSyncOptions();
        rejectIfSet("--demo", demo ? true : null, "leave it out");
        String advice = "the load is fixed, and the report says what it is";
        rejectIfSet("--endpoint", endpoint, "leave it out");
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
                    "--database-bin needs a JDBC driver, which does not come along because of its licence;"
                            + " add --database-driver with the jar of mariadb-java-client or mysql-connector-j");
        }
        if (databaseBin == null && DrillOptions.class.getResource(POSTGRESQL_RESOURCE) == null) {
            throw new IllegalArgumentException("--workload database needs PostgreSQL, which this package leaves out;"
                    + " run it with the complete command: java -jar lockstep.jar drill --workload database");
        }
        // FOLLOWED and USUAL are the default setups with and without --follow.
        return new DatabaseSetup(
                databaseFaults == null
                        ? (follow ? DatabaseSetup.FOLLOWED : DatabaseSetup.USUAL).faults()
                        : DatabaseFault.parse(databaseFaults),
                requireFile("--database-bin", databaseBin),
                requireFile("--database-driver", databaseDriver),
                requireFile("--pgpool-bin", pgpoolBin),
                requireFile("--older-release", olderRelease),
                !noControls,
                follow);
    }

    private static @Nullable Path requireFile(String option, @Nullable Path file) {
        if (file != null && !Files.isRegularFile(file)) {
            throw new IllegalArgumentException(option + " needs a file, and " + file + " is none; check the path");
        }
        return file;
    }

    private void rejectDatabaseOptions() {
        String advice = "use --workload " + Workload.DATABASE.id();
        rejectIfSet("--database-faults", databaseFaults, advice);
        rejectIfSet("--database-bin", databaseBin, advice);
        rejectIfSet("--database-driver", databaseDriver, advice);
        rejectIfSet("--pgpool-bin", pgpoolBin, advice);
        rejectIfSet("--older-release", olderRelease, advice);
        rejectIfSet("--no-controls", noControls ? true : null, advice);
        rejectIfSet("--follow", follow ? true : null, advice);
    }

    private DrillSettings.Topology parseTopology() {
        return DrillSettings.Topology.parse(topology == null ? "sentinel" : topology);
    }

    private void rejectSyncOptions() {
        String advice = workload() == Workload.CLIENT ? "add --workload " + Workload.SYNC.id() : "leave it out";
        rejectIfSet("--source", source, advice);
        rejectIfSet("--target", target, advice);
        rejectIfSet("--members", members, advice);
        rejectIfSet("--keys", keys, advice);
        rejectIfSet("--without-psync", withoutPsync, advice);
    }

    /** Returns the settings for {@code --workload sync}. Throws IllegalArgumentException for an invalid or inapplicable option. */
    CopyDrillSettings copySettings() {
        rejectDatabaseOptions();
        rejectIfSet("--demo", demo ? true : null, "leave it out");
        rejectIfSet("--topology", topology, "use --source and --target");
        rejectIfSet("--endpoint", endpoint, "leave it out");
        rejectIfSet("--threads", threads, "one thread writes");
        rejectIfSet("--timeout", timeout, "leave it out");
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
            throw new IllegalArgumentException(option + " means nothing with --workload " + workload + "; " + advice);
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
                        "--demo has fixed servers and faults; leave out --topology, --seed, --duration, --faults and --campaign");
            }
            settings = DrillSettings.demo();
        }
        if (endpoint != null) {
            if (kind != DrillSettings.Topology.ENDPOINT) {
                throw new IllegalArgumentException("--endpoint needs --topology endpoint");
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
