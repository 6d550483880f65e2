package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.localdatabase.DatabaseRoute;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Defines each {@link DatabaseFault}: its description in reports, its target, and how the drill injects and heals it. */
public final class DatabaseFaultTable {

    enum Target {
        /** The database, and so all pods. */
        DATABASE,
        /** One pod, for some seconds. */
        POD,
        /** No target: the fault is a side effect of another fault, and is never injected by itself. */
        NONE
    }

    /** The servers and processes that the faults act on. */
    record Context(LocalDeployment redis, DrillDatabase database, Pods pods, long seed, LongSupplier nanoClock) {}

    /** Injects a fault, and returns the action that heals it. A database fault ignores the pod's number. */
    interface Action {
        Runnable inject(Context context, int pod);
    }

    record Row(String description, Target target, Action action) {
        /** Injects a fault of the database, and returns when it is over. */
        void injectIntoDatabase(Context context) {
            action.inject(context, /* pod= */ 0).run();
        }
    }

    private DatabaseFaultTable() {}

    /** What happens, in a few words. */
    public static String description(DatabaseFault fault) {
        return of(fault).description();
    }

    static Row of(DatabaseFault fault) {
        return switch (fault) {
            case END_CONNECTIONS ->
                databaseRow(
                        "database connections terminated",
                        context -> context.database().pair().endConnections());
            case RESTART ->
                databaseRow(
                        "database restarted",
                        context -> context.database().pair().restart());
            case SWITCHOVER ->
                databaseRow(
                        "database switchover",
                        context -> context.database().switchOver(context.seed(), context.nanoClock()));
            case STALE_ADDRESS -> new Row("routed to the former database primary", Target.NONE, (_, _) -> () -> {});
            case STOP_POD ->
                new Row(
                        "paused",
                        Target.POD,
                        (context, pod) -> context.pods().get(pod).freeze());
            case CUT_POD_REDIS ->
                new Row(
                        "partitioned from Redis",
                        Target.POD,
                        (context, pod) -> new PodRedisPartition(
                                context.redis(), context.pods().get(pod))::heal);
            case CUT_POD_DATABASE ->
                new Row(
                        "partitioned from the database",
                        Target.POD,
                        (context, pod) -> cut(List.of(context.database().route(pod))));
            case WAITING_REPLICA ->
                databaseRow("database commits blocked waiting for a replica", DatabaseFaultTable::holdCommits);
            case KILL_FOLLOWER ->
                new Row("killed while reading the database's change log", Target.POD, (context, _) -> {
                    context.pods().killFollower();
                    return () -> {};
                });
            case CUT_FOLLOWERS ->
                new Row(
                        "disconnected from the database's change log (along with all other processes)",
                        Target.POD,
                        (context, _) -> cut(context.database().logRoutes()));
        };
    }

    /**
     * Defines a fault of the database. Afterwards the pods' threads are woken, so that they retry at once.
     *
     * @param fault blocks until the database accepts the writes of every pod again, so nothing is left to heal
     */
    private static Row databaseRow(String description, Consumer<Context> fault) {
        return new Row(description, Target.DATABASE, (context, _) -> {
            fault.accept(context);
            context.pods().wakeWorkers();
            return () -> {};
        });
    }

    /**
     * Pod 2 only reads, since blocked writers take all connections of their pool. After the hold, pod 1 stops writing too, so that no later
     * commit replaces an old value before it has outlived the bound.
     */
    private static void holdCommits(Context context) {
        Pods pods = context.pods();
        pods.duringReadBurstExcept(1, () -> {
            context.database().holdCommitsBriefly();
            pods.duringReadBurstExcept(2, () -> Waiter.sleep(LogFollowingAdapter.STALENESS_BOUND.plusMillis(500)));
        });
    }

    private static Runnable cut(List<DatabaseRoute> routes) {
        routes.forEach(DatabaseRoute::cut);
        return () -> routes.forEach(DatabaseRoute::heal);
    }
}
