package dev.lockstep.readthrough.internal.follow;

import dev.lockstep.client.Testimony;
import dev.lockstep.client.View;
import dev.lockstep.client.Witness;
import dev.lockstep.readthrough.internal.format.EntryFormat;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.redis.RedisKey;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.output.IntegerOutput;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The Lua scripts of a follower, which invalidates caches from the database's change log. Thread-safe.
 *
 * <p>Cached values are valid only while their <em>generation token</em> exists in Redis. A follower sets the token to expire one TTL after
 * the time up to which it has processed all changes. So values expire by themselves if no follower keeps up.
 */
final class FollowerScripts {

    /** Sets {@code now} to the server's time. Runs before PTTL, so that a delay can only overestimate a token's age. */
    private static final String NOW_MILLIS_PREFIX =
            "local t = redis.call('TIME') local now = t[1] * 1000 + math.floor(t[2] / 1000) ";

    /**
     * Creates or extends the generation token at KEYS[1] ({@code name} in the script). Returns 1 on success, else 0.
     *
     * <p>A follower's token is {@code N<epochId>:L<ttl>F<configDigest><uniqueId>}. The epoch ID changes with each Redis failover, and the
     * digest identifies the cache's configuration. A token of another format or epoch is replaced.
     *
     * <p>An existing token's expiry minus the TTL ({@code proven}) is the time up to which changes have been processed. The token is
     * extended only if it has the same configuration, and this follower was already reading the log at that time. Otherwise a change in
     * between could have been missed. If no other follower has extended such a token for 10 s, it is deleted, so that a long bound does
     * not prolong the gap.
     *
     * <ul>
     *   <li>ARGV[1]: {@code N<epochId>:}
     *   <li>ARGV[2]: {@code L<ttl>F<configDigest>}
     *   <li>ARGV[3]: the unique ID for a new token
     *   <li>ARGV[4], ARGV[5]: since and until when this follower has processed all changes, in server milliseconds
     *   <li>ARGV[6]: the TTL in milliseconds
     * </ul>
     */
    private static final String EXTEND_GENERATION_SCRIPT = NOW_MILLIS_PREFIX + """
            local name, life = redis.pcall('GET', KEYS[1]), tonumber(ARGV[6])
            if type(name) ~= 'string' or not name:find('^' .. ARGV[1] .. 'L[0-9a-z]+F') then
              redis.call('SET', KEYS[1], ARGV[1] .. ARGV[2] .. ARGV[3], 'PX', ARGV[6]) return 1
            end
            local left = redis.call('PTTL', KEYS[1])
            if left < 0 then redis.call('DEL', KEYS[1]) return 0 end
            local proven = now + left - life
            if not name:find('^' .. ARGV[1] .. ARGV[2]) then return 0 end
            if proven < tonumber(ARGV[4]) then
              if ARGV[5] - proven > 10000 then redis.call('DEL', KEYS[1]) end
              return 0
            end
            if proven < tonumber(ARGV[5]) then redis.call('PEXPIREAT', KEYS[1], string.format('%d', ARGV[5] + life)) end
            return 1""";

    /** Sets KEYS[1] to ARGV[2] for ARGV[1] milliseconds, unless it lives longer already. */
    private static final String EXTEND_TTL_SCRIPT =
            "if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[1]) then redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[1]) end return 1";

    /** Sets KEYS[1] to the holder ARGV[1] for ARGV[2] milliseconds. Returns 0 if it has another holder. */
    private static final String ACQUIRE_SCRIPT =
            "if (redis.call('GET', KEYS[1]) or ARGV[1]) ~= ARGV[1] then return 0 end"
                    + " redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2]) return 1";

    /** Checks that ACLs allow the time and expiry commands of the other scripts. Changes nothing, since the key does not exist. */
    private static final String PERMISSION_PROBE_SCRIPT =
            NOW_MILLIS_PREFIX + "redis.call('PEXPIREAT', KEYS[1], 1) return redis.call('PTTL', KEYS[1])";

