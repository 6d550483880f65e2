package dev.lockstep.localdatabase;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * A database primary and its replica for tests, behind one stable address, with methods that inject faults: ended connections, a crash and
 * a switchover.
 *
 * <p>The replica applies commits two seconds late. The application's user owns one database, and may read the replication log. It is not a
 * superuser, so a replica refuses its writes. Each fault may be repeated, and returns when the address accepts writes again. Only one
 * thread at a time may inject faults.
 */
public final class DatabasePair implements AutoCloseable {

    /** The name of the application's database. */
    public static final String DATABASE = "app";
    /** The application's user, which has no password. */
    public static final String USER = "app";

    private static final Duration LAG = Duration.ofSeconds(2);

    private final List<Runnable> closeActions = new ArrayList<>();
    private final TcpForwarder forwarder;
    /** The forwarders that lead straight to the primary, without Pgpool-II. */
    private final List<TcpForwarder> primaryForwarders = new ArrayList<>();

    private volatile LocalDatabase primary;
    private volatile LocalDatabase replica;
    private int applicationPort;
    /**
     * Runs a fault: directly by default, and behind Pgpool-II with its backend connections cut first. Pgpool-II otherwise sleeps five
     * seconds for each server that announces the end of a session, which would distort the application's recovery time.
     */
    private Consumer<Runnable> faultRunner = Runnable::run;

    private DatabasePair(LocalDatabase first, LocalDatabase second) {
        primary = first;
        replica = second;
        forwarder = new TcpForwarder(() -> primary.port());
        primaryForwarders.add(forwarder);
        applicationPort = forwarder.port();
        closeActions.addAll(List.of(forwarder::close, second::close, first::close));
    }

    /** Starts two servers of PostgreSQL, with settings such as {@code max_connections=20}. */
    public static DatabasePair postgresql(String... settings) {
        PostgresServer first = new PostgresServer(null, List.of(settings));
        return new DatabasePair(first, new PostgresServer(first, List.of(settings))).initOrClose(DatabasePair::start);
    }

    /** Starts two servers of MariaDB or MySQL; see {@link LocalDatabase#of}. */
    public static DatabasePair of(Path program, String... options) {
        return new DatabasePair(mysql(program, 1, options), mysql(program, 2, options))
                .initOrClose(DatabasePair::start);
    }

    /**
     * Starts two servers of PostgreSQL behind Pgpool-II, which sends all that it may to the replica, and takes 64 connections.
     *
     * @param program as {@code .ci/servers DIR pgpool-4} unpacks it
     * @param settings more lines of {@code pgpool.conf}, such as {@code disable_load_balance_on_write = off}
     */
    public static DatabasePair behindPgpool(Path program, String... settings) {
        if (!Files.isRegularFile(program) || !Files.isExecutable(program)) {
            throw new IllegalArgumentException(program + " is not an executable file; expected Pgpool-II."
                    + " Run `.ci/servers DIR pgpool-4`, and pass the path that it prints.");
        }
        return postgresql().initOrClose(pair -> pair.startPgpool(program, List.of(settings)));
    }

    private static LocalDatabase mysql(Path program, int id, String... options) {
        List<String> allOptions = new ArrayList<>(List.of("--server-id=" + id, "--log-bin=log", "--binlog-format=row"));
        allOptions.addAll(List.of(options));
        return new MysqlServer(program, allOptions);
    }

    private DatabasePair initOrClose(Consumer<DatabasePair> step) {
        try {
            step.accept(this);
            return this;
        } catch (RuntimeException | Error e) {
            close();
            throw e;
        }
    }

    private void start() {
        primary.install();
        replica.workspace.run(List.of("cp", "-a", primary.workspace.file("data").toString(), "data"));
        primary.start();
        replica.follow(primary);
        primary.createDatabaseAndUser(DATABASE, USER);
        awaitReplica();
    }

