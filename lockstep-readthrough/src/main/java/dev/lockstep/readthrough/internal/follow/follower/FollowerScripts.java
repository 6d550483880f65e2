package dev.lockstep.readthrough.internal.follow.follower;

import dev.lockstep.client.Testimony;
import dev.lockstep.client.View;
import dev.lockstep.client.Witness;
import dev.lockstep.readthrough.internal.cache.format.EntryFormat;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.follow.tokens.FollowedCache;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.output.IntegerOutput;
import io.lettuce.core.output.ValueListOutput;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;

/**
 * The Lua scripts of a follower: for proof tokens, for the status keys that show its progress, and for its election. Thread-safe.
 *
 * <p>A follower sets a proof token to expire one TTL after the time up to which it has processed all changes. So values expire by
 * themselves if no follower keeps up.
 */
final class FollowerScripts {

    /** Sets {@code now} to the server's time. Runs before PTTL, so that a delay can only overestimate a token's age. */
    private static final String NOW_MILLIS_PREFIX =
            "local t = redis.call('TIME') local now = t[1] * 1000 + math.floor(t[2] / 1000) ";

    /**
     * Defines {@code now}, and {@code hold}, which sets a key for some milliseconds even if the server is out of memory. Such a server
     * refuses SET, unless the script has already written, as DEL does here. Only for the few keys that keep followers running.
     */
    private static final String HOLD_PREFIX = NOW_MILLIS_PREFIX + """
            local function hold(key, value, life)
              if redis.pcall('GET', key) == value then
                redis.call('PEXPIREAT', key, string.format('%d', now + life))
              else
                redis.call('DEL', key)
                redis.call('SET', key, value, 'PX', life)
              end
            end
            """;

    /** Keeps a script from blocking its server for more than a few milliseconds. */
    private static final int MAX_KEYS_PER_SCRIPT = 1_000;

    /**
     * Creates or extends a proof token ({@code name} in the script). Returns 1 on success, else 0.
     *
     * <p>A follower's token is {@code N<epochId>:L<ttl>F<configDigest><uniqueId>}. One of another form or epoch is replaced.
     *
     * <p>An existing token's expiry minus the TTL ({@code proven}) is the time up to which changes have been processed. The token is
     * extended only if it has the same configuration, and this follower was already reading the log at that time. Otherwise a change in
     * between could have been missed. If no other follower has extended such a token for 10 s, it is deleted, so that a long bound does
     * not prolong the gap.
     *
     * <ul>
     *   <li>epoch: {@code N<epochId>:}
     *   <li>config: {@code L<ttl>F<configDigest>}
     *   <li>id: the unique ID for a new token
     *   <li>from, to: since and until when this follower has processed all changes, in server milliseconds
     *   <li>life: the TTL in milliseconds
     * </ul>
     */
    private static final String EXTEND_PROOF_SCRIPT =
            NOW_MILLIS_PREFIX + forEachKey("epoch, config, id, from, to, life", """
            local name = redis.pcall('GET', key)
            if type(name) ~= 'string' or not name:find('^' .. epoch .. 'L[0-9a-z]+F') then
              redis.call('SET', key, epoch .. config .. id, 'PX', life) return 1
            end
            local left = redis.call('PTTL', key)
            if left < 0 then redis.call('DEL', key) return 0 end
            local proven = now + left - life
            if not name:find('^' .. epoch .. config) then return 0 end
            if proven < tonumber(from) then
              if to - proven > 10000 then redis.call('DEL', key) end
              return 0
            end
            if proven < tonumber(to) then redis.call('PEXPIREAT', key, string.format('%d', to + life)) end
            return 1""");

    /** Sets a key, unless it lives longer already. */
    private static final String EXTEND_TTL_SCRIPT = HOLD_PREFIX
            + forEachKey(
                    "life, value",
                    "if redis.call('PTTL', key) < tonumber(life) then hold(key, value, life) end return 1");

    /** Returns {@code PTTL:VALUE}. */
    private static final String READ_SCRIPT = forEachKey("", """
            local value = redis.pcall('GET', key)
            return string.format('%d:', redis.call('PTTL', key)) .. (type(value) == 'string' and value or '')""");

    /**
     * Returns a live token (it begins with N), or else ''. If less than {@code below} ms are left, retires it (R) for {@code keep} more.
     */
    private static final String RETIRE_SCRIPT = forEachKey("below, keep", """
            local name = redis.pcall('GET', key)
            if type(name) ~= 'string' or name:sub(1, 1) ~= 'N' then return '' end
            local left = redis.call('PTTL', key)
            if left >= 0 and left < tonumber(below) then
              redis.call('SET', key, 'R' .. name:sub(2), 'PX', string.format('%d', left + keep))
            end
            return name""");

