package dev.lockstep.client.internal.path;

import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallPolicy;
import dev.lockstep.client.internal.link.LinkOpener;
import dev.lockstep.client.internal.primary.IdlePool;
import dev.lockstep.client.internal.route.ExclusiveLink;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.Durations;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Acquires an {@link ExclusiveLink} (a dedicated connection, as transactions need) to the primary of a slot. Each instance serves one
 * request, and retries until its deadline, one attempt at a time.
 */
final class ExclusiveConnector {

    /**
     * A link for one caller.
     *
     * @param idleSinceNanos null if the link is new
     */
    record BorrowedLink(
            ExclusiveLink link, int slot, @Nullable Long idleSinceNanos) {}

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(2);
    private static final long WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
    private static final Backoff WRONG_SERVER_BACKOFF = new Backoff(1, 100, TimeUnit.MILLISECONDS);
    private static final Backoff FAILURE_BACKOFF = new Backoff(2, 500, TimeUnit.MILLISECONDS);

    private final ClientCore core;
    private final IntSupplier slotOfKeys;
    private final boolean mayReuse;
    private final long timeoutNanos;
    private final long deadlineNanos;
    private final CompletableFuture<BorrowedLink> result = new CompletableFuture<>();
    private volatile @Nullable String lastFailure;
    private int wrongServerCount;
    private int failures;

    private ExclusiveConnector(ClientCore core, IntSupplier slotOfKeys, boolean mayReuse, long timeoutNanos) {
        this.core = core;
        this.slotOfKeys = slotOfKeys;
        this.mayReuse = mayReuse;
        this.timeoutNanos = timeoutNanos;
        this.deadlineNanos = core.nowNanos() + timeoutNanos;
    }

    /**
     * Opens a new link within the deadline of {@code waitingCall}. If that call times out, its exception says why no link was opened.
     * Cancelling the future ends the attempts.
     */
    static CompletableFuture<BorrowedLink> connect(ClientCore core, int slot, Call waitingCall) {
        ExclusiveConnector connector =
                new ExclusiveConnector(core, () -> slot, false, waitingCall.deadlineNanos() - core.nowNanos());
        waitingCall.markConnecting(connector::waitReason);
        connector.attempt();
        return connector.result;
    }

    /**
     * Takes a link from the idle pool, or waits for a new one. An interrupt does not end the wait.
     *
     * @param slotOfKeys supplies the slot, or -1 without a Redis Cluster. Evaluated at each attempt, since a single server may turn out to
     *     be a cluster node
     */
    static BorrowedLink acquire(ClientCore core, IntSupplier slotOfKeys, CallPolicy policy) {
        ExclusiveConnector connector = new ExclusiveConnector(core, slotOfKeys, true, policy.timeoutNanos());
        connector.attempt();
        if (!connector.result.isDone()) {
            connector.await(policy);
        }
        try {
            return connector.result.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof NotSentException failure ? (NotSentException) failure.fillInStackTrace() : e;
        }
    }

