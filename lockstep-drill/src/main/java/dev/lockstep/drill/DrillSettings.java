package dev.lockstep.drill;

import dev.lockstep.drill.internal.faults.FaultTable;
import dev.lockstep.drill.internal.faults.Schedule;
import dev.lockstep.drill.internal.report.Ids;
import dev.lockstep.drill.internal.report.Words;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Everything a drill depends on: the same settings make the same schedule and the same workload.
 *
 * @param topology what is drilled
 * @param seed of the schedule, the workload and the bounds; the story has a fixed schedule
 * @param isStory whether the schedule is the {@link #story}, not drawn from the seed
 * @param duration from the first call to the last, 5 s to 1 h; about 70 bytes are kept per call
 * @param faults the faults that a random schedule draws from
 * @param load the load on each client
 * @param serverBin the redis-server or valkey-server to run; null for the bundled one
 * @param endpoint the model of the address with {@link Topology#ENDPOINT}, and null with any other topology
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

    /** Never add to these: that would change the schedule of every seed. */
    private static final Set<FaultKind> USUAL_FAULTS = Set.of(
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

    /**
     * A kind of deployment that can be drilled.
     *
     * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
     */
    public enum Topology {
        /** One primary, 2 replicas and 3 Sentinels. */
        SENTINEL,
        /** A Redis Cluster of 3 shards, each of one primary and 1 replica. */
        CLUSTER,
        /** The servers of {@link #SENTINEL} behind an address, which is all that the clients are given. */
        ENDPOINT;

        /** Its name in lower case. */
        public String id() {
            return Ids.of(this);
        }

        String withArticle() {
            return (this == ENDPOINT ? "an " : "a ") + id();
        }

        /**
         * Reads an {@link #id}.
         *
         * @throws IllegalArgumentException if there is no such topology
         */
        public static Topology parse(String id) {
            return Ids.parse(
                    id, List.of(values()), "the topology must be sentinel, cluster or endpoint; got '" + id + "'");
        }
    }

    /**
     * The load on each client.
     *
     * @param threads per client, 4 to 256
     * @param rate calls per second and client, all threads together, 10 to 100,000
     * @param timeout how long one call may take, 100 ms to 60 s
     */
    public record Load(int threads, int rate, Duration timeout) {

        /** 16 threads, 2000 calls/s, 5 s per call. */
        public static final Load USUAL = new Load(16, 2_000, Duration.ofSeconds(5));

        public Load {
            require(threads >= 4 && threads <= 256, "threads must be 4 to 256; got " + threads);
            require(rate >= 10 && rate <= 100_000, "rate must be 10 to 100000 calls/s; got " + rate);
            require(
                    timeout.toMillis() >= 100 && timeout.toSeconds() <= 60,
                    "the timeout of a call must be 100 ms to 60 s; got " + Words.duration(timeout));
        }
    }

    public DrillSettings {
        require(!faults.isEmpty(), "a drill needs at least one fault to draw from");
        require(
                duration.toSeconds() >= 5 && duration.toHours() <= 1,
                "the duration must be 5 s to 1 h; got " + Words.duration(duration));
        for (FaultKind fault : faults) {
            require(
                    FaultTable.of(fault).fits(topology),
                    fault.id() + " cannot be applied to " + topology.withArticle());
        }
        require(
                (endpoint != null) == (topology == Topology.ENDPOINT),
                "a model of an endpoint goes with the topology endpoint, and with no other; got " + topology.id());
        require(
                !isDemo || (isStory && topology == Topology.SENTINEL),
                "the demo has a fixed schedule and the topology sentinel; use DrillSettings.demo()");
        faults = EnumSet.copyOf(faults);
    }

    /** For any drill but the demo. */
    public DrillSettings(
            Topology topology,
            long seed,
            boolean isStory,
            Duration duration,
            Set<FaultKind> faults,
            Load load,
            @Nullable Path serverBin,
            @Nullable DrillEndpoint endpoint) {
        this(topology, seed, isStory, duration, faults, load, serverBin, endpoint, false);
    }

    /** With the {@link DrillEndpoint#USUAL usual} model, if the topology has an endpoint. */
    public DrillSettings(
            Topology topology,
            long seed,
            boolean isStory,
            Duration duration,
            Set<FaultKind> faults,
            Load load,
            @Nullable Path serverBin) {
        this(
                topology,
                seed,
                isStory,
                duration,
                faults,
                load,
                serverBin,
                topology == Topology.ENDPOINT ? DrillEndpoint.USUAL : null);
    }

    /**
     * The default drill: write and read everywhere; a replica dies and returns; another joins; in a cluster slots move;
     * the primary is killed.
     */
    public static DrillSettings story(Topology topology) {
        Duration length = Schedule.story(topology).length();
        return new DrillSettings(topology, 1, true, length, usualFaults(topology), Load.USUAL, null);
    }

    /**
     * A short comparison with Sentinel: each replica lags for a while, and then the primary is killed. Lockstep, Lettuce's
     * {@code MasterReplica} and its ordinary connection make the same calls, without durable writes or near caches.
     */
    public static DrillSettings demo() {
        Topology topology = Topology.SENTINEL;
        return new DrillSettings(
                topology, 1, true, Schedule.demo().length(), usualFaults(topology), DEMO_LOAD, null, null, true);
    }

    /** A minute of the usual faults, drawn from a seed. */
    public static DrillSettings random(Topology topology, long seed) {
        return new DrillSettings(topology, seed, false, Duration.ofMinutes(1), usualFaults(topology), Load.USUAL, null);
    }

    private static Set<FaultKind> usualFaults(Topology topology) {
        Set<FaultKind> kinds = EnumSet.copyOf(USUAL_FAULTS);
        kinds.removeIf(kind -> !FaultTable.of(kind).fits(topology));
        if (topology == Topology.ENDPOINT) {
            kinds.add(FaultKind.LOSE_WRITES); // the other topologies are older than this fault
        }
        return kinds;
    }

    /** The same with another seed. */
    public DrillSettings withSeed(long other) {
        return new DrillSettings(topology, other, isStory, duration, faults, load, serverBin, endpoint, isDemo);
    }

    /** The same for a longer or shorter time. */
    public DrillSettings withDuration(Duration other) {
        return new DrillSettings(topology, seed, isStory, other, faults, load, serverBin, endpoint, isDemo);
    }

    /** The same with other faults to draw from. */
    public DrillSettings withFaults(Set<FaultKind> others) {
        return new DrillSettings(topology, seed, isStory, duration, others, load, serverBin, endpoint, isDemo);
    }

    /** The same with more or less load. */
    public DrillSettings withLoad(Load other) {
        return new DrillSettings(topology, seed, isStory, duration, faults, other, serverBin, endpoint, isDemo);
    }

    /** The same on other servers; null for the bundled ones. */
    public DrillSettings withServerBin(@Nullable Path other) {
        return new DrillSettings(topology, seed, isStory, duration, faults, load, other, endpoint, isDemo);
    }

    /** The same behind another model of an endpoint. */
    public DrillSettings withEndpoint(DrillEndpoint other) {
        return new DrillSettings(topology, seed, isStory, duration, faults, load, serverBin, other, isDemo);
    }

    static void require(boolean holds, String refusal) {
        if (!holds) {
            throw new IllegalArgumentException(refusal);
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
                    .option("--faults", Ids.list(faults), Ids.list(usualFaults(topology)));
        }
        if (isDemo) {
            command.flag("--demo");
        }
        Load usual = isDemo ? DEMO_LOAD : Load.USUAL;
        return command.option("--threads", load.threads(), usual.threads())
                .option("--rate", load.rate(), usual.rate())
                .option("--timeout", load.timeout(), usual.timeout())
                .option("--server-bin", serverBin)
                .toString();
    }
}
