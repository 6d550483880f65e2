package dev.lockstep.readthrough.internal.follow.follower;

import dev.lockstep.client.Testimony;
import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.gate.DatabaseGate;
import dev.lockstep.readthrough.internal.cache.jdbc.GateTable;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.follow.catalog.TableDiscovery;
import dev.lockstep.readthrough.internal.follow.follower.FollowerScripts.Call;
import dev.lockstep.readthrough.internal.follow.follower.FollowerScripts.Expiring;
import dev.lockstep.readthrough.internal.follow.log.ChangeBuffer;
import dev.lockstep.readthrough.internal.follow.log.ChangeLog;
import dev.lockstep.readthrough.internal.follow.log.ClearCause;
import dev.lockstep.readthrough.internal.follow.log.LogContext;
import dev.lockstep.readthrough.internal.follow.log.LogGapException;
import dev.lockstep.readthrough.internal.follow.log.OpenTransactionException;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import dev.lockstep.readthrough.internal.follow.tokens.FollowedCache;
import dev.lockstep.readthrough.internal.follow.tokens.Tokens;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Reads the database's change log and deletes the cache keys of changed rows. An instance serves one connection to the log, on its own
 * thread.
 *
 * <p>It also extends the caches' proof tokens, but only as far as it has provably missed no change. For each heartbeat it first reads the
 * time from Redis, and only then commits a unique number. When that comes back through the log, all commits from before that time have been
 * processed, so the tokens may live for one TTL past it.
 *
 * <p>So any number of followers may run at once, and any may stop at any point: values expire when nobody extends their token.
 */
final class Follower {

    /** What all followers of a database share. */
    record Dependencies(
            LogContext logs,
            DatabaseGate gate,
            FollowerScripts scripts,
            PostCommitInvalidator invalidator,
            TimeAndRandom timeAndRandom) {}

    /** Allows for the rounding of times in the Lua script. */
    private static final long ROUNDING_MILLIS = 2;

    /** A heartbeat may take this long, or one token TTL if longer. After that the connection is dead, or the backlog is not worth it. */
    private static final long MIN_HEARTBEAT_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** A proof token's key, with the epoch ID of its slot. A failover changes that ID, so all times of one key are by the same clock. */
    private record EpochKey(RedisKey proofKey, String epochId) {}

    /** A heartbeat that was sent, with the time of each proof token's Redis server just before its commit. */
    private record Heartbeat(long startNanos, Map<EpochKey, Long> redisTimesMillis) {}

    /**
     * The time in which this follower has provably seen all changes.
     *
     * @param sinceNanos when the first heartbeat came back
     * @param untilNanos when the latest of those that came back was started
     */
    private record Coverage(long sinceNanos, long untilNanos) {}

    private final Dependencies dependencies;
    private final LongSupplier nanoClock;
    private final List<FollowedCache> caches;
    private final long heartbeatIntervalNanos;
    private final long heartbeatTimeoutNanos;
    /** For each cache with valid rules, its Redis keys by this follower's catalog. Readers may use those of another follower's. */
    private final Map<FollowedCache, Tokens> tokensByCache = new HashMap<>();

    /** The Redis time of the first heartbeat, since when this follower has seen all changes. */
    private final Map<EpochKey, Long> coveredSinceMillis = new HashMap<>();

    /** The heartbeats that have not come back yet, by their unique number, oldest first. */
    private final SequencedMap<Long, Heartbeat> pendingHeartbeats = new LinkedHashMap<>();

    private final Thread thread;
    private volatile @Nullable ChangeLog currentLog;
    private volatile boolean stopped;
    private volatile boolean hasEnded;

    /** Null until a heartbeat has come back. */
    private volatile @Nullable Coverage coverage;

