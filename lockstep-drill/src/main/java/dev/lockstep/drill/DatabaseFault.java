package dev.lockstep.drill;

import dev.lockstep.drill.internal.report.EnumIds;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** A kind of fault that a database drill injects into the database or into a pod. */
public enum DatabaseFault {
    // Each constant has a row in DatabaseFaultTable. Plans depend on the order of these, so add a new one at the end.

    /** The application's connections are ended. */
    END_CONNECTIONS,
    /** The primary crashes and starts again. */
    RESTART,
    /** The replica gets every commit and is promoted; the old primary follows it two seconds behind. */
    SWITCHOVER,
    /**
     * After each {@link #SWITCHOVER}, one pod's database address still points to the old primary for a few seconds. Not available behind
     * Pgpool-II.
     */
    STALE_ADDRESS,
    /** One pod is stopped for some seconds. */
    STOP_POD,
    /** No bytes pass between one pod and Redis for some seconds. */
    CUT_POD_REDIS,
    /** No bytes pass between one pod and the database for some seconds. */
    CUT_POD_DATABASE,
    /** Commits wait some seconds for a synchronous replica. They are in the log meanwhile, but not visible. Not behind Pgpool-II. */
    WAITING_REPLICA,
    /** An extra pod, which runs only a follower, is killed. This fault occurs once per drill, and needs a followed cache. */
    KILL_FOLLOWER,
    /**
     * All followers are cut off from the log for longer than the cache's staleness bound, while readers and writers continue. It needs a
     * followed cache.
     */
    CUT_FOLLOWERS;

    /** Its name on the command line, such as {@code end-connections}. */
    public String id() {
        return EnumIds.of(this);
    }

    /** Reads names separated by commas, or {@code none}. Throws an IllegalArgumentException for an unknown name. */
    public static Set<DatabaseFault> parse(String list) {
        List<DatabaseFault> known = List.of(values());
        Set<DatabaseFault> faults = EnumSet.noneOf(DatabaseFault.class);
        if (!list.equals("none")) {
            for (String id : list.split(",", -1)) {
                faults.add(EnumIds.parse(
                        id.strip(),
                        known,
                        "Unknown database fault '" + id + "': expected " + EnumIds.list(known) + " or none"));
            }
        }
        return faults;
    }
}
