package dev.lockstep.readthrough.internal.gate;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.jdbc.Database;
import dev.lockstep.readthrough.internal.jdbc.GateRow;
import dev.lockstep.readthrough.internal.jdbc.GateTable;
import dev.lockstep.readthrough.internal.jdbc.Locks;
import dev.lockstep.readthrough.internal.jdbc.OwnConnection;
import dev.lockstep.readthrough.internal.jdbc.SqlErrors;
import dev.lockstep.readthrough.internal.primary.DatabasePrimary;
import dev.lockstep.readthrough.internal.primary.GatedPrimary;
import dev.lockstep.readthrough.internal.protocol.Gate;
import dev.lockstep.readthrough.internal.protocol.GateDecision;
import dev.lockstep.readthrough.internal.protocol.GateDecision.SeenShard;
import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.protocol.KnownGate;
import dev.lockstep.readthrough.internal.protocol.Lease;
import dev.lockstep.readthrough.internal.support.Warnings;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the gate's row several times a second, and changes it when Redis has another history than it names. */
public final class DatabaseGate implements Gate, AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(DatabaseGate.class);

    private static final long CALM = KnownGate.LASTS / 3;
    private static final long LONGEST_CHANGE = TimeUnit.SECONDS.toNanos(3);
    private static final long BUSY = TimeUnit.MILLISECONDS.toNanos(20);

    /** MySQL takes a second to say that the table of locks is locked, and nobody reads the gate meanwhile. */
    private static final long LOCKED_PAUSE = TimeUnit.SECONDS.toNanos(5);

    private final Supplier<Topology> redis;
    private final LongSupplier clock;
    private final Supplier<String> numbers;
    private final Database database;
    private final String schema;
    private final GatedPrimary primary;
    private final DatabasePrimary routes;
    private final Locks locks;
    private final GateTable table;
    private final Leases leases;
    private final OwnConnection connection;
    private final QueryRounds<Boolean, GateRow> readings = new QueryRounds<>(all -> read());
    private final QueryRounds<BitSet, BitSet> questions = new QueryRounds<>(this::ask);
    private final RivalRedisCheck rivalCheck = new RivalRedisCheck();
    private final Warnings warnings = new Warnings();
    private final Semaphore wakeUp = new Semaphore(0);
    private final Thread thread = new Thread(this::run, "lockstep-gate");

    /** For readers: from valid rows only. */
    private volatile @Nullable KnownGate belief;
    /** For writers: from any row. If a row is not valid, all its numbers are replaced before a reader uses it. */
    private volatile @Nullable KnownGate latest;
    /** The last text that a writer has read; it stays the same for hours. */
    private volatile Map.Entry<String, GateState> parsed = Map.entry("", GateState.NEW);
    /** A writer was at another server that accepts writes: the database's address may lead there by now. */
    private volatile boolean doubted;

    private volatile String refused = "";
    /** False while the thread waits for the database, and after a failed attempt. */
    private volatile boolean answers = true;

    private volatile long busyUntil;
    private volatile long lockedUntil;
    private volatile boolean closed;

    /**
     * Reads the gate, and writes the histories of Redis into it if no process has done so yet.
     *
     * @param own where its connection comes from
     * @param numbers supplies words that are unique among all processes
     * @throws SQLException if the database is not supported, or lacks a table or a right
     */
    public DatabaseGate(DataSource own, Supplier<Topology> redis, LongSupplier clock, Supplier<String> numbers)
            throws SQLException {
        this.redis = redis;
        this.clock = clock;
        this.numbers = numbers;
        leases = new Leases(numbers);
        connection = new OwnConnection(own);
        busyUntil = clock.getAsLong();
        lockedUntil = busyUntil;
        try {
            connection.open();
            database = connection.use(Database::of);
            schema = connection.use(database::schema);
            locks = new Locks(database, schema);
            table = new GateTable(database);
            primary = new GatedPrimary(database, table, schema, this::canRead, clock);
            routes = new DatabasePrimary(primary);
            connection.use(one -> {
                locks.mustBeThere(one);
                return true;
            });
            update(this::decision);
            connection.use(routes::probe);
        } catch (SQLException | RuntimeException e) {
            close();
            throw e;
        }
        thread.setDaemon(true);
        thread.start();
    }

    public Database database() {
        return database;
    }

    /** The schema of Lockstep's tables. */
    public String schema() {
        return schema;
    }

    /** The server that has last answered as the primary. */
    public String server() {
        return primary.server();
    }

    public DatabasePrimary primary() {
        return routes;
    }

    public Locks locks() {
        return locks;
    }

    @Override
    public @Nullable GateState now() {
        KnownGate known = belief;
        if (known != null && known.holds(clock.getAsLong())) {
            return known.gate();
        }
        if (!answers) {
            return null; // the reader would wait for a silent server, and then again for its load
        }
        try {
            return asked(readings, true).counts()
                    ? Objects.requireNonNull(belief).gate()
                    : null;
        } catch (SQLException e) {
            return null;
        }
    }

    @Override
    public boolean allowsNear(int cache, long nanos) {
        KnownGate known = belief;
        long now = clock.getAsLong();
        return known != null && known.holds(now) && known.allowsNear(cache, nanos, now);
    }

    /** Makes writers wait at least this long for the near caches of a cache; 0 withdraws this process's lease. */
    public void near(int cache, int millis) throws SQLException {
        mustBeOpen();
        try {
            update(known -> leases.begun(known.gate(), cache, millis));
        } catch (SQLTransientException e) {
            // The thread writes it once it can; near hits begin after that.
            leases.begun(last(), cache, millis);
        }
    }

    /** How long a writer has to wait for near caches after it has deleted a key of this cache. */
    public long nearNanos(int cache) {
        KnownGate known = latest();
        long now = clock.getAsLong();
        return known.holds(now) ? known.nearNanos(cache, now) : Lease.LONGEST.toNanos();
    }

    /** The last known state, without a query. */
    public GateState last() {
        return latest().gate();
    }

    private KnownGate latest() {
        return Objects.requireNonNull(latest);
    }

    /** For a writer: a state that was read after this call began. */
    public KnownGate fresh() throws SQLException {
        if (!asked(readings, true).counts()) {
            notice();
        }
        return latest();
    }

    private boolean canRead() {
        try {
            fresh();
            return true;
        } catch (SQLException e) {
            return false;
        }
    }

    /** Takes the row as a writer's connection read it. Returns that state: another read may precede the writer's locks. */
    public KnownGate heard(long version, String text, long asked) throws DatabaseException {
        Map.Entry<String, GateState> known = parsed;
        if (!known.getKey().equals(text)) {
            known = Map.entry(text, parse(GateTable.unmarked(text)));
            parsed = known;
        }
        synchronized (this) {
            KnownGate before = latest();
            long now = clock.getAsLong();
            latest = before.after(known.getValue(), version, asked, now);
            return before.after(known.getValue(), version, before.askedAt(), now);
        }
    }

    public void mustBeOpen() throws SQLException {
        if (closed) {
            throw new SQLException("The CachedDatabase is closed");
        }
    }

    /** Refuses a writer whose locks are on another server, or in another database, where no reader asks for them. */
    public void mustBeAt(String server) throws DatabaseException {
        if (server.equals(primary.server())) {
            return;
        }
        try {
            fresh();
        } catch (SQLException e) {
            if (!server.equals(refused)) {
                return; // the primary is changing, and the writer has found the new one first
            }
        }
        if (!server.equals(primary.server())) {
            doubted = true;
            refused = server;
            throw new DatabaseException(
                    "This connection leads to another database (" + server + ") than the cache's own ("
                            + primary.server()
                            + "), so that readers would not see its locks. Expected the connection of the transaction that"
                            + " changes the cached rows. Roll back, and pass that one.");
        }
    }

    @Override
    public BitSet free(BitSet wanted) {
        try {
            BitSet free = (BitSet) wanted.clone();
            free.and(asked(questions, wanted));
            return free;
        } catch (SQLException e) {
            return new BitSet();
        }
    }

    /** Which locks are free in the table of another schema. */
    BitSet freeIn(String other, BitSet wanted) throws SQLException {
        return connection.use(own -> new Locks(database, other).free(own, wanted));
    }

    private <Q, A> A asked(QueryRounds<Q, A> rounds, Q question) throws SQLException {
        try {
            return rounds.ask(question);
        } catch (SQLException | RuntimeException e) {
            if (answers) {
                notice(); // so that the thread opens a connection now
            }
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    private BitSet ask(List<BitSet> wanted) throws SQLException {
        BitSet all = new BitSet(Locks.COUNT);
        wanted.forEach(all::or);
        if (clock.getAsLong() - lockedUntil < 0) {
            return new BitSet();
        }
        try {
            return connection.use(own -> locks.free(own, all));
        } catch (DatabaseException e) {
            if (e.reason() != DatabaseException.Reason.TABLE_LOCKED) {
                throw e;
            }
            lockedUntil = clock.getAsLong() + LOCKED_PAUSE;
            log.debug("The table lockstep_lock is locked, so caching is paused");
            warnings.once("Values are not cached for now. {}", SqlErrors.said(e));
            return new BitSet();
        }
    }

    /** Closes the gate for writers who cannot reach the primaries of these slots. */
    public KnownGate close(Collection<Integer> slots) throws SQLException {
        AtomicBoolean warned = new AtomicBoolean(); // the change is tried again while a transaction holds the row
        return update(known -> {
            GateState away = GateDecision.away(known.gate(), slots, numbers.get());
            if (!away.equals(known.gate()) && !warned.getAndSet(true)) {
                log.warn("Redis cannot be reached, or refuses to delete: commits continue without it, and reads ask the"
                        + " database until it is back");
            }
            return away;
        });
    }

    /** Reads the gate more often for a while, until Redis has reported its new history and the gate names it. */
    @Override
    public void notice() {
        long now = clock.getAsLong();
        boolean wasCalm = now - busyUntil > 0;
        busyUntil = now + GateDecision.PATIENCE + KnownGate.LASTS;
        if (wasCalm) {
            wakeUp.release();
        }
    }

    /** Reads and changes the row until it matches the decision. */
    private KnownGate update(Function<KnownGate, GateState> decision) throws SQLException {
        long until = clock.getAsLong() + LONGEST_CHANGE;
        while (true) {
            Optional<KnownGate> known = connection.use(own -> tryUpdate(own, decision));
            if (known.isPresent()) {
                return known.get();
            }
            if (clock.getAsLong() - until > 0) {
                throw new SQLTransientException(
                        "The row of lockstep_gate cannot be changed: an open transaction holds it. Roll back, and try again");
            }
            LockSupport.parkNanos(BUSY); // others use the connection meanwhile
        }
    }

    /** Empty if a transaction holds the row. */
    private Optional<KnownGate> tryUpdate(Connection own, Function<KnownGate, GateState> decision) throws SQLException {
        table.lookForAlive(own);
        while (true) {
            GateRow row = read(own);
            KnownGate known = row.counts() ? belief : null;
            GateState next = known == null ? renewed(own, parse(row.state())) : decision.apply(known);
            if (known != null && next.equals(known.gate())) {
                return Optional.of(known);
            }
            if (table.isHeld(own)) {
                return Optional.empty();
            }
            table.change(own, row, next.text());
        }
    }

    private GateRow read() throws SQLException {
        return connection.use(own -> read(own));
    }

    private GateRow read(Connection own) throws SQLException {
        long asked = clock.getAsLong();
        GateRow row = readAtPrimary(own, asked);
        if (row.counts()) {
            learn(parse(row.state()), row.version(), asked);
        } else if (latest != null) {
            heard(row.version(), row.state(), asked);
        }
        return row;
    }

    private GateRow readAtPrimary(Connection own, long asked) throws SQLException {
        GateRow row;
        try {
            row = table.read(own);
        } catch (DatabaseException e) {
            if (e.reason() == DatabaseException.Reason.REPLICA) {
                primary.onlyReads(table.server());
            }
            throw e;
        }
        try {
            primary.heard(own, row, asked);
        } catch (DatabaseException e) {
            distrust(); // writers on the new primary did not wait for this process
            throw e;
        }
        return row;
    }

    private synchronized void distrust() {
        KnownGate known = belief;
        belief = known == null ? null : known.distrusted();
    }

    private static GateState parse(String state) throws DatabaseException {
        try {
            return GateState.parse(state);
        } catch (IllegalArgumentException e) {
            throw new DatabaseException(String.valueOf(e.getMessage()));
        }
    }

    private synchronized void learn(GateState state, long version, long asked) {
        KnownGate before = belief;
        long now = clock.getAsLong();
        KnownGate after =
                before == null ? KnownGate.first(state, version, asked, now) : before.after(state, version, asked, now);
        belief = after;
        if (log.isDebugEnabled() && (before == null || !before.gate().equals(after.gate()))) {
            log.debug(
                    "Version {} of lockstep_gate is in effect: {}",
                    version,
                    after.gate().text());
        }
        latest = before == null ? after : latest().after(state, version, asked, now);
    }

    private GateState decision(KnownGate known) {
        List<SeenShard> sights = sights();
        GateState next = GateDecision.of(known, sights, clock.getAsLong(), numbers.get());
        if (!next.equals(known.gate()) && rivalCheck.isOneTooMany(known.gate(), next, sights)) {
            log.error("Another program keeps a cache of this database in another Redis, so both caches may"
                    + " show old values. All processes whose caches use the same table lockstep_gate need"
                    + " the same Redis; give the others tables of their own (another schema) if they cache"
                    + " other rows");
        }
        return leases.kept(next);
    }

    /** No process trusts the old state, so there is nothing to wait for. */
    private GateState renewed(Connection own, GateState old) throws SQLException {
        GateState state = old.renewed(numbers.get());
        for (SeenShard sight : sights()) {
            state = state.named(sight.slots(), sight.history(), numbers.get());
        }
        boolean alone = old.allowsRenamedKeys() || (old.equals(GateState.NEW) && !table.hidesFirstRelease(own));
        return alone ? state.with(Lease.NO_FIRST_RELEASE) : state;
    }

    private List<SeenShard> sights() {
        List<SeenShard> sights = new ArrayList<>();
        Topology topology = redis.get();
        String unkept = topology.unkeptPromises().get(Promise.DATABASE_CACHE);
        if (unkept != null) {
            // No reply of such an endpoint names the gate's history, so none is a hit.
            warnings.once(
                    "Never-older caches keep nothing, and read each value from the database. {} Make them"
                            + " soon-equal, or use an endpoint that shows its replication.",
                    Promise.describe(Map.of(Promise.DATABASE_CACHE, unkept)));
        }
        for (Shard shard : topology.shards()) {
            Node primary = shard.primary();
            ReplicationInfo told = primary == null || !primary.reachable() ? null : primary.info();
            if (told != null && told.role() == Role.PRIMARY) {
                shard.slots()
                        .forEach(slots ->
                                sights.add(new SeenShard(slots, told.position().history(), told.parentHistory())));
            }
        }
        return sights;
    }

    private void run() {
        boolean failed = false;
        while (!closed) {
            answers = false;
            try {
                if (doubted) {
                    doubted = false;
                    connection.discard();
                }
                boolean opened = connection.open();
                update(this::decision);
                if (opened) {
                    log.debug("Reconnected to the database at {}", primary.server());
                    connection.use(routes::probe);
                }
                answers = true;
                if (failed) {
                    log.debug("The table lockstep_gate can be read again");
                }
                failed = false;
            } catch (SQLException | RuntimeException e) {
                if (!failed && !closed) {
                    log.warn("The table lockstep_gate cannot be read, so reads bypass the cache: {}", e.getMessage());
                    notice(); // the pool may have more connections that are dead, or lead to a demoted primary
                }
                failed = true;
            }
            try {
                pause();
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void pause() throws InterruptedException {
        long nanos = clock.getAsLong() - busyUntil > 0 ? CALM : BUSY;
        if (wakeUp.tryAcquire(nanos, TimeUnit.NANOSECONDS)) {
            wakeUp.drainPermits();
        }
    }

    @Override
    public void close() {
        closed = true;
        wakeUp.release();
        if (!leases.isEmpty()) {
            try {
                update(known -> leases.ended(known.gate()));
            } catch (SQLException | RuntimeException e) {
                log.debug("Writers still wait for near caches that are gone", e); // until the cache is made again
            }
        }
        connection.close();
    }
}
