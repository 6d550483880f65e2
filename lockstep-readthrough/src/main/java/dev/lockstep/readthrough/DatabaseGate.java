package dev.lockstep.readthrough;

import dev.lockstep.readthrough.GateDecision.Sight;
import dev.lockstep.topology.Node;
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
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The gate of this process: reads the row in the database a few times in each second, and changes it when Redis has another
 * history than it names.
 */
final class DatabaseGate implements Gate, AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(DatabaseGate.class);

    private static final long CALM = Belief.LASTS / 3;
    private static final long LONGEST_CHANGE = TimeUnit.SECONDS.toNanos(3);
    private static final long BUSY = TimeUnit.MILLISECONDS.toNanos(20);

    private final Supplier<Topology> redis;
    private final LongSupplier clock;
    private final Supplier<String> numbers;
    private final Database database;
    private final String schema;
    private final Primary primary;
    private final Locks locks;
    private final GateTable table;
    private final Leases leases;
    private final OwnConnection connection;
    private final Rounds<Boolean, GateRow> readings = new Rounds<>(all -> read());
    private final Rounds<BitSet, BitSet> questions = new Rounds<>(this::ask);
    private final Contest contest = new Contest();
    private final Semaphore wakeUp = new Semaphore(0);
    private final Thread thread = new Thread(this::run, "lockstep-gate");

    /** For readers: from rows that count. */
    private volatile @Nullable Belief belief;
    /** For writers: from any row. If a row does not count, all its numbers are replaced before a reader uses it. */
    private volatile @Nullable Belief latest;
    /** The last text that a writer has read; it stays the same for hours. */
    private volatile Map.Entry<String, GateState> parsed = Map.entry("", GateState.NEW);
    /** A writer was at another server that accepts writes: the database's address may lead there by now. */
    private volatile boolean doubted;

    private volatile String refused = "";
    /** False while the thread waits for the database, and if that was in vain. */
    private volatile boolean answers = true;

    private volatile long busyUntil;
    private volatile boolean closed;

    /**
     * Reads the gate, and names what Redis has if nobody has done so yet.
     *
     * @param own where its connection comes from
     * @param numbers gives words that nobody was ever given
     * @throws SQLException if the database is not one that this works with, or lacks a table or a right
     */
    DatabaseGate(DataSource own, Supplier<Topology> redis, LongSupplier clock, Supplier<String> numbers)
            throws SQLException {
        this.redis = redis;
        this.clock = clock;
        this.numbers = numbers;
        leases = new Leases(numbers);
        connection = new OwnConnection(own);
        busyUntil = clock.getAsLong();
        try {
            connection.open();
            database = connection.use(Database::of);
            schema = connection.use(database::schema);
            primary = new Primary(database, clock, true);
            locks = new Locks(database, schema);
            table = new GateTable(database);
            connection.use(one -> {
                locks.mustBeThere(one);
                return true;
            });
            update(this::decision);
            connection.use(primary::probe);
        } catch (SQLException | RuntimeException e) {
            close();
            throw e;
        }
        thread.setDaemon(true);
        thread.start();
    }

    Database database() {
        return database;
    }

    /** Where the tables are. */
    String schema() {
        return schema;
    }

    Primary primary() {
        return primary;
    }

    Locks locks() {
        return locks;
    }

    @Override
    public @Nullable GateState now() {
        Belief known = belief;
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
        Belief known = belief;
        long now = clock.getAsLong();
        return known != null && known.holds(now) && known.allowsNear(cache, nanos, now);
    }

    /** Has writers wait for the near caches of a cache for at least so long, or no longer for those of this process. */
    void near(int cache, int millis) throws SQLException {
        mustBeOpen();
        try {
            update(known -> leases.begun(known.gate(), cache, millis));
        } catch (SQLTransientException e) {
            // The thread writes it once it can; near hits begin after that.
            leases.begun(last(), cache, millis);
        }
    }

    /** How long a writer has to wait for near caches after it has deleted a key of this cache. */
    long nearNanos(int cache) {
        Belief known = latest();
        long now = clock.getAsLong();
        return known.holds(now) ? known.nearNanos(cache, now) : Lease.LONGEST.toNanos();
    }

    /** What this process knew last, without asking. */
    GateState last() {
        return latest().gate();
    }

    private Belief latest() {
        return Objects.requireNonNull(latest);
    }

    /** For a writer: what the gate says after this was called. */
    Belief fresh() throws SQLException {
        if (!asked(readings, true).counts()) {
            notice();
        }
        return latest();
    }

    /** A writer has read the text of the row by its own connection. Returns just that: another reading may precede its locks. */
    Belief heard(String text, long asked) throws DatabaseException {
        Map.Entry<String, GateState> known = parsed;
        if (!known.getKey().equals(text)) {
            known = Map.entry(text, parse(GateTable.unmarked(text)));
            parsed = known;
        }
        synchronized (this) {
            Belief before = latest();
            long now = clock.getAsLong();
            latest = before.told(known.getValue(), asked, now);
            return before.told(known.getValue(), before.askedAt(), now);
        }
    }

    void mustBeOpen() throws SQLException {
        if (closed) {
            throw new SQLException("The CachedDatabase is closed");
        }
    }

    /** Refuses a writer whose locks are on another server, or in another database, where no reader asks for them. */
    void mustBeAt(String server) throws DatabaseException {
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

    private <Q, A> A asked(Rounds<Q, A> rounds, Q question) throws SQLException {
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
        return connection.use(own -> locks.free(own, all));
    }

    /** Closes the gate for writers who cannot reach the primaries of these slots. */
    Belief close(Collection<Integer> slots) throws SQLException {
        return update(known -> {
            GateState away = GateDecision.away(known.gate(), slots, numbers.get());
            if (!away.equals(known.gate())) {
                log.warn("Redis cannot be reached: commits continue without it, and reads ask the"
                        + " database until it is back");
            }
            return away;
        });
    }

    /** Looks often for a while, until Redis has told its new history and the gate names it. */
    @Override
    public void notice() {
        long now = clock.getAsLong();
        boolean wasCalm = now - busyUntil > 0;
        busyUntil = now + GateDecision.PATIENCE + Belief.LASTS;
        if (wasCalm) {
            wakeUp.release();
        }
    }

    /** Reads the row, changes it if it has to be changed, and so on until it is as it should be. */
    private Belief update(Function<Belief, GateState> decision) throws SQLException {
        long until = clock.getAsLong() + LONGEST_CHANGE;
        while (true) {
            Optional<Belief> known = connection.use(own -> tryUpdate(own, decision));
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
    private Optional<Belief> tryUpdate(Connection own, Function<Belief, GateState> decision) throws SQLException {
        while (true) {
            GateRow row = read(own);
            Belief known = row.counts() ? belief : null;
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
        GateRow row = table.read(own);
        primary.isAt(table.server());
        if (row.counts()) {
            told(parse(row.state()), asked, belief == null && table.isOld(own, row));
        } else if (latest != null) {
            heard(row.state(), asked);
        }
        return row;
    }

    private static GateState parse(String state) throws DatabaseException {
        try {
            return GateState.parse(state);
        } catch (IllegalArgumentException e) {
            throw new DatabaseException(String.valueOf(e.getMessage()));
        }
    }

    /** @param old whether it has said so for longer than anybody believes anything */
    private synchronized void told(GateState state, long asked, boolean old) {
        Belief before = belief;
        long now = clock.getAsLong();
        Belief after = before == null
                ? Belief.first(state, asked, old ? asked - Belief.LASTS : now)
                : before.told(state, asked, now);
        belief = after;
        latest = before == null ? after : latest().told(state, asked, now);
    }

    private GateState decision(Belief known) {
        List<Sight> sights = sights();
        GateState next = GateDecision.of(known, sights, clock.getAsLong(), numbers.get());
        if (!next.equals(known.gate()) && contest.isOneTooMany(known.gate(), next, sights)) {
            log.error("Another program keeps a cache of this database in another Redis, so both caches may"
                    + " show old values. All processes whose caches use the same table lockstep_gate need"
                    + " the same Redis; give the others tables of their own (another schema) if they cache"
                    + " other rows");
        }
        return leases.kept(next);
    }

    /** Nobody believes in what the gate said, so there is nothing to wait for. */
    private GateState renewed(Connection own, GateState old) throws SQLException {
        GateState state = old.renewed(numbers.get());
        for (Sight sight : sights()) {
            state = state.named(sight.slots(), sight.history(), numbers.get());
        }
        boolean alone = old.allowsRenamedKeys() || (old.equals(GateState.NEW) && !table.hidesFirstRelease(own));
        return alone ? state.with(Lease.NO_FIRST_RELEASE) : state;
    }

    private List<Sight> sights() {
        List<Sight> sights = new ArrayList<>();
        for (Shard shard : redis.get().shards()) {
            Node primary = shard.primary();
            ReplicationInfo told = primary == null || !primary.reachable() ? null : primary.info();
            if (told != null && told.role() == Role.PRIMARY) {
                shard.slots()
                        .forEach(slots ->
                                sights.add(new Sight(slots, told.position().history(), told.parentHistory())));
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
                    connection.use(primary::probe);
                }
                answers = true;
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