    /** Checks the deadline itself, since the event loop may be blocked or gone. */
    private void await(CallPolicy policy) {
        boolean interrupted = false;
        CompletableFuture<?> rejection = core.registerWaitingThread(Math.max(0, slotOfKeys.getAsInt()), null, policy);
        rejection.whenComplete((_, failure) -> {
            if (failure instanceof NotSentException) {
                result.completeExceptionally(
                        new NoPrimaryException("Cannot open an exclusive connection: " + failure.getMessage()));
            }
        });
        try {
            while (!checkDone()) {
                interrupted |= Thread.interrupted();
                core.environment
                        .scheduler()
                        .await(result, Math.clamp(deadlineNanos - core.nowNanos(), POLL_NANOS, WAIT_NANOS));
            }
        } finally {
            rejection.cancel(false);
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Fails the request if the client is closed or the deadline has passed. Returns whether it is complete. */
    private boolean checkDone() {
        if (core.routes.isClosed()) {
            result.completeExceptionally(
                    new NotSentException("Cannot open an exclusive connection: this Lockstep instance is closed"));
        } else if (core.nowNanos() - deadlineNanos > 0) {
            result.completeExceptionally(new NoPrimaryException("Cannot open an exclusive connection within "
                    + Durations.format(timeoutNanos) + ": " + waitReason()));
        }
        return result.isDone();
    }

    private String waitReason() {
        String failure = lastFailure;
        if (failure != null) {
            return failure;
        }
        int slot = slotOfKeys.getAsInt();
        ShardRoute shard = core.routes.owner(slot);
        return (shard == null ? core.routes.destination(Math.max(0, slot)) : shard).waitReason();
    }

    private void attempt() {
        if (checkDone()) {
            return;
        }
        int slot = slotOfKeys.getAsInt();
        ShardRoute shard = core.routes.owner(slot);
        // openAddress() is null while the shard has no primary that accepts calls.
        NodeAddress primary = shard == null ? null : shard.primary.openAddress();
        if (shard == null || primary == null) {
            retryIn(POLL_NANOS);
            return;
        }
        loginId()
                .thenCompose(loginId -> tryReuse(shard, slot, loginId)
                        ? CompletableFuture.<Void>completedFuture(null)
                        : CompletableFuture.completedFuture(primary)
                                // Connecting takes locks of the event loops.
                                .thenComposeAsync(shard.context.opener::connect, shard.context.scheduler::execute)
                                .thenAccept(handshake -> onConnected(handshake, shard, slot, loginId)))
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        lastFailure = "connecting to " + primary + " failed (" + Causes.rootMessage(failure) + ")";
                        shard.context.requestProbe(primary, "cannot open an exclusive connection");
                        retryIn(FAILURE_BACKOFF.delayNanos(failures++));
                    }
                });
    }

    /**
     * Returns a fingerprint of the current credentials; empty for a fixed password. A pooled link is reused only with the same fingerprint,
     * since a credentials provider may change the user, or issue tokens whose expiry ends the connection.
     */
    private CompletableFuture<String> loginId() {
        Deployment deployment = core.environment.deployment();
        return deployment.password() != null
                ? CompletableFuture.completedFuture("")
                : deployment
                        .resolveCredentials()
                        .thenApply(credentials ->
                                credentials.getUsername() + ":" + Arrays.hashCode(credentials.getPassword()));
    }

    private boolean tryReuse(ShardRoute shard, int slot, String loginId) {
        IdlePool.Idle<ExclusiveLink> idle = mayReuse
                ? shard.idleExclusives.poll(link -> link.isOpen()
                        && link.loginId.equals(loginId)
                        && shard.primary.isOpenTo(link.identity.serverId()))
                : null;
        if (idle != null) {
            complete(new BorrowedLink(idle.connection(), slot, idle.idleSinceNanos()));
        }
        return idle != null;
    }

    private void onConnected(LinkOpener.Handshake handshake, ShardRoute shard, int slot, String loginId) {
        // Null if the connection has reached another server than the current primary, for example through a load
        // balancer.
        String serverId = shard.primary.verifyServer(handshake.reachedServer());
        if (serverId == null) {
            shard.context.opener.closeLater(handshake);
            lastFailure = "new connections reached a server other than the current primary";
            retryIn(WRONG_SERVER_BACKOFF.delayNanos(++wrongServerCount / 2));
        } else {
            complete(new BorrowedLink(new ExclusiveLink(shard, handshake, serverId, loginId), slot, null));
        }
    }

    /**
     * Hands the link to the caller, unless the primary or the slot has changed meanwhile, or the request has ended. The link is already
     * registered with its shard, so it is notified of any later change of the primary.
     */
    private void complete(BorrowedLink borrowed) {
        ExclusiveLink link = borrowed.link;
        if (!link.identity.serverId().equals(link.shard.primary.serverId())
                || borrowed.slot != slotOfKeys.getAsInt()
                || !result.complete(borrowed)) {
            link.close();
            retryIn(POLL_NANOS);
        }
    }

    private void retryIn(long delayNanos) {
        core.environment.scheduler().schedule(delayNanos, this::attempt);
    }
}
