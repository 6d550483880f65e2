package dev.lockstep.readthrough.internal.cache.gate;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.cache.config.Warnings;
import dev.lockstep.readthrough.internal.cache.jdbc.DedicatedConnection;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import dev.lockstep.readthrough.internal.cache.jdbc.GateRow;
import dev.lockstep.readthrough.internal.cache.jdbc.GateTable;
import dev.lockstep.readthrough.internal.cache.jdbc.SqlErrors;
import dev.lockstep.readthrough.internal.cache.jdbc.WriterLocks;
import dev.lockstep.readthrough.internal.cache.primary.GatePrimaryTracker;
import dev.lockstep.readthrough.internal.cache.primary.PrimaryVerifier;
import dev.lockstep.readthrough.internal.cache.protocol.Gate;
import dev.lockstep.readthrough.internal.cache.protocol.GateDecision;
import dev.lockstep.readthrough.internal.cache.protocol.GateDecision.ObservedShard;
import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.NearLease;
import dev.lockstep.readthrough.internal.cache.protocol.RunningFormat;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Topology;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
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

/**
 * This process's access to the gate, on one dedicated connection. Readers get the current state and check the writers' locks here. Writers
 * read the row afresh, and close slots that they cannot reach.
 *
 * <p>A thread polls the row, and keeps it in line with Redis' primaries, this process's leases and its format. After a Redis failover it
 * records the new replication ID with a new epoch ID. A row is <em>invalid</em> if the database may have lost commits since it was written,
 * or if it does not list this process's format. Every update first resets such a row.
 */
