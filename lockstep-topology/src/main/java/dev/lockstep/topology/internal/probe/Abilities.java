package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Promise;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.ProblemText;
import io.lettuce.core.StatefulRedisConnectionImpl;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.NestedMultiOutput;
import io.lettuce.core.protocol.ProtocolVersion;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * What a primary offers besides its history. Each reason continues the word "Since".
 *
 * @param noFence why a client cannot kill its former connection there; null if it can
 * @param noTracking why it sends no invalidations; null if nothing speaks against them
 */
record Abilities(@Nullable String noFence, @Nullable String noTracking) {

    private static final String NO_HISTORY = "the endpoint shows no replication ID and offset";
    private static final String ONLY_DATA = "the endpoint takes neither HELLO nor CLIENT, like a proxy";

    /** Of an endpoint that is greeted with PING alone. */
    static final Abilities NONE = new Abilities(ONLY_DATA, ONLY_DATA);

    /** No server counts that far, so the question kills nothing. An ID of 0 would kill every connection of Redis 6.0. */
    private static final String NOBODY = String.valueOf(Long.MAX_VALUE);

    /** Asks with commands that change nothing. */
    static CompletableFuture<Abilities> ask(
            StatefulRedisConnection<String, String> connection, boolean hasRunId, boolean hasHistory) {
        RedisAsyncCommands<String, String> commands = connection.async();
        CompletableFuture<@Nullable String> noFence = hasRunId
                ? refusal(commands, "ID")
                        .thenCombine(refusal(commands, "KILL", "ID", NOBODY), (id, kill) -> id != null ? id : kill)
                : CompletableFuture.completedFuture("the endpoint shows no run_id");
        if (!hasPushes(connection)) {
            return noFence.thenApply(why -> new Abilities(why, "the endpoint does not speak RESP3"));
        }
        // Every Redis with RESP3 has tracking. Asking it would put a user without near caches into its ACL LOG.
        return noFence.thenCompose(why -> hasHistory && (why == null || ProblemText.isMissingPermission(why))
                ? CompletableFuture.completedFuture(new Abilities(why, null))
                : refusal(commands, "TRACKING", "OFF").thenApply(noTracking -> new Abilities(why, noTracking)));
    }

    private static boolean hasPushes(StatefulRedisConnection<String, String> connection) {
        return connection instanceof StatefulRedisConnectionImpl<?, ?> own
                && own.getConnectionState().getNegotiatedProtocolVersion() == ProtocolVersion.RESP3;
    }

    /** Why a subcommand of CLIENT cannot be used; null if it can. Fails if the endpoint cannot say that now. */
    private static CompletableFuture<@Nullable String> refusal(
            RedisAsyncCommands<String, String> commands, String... arguments) {
        String[] words = new String[arguments.length + 1];
        words[0] = "CLIENT";
        System.arraycopy(arguments, 0, words, 1, arguments.length);
        CompletableFuture<@Nullable String> refusal = new CompletableFuture<>();
        CompletableFuture<?> unused = AdminConnection.dispatch(
                        commands, new NestedMultiOutput<>(StringCodec.UTF8), words)
                .whenComplete((reply, failure) -> {
                    String error = ErrorReplies.of(failure);
                    if (failure == null) {
                        refusal.complete(null);
                    } else if (ErrorCode.of(error) == ErrorCode.NOPERM) {
                        refusal.complete(ProblemText.FORBIDDEN_CLIENT + arguments[0]);
                    } else if (ErrorReplies.isNotOffered(error)) {
                        refusal.complete("the endpoint refuses CLIENT " + arguments[0]);
                    } else {
                        refusal.completeExceptionally(failure);
                    }
                });
        return refusal;
    }

    /** The promises that do not hold at this primary, each with its reason. */
    Map<Promise, String> unkept(boolean hasHistory) {
        Map<Promise, String> unkept = new EnumMap<>(Promise.class);
        if (noFence != null) {
            unkept.put(Promise.NO_LATE_WRITE, noFence);
        }
        if (noTracking != null) {
            unkept.put(Promise.NEAR_CACHE, noTracking);
        }
        if (!hasHistory) {
            List.of(
                            Promise.LOSSES_REPORTED,
                            Promise.NO_OLD_PRIMARY,
                            Promise.DURABLE_WRITES,
                            Promise.REPLICA_READS,
                            Promise.DATABASE_CACHE)
                    .forEach(promise -> unkept.put(promise, NO_HISTORY));
        }
        return unkept;
    }
}
