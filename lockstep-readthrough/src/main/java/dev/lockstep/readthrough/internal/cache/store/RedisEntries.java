package dev.lockstep.readthrough.internal.cache.store;

import dev.lockstep.client.Testimony;
import dev.lockstep.client.View;
import dev.lockstep.client.Witness;
import dev.lockstep.readthrough.internal.cache.format.EntryFormat;
import dev.lockstep.readthrough.internal.cache.protocol.EntryReply;
import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.OpenGate;
import dev.lockstep.readthrough.internal.cache.protocol.ReadState;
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
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Redis commands for a cache's entries. An entry is a value, a claim, or a generation token.
 *
 * <p>Each result includes the replication ID of the server that ran the command, so that callers can detect failovers. A command that
 * fails, or whose slot is migrating, yields {@code EntryReply.UNAVAILABLE}.
 */
public final class RedisEntries {

    /** One character for each byte, whatever a key holds. */
    public static final StringCodec CODEC = new StringCodec(StandardCharsets.ISO_8859_1);

    /** How long a read waits for Redis before it goes to the database. */
    public static final Duration READ_TIMEOUT = Duration.ofMillis(250);

    private static final Duration MAX_REPLICATION_ID_AGE = Duration.ofNanos(GateSnapshot.VALIDITY_NANOS / 2);

    /**
     * Returns the entry at KEYS[1], or sets the claim ARGV[1] for ARGV[2] milliseconds if there is none. For servers before 7.0, and for
     * keys of other types, which read as the empty string.
     */
    private static final String GET_OR_CLAIM_SCRIPT = "local there = redis.pcall('GET', KEYS[1])"
            + " if type(there) == 'table' then return '' end"
            + " if not there then redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2]) end"
            + " return there";

    /**
     * Sets KEYS[1] to ARGV[3], with the SET options from ARGV[4] on, if it equals ARGV[2] (ARGV[1] is 1) or is missing (ARGV[1] is 0).
     * Returns {@code =} on success; otherwise {@code !} followed by the current entry, or nil.
     */
    private static final String COMPARE_AND_SET_SCRIPT = "local there = redis.pcall('GET', KEYS[1])"
            + " if type(there) == 'table' then there = '' end"
            + " if (there and ARGV[1] == '1' and there == ARGV[2]) or (not there and ARGV[1] == '0') then"
            + " redis.call('SET', KEYS[1], ARGV[3], unpack(ARGV, 4)) return '=' end"
            + " return there and '!' .. there";

    private static final String COMPARE_AND_DELETE_SCRIPT =
            "if redis.pcall('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

    /** Makes KEYS[1], if it exists, live for at least ARGV[1] milliseconds. */
    private static final String EXTEND_TTL_SCRIPT = "local there = redis.call('GET', KEYS[1])"
            + " if there and redis.call('PTTL', KEYS[1]) < tonumber(ARGV[1]) then redis.call('SET', KEYS[1], there, 'PX', ARGV[1]) end return 0";

    private static final Logger log = LoggerFactory.getLogger(RedisEntries.class);

    /** Before Redis 7.0, an error within a script follows a description of the script and a dash. */
    private static final Pattern PERSISTENT_ERROR =
            Pattern.compile("(?s)(?:^|: -)((NOPERM|OOM|MISCONF|NOREPLICAS) .*)");

    private final String description;
    private final Set<String> loggedErrorCodes = ConcurrentHashMap.newKeySet();
    private final AtomicReference<@Nullable String> lastPersistentError = new AtomicReference<>();
    /**
     * Adds the server's replication ID to each reply: a recent one with {@code believed()}, that of a following INFO with {@code proven()}.
     */
    private final Witness<String, String> witness;

    private final boolean ignoreReplicationId;
    private volatile boolean setNxGetUnsupported;
    private volatile boolean getexUnavailable;

    /**
     * @param description for log messages, such as "the cache prices"
     * @param ignoreReplicationId whether all replies get the same constant ID, for soon-equal caches, which do not check for failovers
     */
    public RedisEntries(String description, View<?, ?> view, boolean ignoreReplicationId) {
        this.description = description;
        witness = Witness.over(view.codec(CODEC));
        this.ignoreReplicationId = ignoreReplicationId;
    }

