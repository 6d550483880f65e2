package dev.lockstep.drill;

import dev.lockstep.drill.internal.database.BinlogJars;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The database part of a database drill's settings: the server to start, the faults of the database and of the pods, and the caches to run.
 *
 * @param faults the faults to inject; may be empty
 * @param databaseBin the MariaDB or MySQL server binary; null for the bundled PostgreSQL
 * @param driver the jar of its JDBC driver; null if that is on the class path
 * @param pgpoolBin the Pgpool-II to run in front of PostgreSQL; null for none
 * @param controls whether conventional cache-aside strategies also run, for comparison
 * @param follow whether Lockstep's cache is invalidated by following the database's replication log, instead of by its writers
 */
public record DatabaseSetup(
        Set<DatabaseFault> faults,
        @Nullable Path databaseBin,
        @Nullable Path driver,
        @Nullable Path pgpoolBin,

        boolean controls,
        boolean follow) {

    /** PostgreSQL with the default faults. These never change, so that every seed keeps its schedule. */
    public static final DatabaseSetup USUAL = new DatabaseSetup(
            Set.of(
                    DatabaseFault.END_CONNECTIONS,
                    DatabaseFault.RESTART,
                    DatabaseFault.SWITCHOVER,
                    DatabaseFault.STALE_ADDRESS,
                    DatabaseFault.STOP_POD,
                    DatabaseFault.CUT_POD_REDIS,
                    DatabaseFault.CUT_POD_DATABASE),
            null,
            null,
            null,
            true,
            false);

    /**
     * Like {@link #USUAL}, but with {@code follow} set, and with the faults that affect reading the replication log. This set of faults
     * never changes either.
     */
    public static final DatabaseSetup FOLLOWED = new DatabaseSetup(
            EnumSet.range(DatabaseFault.END_CONNECTIONS, DatabaseFault.CUT_FOLLOWERS), null, null, null, true, true);

    public DatabaseSetup {
        DrillSettings.require(
                databaseBin == null || pgpoolBin == null,
                "Pgpool-II requires PostgreSQL; remove --database-bin or --pgpool-bin");
        DrillSettings.require(
                driver == null || databaseBin != null,
                "--database-driver requires --database-bin; the default database, PostgreSQL, needs no extra driver");
        DrillSettings.require(
                !faults.contains(DatabaseFault.STALE_ADDRESS) || faults.contains(DatabaseFault.SWITCHOVER),
                "Fault 'stale-address' requires a switchover; add switchover to --database-faults");
        DrillSettings.require(
                follow
                        || !(faults.contains(DatabaseFault.KILL_FOLLOWER)
                                || faults.contains(DatabaseFault.CUT_FOLLOWERS)),
                "Faults 'kill-follower' and 'cut-followers' require --follow");
        DrillSettings.require(
                pgpoolBin == null || !(follow || faults.contains(DatabaseFault.WAITING_REPLICA)),
                "--pgpool-bin cannot be combined with --follow or with fault 'waiting-replica'."
                        + " Both need a direct database connection");
        if (follow && driver != null) {
            BinlogJars.findNextTo(driver); // fails before any server starts
        }
        faults = Set.copyOf(faults);
    }

    public DatabaseSetup withFaults(Set<DatabaseFault> others) {
        return new DatabaseSetup(others, databaseBin, driver, pgpoolBin, controls, follow);
    }
}
