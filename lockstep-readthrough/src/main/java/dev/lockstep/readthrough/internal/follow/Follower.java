package dev.lockstep.readthrough.internal.follow;

import dev.lockstep.client.Testimony;
import dev.lockstep.readthrough.internal.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.jdbc.GateTable;
import dev.lockstep.readthrough.internal.log.Gap;
import dev.lockstep.readthrough.internal.log.Inbox;
import dev.lockstep.readthrough.internal.log.KeyKind;
import dev.lockstep.readthrough.internal.log.Log;
import dev.lockstep.readthrough.internal.log.LogSource;
import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.support.TimeAndRandom;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Deletes the keys of changed rows, and prolongs the caches' names as far as it has proof that it has missed nothing. It serves one
 * opening of the log, on a thread of its own.
 *
 * <p>Ten times in a name's life it makes a <em>beat</em>: it asks Redis for the time, and only then commits a mark. When the mark comes
 * back through the log, all commits from before that time are done. Any number of followers may run at once, and any may stop at any
 * point: a name that nobody prolongs expires, and takes its values along.
 */
final class Follower {

    /** What all followers of a database work with. */
    record Parts(
            LogSource logs, DatabaseGate gate, FollowerScripts scripts, Deletions deletions, TimeAndRandom sources) {}

    /** The script that prolongs rounds times. */
    private static final long ROUNDING_MILLIS = 2;

    /** A mark that takes longer than this and than any bound shows a dead connection, or a log that is not worth catching up with. */
    private static final long LEAST_PATIENCE = TimeUnit.SECONDS.toNanos(10);

    /** A name under one number of the gate. Its times are those of one server. */
    private record Place(Cell name, String number) {}

    private record Beat(long begunAt, Map<Place, Long> times) {}

    private final Parts parts;
    private final LongSupplier clock;
    private final List<FollowedCache> caches;
    private final long beatNanos;
    private final long patience;
    private final Map<String, FollowedCache> followed = new HashMap<>();

    /** The time of the first beat, from which on this follower has all changes. */
    private final Map<Place, Long> since = new HashMap<>();

    private final Map<Long, Beat> underWay = new LinkedHashMap<>();
    private final Thread thread;
    private volatile @Nullable Log log;
    private volatile boolean stopped;
    private volatile boolean hasWorked;
    private volatile boolean hasEnded;

    /** @param ended is called on the follower's thread */
    Follower(Parts parts, List<FollowedCache> caches, long beatNanos, Runnable ended) {
        this.parts = parts;
        this.clock = parts.sources().clock();
        this.caches = caches;
        this.beatNanos = beatNanos;
        long longestLife = caches.stream().mapToLong(FollowedCache::life).max().orElse(0);
        patience = Math.max(LEAST_PATIENCE, TimeUnit.MILLISECONDS.toNanos(longestLife));
        thread = new Thread(() -> run(ended), "lockstep-follower");
        thread.setDaemon(true);
        thread.start();
    }

    List<FollowedCache> caches() {
        return caches;
    }

    boolean hasEnded() {
        return hasEnded;
    }

    /** Whether a mark has come back, so that another attempt is likely to work too. */
    boolean hasWorked() {
        return hasWorked;
    }

    private void run(Runnable ended) {
        String trouble = null;
        try (Log opened = parts.logs()
                .newLog(caches.stream().collect(Collectors.toMap(FollowedCache::name, cache -> cache.rules)))) {
            log = opened;
            if (!stopped) {
                follow(opened);
            }
        } catch (Gap gap) {
            emptyAll(gap);
        } catch (SQLException | RuntimeException e) {
            trouble = stopped ? null : e instanceof SQLException ? e.getMessage() : e.toString();
        } catch (InterruptedException e) {
            // Stopped.
        } finally {
            for (FollowedCache cache : caches) {
                cache.stopsHere(trouble);
            }
            hasEnded = true;
            ended.run();
        }
    }

    /** The names would expire anyway. This is only faster. */
    private void emptyAll(Gap gap) {
        try {
            for (FollowedCache cache : followed.values()) {
                cache.emptied(gap.why(), String.valueOf(gap.getMessage()));
                parts.deletions().delete(cache.cells.names());
            }
        } catch (SQLException | InterruptedException e) {
            // So they expire.
        }
    }