    /** Sets a claim if the key is missing. Returns what was there before. */
    public CompletionStage<EntryReply> getOrClaim(String key, String claim, long ttlMillis) {
        if (setNxGetUnsupported) {
            return getOrClaimByScript(key, claim, ttlMillis);
        }
        CommandArgs<String, String> arguments =
                keyArgs(key).addValue(claim).add("NX").add("GET").add("PX").add(ttlMillis);
        CompletionStage<Testimony<String>> pending = witness.believed(
                new Command<>(CommandType.SET, new ValueOutput<>(CODEC), arguments), MAX_REPLICATION_ID_AGE);
        return pending.handle((result, failure) -> {
                    if (failure instanceof RedisCommandExecutionException error) {
                        String message = String.valueOf(error.getMessage());
                        // Before Redis 7.0, NX together with GET is a syntax error.
                        setNxGetUnsupported |= message.contains("syntax error");
                        if (message.contains("syntax error") || message.startsWith("WRONGTYPE")) {
                            return getOrClaimByScript(key, claim, ttlMillis);
                        }
                    }
                    return readIfWritesRejected(key, result, failure);
                })
                .thenCompose(stage -> stage);
    }

    /** Sets a key if it is missing. Returns the entry that is there afterwards. */
    public CompletionStage<EntryReply> getOrCreate(String key, String text, long ttlMillis) {
        return getOrClaim(key, text, ttlMillis).thenApply(reply -> {
            boolean wasCreated = reply.isUsable() && reply.text() == null;
            return wasCreated ? new EntryReply(text, reply.replicationId()) : reply;
        });
    }

    /**
     * Stores a loaded value in place of the claim or the marked value of its load. Stores nothing if a writer has deleted the key since.
     *
     * @param state the read's state after its load
     * @param ttlMillis 0 to only remove what the load has put at the key
     */
    public CompletionStage<?> store(Keyspace keyspace, RedisKey valueKey, ReadState state, long ttlMillis) {
        String expected = String.valueOf(state.expectedEntry());
        if (ttlMillis <= 0) {
            return compareAndDelete(valueKey.key(), expected);
        }
        extendRowTokens(keyspace, ttlMillis);
        CompletionStage<EntryReply> stored = compareAndSet(valueKey.key(), expected, state.newEntry(), ttlMillis);
        return stored.thenAccept(reply -> {
            if (!reply.isUsable()) {
                compareAndDelete(valueKey.key(), expected); // so that other readers do not wait for the claim
            }
        });
    }

    /** Makes the row tokens of a value that is being stored live at least as long as it does. */
    private void extendRowTokens(Keyspace keyspace, long ttlMillis) {
        for (ParentToken token : keyspace.parentTokens()) {
            if (token.isPerRow()) {
                eval(new IntegerOutput<>(CODEC), EXTEND_TTL_SCRIPT, token.key().key(), List.of("" + ttlMillis));
            }
        }
    }

    /** Falls back to a plain read if the server rejects writes, as when it is full: it then rejects the claim even if the key has a value. */
    private CompletionStage<EntryReply> readIfWritesRejected(
            String key, @Nullable Testimony<String> reply, @Nullable Throwable failure) {
        EntryReply entryReply = toEntryReply(reply, failure);
        if (failure instanceof RedisCommandExecutionException
                && String.valueOf(failure.getMessage()).matches("(?s)(OOM|MISCONF|NOREPLICAS) .*")) {
            return get(key).thenApply(stored -> EntryFormat.isValueOrGeneration(stored.text()) ? stored : entryReply);
        }
        return CompletableFuture.completedFuture(entryReply);
    }

    private CompletionStage<EntryReply> getOrClaimByScript(String key, String claim, long ttlMillis) {
        return eval(new ValueOutput<>(CODEC), GET_OR_CLAIM_SCRIPT, key, List.of(claim, "" + ttlMillis))
                .handle(this::toEntryReply);
    }

    /**
     * Reads a key. If replication IDs are ignored, this is a plain GET.
     *
     * <p>Otherwise GET is unsafe. A server that has just become a replica may hold older data, but its replies are briefly still labeled
     * with its previous replication ID. So this sends GETEX without options, which acts and costs like GET, but which a replica rejects. If
     * GETEX gets an error, it falls back to GET followed by INFO.
     */
    public CompletionStage<EntryReply> get(String key) {
        if (ignoreReplicationId) {
            return witness.believed(readCommand(CommandType.GET, key), MAX_REPLICATION_ID_AGE)
                    .handle(this::toEntryReply);
        }
        if (getexUnavailable) {
            return getWithInfo(key);
        }
        return witness.believed(readCommand(CommandType.GETEX, key), MAX_REPLICATION_ID_AGE)
                .handle((result, failure) -> {
                    if (failure instanceof RedisCommandExecutionException error) {
                        String message = String.valueOf(error.getMessage());
                        getexUnavailable |= message.startsWith("NOPERM") || message.contains("unknown command");
                        return getWithInfo(key);
                    }
                    return CompletableFuture.completedFuture(toEntryReply(result, failure));
                })
                .thenCompose(stage -> stage);
    }

