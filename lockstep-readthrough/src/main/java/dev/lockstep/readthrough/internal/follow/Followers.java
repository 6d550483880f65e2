package dev.lockstep.readthrough.internal.follow;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.View;
import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.format.Digest;
import dev.lockstep.readthrough.internal.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.log.Log;
import dev.lockstep.readthrough.internal.log.LogSource;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.support.TimeAndRandom;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a {@link Follower} for the followed caches of one database whenever this process has a {@link Seat}. Thread-safe. */
public final class Followers {

    private static final Logger log = LoggerFactory.getLogger("dev.lockstep.readthrough.CachedDatabase");
    private static final int BEATS_IN_A_LIFE = 10;

    /** PostgreSQL keeps its log from the last beat on, however long the bound is. */
    private static final long LONGEST_BEAT = TimeUnit.SECONDS.toNanos(1);

    private static final long SHORTEST_REST = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long LONGEST_REST = TimeUnit.SECONDS.toNanos(5);

    private final Follower.Parts parts;
    private final LongSupplier clock;
    private final RedisEntries entries;
    private final Seat seat;
    private final List<FollowedCache> caches = new CopyOnWriteArrayList<>();
    private final Semaphore wakeUp = new Semaphore(0);
    private final Thread thread = new Thread(this::run, "lockstep-follower-seat");
    private volatile boolean closed;

    // Confined to that thread.
    private @Nullable Follower follower;
    private long rest;
    private long restsUntil;

    /** @param patience how long it waits for Redis */
    public Followers(LogSource logs, DatabaseGate gate, Lockstep redis, Duration patience, TimeAndRandom sources) {
        View<String, String> view = redis.primary()
                .codec(RedisEntries.CODEC)
                .repairing(RepairPolicy.IGNORE)
                .within(patience);
        entries = new RedisEntries("follower", view, false);
        FollowerScripts scripts = new FollowerScripts(view, entries::tell);
        clock = sources.clock();
        parts = new Follower.Parts(
                logs,
                gate,
                scripts,
                new Deletions(gate, entries, redis::isCluster, clock, patience.toNanos()),
                sources);
        seat = new Seat(scripts, entries, sources);
        restsUntil = clock.getAsLong();
        thread.setDaemon(true);
        thread.start();
    }

    /**
     * Checks the set-up, and follows the log for this cache from now on. Returns the one of that name if it has one already.
     *
     * @throws DatabaseException if the set-up is wrong
     */
    public synchronized FollowedCache add(FollowedCache cache) throws SQLException {
        for (FollowedCache known : caches) {
            if (known.name().equals(cache.name())) {
                if (!known.digest.equals(cache.digest)) {
                    throw new IllegalArgumentException("The cache " + cache.name() + " follows " + known.rules
                            + " already. Expected the same rules and the same bound, or another name");
                }
                return known;
            }
        }
        check(cache);
        caches.add(cache);
        wakeUp.release();
        return cache;
    }

    private void check(FollowedCache cache) throws SQLException {
        String cannot = "The cache " + cache.name() + " cannot follow the database's log. ";
        try (Log trial = parts.logs().newLog(Map.of(cache.name(), cache.rules))) {
            Log.Checked checked =
                    trial.check(warning -> log.warn("The cache {} may get few hits: {}", cache.name(), warning));
            parts.gate().fresh();
            if (!checked.server().equals(parts.gate().server())) {
                throw new SQLException(
                        "The follower's URL leads to another database (" + checked.server() + ") than the cache's own ("
                                + parts.gate().server() + "). Expected the same database on the primary.");
            }
            cache.setKinds(Objects.requireNonNull(checked.rules().followed().get(cache.name())));
        } catch (SQLException e) {
            parts.gate().fresh(); // throws as well if the database has only gone away
            if (LogSource.isLockTimeout(e)) {
                throw new SQLTransientException(cannot + "A table is locked for now: " + e.getMessage(), e);
            }
            boolean isLogin = String.valueOf(e.getSQLState()).startsWith("28");
            throw new DatabaseException(
                    DatabaseException.Reason.OTHER,
                    cannot
                            + e.getMessage()
                            + (isLogin
                                    ? ". Check its user and password: lockstep.follow.username and .password, or CachedDatabase.followAs"
                                    : ""),
                    e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SQLTransientException(cannot + "Its check was interrupted", e);
        }
        String refusal = parts.scripts().refusal(cache);
        if (refusal != null) {
            throw new DatabaseException(
                    cannot + "Redis says: " + refusal + ". Its user needs +eval +get +set +del +time +pttl +pexpireat");
        }
    }

    private void run() {
        try {
            while (!closed) {
                long beat = caches.stream()
                        .mapToLong(cache -> TimeUnit.MILLISECONDS.toNanos(cache.life()) / BEATS_IN_A_LIFE)
                        .reduce(LONGEST_BEAT, Math::min);
                turn(List.copyOf(caches), beat);
                long resting = restsUntil - clock.getAsLong();
                if (wakeUp.tryAcquire(resting > 0 ? Math.min(beat, resting) : beat, TimeUnit.NANOSECONDS)) {
                    wakeUp.drainPermits();
                }
            }
            stopFollower();
            seat.leave().toCompletableFuture().join();
        } catch (InterruptedException e) {
            // Nobody interrupts it. The seat and the names expire.
        }
    }

    private void turn(List<FollowedCache> wanted, long beat) throws InterruptedException {
        long now = clock.getAsLong();
        for (FollowedCache cache : wanted) {
            var unused = parts.scripts().millisLeft(cache.proofKey()).thenAccept(left -> cache.sawProof(left, now));
        }
        String refusal = entries.takeRefusal();
        if (refusal != null) {
            wanted.forEach(cache -> cache.refused(refusal));
        }
        Follower running = follower;
        if (running != null && running.hasEnded()) {
            rest = running.hasWorked() ? SHORTEST_REST : Math.min(LONGEST_REST, 2 * Math.max(rest, SHORTEST_REST));
            restsUntil = now + rest;
            log.debug("The log follower has ended; retrying in {} ms", TimeUnit.NANOSECONDS.toMillis(rest));
            follower = null;
            if (!running.hasWorked()) {
                seat.leave(); // another process may do better
            }
        }
        if (wanted.isEmpty() || now - restsUntil < 0) {
            return;
        }
        String group = Digest.of(
                wanted.stream().map(FollowedCache::proofKey).sorted().toList().toString());
        boolean isSeated = seat.keep(group);
        if (!isSeated || (follower != null && !follower.caches().equals(wanted))) {
            stopFollower();
        }
        if (!isSeated) {
            wanted.forEach(FollowedCache::leftToOthers);
        } else if (follower == null && !closed) {
            log.debug("Starting the log follower for {} caches", wanted.size());
            follower = new Follower(parts, wanted, beat, wakeUp::release);
        }
    }

    private void stopFollower() throws InterruptedException {
        Follower running = follower;
        follower = null;
        if (running != null) {
            log.debug("Stopping the log follower");
            running.stop();
        }
    }

    /** Returns when the follower has closed its connections and left its seat, or after a few seconds. */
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