    private void startPgpool(Path program, List<String> settings) {
        TcpForwarder replicaForwarder = new TcpForwarder(() -> replica.port());
        closeActions.add(0, replicaForwarder::close);
        ServerWorkspace workspace = new ServerWorkspace("QUIT");
        closeActions.add(0, workspace::close);
        applicationPort = workspace.port();
        faultRunner = fault -> disconnectDuring(List.of(forwarder, replicaForwarder), fault);
        workspace.startServer(Pgpool.command(program, workspace, forwarder, replicaForwarder, settings), url());
    }

    /** The application's JDBC address, with its user. It never changes. */
    public String url() {
        return primary.url(applicationPort, DATABASE, USER);
    }

    /** Opens another address for the application, with faults of its own. It ends with this pair. */
    public DatabaseRoute route() {
        boolean pgpool = applicationPort != forwarder.port();
        DatabaseRoute route = new DatabaseRoute(
                () -> pgpool ? applicationPort : primary.port(), routePort -> primary.url(routePort, DATABASE, USER));
        closeActions.add(0, route.forwarder::close);
        if (!pgpool) {
            primaryForwarders.add(route.forwarder);
        }
        return route;
    }

    /** The server that accepts writes now. */
    public LocalDatabase primary() {
        return primary;
    }

    /** The server that follows now. */
    public LocalDatabase replica() {
        return replica;
    }

    /** Runs statements on the primary as the application's user, and waits until the replica has their effects. */
    public void run(String... statements) {
        Sql.run(primary.url(DATABASE, USER), statements);
        awaitReplica();
    }

    /** Lets the replica apply all commits so far; later ones lag again. Fails if replication has stopped. */
    public void awaitReplica() {
        replica.setApplyDelay(Duration.ZERO);
        replica.awaitCaughtUp(primary);
        replica.setApplyDelay(LAG);
    }

    /** Ends all connections of the application, on both servers. */
    public void endConnections() {
        faultRunner.accept(() -> {
            replica.endConnections(USER);
            primary.endConnections(USER);
        });
    }

    /** Crashes the primary and starts it again. It loses no commit. */
    public void restart() {
        primary.crash();
        primary.start();
    }

    /**
     * A planned switchover: the replica gets every commit, then it is promoted, and the old primary follows it two seconds behind.
     * MariaDB and MySQL keep the open connections to the old primary. PostgreSQL must restart to become a replica.
     */
    public void switchOver() {
        LocalDatabase oldPrimary = primary;
        LocalDatabase newPrimary = replica;
        newPrimary.setApplyDelay(Duration.ZERO);
        newPrimary.awaitCaughtUp(oldPrimary);
        faultRunner.accept(() -> {
            oldPrimary.stopWritesAndDrain(newPrimary);
            // MySQL starts replicating at the current binlog position, so the old primary must follow before the
            // promotion. PostgreSQL follows after it, by restarting.
            if (oldPrimary.isMysql()) {
                // Open connections may commit on the new primary as soon as it is promoted.
                oldPrimary.follow(newPrimary);
            }
            newPrimary.takeOver();
            Runnable swapRoles = () -> {
                if (!oldPrimary.isMysql()) {
                    oldPrimary.follow(newPrimary);
                }
                oldPrimary.setApplyDelay(LAG);
                replica = oldPrimary;
                primary = newPrimary;
            };
            if (oldPrimary.isMysql()) {
                swapRoles.run();
            } else {
                // Disconnect, or new connections would reach the restarted old primary.
                disconnectDuring(primaryForwarders, swapRoles);
            }
        });
    }

    /** Runs the work while all the forwarders are disconnected, by nesting one call per forwarder. */
    private static void disconnectDuring(List<TcpForwarder> forwarders, Runnable work) {
        if (forwarders.isEmpty()) {
            work.run();
        } else {
            forwarders
                    .getFirst()
                    .disconnectDuring(() -> disconnectDuring(forwarders.subList(1, forwarders.size()), work));
        }
    }

    @Override
    public void close() {
        closeActions.forEach(Runnable::run);
    }
}
