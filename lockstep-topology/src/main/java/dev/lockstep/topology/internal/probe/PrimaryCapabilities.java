package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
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
 * Whether a primary supports fencing and client tracking, which proxies and managed services may lack. Fencing means that a client kills
 * its previous connection with {@code CLIENT KILL}, so that no write sent there can run late.
 *
 * @param noFencingReason why fencing is unavailable; null if it is available
 * @param noTrackingReason why {@code CLIENT TRACKING} is unavailable; null if it is not known to be
 */
record PrimaryCapabilities(
        @Nullable UnkeptReason noFencingReason, @Nullable UnkeptReason noTrackingReason) {

    private static final UnkeptReason NO_HISTORY_REASON =
            UnkeptReason.limitation(Message.of("topology.guarantee.no-replication-id"));
    private static final UnkeptReason INFO_FORBIDDEN_REASON =
            UnkeptReason.missingPermission(Message.of("topology.guarantee.info-forbidden"));
    private static final UnkeptReason DATA_ONLY_REASON =
            UnkeptReason.limitation(Message.of("topology.guarantee.no-handshake"));

    /** For an endpoint that accepts only PING and data commands. */
    static final PrimaryCapabilities NONE = new PrimaryCapabilities(DATA_ONLY_REASON, DATA_ONLY_REASON);

    /** No server assigns this ID, so the test kills nothing. An ID of 0 would kill every connection of Redis 6.0. */
    private static final String UNUSED_CLIENT_ID = String.valueOf(Long.MAX_VALUE);

    /**
     * Detects the capabilities with commands that have no side effects.
     *
     * @param hasReplicationId whether the endpoint reports a replication ID and offset
     */
    static CompletableFuture<PrimaryCapabilities> detect(
            StatefulRedisConnection<String, String> connection, boolean hasRunId, boolean hasReplicationId) {
        RedisAsyncCommands<String, String> commands = connection.async();
        CompletableFuture<@Nullable UnkeptReason> noFencingReason = hasRunId
                ? tryClientCommand(commands, "ID")
                        .thenCombine(
                                tryClientCommand(commands, "KILL", "ID", UNUSED_CLIENT_ID),
                                (idError, killError) -> idError != null ? idError : killError)
                : CompletableFuture.completedFuture(
                        UnkeptReason.limitation(Message.of("topology.guarantee.no-run-id")));
        if (!isResp3(connection)) {
            return noFencingReason.thenApply(fencingReason -> new PrimaryCapabilities(
                    fencingReason, UnkeptReason.limitation(Message.of("topology.guarantee.no-resp3"))));
        }
        // An endpoint with a replication ID and the CLIENT commands (even if an ACL denies them) is a real Redis,
        // which supports tracking if it supports RESP3. Tracking is then not tested, since that could add an ACL LOG
        // entry for a user who needs no client-side cache.
        return noFencingReason.thenCompose(fencingReason -> hasReplicationId
                        && (fencingReason == null || fencingReason.denied())
                ? CompletableFuture.completedFuture(new PrimaryCapabilities(fencingReason, null))
                : tryClientCommand(commands, "TRACKING", "OFF")
                        .thenApply(noTrackingReason -> new PrimaryCapabilities(fencingReason, noTrackingReason)));
    }

    private static boolean isResp3(StatefulRedisConnection<String, String> connection) {
        return connection instanceof StatefulRedisConnectionImpl<?, ?> impl
                && impl.getConnectionState().getNegotiatedProtocolVersion() == ProtocolVersion.RESP3;
    }

    /** Runs a CLIENT subcommand, and returns why it is unavailable, or null if it works. Fails on a transient error. */
    private static CompletableFuture<@Nullable UnkeptReason> tryClientCommand(
            RedisAsyncCommands<String, String> commands, String... arguments) {
        String[] command = new String[arguments.length + 1];
        command[0] = "CLIENT";
        System.arraycopy(arguments, 0, command, 1, arguments.length);
        CompletableFuture<@Nullable UnkeptReason> reason = new CompletableFuture<>();
        var _ = AdminConnection.dispatch(commands, new NestedMultiOutput<>(StringCodec.UTF8), command)
                .whenComplete((_, failure) -> {
                    String error = ErrorReplies.of(failure);
                    if (failure == null) {
                        reason.complete(null);
                    } else if (ErrorCode.of(error) == ErrorCode.NOPERM) {
                        reason.complete(UnkeptReason.missingPermission(
                                Message.of("topology.guarantee.client-forbidden", arguments[0])));
                    } else if (ErrorReplies.isUnsupported(error)) {
                        reason.complete(UnkeptReason.limitation(
                                Message.of("topology.guarantee.client-unsupported", arguments[0])));
                    } else {
                        reason.completeExceptionally(failure);
                    }
                });
        return reason;
    }

    /** The client guarantees that do not hold with this primary, each with its reason. */
    Map<Promise, UnkeptReason> unkeptPromises(boolean hasReplicationId, boolean infoForbidden) {
        Map<Promise, UnkeptReason> unkept = new EnumMap<>(Promise.class);
        if (noFencingReason != null) {
            unkept.put(Promise.NO_LATE_WRITE, infoForbidden ? INFO_FORBIDDEN_REASON : noFencingReason);
        }
        if (noTrackingReason != null) {
            unkept.put(Promise.NEAR_CACHE, noTrackingReason);
        }
        if (!hasReplicationId) {
            List.of(
                            Promise.LOSSES_REPORTED,
                            Promise.NO_OLD_PRIMARY,
                            Promise.DURABLE_WRITES,
                            Promise.REPLICA_READS,
                            Promise.DATABASE_CACHE)
                    .forEach(promise -> unkept.put(promise, infoForbidden ? INFO_FORBIDDEN_REASON : NO_HISTORY_REASON));
        }
        return unkept;
    }
}