    /** @param onEnded is called on the follower's thread */
    Follower(Dependencies dependencies, List<FollowedCache> caches, long heartbeatIntervalNanos, Runnable onEnded) {
        this.dependencies = dependencies;
        this.nanoClock = dependencies.timeAndRandom().nanoClock();
        this.caches = caches;
        this.heartbeatIntervalNanos = heartbeatIntervalNanos;
        long maxTtlMillis = caches.stream()
                .mapToLong(FollowedCache::generationTtlMillis)
                .max()
                .orElse(0);
        heartbeatTimeoutNanos = Math.max(MIN_HEARTBEAT_TIMEOUT_NANOS, TimeUnit.MILLISECONDS.toNanos(maxTtlMillis));
        thread = Thread.ofPlatform().name("lockstep-follower").daemon().start(() -> run(onEnded));
    }

    List<FollowedCache> caches() {
        return caches;
    }

    boolean hasEnded() {
        return hasEnded;
    }

    /** Whether a heartbeat has come back, so that another attempt is likely to work too. */
    boolean hasReceivedHeartbeat() {
        return coverage != null;
    }

    /** Whether the successor has seen all changes since this follower's last extension, and so can extend the tokens without a gap. */
    boolean overlaps(Follower successor) {
        Coverage own = coverage;
        Coverage next = successor.coverage;
        return own != null && next != null && own.untilNanos - next.sinceNanos > 0;
    }

    private void run(Runnable onEnded) {
        String failure = null;
        // All caches with follow=auto have the same tables.
        TableDiscovery discovery = caches.stream()
                .filter(FollowedCache::isAuto)
                .findAny()
                .map(cache -> new TableDiscovery(dependencies.logs(), cache.rules))
                .orElse(null);
        Map<String, List<Rule>> rulesByCache = caches.stream()
                .filter(cache -> !cache.isAuto())
                .collect(Collectors.toMap(FollowedCache::name, cache -> cache.rules));
        try (ChangeLog changeLog = ChangeLogs.create(dependencies.logs(), rulesByCache, discovery)) {
            currentLog = changeLog;
            if (!stopped) {
                follow(changeLog, discovery);
            }
        } catch (LogGapException gap) {
            clearAllCaches(gap);
            // An event that is unreadable before the first heartbeat is likely to end the next attempt too.
            if (!hasReceivedHeartbeat() && !stopped && gap.clearCause() == ClearCause.NO_KEYS) {
                failure = gap.getMessage();
            }
        } catch (OpenTransactionException e) {
            failure = e.getMessage();
            caches.forEach(cache -> cache.onOpenTransaction(e.getMessage()));
        } catch (SQLException | RuntimeException e) {
            if (!stopped) {
                failure = e instanceof SQLException ? e.getMessage() : e.toString();
            }
        } catch (InterruptedException e) {
            // Stopped.
        } finally {
            for (FollowedCache cache : caches) {
                cache.onFollowerStopped(failure);
            }
            hasEnded = true;
            onEnded.run();
        }
    }

    /** Clears the caches after the log may have omitted a change. Only an optimization: the proof tokens would expire anyway. */
    private void clearAllCaches(LogGapException gap) {
        try {
            for (FollowedCache cache : tokensByCache.keySet()) {
                cache.onCleared(gap.clearCause(), String.valueOf(gap.getMessage()));
                dependencies.invalidator().delete(tokensOf(cache).proofKeys());
            }
        } catch (SQLException | InterruptedException e) {
            // The tokens expire instead.
        }
    }

    private void follow(ChangeLog changeLog, @Nullable TableDiscovery discovery)
            throws SQLException, InterruptedException {
        ChangeLog.ResolvedRules rules = changeLog.open(reason -> caches.forEach(cache -> cache.onWaiting(reason)));
        adoptCatalog(rules, discovery);
        // sendHeartbeat() backdates the start of coverage by ROUNDING_MILLIS. The log must have been open by then.
        Thread.sleep(2 * ROUNDING_MILLIS);
        long nextHeartbeatNanos = nanoClock.getAsLong();
        while (!stopped && !tokensByCache.isEmpty()) {
            if (nanoClock.getAsLong() - nextHeartbeatNanos >= 0) {
                sendHeartbeat(changeLog);
                nextHeartbeatNanos = nanoClock.getAsLong() + heartbeatIntervalNanos;
            }
            ChangeBuffer.Batch batch = changeLog.take(nextHeartbeatNanos - nanoClock.getAsLong());
            delete(batch);
            batch.heartbeats().forEach(this::onHeartbeatReturned); // only after the deletions that precede them
            Map.Entry<Long, Heartbeat> oldest = pendingHeartbeats.firstEntry();
            if (oldest != null && nanoClock.getAsLong() - oldest.getValue().startNanos > heartbeatTimeoutNanos) {
                throw new SQLException("The change log follower is lagging by more than "
                        + TimeUnit.NANOSECONDS.toSeconds(heartbeatTimeoutNanos) + " s, or is receiving no events from"
                        + " the database. Reconnecting");
            }
        }
    }

