package dev.lockstep.readthrough.internal.follow;

import dev.lockstep.client.Testimony;
import dev.lockstep.client.View;
import dev.lockstep.client.Witness;
import dev.lockstep.readthrough.internal.format.Entry;
import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.output.IntegerOutput;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** What followers ask Redis for, beside deletions. Each future has null if Redis has not answered. Thread-safe. */
final class FollowerScripts {

    /** Before PTTL, so that a slow script takes a name for older than it is. */
    private static final String NOW = "local t = redis.call('TIME') local now = t[1] * 1000 + math.floor(t[2] / 1000) ";

    /**
     * Sets a new name unless a follower has made the present one. Prolongs one of the same rules if there was no gap. Its arguments are
     * how all valid names begin, how its own go on, a new word, since when the follower has all changes, until when, and a name's life.
     */
    private static final String PROLONG = NOW + """
            local name, life = redis.pcall('GET', KEYS[1]), tonumber(ARGV[6])
            if type(name) ~= 'string' or not name:find('^' .. ARGV[1] .. 'L[0-9a-z]+F') then
              redis.call('SET', KEYS[1], ARGV[1] .. ARGV[2] .. ARGV[3], 'PX', ARGV[6]) return 1
            end
            local left = redis.call('PTTL', KEYS[1])
            if left < 0 then redis.call('DEL', KEYS[1]) return 0 end
            local proven = now + left - life
            if not name:find('^' .. ARGV[1] .. ARGV[2]) or proven < tonumber(ARGV[4]) then return 0 end
            if proven < tonumber(ARGV[5]) then redis.call('PEXPIREAT', KEYS[1], string.format('%d', ARGV[5] + life)) end
            return 1""";

    private static final String LAST_LONGER =
            "if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[1]) then redis.call('SET', KEYS[1], '1', 'PX', ARGV[1]) end return 1";

    private static final String HOLD = "if (redis.call('GET', KEYS[1]) or ARGV[1]) ~= ARGV[1] then return 0 end"
            + " redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2]) return 1";

    /** Calls each command of the others, and changes nothing, since the key does not exist. */
    private static final String TRY = NOW + "redis.call('PEXPIREAT', KEYS[1], 1) return redis.call('PTTL', KEYS[1])";

    private final Witness<String, String> witness;
    private final Consumer<@Nullable Throwable> failures;

    FollowerScripts(View<String, String> redis, Consumer<@Nullable Throwable> failures) {
        this.failures = failures;
        witness = Witness.over(redis);
    }

    /** The time in milliseconds, by the clock of the server that has this name. */
    CompletableFuture<@Nullable Testimony<Long>> time(Cell name) {
        return send(NOW + "return now", name.key()).handle((told, failure) -> told);
    }

    /** Whether the name now lives until {@code until} and one life, or longer. Both times are of the name's server. */
    CompletableFuture<Boolean> prolong(
            FollowedCache cache, Cell name, String number, String word, long since, long until) {
        String own = cache.cells.naming().ofFollowers(cache.digest);
        return isOne(send(
                PROLONG, name.key(), Entry.name(number, ""), own, word, "" + since, "" + until, "" + cache.life()));
    }

    /** Makes a key live for at least so long. */
    void keepAlive(String key, long millis) {
        var unused = send(LAST_LONGER, key, "" + millis);
    }

    /** Negative if the key is missing, or Redis has not answered. */
    CompletableFuture<Long> millisLeft(String key) {
        return send("return redis.call('PTTL', KEYS[1])", key)
                .handle((told, failure) -> told == null || told.value() == null ? -1 : told.value());
    }

    /** Takes or renews a key unless it has another holder. Returns null if Redis has not answered. */
    @Nullable
    Boolean hold(String key, String holder, long millis) {
        Long answer = send(HOLD, key, holder, "" + millis)
                .handle((told, failure) -> told == null ? null : told.value())
                .join();
        return answer == null ? null : answer == 1;
    }

    /** What Redis says if it refuses a follower's commands for good; else null. */
    @Nullable
    String refusal(FollowedCache cache) {
        String said = send(TRY, cache.proofKey() + ":none")
                .handle((told, failure) ->
                        failure instanceof RedisCommandExecutionException ? failure.getMessage() : null)
                .join();
        return said != null && said.matches("(?is).*(NOPERM|ACL|can't run|can't access|unknown).*") ? said : null;
    }

    private static CompletableFuture<Boolean> isOne(CompletableFuture<Testimony<Long>> reply) {
        return reply.handle((told, failure) -> told != null && Long.valueOf(1).equals(told.value()));
    }

    private CompletableFuture<Testimony<Long>> send(String script, String key, String... arguments) {
        CommandArgs<String, String> all = new CommandArgs<>(RedisEntries.CODEC)
                .add(script)
                .add(1)
                .addKey(key)
                .addValues(arguments);
        CompletableFuture<Testimony<Long>> reply = witness.proven(
                        new Command<>(CommandType.EVAL, new IntegerOutput<>(RedisEntries.CODEC), all))
                .toCompletableFuture();
        var unused = reply.whenComplete((told, failure) -> failures.accept(failure));
        return reply;
    }
}
