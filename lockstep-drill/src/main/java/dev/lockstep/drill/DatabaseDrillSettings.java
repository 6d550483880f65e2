package dev.lockstep.drill;

import dev.lockstep.drill.DrillSettings.Topology;
import dev.lockstep.drill.internal.faults.FaultTable;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import dev.lockstep.drill.internal.report.EnumIds;
import dev.lockstep.drill.internal.report.Formats;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a database drill. Equal settings produce the same fault schedule and the same workload, whose size is fixed.
 *
 * @param topology the Redis topology
 * @param seed the random seed of the schedule and the workload
 * @param duration how long Redis faults are injected, 10 s to 1 h; 20 s have at least two faults
 * @param faults the Redis faults to draw from
 * @param serverBin the redis-server or valkey-server to run; null for the bundled one
 * @param database the database and its faults
 */
public record DatabaseDrillSettings(
        Topology topology,
        long seed,
        Duration duration,
        Set<FaultKind> faults,
        @Nullable Path serverBin,
        DatabaseSetup database) {

    private static final Duration DEFAULT_DURATION = Duration.ofSeconds(30);

    /**
     * Only faults that target a primary or move slots, since a cache does not read from replicas. Never add to this set: that would change
     * the schedule of every seed.
     */
    private static final Set<FaultKind> DEFAULT_FAULTS = Set.of(
            FaultKind.KILL_PRIMARY,
            FaultKind.FREEZE_PRIMARY,
            FaultKind.PAUSE_PRIMARY,
            FaultKind.RESTART_PRIMARY,
            FaultKind.EMPTY_PRIMARY,
            FaultKind.CUT_APP_PRIMARY,
            FaultKind.SLOW_APP_PRIMARY,
            FaultKind.ISOLATE_PRIMARY,
            FaultKind.ISOLATE_PRIMARY_AND_REPLICA,
            FaultKind.KILL_PRIMARY_AND_REPLICA,
            FaultKind.SWITCHOVER,
            FaultKind.PROMOTE_REPLICA,
            FaultKind.MOVE_SLOTS,
            FaultKind.SWALLOW_APP_PRIMARY,
            FaultKind.LOSE_WRITES);

    public DatabaseDrillSettings {
        DrillSettings.require(topology != Topology.ENDPOINT, "--topology endpoint requires --workload client");
        DrillSettings.require(!faults.isEmpty(), "A drill requires at least one fault");
        DrillSettings.require(
                duration.toSeconds() >= 10 && duration.toHours() <= 1,
                "The duration of a database drill must be between 10s and 1h, but was " + Formats.duration(duration));
        for (FaultKind fault : faults) {
            DrillSettings.require(
                    FaultTable.of(fault).appliesTo(topology),
                    "The fault " + fault.id() + " is not supported with --topology " + topology.id());
            DrillSettings.require(
                    !FaultTable.of(fault).has(Trait.CLIENT_DRILL_ONLY),
                    "The fault " + fault.id() + " requires --workload client");
        }
        faults = EnumSet.copyOf(faults);
    }

    /** Returns settings for 30 s of the default faults, drawn from a seed. */
    public static DatabaseDrillSettings random(Topology topology, long seed) {
        return new DatabaseDrillSettings(
                topology, seed, DEFAULT_DURATION, defaultFaults(topology), null, DatabaseSetup.USUAL);
    }

    private static Set<FaultKind> defaultFaults(Topology topology) {
        Set<FaultKind> kinds = FaultKind.all(topology);
        kinds.retainAll(DEFAULT_FAULTS);
        return kinds;
    }

    public DatabaseDrillSettings withSeed(long other) {
        return new DatabaseDrillSettings(topology, other, duration, faults, serverBin, database);
    }

    public DatabaseDrillSettings withDuration(Duration other) {
        return new DatabaseDrillSettings(topology, seed, other, faults, serverBin, database);
    }

    public DatabaseDrillSettings withFaults(Set<FaultKind> others) {
        return new DatabaseDrillSettings(topology, seed, duration, others, serverBin, database);
    }

    /** Returns a copy with another server binary; null for the bundled one. */
    public DatabaseDrillSettings withServerBin(@Nullable Path other) {
        return new DatabaseDrillSettings(topology, seed, duration, faults, other, database);
    }

    public DatabaseDrillSettings withDatabase(DatabaseSetup other) {
        return new DatabaseDrillSettings(topology, seed, duration, faults, serverBin, other);
    }

    /** The command line that runs the same drill again. */
    public String command() {
        RepeatCommand command = new RepeatCommand()
                .option("--workload", "database")
                .option("--topology", topology, Topology.SENTINEL)
                .option("--seed", seed)
                .option("--duration", duration)
                .option("--faults", EnumIds.list(faults), EnumIds.list(defaultFaults(topology)))
                .option("--server-bin", serverBin)
                .option(
                        "--database-faults",
                        database.faults().isEmpty() ? "none" : EnumIds.list(database.faults()),
                        EnumIds.list((database.follow() ? DatabaseSetup.FOLLOWED : DatabaseSetup.USUAL).faults()))
                .option("--database-bin", database.databaseBin())
                .option("--database-driver", database.driver())
                .option("--pgpool-bin", database.pgpoolBin());
        command = database.follow() ? command.flag("--follow") : command;
        return (database.controls() ? command : command.flag("--no-controls")).toString();
    }
}