    /** Sets KEYS[1] to the holder ARGV[1] for ARGV[2] milliseconds. Returns 0 if it has another holder. */
    private static final String ACQUIRE_SCRIPT =
            HOLD_PREFIX + "if (redis.call('GET', KEYS[1]) or ARGV[1]) ~= ARGV[1] then return 0 end"
                    + " hold(KEYS[1], ARGV[1], ARGV[2]) return 1";

    /** Checks that ACLs allow the time and expiry commands of the other scripts. Changes nothing, since the key does not exist. */
    private static final String PERMISSION_PROBE_SCRIPT =
            NOW_MILLIS_PREFIX + "redis.call('PEXPIREAT', KEYS[1], 1) return redis.call('PTTL', KEYS[1])";

    /** Its {@code proven()} sends INFO after a command, and adds the server's replication ID to the reply. */
    private final Witness<String, String> witness;

    private final BooleanSupplier isCluster;
    private final Consumer<@Nullable Throwable> failureListener;

    /** Set if a proxy looks like one server, but refuses scripts whose keys have different slots. */
    private volatile boolean refusesCrossSlot;

    /** What a script does for one key. */
    record Call(RedisKey key, List<String> arguments) {}

    /** A value, and its remaining TTL; that is negative if the key is missing. */
    record Expiring(String value, long ttlMillis) {}

    FollowerScripts(
            View<String, String> redis, BooleanSupplier isCluster, Consumer<@Nullable Throwable> failureListener) {
        this.isCluster = isCluster;
        this.failureListener = failureListener;
        witness = Witness.over(redis);
    }

    /**
     * A script that runs the body for each of its keys, with an equal share of the arguments as that key's parameters, and returns all
     * results. An error, as of a full server, does not keep it from the other keys, and is raised at the end.
     */
    private static String forEachKey(String parameters, String body) {
        return "local function each(key" + (parameters.isEmpty() ? "" : ", " + parameters) + ")\n" + body + "\n" + """
                end
                local n, all, failure = #ARGV / #KEYS, {}
                for i, key in ipairs(KEYS) do
                  local ok, result = pcall(each, key, unpack(ARGV, i * n - n + 1, i * n))
                  if ok then all[i] = tostring(result) else failure = result end
                end
                if failure then return type(failure) == 'table' and failure or redis.error_reply(failure) end
                return all""";
    }

    /** The time of the server that holds this key; completes with null if Redis does not reply. */
    CompletableFuture<@Nullable Testimony<Long>> serverTimeMillis(RedisKey proofKey) {
        return eval(NOW_MILLIS_PREFIX + "return now", proofKey.key()).handle((result, failure) -> result);
    }

    /** An argument of {@link #extendProofTokens}. Times are by the clock of the token's server. */
    static Call extension(
            FollowedCache cache,
            RedisKey proofKey,
            String epochId,
            String uniqueId,
            long coveredSinceMillis,
            long coveredUntilMillis) {
        return new Call(
                proofKey,
                List.of(
                        EntryFormat.encodeGeneration(epochId, ""),
                        cache.keyspace.generationPolicy().followerTokenPrefix(cache.configDigest),
                        uniqueId,
                        "" + coveredSinceMillis,
                        "" + coveredUntilMillis,
                        "" + cache.generationTtlMillis()));
    }

    /** Completes with the extensions whose tokens now live at least one TTL past the covered time. */
    CompletableFuture<Set<Call>> extendProofTokens(List<Call> extensions) {
        return evalForEach(EXTEND_PROOF_SCRIPT, extensions).thenApply(results -> {
            results.values().removeIf(result -> !result.equals("1"));
            return results.keySet();
        });
    }

    /** Makes keys exist for at least this long. */
    void keepAlive(Map<RedisKey, Expiring> values) {
        List<Call> calls = new ArrayList<>();
        values.forEach((key, each) -> calls.add(new Call(key, List.of("" + each.ttlMillis, each.value))));
        evalForEach(EXTEND_TTL_SCRIPT, calls);
    }

    /** Omits the keys for which Redis has not answered. */
    CompletableFuture<Map<RedisKey, Expiring>> read(List<RedisKey> keys) {
        List<Call> calls = keys.stream().map(key -> new Call(key, List.of())).toList();
        return evalForEach(READ_SCRIPT, calls).thenApply(results -> {
            Map<RedisKey, Expiring> values = new HashMap<>();
            results.forEach((call, result) -> {
                String[] parts = result.split(":", 2);
                values.put(call.key, new Expiring(parts[1], Long.parseLong(parts[0])));
            });
            return values;
        });
    }

