package dev.lockstep.readthrough.internal.follow.follower;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.View;
import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.format.Digest;
import dev.lockstep.readthrough.internal.cache.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.cache.jdbc.SqlErrors;
import dev.lockstep.readthrough.internal.cache.protocol.StaleIfError;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import dev.lockstep.readthrough.internal.follow.catalog.FollowedSchema;
import dev.lockstep.readthrough.internal.follow.catalog.TableDiscovery;
import dev.lockstep.readthrough.internal.follow.log.ChangeLog;
import dev.lockstep.readthrough.internal.follow.log.LogContext;
import dev.lockstep.readthrough.internal.follow.log.SettingNames;
import dev.lockstep.readthrough.internal.follow.tokens.FollowedCache;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts, stops and restarts the {@link Follower} that invalidates the caches of one database from its change log. Thread-safe.
 *
 * <p>{@link #add} checks the set-up for a cache. From then on, a thread runs {@link #supervise} once per heartbeat interval. Two processes
 * are elected through Redis to run a follower. All of them update their caches' status, and reread the catalog if that has changed.
 */
public final class FollowerSupervisor {

    private static final Logger log = LoggerFactory.getLogger("dev.lockstep.readthrough.CachedDatabase");

    /** Of a proof token. */
    private static final int HEARTBEATS_PER_TTL = 10;

    /** PostgreSQL retains WAL from the last heartbeat on, so the interval is capped whatever the caches' staleness bound is. */
    private static final long MAX_HEARTBEAT_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long MIN_BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long MAX_BACKOFF_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long SCHEMA_READ_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(3);

    private final Follower.Dependencies dependencies;
    private final LongSupplier nanoClock;
    /** Runs Redis commands, and remembers errors that an operator must fix, such as NOPERM. */
    private final RedisEntries entries;

    private final FollowerElection election;
    private final List<FollowedCache> caches = new CopyOnWriteArrayList<>();
    private final Semaphore wakeUp = new Semaphore(0);
    private final Thread thread = newDaemon(this::run, "lockstep-follower-seat");
    private volatile boolean closed;

    // These fields are confined to the supervisor thread.
    private @Nullable Follower follower;

    /** The follower of fewer caches. It runs until the new one can extend its tokens, since a gap would empty those caches. */
    private @Nullable Follower predecessor;

    private long backoffNanos;
    private long retryAtNanos;
    private long nextSchemaReadNanos;
    private CompletableFuture<?> schemaRead = CompletableFuture.completedFuture(true);

    public FollowerSupervisor(
            LogContext logs, DatabaseGate gate, Lockstep redis, Duration redisTimeout, TimeAndRandom timeAndRandom) {
        // The client need not repair writes that a Redis failover loses, since a failover invalidates the shard's
        // cache entries anyway.
        View<String, String> view = redis.primary()
                .codec(RedisEntries.CODEC)
                .repairing(RepairPolicy.IGNORE)
                .within(redisTimeout);
        entries = new RedisEntries("the change log follower", view, /* ignoreReplicationId= */ false);
        FollowerScripts scripts = new FollowerScripts(view, redis::isCluster, entries::reportIfPersistent);
        nanoClock = timeAndRandom.nanoClock();
        dependencies = new Follower.Dependencies(
                logs,
                gate,
                scripts,
                new PostCommitInvalidator(gate, entries, redis::isCluster, nanoClock, redisTimeout.toNanos()),
                timeAndRandom);
        election = new FollowerElection(scripts, entries, timeAndRandom);
        retryAtNanos = nanoClock.getAsLong();
        nextSchemaReadNanos = retryAtNanos;
        thread.start();
    }

    /**
     * Checks the configuration, and follows the log for this cache from now on.
     *
     * @return the given cache, or the cache that is already registered under its name
     * @throws DatabaseException if the configuration is wrong
     */
    public synchronized FollowedCache add(FollowedCache cache) throws SQLException {
        for (FollowedCache existing : caches) {
            if (isSameCache(existing, cache)) {
                if (!existing.configDigest.equals(cache.configDigest)) {
                    throw new IllegalArgumentException("The cache '" + cache.name()
                            + "' already exists with the follow rules " + existing.rules
                            + ". Use the same rules and maximum staleness, or a different cache name");
                }
                return existing;
            }
        }
        checkSetUp(cache);
        caches.add(cache);
        wakeUp.release();
        return cache;
    }

    /** All caches with {@code follow=auto} and the same configuration are followed as one. */
    private static boolean isSameCache(FollowedCache one, FollowedCache other) {
        return one.isAuto()
                ? other.isAuto() && one.configDigest.equals(other.configDigest)
                : !other.isAuto() && one.name().equals(other.name());
    }

    /** Tells apart the applications that share a database server. */
    public String schemas() {
        return dependencies.logs().gateSql().table() + dependencies.logs().schemas();
    }

    public TokenKeeper newTokenKeeper(FollowedCache cache, StaleIfError policy) {
        return new TokenKeeper(cache, policy, dependencies.scripts(), nanoClock);
    }

    /**
     * Checks that the change log is readable, that it belongs to the cache's database, and that Redis permits a follower's commands. Also
     * gives the cache the catalog that the check has read.
     */
    private void checkSetUp(FollowedCache cache) throws SQLException {
        String subject = Character.toUpperCase(cache.subject().charAt(0))
                + cache.subject().substring(1);
        String errorPrefix = subject + " cannot follow the database change log"
                + (cache.isAuto() && !cache.rules.isEmpty() ? " for the tables listed in " + SettingNames.TABLES : "")
                + ". ";
        try (ChangeLog probeLog = ChangeLogs.create(dependencies.logs(), Map.of(cache.name(), cache.rules), null)) {
            ChangeLog.CheckResult checked =
                    probeLog.check(warning -> log.warn("{} may have a low hit rate. {}", subject, warning));
            dependencies.gate().readFresh(); // updates primaryServer()
            if (!checked.server().equals(dependencies.gate().primaryServer())) {
                throw new SQLException("The change log follower's URL points to a different database ("
                        + checked.server() + ") than the cache's ("
                        + dependencies.gate().primaryServer()
                        + "). Point it at the same database on the primary.");
            }
            if (cache.isAuto()) {
                String error = checked.rules().errorsByCache().get(cache.name());
                FollowedSchema schema = cache.adopt(readSchema(cache)).schema();
                warnOfUnfollowedTables(error, schema);
            } else {
                cache.applyResolution(checked.rules());
            }
        } catch (SQLException e) {
            dependencies.gate().readFresh(); // throws if the cause is a database outage
            if (SqlErrors.isLockTimeout(e)) {
                throw new SQLTransientException(errorPrefix + "A table is temporarily locked: " + e.getMessage(), e);
            }
            boolean isAuthFailure = String.valueOf(e.getSQLState()).startsWith("28");
            throw new DatabaseException(
                    DatabaseException.Reason.OTHER,
                    errorPrefix
                            + (isAuthFailure
                                    ? SqlErrors.oneLineMessage(e) + " " + SettingNames.LOGIN_HINT
                                    : e.getMessage()),
                    e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SQLTransientException(errorPrefix + "The setup check was interrupted", e);
        }
        String redisError = dependencies.scripts().findPermissionError(cache);
        if (redisError != null) {
            throw new DatabaseException(errorPrefix + "Redis rejected a required command (" + redisError.strip()
                    + "). The Redis user needs +eval +get +set +del +time +pttl +pexpireat");
        }
    }

    /** @param error about the tables that a pattern matches, which never prevent the start */
    private static void warnOfUnfollowedTables(@Nullable String error, FollowedSchema schema) {
        if (error != null) {
            log.warn(
                    "Automatic invalidation (follow=auto) cannot track some of the tables listed in {}, so values"
                            + " read from them expire after a short TTL instead. {}",
                    SettingNames.TABLES,
                    error);
        } else if (schema.relations().stream().allMatch(relation -> relation.table() == null)) {
            log.warn(
                    "Automatic invalidation (follow=auto) has no tables to track, so all cached values expire after"
                            + " a short TTL instead. {}",
                    SettingNames.TABLES_ADVICE);
        }
    }

    private FollowedSchema readSchema(FollowedCache cache) throws SQLException {
        TableDiscovery discovery = new TableDiscovery(dependencies.logs(), cache.rules);
        try (ChangeLog catalog = ChangeLogs.create(dependencies.logs(), Map.of(), discovery)) {
            return discovery.schemaOf(catalog.resolve());
        }
    }

    /** Reads the catalog again after a migration or a switchover. Until then, values live at most the bound. */
    private void updateSchemas(List<FollowedCache> currentCaches) {
        String server = dependencies.gate().primaryServer();
        List<FollowedCache> outdated = currentCaches.stream()
                .filter(cache -> cache.hasOutdatedSchema(server))
                .toList();
        if (outdated.isEmpty() || !schemaRead.isDone() || nanoClock.getAsLong() - nextSchemaReadNanos < 0) {
            return;
        }
        nextSchemaReadNanos = nanoClock.getAsLong() + SCHEMA_READ_INTERVAL_NANOS;
        schemaRead = CompletableFuture.runAsync(
                () -> {
                    try {
                        FollowedSchema schema = readSchema(outdated.get(0));
                        outdated.forEach(cache -> cache.adopt(schema));
                    } catch (SQLException | RuntimeException e) {
                        log.debug("Cannot read the database catalog", e);
                    }
                },
                task -> newDaemon(task, "lockstep-catalog").start()); // a locked table must not delay the election
    }

    private static Thread newDaemon(Runnable task, String name) {
        return Thread.ofPlatform().name(name).daemon().unstarted(task);
    }

    private void run() {
        try {
            while (!closed) {
                long heartbeatIntervalNanos = caches.stream()
                        .mapToLong(cache ->
                                TimeUnit.MILLISECONDS.toNanos(cache.generationTtlMillis()) / HEARTBEATS_PER_TTL)
                        .reduce(MAX_HEARTBEAT_INTERVAL_NANOS, Math::min);
                supervise(List.copyOf(caches), heartbeatIntervalNanos);
                long remainingBackoffNanos = retryAtNanos - nanoClock.getAsLong();
                long pauseNanos = remainingBackoffNanos > 0
                        ? Math.min(heartbeatIntervalNanos, remainingBackoffNanos)
                        : heartbeatIntervalNanos;
                if (wakeUp.tryAcquire(pauseNanos, TimeUnit.NANOSECONDS)) {
                    wakeUp.drainPermits();
                }
            }
            stopFollower();
            election.resign().toCompletableFuture().join();
        } catch (InterruptedException e) {
            // Nobody interrupts this thread. Its keys in Redis expire by themselves.
        }
    }

    /** One round: updates the caches' status, retires followers that have ended or been replaced, and acts on the election. */
    private void supervise(List<FollowedCache> currentCaches, long heartbeatIntervalNanos) throws InterruptedException {
        long nowNanos = nanoClock.getAsLong();
        updateStatuses(currentCaches, nowNanos);
        updateSchemas(currentCaches);
        String redisError = entries.takePersistentError();
        if (redisError != null) {
            currentCaches.forEach(cache -> cache.onRedisError(redisError));
        }
        if (follower != null && follower.hasEnded()) {
            scheduleRetry(follower, nowNanos);
            follower = null;
        }
        if (predecessor != null && (follower == null || predecessor.hasEnded() || predecessor.overlaps(follower))) {
            stopPredecessor();
        }

        if (currentCaches.isEmpty() || nowNanos - retryAtNanos < 0) {
            return;
        }
        // Processes with the same caches and rules compete in the same election.
        String group = Digest.of(currentCaches.stream()
                .map(cache -> cache.statusKey().key())
                .sorted()
                .toList()
                .toString());
        boolean isElected = election.acquireOrRenew(group);
        // A follower's set of caches is fixed, so replace it if a cache was added.
        if (predecessor == null && follower != null && !follower.caches().equals(currentCaches)) {
            predecessor = follower;
            follower = null;
        }
        if (!isElected) {
            stopFollower();
            currentCaches.forEach(FollowedCache::onNotElected);
        } else if (follower == null && !closed) {
            log.debug("Starting the change log follower (caches: {})", currentCaches.size());
            follower = new Follower(dependencies, currentCaches, heartbeatIntervalNanos, wakeUp::release);
        }
    }

    /** Reads the status keys that followers renew. The value is a follower's catalog, and the TTL shows the age of its latest proof. */
    private void updateStatuses(List<FollowedCache> currentCaches, long nowNanos) {
        dependencies
                .scripts()
                .read(currentCaches.stream().map(FollowedCache::statusKey).toList())
                .thenAccept(statuses -> currentCaches.forEach(cache -> {
                    FollowerScripts.Expiring status = statuses.get(cache.statusKey());
                    String catalog = status == null || status.ttlMillis() < 0 ? null : status.value();
                    // A proof counts only once this process uses the tokens of that follower's catalog; -1 is none.
                    boolean usesSameTokens = cache.onPublishedCatalog(catalog);
                    cache.onProofTtl(status != null && usesSameTokens ? status.ttlMillis() : -1, nowNanos);
                }));
    }

    /** Restarts quickly if the follower had been working. Otherwise doubles the backoff. */
    private void scheduleRetry(Follower ended, long nowNanos) {
        backoffNanos = ended.hasReceivedHeartbeat()
                ? MIN_BACKOFF_NANOS
                : Math.min(MAX_BACKOFF_NANOS, 2 * Math.max(backoffNanos, MIN_BACKOFF_NANOS));
        retryAtNanos = nowNanos + backoffNanos;
        log.debug("The change log follower stopped; retrying in {} ms", TimeUnit.NANOSECONDS.toMillis(backoffNanos));
        if (!ended.hasReceivedHeartbeat()) {
            election.resign(); // another process may do better
        }
    }

    private void stopPredecessor() throws InterruptedException {
        Follower replaced = predecessor;
        predecessor = null;
        if (replaced != null) {
            replaced.stop();
        }
    }

    private void stopFollower() throws InterruptedException {
        stopPredecessor();
        Follower running = follower;
        follower = null;
        if (running != null) {
            log.debug("Stopping the change log follower");
            running.stop();
        }
    }

    /** Returns when the follower has closed its connections and resigned, or after a few seconds. */
    public void close() {
        closed = true;
        wakeUp.release();
        try {
            thread.join(TimeUnit.SECONDS.toMillis(5));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