    private void follow(Log opened) throws SQLException, InterruptedException {
        Log.Rules rules = opened.open();
        for (FollowedCache cache : caches) {
            Set<KeyKind> kinds = rules.followed().get(cache.name());
            if (kinds == null) {
                cache.stopsHere(rules.broken().get(cache.name()));
            } else {
                cache.setKinds(kinds);
                followed.put(cache.name(), cache);
            }
        }
        Thread.sleep(2 * ROUNDING_MILLIS);
        long nextBeat = clock.getAsLong();
        while (!stopped && !followed.isEmpty()) {
            if (clock.getAsLong() - nextBeat >= 0) {
                beat(opened);
                nextBeat = clock.getAsLong() + beatNanos;
            }
            Inbox.Batch batch = opened.take(nextBeat - clock.getAsLong());
            delete(batch);
            for (long token : batch.marks()) {
                Beat beat = underWay.remove(token); // other followers have marks too
                if (beat != null) {
                    hasWorked = true;
                    followed.values().forEach(cache -> prolong(cache, beat));
                }
            }
            if (underWay.values().stream().limit(1).anyMatch(beat -> clock.getAsLong() - beat.begunAt > patience)) {
                throw new SQLException(
                        "The log is more than " + TimeUnit.NANOSECONDS.toSeconds(patience) + " s behind, or silent");
            }
        }
    }

    private void beat(Log opened) throws SQLException {
        long begunAt = clock.getAsLong();
        Map<Cell, CompletableFuture<@Nullable Testimony<Long>>> asked = new HashMap<>();
        followed.values()
                .forEach(cache -> cache.cells
                        .names()
                        .forEach(name -> asked.put(name, parts.scripts().time(name))));
        asked.values().forEach(CompletableFuture::join);
        long token = parts.logs().newToken();
        Log.SeenGate seen = opened.beat(token);
        if (!seen.server().equals(parts.gate().server())) {
            throw new SQLException(
                    "The follower's connection leads to another database (" + seen.server() + ") than the cache's own");
        }
        GateState gate = GateState.parse(GateTable.unmarked(seen.state()));
        Map<Place, Long> times = new HashMap<>();
        asked.forEach((name, reply) -> {
            Testimony<Long> time = reply.join();
            GateState.Statement statement = gate.at(name.slot());
            if (time != null && time.value() != null && statement.names(String.valueOf(time.history()))) {
                Place place = new Place(name, statement.number());
                times.put(place, time.value());
                since.putIfAbsent(place, time.value() - ROUNDING_MILLIS);
            }
        });
        since.keySet().removeIf(place -> !gate.at(place.name.slot()).number().equals(place.number));
        underWay.put(token, new Beat(begunAt, times));
    }

    private void delete(Inbox.Batch batch) throws SQLException, InterruptedException {
        List<Cell> cells = new ArrayList<>();
        batch.emptied().forEach((name, why) -> {
            cells.addAll(cacheOf(name).cells.names());
            cacheOf(name).emptied(why.cause(), why.detail());
        });
        batch.keys()
                .forEach((name, keys) ->
                        keys.forEach(key -> cells.add(cacheOf(name).cells.plain(key))));
        parts.deletions().delete(cells);
        batch.keys().forEach((name, keys) -> cacheOf(name).deletedKeys.add(keys.size()));
    }

    private FollowedCache cacheOf(String name) {
        return Objects.requireNonNull(followed.get(name));
    }

    private void prolong(FollowedCache cache, Beat beat) {
        cache.followsHere();
        GateState gate = parts.gate().last();
        CompletableFuture<Boolean> all = CompletableFuture.completedFuture(true);
        for (Cell name : cache.cells.names()) {
            Place place = new Place(name, gate.at(name.slot()).number());
            Long from = since.get(place);
            Long until = beat.times.get(place);
            all = all.thenCombine(
                    from == null || until == null
                            ? CompletableFuture.completedFuture(false)
                            : parts.scripts()
                                    .prolong(
                                            cache,
                                            name,
                                            place.number,
                                            parts.sources().words().get(),
                                            from,
                                            until),
                    Boolean::logicalAnd);
        }
        var unused = all.thenAccept(proven -> {
            long left = cache.life() - TimeUnit.NANOSECONDS.toMillis(clock.getAsLong() - beat.begunAt);
            if (proven && left > 0) {
                parts.scripts().keepAlive(cache.proofKey(), left);
            }
        });
    }

    /** Ends its connections, so that the database drops what it keeps for them. */
    void stop() throws InterruptedException {
        stopped = true;
        Log opened = log;
        if (opened != null) {
            opened.close();
        }
        thread.interrupt();
        thread.join(TimeUnit.SECONDS.toMillis(2));
    }
}