    /** Retires the tokens that have less than {@code belowMillis} left. Reports each token that was not retired before. */
    void retire(List<RedisKey> keys, long belowMillis, long keepMillis, BiConsumer<RedisKey, String> onAlive) {
        List<String> arguments = List.of("" + belowMillis, "" + keepMillis);
        evalForEach(
                        RETIRE_SCRIPT,
                        keys.stream().map(key -> new Call(key, arguments)).toList())
                .thenAccept(results -> results.forEach((call, token) -> {
                    if (!token.isEmpty()) {
                        onAlive.accept(call.key, token);
                    }
                }));
    }

    enum Acquisition {
        HELD,
        HELD_BY_OTHER,
        NO_REPLY
    }

    /** Takes or renews a key unless it has another holder. */
    Acquisition acquireOrRenew(String key, String holder, long ttlMillis) {
        Long answer = eval(ACQUIRE_SCRIPT, key, holder, "" + ttlMillis)
                .handle((result, failure) -> result == null ? null : result.value())
                .join();
        if (answer == null) {
            return Acquisition.NO_REPLY;
        }
        return answer == 1 ? Acquisition.HELD : Acquisition.HELD_BY_OTHER;
    }

    /** The error message if Redis permanently rejects a follower's commands; else null. */
    @Nullable
    String findPermissionError(FollowedCache cache) {
        // Probe with a nonexistent key beside one of the cache's real keys, so that ACL key patterns are tested too.
        String error = eval(PERMISSION_PROBE_SCRIPT, cache.statusKey().key() + ":none")
                .handle((result, failure) ->
                        failure instanceof RedisCommandExecutionException ? failure.getMessage() : null)
                .join();
        return error != null && error.matches("(?is).*(NOPERM|ACL|can't run|can't access|unknown).*") ? error : null;
    }

    /** Sends one script for all keys, or in a cluster one for each slot. The result omits the calls of scripts that have failed. */
    private CompletableFuture<Map<Call, String>> evalForEach(String script, List<Call> calls) {
        boolean bySlot = refusesCrossSlot || isCluster.getAsBoolean();
        Map<Call, String> results = new ConcurrentHashMap<>();
        List<CompletableFuture<?>> replies = new ArrayList<>();
        Map<Integer, List<Call>> groups =
                calls.stream().collect(Collectors.groupingBy(call -> bySlot ? call.key.slot() : 0));
        for (List<Call> group : groups.values()) {
            group.stream()
                    .gather(Gatherers.windowFixed(MAX_KEYS_PER_SCRIPT))
                    .forEachOrdered(batch -> replies.add(evalBatch(script, batch, results)));
        }
        return CompletableFuture.allOf(replies.toArray(CompletableFuture<?>[]::new))
                .handle((done, failure) -> results);
    }

    private CompletableFuture<?> evalBatch(String script, List<Call> batch, Map<Call, String> results) {
        return eval(
                        new ValueListOutput<>(RedisEntries.CODEC),
                        script,
                        batch.stream().map(call -> call.key.key()).toList(),
                        batch.stream().flatMap(call -> call.arguments.stream()).toList())
                .whenComplete((reply, failure) -> {
                    if (failure instanceof RedisCommandExecutionException
                            && String.valueOf(failure.getMessage()).matches("(?is).*(CROSSSLOT|same (slot|node)).*")) {
                        refusesCrossSlot = true;
                    }
                    List<String> values = reply == null ? null : reply.value();
                    for (int i = 0; values != null && i < values.size(); i++) {
                        results.put(batch.get(i), values.get(i));
                    }
                });
    }

    private CompletableFuture<Testimony<Long>> eval(String script, String key, String... arguments) {
        return eval(new IntegerOutput<>(RedisEntries.CODEC), script, List.of(key), List.of(arguments));
    }

    private <T> CompletableFuture<Testimony<T>> eval(
            CommandOutput<String, String, T> output, String script, List<String> keys, List<String> arguments) {
        CommandArgs<String, String> evalArgs = new CommandArgs<>(RedisEntries.CODEC)
                .add(script)
                .add(keys.size())
                .addKeys(keys)
                .addValues(arguments);
        CompletableFuture<Testimony<T>> reply = witness.proven(new Command<>(CommandType.EVAL, output, evalArgs))
                .toCompletableFuture();
        reply.whenComplete((result, failure) -> failureListener.accept(failure));
        return reply;
    }
}
