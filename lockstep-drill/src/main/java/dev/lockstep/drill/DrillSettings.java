package dev.lockstep.drill;

import dev.lockstep.drill.internal.faults.FaultTable;
import dev.lockstep.drill.internal.faults.Schedule;
import dev.lockstep.drill.internal.report.EnumIds;
import dev.lockstep.drill.internal.report.Formats;
import java.io.Serializable;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a client drill. Equal settings produce the same fault schedule and the same workload.
 *
 * @param topology the Redis topology
 * @param seed the random seed of the schedule, the workload and its staleness bounds
 * @param isStory whether the drill has a fixed schedule (the {@link #story}) instead of one drawn from the seed
 * @param duration the time from the first call to the last, 5 s to 1 h; about 70 bytes are kept per call
 * @param faults the faults that a random schedule draws from
 * @param load the load on each client
 * @param serverBin the redis-server or valkey-server to run; null for the bundled one
 * @param endpoint the simulated service for {@link Topology#ENDPOINT}; null with any other topology
 * @param isDemo whether the drill is the {@link #demo}
 */
public record DrillSettings(
        Topology topology,
        long seed,
        boolean isStory,
        Duration duration,
        Set<FaultKind> faults,
        Load load,
        @Nullable Path serverBin,
        @Nullable DrillEndpoint endpoint,
        boolean isDemo) {

    /** Light enough for three clients on a small machine. */
    private static final Load DEMO_LOAD = new Load(8, 400, Duration.ofSeconds(5));

    /** The faults that a random schedule draws from by default. Never add to this set: that would change the schedule of every seed. */
    private static final Set<FaultKind> DEFAULT_FAULTS = Set.of(
            FaultKind.KILL_PRIMARY,
            FaultKind.FREEZE_PRIMARY,
            FaultKind.PAUSE_PRIMARY,
            FaultKind.RESTART_PRIMARY,
            FaultKind.EMPTY_PRIMARY,
            FaultKind.KILL_REPLICA,
            FaultKind.PAUSE_REPLICA,
            FaultKind.EMPTY_REPLICA,
            FaultKind.ADD_REPLICA,
            FaultKind.REMOVE_REPLICA,
            FaultKind.KILL_SENTINEL,
            FaultKind.PAUSE_SENTINEL,
            FaultKind.CUT_APP_PRIMARY,
            FaultKind.CUT_APP_REPLICA,
            FaultKind.CUT_PRIMARY_REPLICA,
            FaultKind.SLOW_APP_PRIMARY,
            FaultKind.SLOW_PRIMARY_REPLICA,
            FaultKind.ISOLATE_PRIMARY,
            FaultKind.ISOLATE_PRIMARY_AND_REPLICA,
            FaultKind.KILL_PRIMARY_AND_REPLICA,
            FaultKind.SWITCHOVER,
            FaultKind.PROMOTE_REPLICA,
            FaultKind.MOVE_SLOTS,
            FaultKind.SWALLOW_APP_PRIMARY,
            FaultKind.PAUSE_APP);

    /** A kind of deployment that can be drilled. */
    public enum Topology {
        /** One primary, 2 replicas and 3 Sentinels. */
        SENTINEL,
        /** A Redis Cluster of 3 shards, each of one primary and 1 replica. */
        CLUSTER,
        /** The servers of {@link #SENTINEL} behind an address, which is all that the clients are given. */
        ENDPOINT;

        /** Its name in lower case. */
        public String id() {
            return EnumIds.of(this);
        }

        /**
         * Reads an {@link #id}.
         *
         * @throws IllegalArgumentException if there is no such topology
         */
        public static Topology parse(String id) {
            return EnumIds.parse(
                    id, List.of(values()), "Invalid topology '" + id + "': expected sentinel, cluster or endpoint");
        }
    }

    /**
     * The load on each client.
     *
     * @param threads per client, 4 to 256
     * @param rate calls per second and client, all threads together, 10 to 100,000
     * @param timeout how long one call may take, 100 ms to 60 s
     */
    public record Load(int threads, int rate, Duration timeout) implements Serializable {

        /** The default: 16 threads, 2000 calls/s, and a timeout of 5 s. */
        public static final Load USUAL = new Load(16, 2_000, Duration.ofSeconds(5));

        public Load {
            require(
                    threads >= 4 && threads <= 256,
                    "The number of threads must be between 4 and 256, but was " + threads);
            require(rate >= 10 && rate <= 100_000, "The rate must be between 10 and 100000 calls/s, but was " + rate);
            require(
                    timeout.toMillis() >= 100 && timeout.toSeconds() <= 60,
                    "The call timeout must be between 100ms and 60s, but was " + Formats.duration(timeout));
        }
    }

    public DrillSettings {
        require(!faults.isEmpty(), "A drill requires at least one fault");
        require(
                duration.toSeconds() >= 5 && duration.toHours() <= 1,
                "The duration must be between 5s and 1h, but was " + Formats.duration(duration));
        for (FaultKind fault : faults) {
            require(
                    FaultTable.of(fault).appliesTo(topology),
                    "The fault " + fault.id() + " is not supported with --topology " + topology.id());
        }
        require(
                (endpoint != null) == (topology == Topology.ENDPOINT),
                endpoint == null
                        ? "--topology endpoint requires --endpoint"
                        : "--endpoint is not supported with --topology " + topology.id());
        require(
                !isDemo || (isStory && topology == Topology.SENTINEL),
                "The demo drill supports only the sentinel topology with a fixed fault schedule."
                        + " Create its settings with DrillSettings.demo()");
        faults = EnumSet.copyOf(faults);
    }

    /**
     * Returns the settings of the default drill, which has a fixed schedule: a replica is killed and restarted, another replica joins,
     * slots move (in a cluster), and the primary is killed.
     */
    public static DrillSettings story(Topology topology) {
        Duration length = Schedule.fixed(topology).length();
        return new DrillSettings(
                topology, 1, true, length, defaultFaults(topology), Load.USUAL, null, defaultEndpoint(topology), false);
    }

    /**
     * A short comparison with Sentinel: each replica lags for a while, and then the primary is killed. Lockstep, Lettuce's
     * {@code MasterReplica} and its ordinary connection make the same calls, without durable writes or near caches.
     */
    public static DrillSettings demo() {
        Topology topology = Topology.SENTINEL;
        return new DrillSettings(
                topology, 1, true, Schedule.demo().length(), defaultFaults(topology), DEMO_LOAD, null, null, true);
    }

    /** Returns settings for a minute of the default faults, drawn from a seed. */
    public static DrillSettings random(Topology topology, long seed) {
        return new DrillSettings(
                topology,
                seed,
                false,
                Duration.ofMinutes(1),
                defaultFaults(topology),
                Load.USUAL,
                null,
                defaultEndpoint(topology),
                false);
    }

    private static Set<FaultKind> defaultFaults(Topology topology) {
        Set<FaultKind> kinds = EnumSet.copyOf(DEFAULT_FAULTS);
        kinds.removeIf(kind -> !FaultTable.of(kind).appliesTo(topology));
        if (topology == Topology.ENDPOINT) {
            kinds.add(FaultKind.LOSE_WRITES); // adding it to the other topologies would change their schedules
        }
        return kinds;
    }

    private static @Nullable DrillEndpoint defaultEndpoint(Topology topology) {
        return topology == Topology.ENDPOINT ? DrillEndpoint.USUAL : null;
    }

    public DrillSettings withSeed(long other) {
        return new DrillSettings(topology, other, isStory, duration, faults, load, serverBin, endpoint, isDemo);
    }

    public DrillSettings withDuration(Duration other) {
        return new DrillSettings(topology, seed, isStory, other, faults, load, serverBin, endpoint, isDemo);
    }

    public DrillSettings withFaults(Set<FaultKind> others) {
        return new DrillSettings(topology, seed, isStory, duration, others, load, serverBin, endpoint, isDemo);
    }

    public DrillSettings withLoad(Load other) {
        return new DrillSettings(topology, seed, isStory, duration, faults, other, serverBin, endpoint, isDemo);
    }

    /** Returns a copy with another server binary; null for the bundled one. */
    public DrillSettings withServerBin(@Nullable Path other) {
        return new DrillSettings(topology, seed, isStory, duration, faults, load, other, endpoint, isDemo);
    }

    public DrillSettings withEndpoint(DrillEndpoint other) {
        return new DrillSettings(topology, seed, isStory, duration, faults, load, serverBin, other, isDemo);
    }

    static void require(boolean condition, String message) {
        if (!condition) {
            throw new IllegalArgumentException(message);
        }
    }

    /** The command line that runs the same drill again. */
    public String command() {
        RepeatCommand command = new RepeatCommand().option("--topology", topology, Topology.SENTINEL);
        if (endpoint != null) {
            command.option("--endpoint", endpoint.id(), DrillEndpoint.USUAL.id());
        }
        if (!isStory) {
            command.option("--seed", seed)
                    .option("--duration", duration)
                    .option("--faults", EnumIds.list(faults), EnumIds.list(defaultFaults(topology)));
        }
        if (isDemo) {
            command.flag("--demo");
        }
        Load defaults = isDemo ? DEMO_LOAD : Load.USUAL;
        return command.option("--threads", load.threads(), defaults.threads())
                .option("--rate", load.rate(), defaults.rate())
                .option("--timeout", load.timeout(), defaults.timeout())
                .option("--server-bin", serverBin)
                .toString();
    }
}