    /** Sends commands to the primary, and returns each result with that server's replication ID, as a {@link Testimony}. */
    private final Witness<String, String> witness;

    private final Consumer<@Nullable Throwable> failureListener;

    FollowerScripts(View<String, String> redis, Consumer<@Nullable Throwable> failureListener) {
        this.failureListener = failureListener;
        witness = Witness.over(redis);
    }

    /** The time of the server that holds this key; completes with null if Redis does not reply. */
    CompletableFuture<@Nullable Testimony<Long>> serverTimeMillis(RedisKey generationKey) {
        return eval(NOW_MILLIS_PREFIX + "return now", generationKey.key()).handle((result, failure) -> result);
    }

    /** Completes with whether the token now lives at least one TTL past {@code coveredUntilMillis}. Times are by its server's clock. */
    CompletableFuture<Boolean> extendGeneration(
            FollowedCache cache,
            RedisKey generationKey,
            String epochId,
            String uniqueId,
            long coveredSinceMillis,
            long coveredUntilMillis) {
        String followerPrefix = cache.keyspace.generationPolicy().followerTokenPrefix(cache.configDigest);
        return isOne(eval(
                EXTEND_GENERATION_SCRIPT,
                generationKey.key(),
                EntryFormat.encodeGeneration(epochId, ""),
                followerPrefix,
                uniqueId,
                "" + coveredSinceMillis,
                "" + coveredUntilMillis,
                "" + cache.generationTtlMillis()));
    }

    /** Makes a key exist for at least this long. */
    void keepAlive(String key, String value, long ttlMillis) {
        var unused = eval(EXTEND_TTL_SCRIPT, key, "" + ttlMillis, value);
    }

    /** Negative if the key is missing, or Redis has not answered. */
    CompletableFuture<Long> remainingTtlMillis(String key) {
        return eval("return redis.call('PTTL', KEYS[1])", key)
                .handle((result, failure) -> result == null || result.value() == null ? -1 : result.value());
    }

    /** Takes or renews a key unless it has another holder. Returns null if Redis has not answered. */
    @Nullable
    Boolean acquireOrRenew(String key, String holder, long ttlMillis) {
        Long answer = eval(ACQUIRE_SCRIPT, key, holder, "" + ttlMillis)
                .handle((result, failure) -> result == null ? null : result.value())
                .join();
        return answer == null ? null : answer == 1;
    }

    /** The error message if Redis permanently rejects a follower's commands; else null. */
    @Nullable
    String findPermissionError(FollowedCache cache) {
        // Probe with a nonexistent key beside one of the cache's real keys, so that ACL key patterns are tested too.
        String error = eval(PERMISSION_PROBE_SCRIPT, cache.statusKey() + ":none")
                .handle((result, failure) ->
                        failure instanceof RedisCommandExecutionException ? failure.getMessage() : null)
                .join();
        return error != null && error.matches("(?is).*(NOPERM|ACL|can't run|can't access|unknown).*") ? error : null;
    }

    private static CompletableFuture<Boolean> isOne(CompletableFuture<Testimony<Long>> reply) {
        return reply.handle(
                (result, failure) -> result != null && Long.valueOf(1).equals(result.value()));
    }

    private CompletableFuture<Testimony<Long>> eval(String script, String key, String... arguments) {
        CommandArgs<String, String> evalArgs = new CommandArgs<>(RedisEntries.CODEC)
                .add(script)
                .add(1)
                .addKey(key)
                .addValues(arguments);
        // proven() sends INFO after the command to get the server's replication ID.
        CompletableFuture<Testimony<Long>> reply = witness.proven(
                        new Command<>(CommandType.EVAL, new IntegerOutput<>(RedisEntries.CODEC), evalArgs))
                .toCompletableFuture();
        var unused = reply.whenComplete((result, failure) -> failureListener.accept(failure));
        return reply;
    }
}
