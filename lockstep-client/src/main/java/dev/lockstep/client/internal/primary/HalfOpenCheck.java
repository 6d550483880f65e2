package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ReachedServer;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether an unresponsive link to the primary is half-open, or whether the server is only delaying writes. One instance per link.
 * Thread-safe.
 */
final class HalfOpenCheck {

    /* In both cases the server answers the topology's health checks. But closing a healthy link would give a delayed write an unknown
     * outcome. CLIENT PAUSE WRITE delays writes, as in a planned failover, and a proxy answers PING for a frozen server.
     *
     * So a probe on a new connection sends PFCOUNT for the keys of the oldest call. That changes no data, yet blocks wherever a write does.
     * The link is half-open if the probe succeeds and the link still has no reply shortly after. If PFCOUNT is refused, the link is
     * half-open unless the server reports a blocked client. */

    /**
     * The extra time allowed for each byte of the unanswered commands, since uploading a large command on a slow network delays its reply.
     */
    private static final long NANOS_PER_BYTE = TimeUnit.SECONDS.toNanos(1) / 250_000;

    /** For the first retransmission timeout and a round trip. */
    private static final long RETRANSMISSION_MARGIN_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private static final int MAX_PROBE_KEYS = 100;
    private static final long GRACE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    /** After this time a new probe starts, since the probe's own connection may have been dropped too, or the address may have moved. */
    private static final long PROBE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final ShardContext shard;

    /** How long the link had been unresponsive when its server was last unreachable. */
    private long outageNanos;

    /** Identifies the running probe; null if there is none. */
    private @Nullable Object currentProbe;

    private long probeStartedAtNanos;
    private @Nullable Long probeSucceededAtNanos;
    private @Nullable Connection probeConnection;

    HalfOpenCheck(ShardContext shard) {
        this.shard = shard;
    }

    /** Returns whether the link should be closed, and starts a probe if needed. Runs on its event loop. */
    synchronized boolean isHalfOpen(NodeLink link, long unresponsiveNanos) {
        if (!shard.isReachable(link.address)) {
            outageNanos = unresponsiveNanos;
            return false;
        }
        if (unresponsiveNanos <= ShardContext.HALF_OPEN_AFTER_NANOS) {
            return false;
        }
        List<Call> unanswered = link.unansweredCalls();
        long bytes =
                unanswered.stream().mapToLong(call -> call.request.length()).sum();
        long nowNanos = shard.scheduler.nowNanos();
        if (unanswered.isEmpty()) {
            return true; // closing it harms no call
        }
        if (unresponsiveNanos <= ShardContext.HALF_OPEN_AFTER_NANOS + bytes * NANOS_PER_BYTE) {
            return false;
        }
        // After a network outage, new connections work at once. But the kernel doubles its pause with each
        // retransmission, so an old connection may stay silent for as long as the outage lasted.
        long retransmittedNanos =
                Math.min(2 * outageNanos + RETRANSMISSION_MARGIN_NANOS, shard.keepAliveTimeoutNanos());
        if (unresponsiveNanos < retransmittedNanos && unanswered.stream().anyMatch(LossOutcome::failsAtReconnect)) {
            return false;
        }
        if (probeSucceededAtNanos != null) {
            return nowNanos - probeSucceededAtNanos >= GRACE_NANOS;
        }
        if (currentProbe == null || nowNanos - probeStartedAtNanos > PROBE_TIMEOUT_NANOS) {
            startProbe(link, unanswered.getFirst().keys(), nowNanos);
        }
        return false;
    }

    private void startProbe(NodeLink link, List<ByteBuffer> keys, long nowNanos) {
        cancelProbe();
        Object probe = new Object();
        currentProbe = probe;
        probeStartedAtNanos = nowNanos;
        List<?> probeKeys =
                keys.isEmpty() ? List.of("__lockstep__") : keys.subList(0, Math.min(keys.size(), MAX_PROBE_KEYS));
        shard.opener.connect(link.address).whenComplete((handshake, _) -> {
            if (handshake != null && !isSameServer(link, handshake.reachedServer())) {
                shard.reportConnection(handshake.reachedServer(), false);
                shard.opener.closeLater(handshake); // another server's behaviour proves nothing
                shard.scheduler.schedule(GRACE_NANOS, () -> discardProbe(probe));
            } else if (handshake != null && attachConnection(probe, handshake.connection())) {
                shard.reportConnection(handshake.reachedServer(), true);
                acceptsWrites(handshake.connection(), probeKeys).thenAccept(accepts -> {
                    if (accepts) {
                        onProbeSucceeded(probe);
                    }
                });
            } else if (handshake != null) {
                handshake.connection().drop();
            }
        });
    }

    /** Whether the probe has reached the link's primary, judged by run ID or replication ID. */
    private static boolean isSameServer(NodeLink link, ReachedServer server) {
        return server.isPrimary()
                && server.matches(
                        link.identity.runId(), link.reachedServer.standing().replicationId());
    }

    @SuppressWarnings("ReferenceEquality")
    private synchronized void discardProbe(Object probe) {
        if (currentProbe == probe) {
            currentProbe = null;
        }
    }

    /** The future stays incomplete while the server delays writes. */
    private CompletableFuture<Boolean> acceptsWrites(Connection target, List<?> keys) {
        CompletableFuture<Boolean> allExecuted = CompletableFuture.completedFuture(true);
        for (Object key : keys) {
            CompletableFuture<Boolean> executed = target.query(InternalCommands.number(CommandType.PFCOUNT, key))
                    .handle((_, failure) -> failure == null
                            || String.valueOf(ErrorReplies.of(failure)).startsWith("WRONGTYPE"));
            allExecuted = allExecuted.thenCombine(executed, Boolean::logicalAnd);
        }
        // If PFCOUNT was refused, look for blocked clients instead, unless the endpoint is a proxy that would
        // disconnect at INFO.
        return allExecuted.thenCompose(all -> (all || shard.closesAtUnknownCommands())
                ? CompletableFuture.completedFuture(true)
                : target.query(InternalCommands.text(CommandType.INFO, "clients"))
                        .handle((clients, _) ->
                                clients == null || new InfoText(clients).number("blocked_clients", 0) == 0));
    }

    @SuppressWarnings("ReferenceEquality")
    private synchronized boolean attachConnection(Object probe, Connection newConnection) {
        if (currentProbe == probe) {
            probeConnection = newConnection;
        }
        return currentProbe == probe;
    }

    @SuppressWarnings("ReferenceEquality")
    private synchronized void onProbeSucceeded(Object probe) {
        if (currentProbe == probe) {
            probeSucceededAtNanos = shard.scheduler.nowNanos();
        }
    }

    /** Cancels any probe, because the link has replied or is lost. */
    synchronized void reset() {
        outageNanos = 0;
        cancelProbe();
    }

    private void cancelProbe() {
        currentProbe = null;
        probeSucceededAtNanos = null;
        if (probeConnection != null) {
            probeConnection.drop();
            probeConnection = null;
        }
    }
}