    /** Tells each cache what the log has found in the catalog, and keeps the resulting tokens of those that can be followed. */
    private void adoptCatalog(ChangeLog.ResolvedRules rules, @Nullable TableDiscovery discovery) {
        for (FollowedCache cache : caches) {
            Tokens tokens = discovery != null && cache.isAuto()
                    ? cache.adopt(discovery.schemaOf(rules))
                    : cache.applyResolution(rules);
            if (tokens != null) {
                tokensByCache.put(cache, tokens);
            }
        }
    }

    private void onHeartbeatReturned(long number) {
        Heartbeat heartbeat = pendingHeartbeats.remove(number); // null for another follower's heartbeat
        if (heartbeat != null) {
            extendProofTokens(heartbeat);
            Coverage before = coverage;
            long sinceNanos = before == null ? nanoClock.getAsLong() : before.sinceNanos;
            coverage = new Coverage(sinceNanos, heartbeat.startNanos);
        }
    }

    private void sendHeartbeat(ChangeLog changeLog) throws SQLException {
        long startNanos = nanoClock.getAsLong();
        List<RedisKey> proofKeys = tokensByCache.keySet().stream()
                .flatMap(cache -> tokensOf(cache).proofKeys().stream())
                .toList();
        Map<String, Long> timesByReplicationId = readRedisTimes(proofKeys);
        long number = dependencies.logs().newToken();
        ChangeLog.GateReply gateReply = changeLog.writeHeartbeat(number);
        if (!gateReply.server().equals(dependencies.gate().primaryServer())) {
            throw new SQLException(
                    "The change log is being read from a different database server (" + gateReply.server()
                            + ") than the one the cache uses; retrying. This is normal just after a database restart or"
                            + " switchover. If it persists, check the URL in lockstep.follow.url or CachedDatabase.followAs");
        }
        GateState gate = GateTable.parse(gateReply.state());
        Map<EpochKey, Long> redisTimesMillis = new HashMap<>();
        for (RedisKey proofKey : proofKeys) {
            GateState.SlotEpoch epoch = gate.epochAt(proofKey.slot());
            // Only the clock of the server that the gate records counts.
            Long timeMillis = epoch.isClosed() ? null : timesByReplicationId.get(epoch.replicationId());
            if (timeMillis != null) {
                EpochKey epochKey = new EpochKey(proofKey, epoch.epochId());
                redisTimesMillis.put(epochKey, timeMillis);
                coveredSinceMillis.putIfAbsent(epochKey, timeMillis - ROUNDING_MILLIS);
            }
        }
        // Forget the coverage of epochs that have ended.
        coveredSinceMillis
                .keySet()
                .removeIf(epochKey ->
                        !gate.epochAt(epochKey.proofKey.slot()).epochId().equals(epochKey.epochId));
        pendingHeartbeats.put(number, new Heartbeat(startNanos, redisTimesMillis));
    }

