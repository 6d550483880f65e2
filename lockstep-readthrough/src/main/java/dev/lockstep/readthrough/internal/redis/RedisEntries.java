package dev.lockstep.readthrough.internal.redis;

import dev.lockstep.client.Testimony;
import dev.lockstep.client.View;
import dev.lockstep.client.Witness;
import dev.lockstep.readthrough.internal.format.Entry;
import dev.lockstep.readthrough.internal.protocol.KnownGate;
import dev.lockstep.readthrough.internal.protocol.OpenGate;
import dev.lockstep.readthrough.internal.protocol.Reading;
import dev.lockstep.readthrough.internal.protocol.SeenEntry;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.output.IntegerOutput;
import io.lettuce.core.output.ValueOutput;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads, replaces and deletes a cache's {@linkplain Entry entries} in Redis. Each result names the history in which the
 * command ran. A command that fails, or whose slot is migrating, yields {@link SeenEntry#NOTHING}.
 */
public final class RedisEntries {

    /** One character for each byte, whatever a key holds. */
    public static final StringCodec CODEC = new StringCodec(StandardCharsets.ISO_8859_1);

    private static final Duration BELIEVED = Duration.ofNanos(KnownGate.LASTS / 2);

    /** Sets a claim if the key is missing, else returns its text. For servers before 7.0, and for keys of other types. */
    private static final String LOOK = "local there = redis.pcall('GET', KEYS[1])"
            + " if type(there) == 'table' then return '' end"
            + " if not there then redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2]) end"
            + " return there";

    /** Replaces what is expected; answers {@code =} if it did, and else what is there. */
    private static final String REPLACE = "local there = redis.pcall('GET', KEYS[1])"
            + " if type(there) == 'table' then there = '' end"
            + " if (there and ARGV[1] == '1' and there == ARGV[2]) or (not there and ARGV[1] == '0') then"
            + " redis.call('SET', KEYS[1], ARGV[3], unpack(ARGV, 4)) return '=' end"
            + " return there and '!' .. there";

    private static final String REMOVE =
            "if redis.pcall('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

    private static final Logger log = LoggerFactory.getLogger(RedisEntries.class);

    private static final Set<String> LASTING = Set.of("NOPERM", "OOM", "MISCONF", "NOREPLICAS");

    private final String cache;
    private final Set<String> told = ConcurrentHashMap.newKeySet();
    private final AtomicReference<@Nullable String> lastRefusal = new AtomicReference<>();
    private final Witness<String, String> witness;
    private final boolean anyHistory;
    private volatile boolean old;
    private volatile boolean refusesGetex;

    /**
     * @param cache its name, for the log
     * @param anyHistory whether it does not matter in which history an answer was given, if only there is one
     */
    public RedisEntries(String cache, View<?, ?> view, boolean anyHistory) {
        this.cache = cache;
        witness = Witness.over(view.codec(CODEC));
        this.anyHistory = anyHistory;
    }

    /** Sets a claim if the key is missing. Returns what was there before. */
    public CompletionStage<SeenEntry> look(String key, String claim, long millis) {
        if (old) {
            return lookByScript(key, claim, millis);
        }
        CommandArgs<String, String> arguments =
                key(key).addValue(claim).add("NX").add("GET").add("PX").add(millis);
        CompletionStage<Testimony<String>> asked =
                witness.believed(new Command<>(CommandType.SET, new ValueOutput<>(CODEC), arguments), BELIEVED);
        return asked.handle((told, failure) -> {
                    if (failure instanceof RedisCommandExecutionException refusal) {
                        String why = String.valueOf(refusal.getMessage());
                        old |= why.contains("syntax error");
                        if (why.contains("syntax error") || why.startsWith("WRONGTYPE")) {
                            return lookByScript(key, claim, millis);
                        }
                    }
                    return orStoredValue(key, told, failure);
                })
                .thenCompose(stage -> stage);
    }

    /** A server that refuses writes, for example when it is full, refuses the claim even if the key has a value. */
    private CompletionStage<SeenEntry> orStoredValue(
            String key, @Nullable Testimony<String> reply, @Nullable Throwable failure) {
        SeenEntry seen = seen(reply, failure);
        if (failure instanceof RedisCommandExecutionException
                && String.valueOf(failure.getMessage()).matches("(?s)(OOM|MISCONF|NOREPLICAS) .*")) {
            return get(key).thenApply(
                            stored -> stored.text() != null && stored.text().startsWith("V") ? stored : seen);
        }
        return CompletableFuture.completedFuture(seen);
    }

    private CompletionStage<SeenEntry> lookByScript(String key, String claim, long millis) {
        return script(new ValueOutput<>(CODEC), LOOK, key, List.of(claim, "" + millis))
                .handle(this::seen);
    }

    /**
     * Reads a key, but not from a server that has just become a replica: it may have older data long before {@link #BELIEVED} is over.
     * A replica refuses GETEX, which without options changes nothing, and costs as little as GET.
     */
    public CompletionStage<SeenEntry> get(String key) {
        if (anyHistory) {
            return witness.believed(read(CommandType.GET, key), BELIEVED).handle(this::seen);
        }
        if (refusesGetex) {
            return provenGet(key);
        }
        return witness.believed(read(CommandType.GETEX, key), BELIEVED)
                .handle((told, failure) -> {
                    if (failure instanceof RedisCommandExecutionException refusal) {
                        String why = String.valueOf(refusal.getMessage());
                        refusesGetex |= why.startsWith("NOPERM") || why.contains("unknown command");
                        return provenGet(key);
                    }
                    return CompletableFuture.completedFuture(seen(told, failure));
                })
                .thenCompose(stage -> stage);
    }

    private CompletionStage<SeenEntry> provenGet(String key) {
        return witness.proven(read(CommandType.GET, key)).handle(this::seen);
    }

    private static Command<String, String, String> read(CommandType type, String key) {
        return new Command<>(type, new ValueOutput<>(CODEC), key(key));
    }

    /** Carries out the step {@code LOOK} without setting a claim; null if there is nothing to read. */
    public @Nullable Reading glance(Reading reading, Cell cell, Cell name) {
        if (reading.next() != Reading.Step.LOOK) {
            return null;
        }
        CompletionStage<SeenEntry> askedForName = get(name.key());
        SeenEntry value = get(cell.key()).toCompletableFuture().join();
        return value.text() == null
                ? null
                : reading.after(value, askedForName.toCompletableFuture().join());
    }

    /** Replaces what is expected, where null stands for nothing. Returns what is there afterwards. */
    public CompletionStage<SeenEntry> replace(String key, @Nullable String expected, String text, long millis) {
        return replace(
                key,
                text,
                expected == null
                        ? List.of("0", "", text, "PX", "" + millis)
                        : List.of("1", expected, text, "PX", "" + millis));
    }

    /** As {@link #replace}, but keeps the key's expiry. */
    public CompletionStage<SeenEntry> exchange(String key, String expected, String text) {
        return replace(key, text, List.of("1", expected, text, "KEEPTTL"));
    }

    private CompletionStage<SeenEntry> replace(String key, String text, List<String> arguments) {
        return script(new ValueOutput<>(CODEC), REPLACE, key, arguments).handle((told, failure) -> {
            SeenEntry answer = seen(told, failure);
            String there = answer.text();
            return there == null
                    ? answer
                    : new SeenEntry(there.equals("=") ? text : there.substring(1), answer.history());
        });
    }

    /** Removes a claim. If the server refuses scripts, deletes whatever is there, which costs at most one more load. */
    public CompletionStage<?> remove(String key, String claim) {
        return script(new IntegerOutput<>(CODEC), REMOVE, key, List.of(claim)).handle((told, failure) -> {
            if (failure instanceof RedisCommandExecutionException) {
                delete(List.of(key));
            }
            return true;
        });
    }

    /** Deletes keys of one slot, and returns in which history; empty if that is unknown, or on failure. */
    public CompletionStage<String> delete(List<String> keys) {
        return witness.proven(new Command<>(
                        CommandType.DEL, new IntegerOutput<>(CODEC), new CommandArgs<>(CODEC).addKeys(keys)))
                .handle((told, failure) -> seen(told, failure).history());
    }

    private <T> CompletionStage<Testimony<T>> script(
            CommandOutput<String, String, T> output, String script, String key, List<String> arguments) {
        return witness.believed(
                new Command<>(
                        CommandType.EVAL,
                        output,
                        new CommandArgs<>(CODEC).add(script).add(1).addKey(key).addValues(arguments)),
                BELIEVED);
    }

    private static CommandArgs<String, String> key(String key) {
        return new CommandArgs<>(CODEC).addKey(key);
    }

    private SeenEntry seen(@Nullable Testimony<?> told, @Nullable Throwable failure) {
        tell(failure);
        if (failure != null || told == null || told.slotMoves()) {
            return SeenEntry.NOTHING;
        }
        String history = anyHistory ? OpenGate.ANY_HISTORY : told.history();
        return new SeenEntry(told.value() instanceof String text ? text : null, history == null ? "" : history);
    }

    /** The last error that an operator has to fix, if one has come since the last call. */
    public @Nullable String takeRefusal() {
        return lastRefusal.getAndSet(null);
    }

    /** Logs once each error that an operator has to fix. */
    public void tell(@Nullable Throwable failure) {
        if (!(failure instanceof RedisCommandExecutionException)) {
            return;
        }
        String refusal = String.valueOf(failure.getMessage());
        String reason = refusal.split(" ", 2)[0];
        if (!LASTING.contains(reason)) {
            return;
        }
        lastRefusal.set(refusal);
        if (told.add(reason)) {
            log.warn(
                    "Redis refuses what the cache {} beside a database needs, so its values are loaded: {}{}",
                    cache,
                    refusal,
                    reason.equals("NOPERM") ? ". The user needs +get +set +del +eval" : "");
        }
    }
}