    private CompletionStage<EntryReply> getWithInfo(String key) {
        return witness.proven(readCommand(CommandType.GET, key)).handle(this::toEntryReply);
    }

    private static Command<String, String, String> readCommand(CommandType type, String key) {
        return new Command<>(type, new ValueOutput<>(CODEC), keyArgs(key));
    }

    /** Replaces the expected entry, where null means a missing key. Returns the entry that is there afterwards. */
    public CompletionStage<EntryReply> compareAndSet(
            String key, @Nullable String expected, String text, long ttlMillis) {
        List<String> arguments = expected == null
                ? List.of("0", "", text, "PX", "" + ttlMillis)
                : List.of("1", expected, text, "PX", "" + ttlMillis);
        return runCompareAndSetScript(key, text, arguments);
    }

    /** As {@link #compareAndSet}, but keeps the key's expiry. */
    public CompletionStage<EntryReply> compareAndSetKeepTtl(String key, String expected, String text) {
        return runCompareAndSetScript(key, text, List.of("1", expected, text, "KEEPTTL"));
    }

    private CompletionStage<EntryReply> runCompareAndSetScript(String key, String text, List<String> arguments) {
        return eval(new ValueOutput<>(CODEC), COMPARE_AND_SET_SCRIPT, key, arguments)
                .handle((result, failure) -> {
                    EntryReply reply = toEntryReply(result, failure);
                    String scriptResult = reply.text();
                    return scriptResult == null
                            ? reply
                            : new EntryReply(
                                    scriptResult.equals("=") ? text : scriptResult.substring(1), reply.replicationId());
                });
    }

    /**
     * Deletes the key if it holds the expected text. If the script gets any error reply, deletes the key unconditionally, which for a cache
     * entry costs at most one more load.
     */
    public CompletionStage<?> compareAndDelete(String key, String expected) {
        return eval(new IntegerOutput<>(CODEC), COMPARE_AND_DELETE_SCRIPT, key, List.of(expected))
                .handle((result, failure) -> {
                    if (failure instanceof RedisCommandExecutionException) {
                        delete(List.of(key));
                    }
                    return true;
                });
    }

    /** Deletes keys, which in a cluster must share a slot. Returns the server's replication ID; empty if that is unknown, or on failure. */
    public CompletionStage<String> delete(List<String> keys) {
        return witness.proven(new Command<>(
                        CommandType.DEL, new IntegerOutput<>(CODEC), new CommandArgs<>(CODEC).addKeys(keys)))
                .handle((result, failure) -> toEntryReply(result, failure).replicationId());
    }

    private <T> CompletionStage<Testimony<T>> eval(
            CommandOutput<String, String, T> output, String script, String key, List<String> arguments) {
        return witness.believed(
                new Command<>(
                        CommandType.EVAL,
                        output,
                        new CommandArgs<>(CODEC).add(script).add(1).addKey(key).addValues(arguments)),
                MAX_REPLICATION_ID_AGE);
    }

    private static CommandArgs<String, String> keyArgs(String key) {
        return new CommandArgs<>(CODEC).addKey(key);
    }

    private EntryReply toEntryReply(@Nullable Testimony<?> result, @Nullable Throwable failure) {
        reportIfPersistent(failure);
        if (failure != null || result == null || result.slotMoves()) {
            return EntryReply.UNAVAILABLE;
        }
        String replicationId = ignoreReplicationId ? OpenGate.ANY_REPLICATION_ID : result.replicationId();
        return new EntryReply(
                result.value() instanceof String text ? text : null, replicationId == null ? "" : replicationId);
    }

    /** The last error that an operator has to fix, if one has come since the last call. */
    public @Nullable String takePersistentError() {
        return lastPersistentError.getAndSet(null);
    }

    /** Logs once each error that an operator has to fix. */
    public void reportIfPersistent(@Nullable Throwable failure) {
        if (!(failure instanceof RedisCommandExecutionException)) {
            return;
        }
        Matcher persistent = PERSISTENT_ERROR.matcher(String.valueOf(failure.getMessage()));
        if (!persistent.find()) {
            return;
        }
        String error = persistent.group(1);
        String errorCode = persistent.group(2);
        lastPersistentError.set(error);
        if (loggedErrorCodes.add(errorCode)) {
            log.warn(
                    "Redis rejected a command from {}, so reads may fall back to the database: {}{}",
                    description,
                    error,
                    errorCode.equals("NOPERM") ? ". The Redis user needs +get +set +del +eval" : "");
        }
    }
}