    /** Asks each shard of these keys once for its time. The key that routes the script is random, since its slot may be migrating. */
    private Map<String, Long> readRedisTimes(List<RedisKey> keys) {
        GateState gate = dependencies.gate().lastKnownState();
        List<CompletableFuture<@Nullable Testimony<Long>>> replies = new ArrayList<>();
        keys.stream()
                .collect(Collectors.groupingBy(key -> gate.epochAt(key.slot()).replicationId()))
                .forEach((shard, shardKeys) -> {
                    int index = (int) (dependencies.timeAndRandom().random().getAsDouble() * shardKeys.size());
                    replies.add(dependencies.scripts().serverTimeMillis(shardKeys.get(index)));
                });
        Map<String, Long> timesByReplicationId = new HashMap<>();
        for (CompletableFuture<@Nullable Testimony<Long>> reply : replies) {
            Testimony<Long> time = reply.join();
            if (time != null && time.value() != null && time.replicationId() != null) {
                timesByReplicationId.put(time.replicationId(), time.value());
            }
        }
        return timesByReplicationId;
    }

    private void delete(ChangeBuffer.Batch batch) throws SQLException, InterruptedException {
        List<RedisKey> redisKeys = new ArrayList<>();
        tokensByCache.forEach((cache, tokens) -> redisKeys.addAll(tokens.invalidatedBy(batch, cache)));
        dependencies.invalidator().delete(redisKeys);
        tokensByCache.forEach((cache, tokens) -> cache.deletedKeys.add(tokens.countKeys(batch)));
    }

    private Tokens tokensOf(FollowedCache cache) {
        return Objects.requireNonNull(tokensByCache.get(cache));
    }

    /** Where all tokens of a cache were extended, also renews its status key, whose TTL shows other processes that a follower keeps up. */
    private void extendProofTokens(Heartbeat heartbeat) {
        Map<FollowedCache, List<Call>> extensionsByCache = new HashMap<>();
        for (FollowedCache cache : tokensByCache.keySet()) {
            cache.onFollowing();
            extensionsByCache.put(cache, extensionsOf(cache, heartbeat));
        }
        List<Call> all =
                extensionsByCache.values().stream().flatMap(List::stream).toList();
        dependencies.scripts().extendProofTokens(all).thenAccept(extended -> {
            long elapsedMillis = TimeUnit.NANOSECONDS.toMillis(nanoClock.getAsLong() - heartbeat.startNanos);
            Map<RedisKey, Expiring> statuses = new HashMap<>();
            extensionsByCache.forEach((cache, extensions) -> {
                Tokens tokens = tokensOf(cache);
                long remainingMillis = cache.generationTtlMillis() - elapsedMillis;
                boolean isComplete = extensions.size() == tokens.proofKeys().size() && extended.containsAll(extensions);
                if (isComplete && remainingMillis > 0) {
                    statuses.put(tokens.statusKey(), new Expiring(tokens.encodedCatalog(), remainingMillis));
                }
            });
            dependencies.scripts().keepAlive(statuses);
        });
    }

    /** Omits the tokens for which the heartbeat has no time of the current epoch. */
    private List<Call> extensionsOf(FollowedCache cache, Heartbeat heartbeat) {
        GateState gate = dependencies.gate().lastKnownState();
        List<Call> extensions = new ArrayList<>();
        for (RedisKey proofKey : tokensOf(cache).proofKeys()) {
            EpochKey epochKey =
                    new EpochKey(proofKey, gate.epochAt(proofKey.slot()).epochId());
            // All changes between these two Redis times have been processed.
            Long fromMillis = coveredSinceMillis.get(epochKey);
            Long untilMillis = heartbeat.redisTimesMillis.get(epochKey);
            if (fromMillis != null && untilMillis != null) {
                String uniqueId = dependencies.timeAndRandom().uniqueIds().get();
                extensions.add(FollowerScripts.extension(
                        cache, proofKey, epochKey.epochId, uniqueId, fromMillis, untilMillis));
            }
        }
        return extensions;
    }

    /** Closes the log's connections, so that the database frees their resources. */
    void stop() throws InterruptedException {
        stopped = true;
        ChangeLog changeLog = currentLog;
        if (changeLog != null) {
            changeLog.close();
        }
        thread.interrupt();
        thread.join(TimeUnit.SECONDS.toMillis(2));
    }
}