public final class DatabaseGate implements Gate, AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(DatabaseGate.class);

    private static final long IDLE_POLL_NANOS = GateSnapshot.VALIDITY_NANOS / 3;
    private static final long UPDATE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final long FAST_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** MySQL takes a second to report that the lock table is locked, and the gate cannot be read meanwhile. */
    private static final long TABLE_LOCKED_BACKOFF_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final Supplier<Topology> redisTopology;
    private final LongSupplier nanoClock;
    private final Supplier<String> uniqueIds;
    private final Dialect dialect;
    private final String schema;
    private final GatePrimaryTracker primaryTracker;
    private final PrimaryVerifier primaryVerifier;
    private final WriterLocks locks;
    private final GateTable table;
    private final NearLeaseRequests leases;
    private final FormatRoster formats;
    private final DedicatedConnection dedicatedConnection;
    /** Combines concurrent reads of the row. A read has no arguments, so the Boolean request is a dummy. */
    private final QueryBatcher<Boolean, GateRow> rowReadBatcher = new QueryBatcher<>(all -> readRow());

    private final QueryBatcher<BitSet, BitSet> lockCheckBatcher = new QueryBatcher<>(this::queryFreeLocks);
    private final RedisConflictDetector conflictDetector = new RedisConflictDetector();
    private final Warnings warnings = new Warnings();
    private final Semaphore wakeUp = new Semaphore(0);

    /** Each read of the row updates them. That for readers comes only from valid rows, that for writers from any. */
    private final GateSnapshots snapshots;

    /** Set when a writer used another writable server: the database's address may now lead there. */
    private volatile boolean reconnectRequested;

    /** A server that was once found not to be the primary stays rejected while the gate cannot be read. */
    private volatile String lastRejectedServer = "";
    /** False while the thread waits for the database, and after a failed attempt. */
    private volatile boolean databaseResponsive = true;

    private volatile long fastPollUntilNanos;
    private volatile long skipLockChecksUntilNanos;
    private volatile boolean shutDown;

    /**
     * Reads the gate, records the current replication IDs if no process has done so, and starts polling.
     *
     * @param dataSource provides the dedicated connection
     * @param uniqueIds supplies IDs that are unique among all processes
     * @throws SQLException if the database is not supported, or a table or a privilege is missing
     */
    public DatabaseGate(
            DataSource dataSource, Supplier<Topology> redisTopology, LongSupplier nanoClock, Supplier<String> uniqueIds)
            throws SQLException {
        this(dataSource, redisTopology, nanoClock, uniqueIds, RunningFormat.CURRENT);
    }

    DatabaseGate(
            DataSource dataSource,
            Supplier<Topology> redisTopology,
            LongSupplier nanoClock,
            Supplier<String> uniqueIds,
            int format)
            throws SQLException {
        this.redisTopology = redisTopology;
        this.nanoClock = nanoClock;
        this.uniqueIds = uniqueIds;
        leases = new NearLeaseRequests(uniqueIds);
        formats = new FormatRoster(format, uniqueIds);
        snapshots = new GateSnapshots(nanoClock);
        dedicatedConnection = new DedicatedConnection(dataSource);
        fastPollUntilNanos = nanoClock.getAsLong();
        skipLockChecksUntilNanos = fastPollUntilNanos;
        try {
            dedicatedConnection.open();
            dialect = dedicatedConnection.use(Dialect::of);
            schema = dedicatedConnection.use(dialect::findSchema);
            locks = new WriterLocks(dialect, schema);
            table = new GateTable(dialect);
            primaryTracker = new GatePrimaryTracker(dialect, table, schema, this::canRead, nanoClock);
            primaryVerifier = new PrimaryVerifier(primaryTracker);
            dedicatedConnection.use(connection -> {
                locks.verifyTable(connection);
                locks.disableResultCache(connection);
                return true;
            });
            update(this::nextState);
            dedicatedConnection.use(primaryVerifier::detectReadWriteSplit);
        } catch (SQLException | RuntimeException e) {
            close();
            throw e;
        }
        Thread.ofPlatform().name("lockstep-gate").daemon().start(this::pollLoop);
    }

    public Dialect dialect() {
        return dialect;
    }

    /** The schema of Lockstep's tables. */
    public String schema() {
        return schema;
    }

    /** The server that has last answered as the primary. */
    public String primaryServer() {
        return primaryTracker.primaryServer();
    }

    public PrimaryVerifier primaryVerifier() {
        return primaryVerifier;
    }

    public WriterLocks locks() {
        return locks;
    }

    @Override
    public @Nullable GateState currentState() {
        GateSnapshot snapshot = snapshots.forReaders();
        if (snapshot != null && snapshot.isValidAt(nanoClock.getAsLong())) {
            return snapshot.state();
        }
        if (!databaseResponsive) {
            return null; // a query could make the reader time out twice: here and in its load
        }
        try {
            GateRow row = runBatched(rowReadBatcher, true); // also updates the snapshots
            return row.isValid()
                    ? Objects.requireNonNull(snapshots.forReaders()).state()
                    : null;
        } catch (SQLException e) {
            return null;
        }
    }

    @Override
    public boolean allowsNearHits(int leaseId, long leaseNanos) {
        GateSnapshot snapshot = snapshots.forReaders();
        long nowNanos = nanoClock.getAsLong();
        return snapshot != null
                && snapshot.isValidAt(nowNanos)
                && snapshot.allowsNearHits(leaseId, leaseNanos, nowNanos);
    }

    /** Makes writers wait at least this long for the near caches of a cache; 0 withdraws this process's lease. */
    public void requestNearLease(int leaseId, int leaseMillis) throws SQLException {
        requireNotShutDown();
        try {
            update(snapshot -> leases.request(snapshot.state(), leaseId, leaseMillis));
        } catch (SQLTransientException e) {
            // The poll thread writes the lease later; near-cache hits begin after that.
            leases.request(lastKnownState(), leaseId, leaseMillis);
        }
    }

    /** Has the poll thread suspend the near caches of a cache in all processes. Returns false if that is needless or under way. */
    public boolean suspendNearCaches(int leaseId) {
        if (lastKnownState().leaseMillis(leaseId) == 0 || !leases.requestSuspension(leaseId)) {
            return false;
        }
        wakeUp.release();
        return true;
    }

    /** How long a writer has to wait for near caches after it has deleted a key of this cache. */
    public long nearWaitNanos(int leaseId) {
        GateSnapshot snapshot = snapshots.forWriters();
        long nowNanos = nanoClock.getAsLong();
        return snapshot.isValidAt(nowNanos)
                ? snapshot.nearWaitNanos(leaseId, nowNanos)
                : NearLease.MAX_DURATION.toNanos();
    }

    /** The last known state, without a query. */
    public GateState lastKnownState() {
        return snapshots.forWriters().state();
    }

    public GateSnapshots snapshots() {
        return snapshots;
    }

    /** For a writer: a state that was read after this call began. */
    public GateSnapshot readFresh() throws SQLException {
        if (!runBatched(rowReadBatcher, true).isValid()) {
            pollFaster(); // so that the thread resets the row soon
        }
        return snapshots.forWriters();
    }

    private boolean canRead() {
        try {
            readFresh();
            return true;
        } catch (SQLException e) {
            return false;
        }
    }

    public void requireNotShutDown() throws SQLException {
        if (shutDown) {
            throw new SQLException("The CachedDatabase is closed");
        }
    }

    /** Rejects a writer whose locks are on another server or in another database, where readers would not see them. */
    public void requirePrimary(String server) throws DatabaseException {
        if (server.equals(primaryTracker.primaryServer())) {
            return;
        }
        try {
            readFresh(); // also finds out which server is the primary now
        } catch (SQLException e) {
            if (!server.equals(lastRejectedServer)) {
                return; // the primary is changing, and the writer has found the new one first
            }
        }
        if (!server.equals(primaryTracker.primaryServer())) {
            reconnectRequested = true;
            lastRejectedServer = server;
            throw new DatabaseException(
                    "This connection points to a different database (" + server + ") than the cache's ("
                            + primaryTracker.primaryServer()
                            + "), so the cache cannot be invalidated safely. Roll back, and pass the connection of the"
                            + " transaction that changes the cached rows.");
        }
    }

    @Override
    public BitSet findFreeLocks(BitSet lockIds) {
        try {
            BitSet free = (BitSet) lockIds.clone();
            free.and(runBatched(lockCheckBatcher, lockIds));
            return free;
        } catch (SQLException e) {
            return new BitSet();
        }
    }

    /** Which locks are free in the table of another schema. */
    BitSet freeLocksInSchema(String otherSchema, BitSet lockIds) throws SQLException {
        return dedicatedConnection.use(
                connection -> new WriterLocks(dialect, otherSchema).findFree(connection, lockIds));
    }

    private <Q, A> A runBatched(QueryBatcher<Q, A> batcher, Q request) throws SQLException {
        try {
            return batcher.execute(request);
        } catch (SQLException | RuntimeException e) {
            if (databaseResponsive) {
                pollFaster(); // so that the thread opens a connection now
            }
            throw e;
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    private BitSet queryFreeLocks(List<BitSet> requests) throws SQLException {
        BitSet all = new BitSet(WriterLocks.COUNT);
        requests.forEach(all::or);
        if (nanoClock.getAsLong() - skipLockChecksUntilNanos < 0) {
            return new BitSet();
        }
        try {
            return dedicatedConnection.use(connection -> locks.findFree(connection, all));
        } catch (DatabaseException e) {
            if (e.reason() != DatabaseException.Reason.TABLE_LOCKED) {
                throw e;
            }
            skipLockChecksUntilNanos = nanoClock.getAsLong() + TABLE_LOCKED_BACKOFF_NANOS;
            log.debug("The table lockstep_lock is locked, so caching is paused");
            warnings.warnOnce("Caching is paused. {}", SqlErrors.oneLineMessage(e));
            return new BitSet();
        }
    }

    /**
     * Returns a snapshot under which a writer may commit. If the gate does not list this process's format, as after a long pause,
     * processes of another format may be caching. It then joins again, which closes all slots.
     */
    public GateSnapshot rejoinIfRemoved(GateSnapshot snapshot) throws SQLException {
        GateState state = snapshot.state();
        // A row that lists no format is new, or from an older version. A writer may have locked it, so do not wait.
        boolean mayCommit = state.formats().isEmpty() || formats.isListedIn(state);
        return mayCommit ? snapshot : update(GateSnapshot::state); // the reset in update() joins
    }

    /** Disables caching for the shards of these slots, on behalf of a writer that cannot reach them. */
    public GateSnapshot closeSlots(Collection<Integer> slots) throws SQLException {
        AtomicBoolean warned = new AtomicBoolean(); // the change is tried again while a transaction holds the row
        return update(snapshot -> {
            GateState closedState = GateDecision.closeSlots(snapshot.state(), slots, uniqueIds.get());
            if (!closedState.equals(snapshot.state()) && !warned.getAndSet(true)) {
                log.warn("Cannot evict cache entries: Redis is unreachable or rejects deletions. Transactions still"
                        + " commit, and reads go to the database until Redis recovers");
            }
            return closedState;
        });
    }

    /** Polls more often for a while, so that a new replication ID is recorded quickly. */
    @Override
    public void pollFaster() {
        long nowNanos = nanoClock.getAsLong();
        boolean wasIdle = nowNanos - fastPollUntilNanos > 0;
        // SETTLE_NANOS is how long a recently changed slot range may have to wait for its next change.
        fastPollUntilNanos = nowNanos + GateDecision.SETTLE_NANOS + GateSnapshot.VALIDITY_NANOS;
        if (wasIdle) {
            wakeUp.release();
        }
    }

    /** Applies the decision by compare-and-set, and retries until the row matches it. */
    private GateSnapshot update(Function<GateSnapshot, GateState> decision) throws SQLException {
        long deadlineNanos = nanoClock.getAsLong() + UPDATE_TIMEOUT_NANOS;
        while (true) {
            Optional<GateSnapshot> snapshot = dedicatedConnection.use(connection -> tryUpdate(connection, decision));
            if (snapshot.isPresent()) {
                return snapshot.get();
            }
            if (nanoClock.getAsLong() - deadlineNanos > 0) {
                throw new SQLTransientException(
                        "Timed out updating Lockstep's metadata table lockstep_gate, because an open transaction has"
                                + " locked its row. Roll back your transaction and retry");
            }
            LockSupport.parkNanos(FAST_POLL_NANOS); // others use the connection meanwhile
        }
    }

    /** Resets the row if necessary, and applies the decision. Returns empty if a transaction holds the row's lock. */
    private Optional<GateSnapshot> tryUpdate(Connection connection, Function<GateSnapshot, GateState> decision)
            throws SQLException {
        while (true) {
            GateRow row = readRow(connection);
            GateSnapshot snapshot = row.isValid() ? snapshots.forReaders() : null; // null calls for a reset
            GateState next = snapshot == null ? resetState(row.state()) : decision.apply(snapshot);
            if (snapshot != null && next.equals(snapshot.state())) {
                return Optional.of(snapshot);
            }
            if (table.isRowLocked(connection)) {
                return Optional.empty();
            }
            table.compareAndSet(connection, row, next);
        }
    }

    private GateRow readRow() throws SQLException {
        return dedicatedConnection.use(connection -> readRow(connection));
    }

    private GateRow readRow(Connection connection) throws SQLException {
        long queriedAtNanos = nanoClock.getAsLong();
        GateRow read = readAtPrimary(connection, queriedAtNanos);
        GateRow row = formats.isListedIn(read.state()) ? read : read.invalid();
        snapshots.update(row, queriedAtNanos);
        return row;
    }

    /** Reads the row, and records its server as the database's primary. Throws if that server is a replica or a former primary. */
    private GateRow readAtPrimary(Connection connection, long queriedAtNanos) throws SQLException {
        GateRow row;
        try {
            row = table.read(connection);
        } catch (DatabaseException e) {
            if (e.reason() == DatabaseException.Reason.REPLICA) {
                primaryTracker.onReadOnlyServer(table.server());
            }
            throw e;
        }
        try {
            primaryTracker.onGateRead(connection, row, queriedAtNanos);
        } catch (DatabaseException e) {
            snapshots.expireForReaders(); // writers on the new primary did not wait for this process
            throw e;
        }
        return row;
    }

    /** The desired state: the current replication IDs of Redis, and the leases that this process needs or suspends. */
    private GateState nextState(GateSnapshot snapshot) {
        if (snapshot.state().hasSeveralFormats()) {
            return formats.renew(snapshot, nanoClock.getAsLong()); // all slots stay closed meanwhile
        }
        List<ObservedShard> shards = observeShards();
        GateState next = GateDecision.nextState(snapshot, shards, nanoClock.getAsLong(), uniqueIds.get());
        if (!next.equals(snapshot.state())
                && conflictDetector.recordAndDetectConflict(snapshot.state(), next, shards)) {
            log.error("Another application caches this database in a different Redis deployment, so both caches may"
                    + " return stale values. Point both applications at the same Redis. If they cache different rows,"
                    + " you can instead give each its own Lockstep metadata tables (lockstep_gate, lockstep_lock) in a"
                    + " separate schema");
        }
        next = leases.restore(next, leaseId -> snapshot.isLeaseSuspended(leaseId, nanoClock.getAsLong()));
        return leases.suspend(next);
    }

    /** The state after a reset: new epoch IDs for all slots, and this process's format. */
    private GateState resetState(GateState old) {
        GateState state = old.withNewEpoch(uniqueIds.get());
        for (ObservedShard shard : observeShards()) {
            state = state.withReplicationId(shard.slots(), shard.replicationId(), uniqueIds.get());
        }
        return formats.join(state);
    }

    private List<ObservedShard> observeShards() {
        List<ObservedShard> shards = new ArrayList<>();
        Topology topology = redisTopology.get();
        String unsupportedReason = topology.unkeptPromises().get(Promise.DATABASE_CACHE);
        if (unsupportedReason != null) {
            // Replies of such an endpoint carry no replication ID that matches the gate, so none is a hit.
            warnings.warnOnce(
                    "Caches with the consistency level never-older are bypassed, because {}. Every value is read from"
                            + " the database. Use a Redis endpoint that reports its replication state, or switch to the"
                            + " level soon-equal, which allows briefly stale reads. See docs/reference/conditions.md.",
                    unsupportedReason);
        }
        for (Shard shard : topology.shards()) {
            Node primary = shard.primary();
            ReplicationInfo info = primary == null || !primary.reachable() ? null : primary.info();
            if (info != null && info.role() == Role.PRIMARY) {
                for (SlotRange slots : shard.slots()) {
                    shards.add(new ObservedShard(slots, info.position().replicationId(), info.parentReplicationId()));
                }
            }
        }
        return shards;
    }

    private void pollLoop() {
        boolean failed = false;
        while (!shutDown) {
            databaseResponsive = false;
            try {
                if (reconnectRequested) {
                    reconnectRequested = false;
                    dedicatedConnection.discard();
                }
                boolean reconnected = dedicatedConnection.open();
                GateSnapshot snapshot = update(this::nextState);
                if (reconnected) {
                    log.debug("Reconnected to the database at {}", primaryTracker.primaryServer());
                    dedicatedConnection.use(primaryVerifier::detectReadWriteSplit);
                }
                databaseResponsive = true;
                formats.afterPoll(snapshot, this::findFreeLocks, nanoClock.getAsLong());
                if (failed) {
                    log.debug("The table lockstep_gate can be read again");
                }
                failed = false;
            } catch (SQLException | RuntimeException e) {
                if (!failed && !shutDown) {
                    log.warn(
                            "Cannot read the table lockstep_gate; retrying. Until it can be read, caches are bypassed"
                                    + " unless stale-if-error is set. Cause: {}",
                            e.getMessage());
                    pollFaster(); // the pool may have more connections that are dead, or lead to a demoted primary
                }
                failed = true;
            }
            try {
                awaitNextPoll();
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void awaitNextPoll() throws InterruptedException {
        long intervalNanos = nanoClock.getAsLong() - fastPollUntilNanos > 0 ? IDLE_POLL_NANOS : FAST_POLL_NANOS;
        if (wakeUp.tryAcquire(intervalNanos, TimeUnit.NANOSECONDS)) {
            wakeUp.drainPermits();
        }
    }

    @Override
    public void close() {
        shutDown = true;
        wakeUp.release();
        if (leases.hasWrittenAny()) {
            try {
                update(snapshot -> leases.releaseAll(snapshot.state()));
            } catch (SQLException | RuntimeException e) {
                log.debug(
                        "Cannot unregister this process's near caches at shutdown. Evictions in other processes will"
                                + " keep waiting briefly for these near caches to expire",
                        e); // the lease stays until some process creates that cache again
            }
        }
        dedicatedConnection.close();
    }
}
