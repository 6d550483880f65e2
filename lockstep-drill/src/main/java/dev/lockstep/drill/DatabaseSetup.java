package dev.lockstep.drill;

import java.nio.file.Path;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Which database a drill of caches starts, what happens to it and to the pods, and which caches share it.
 *
 * @param faults may be empty
 * @param databaseBin the server of MariaDB or MySQL; null for the bundled PostgreSQL
 * @param driver the jar of its JDBC driver; null if that is on the class path
 * @param pgpoolBin the Pgpool-II to run in front of PostgreSQL; null for none
 * @param olderRelease the {@code lockstep.jar} of an older release, which then makes the tables and runs Lockstep's caches in one of
 *     the two pods; null for none
 * @param controls whether the usual ways to evict run beside Lockstep's caches
 */
public record DatabaseSetup(
        Set<DatabaseFault> faults,
        @Nullable Path databaseBin,
        @Nullable Path driver,
        @Nullable Path pgpoolBin,
        @Nullable Path olderRelease,
        boolean controls) {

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
            null,
            true);

    public DatabaseSetup {
        DrillSettings.require(
                databaseBin == null || pgpoolBin == null,
                "Pgpool-II needs PostgreSQL; leave out --database-bin or --pgpool-bin");
        DrillSettings.require(
                driver == null || databaseBin != null,
                "the driver of PostgreSQL comes along; leave out --database-driver, or add --database-bin");
        DrillSettings.require(
                !faults.contains(DatabaseFault.STALE_ADDRESS) || faults.contains(DatabaseFault.SWITCHOVER),
                "stale-address follows a switchover; add switchover to --database-faults");
        faults = Set.copyOf(faults);
    }

    /** The same with other faults. */
    public DatabaseSetup withFaults(Set<DatabaseFault> others) {
        return new DatabaseSetup(others, databaseBin, driver, pgpoolBin, olderRelease, controls);
    }
}
