package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.call.CallFailures;
import dev.lockstep.client.internal.call.CallRetries;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.CallRouter;
import dev.lockstep.client.internal.link.DeliveryCheck;
import dev.lockstep.client.internal.link.LinkOpener;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Causes;
import io.lettuce.core.protocol.CommandType;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Runs blocking commands, such as BLPOP, on a shard's primary. Each gets a pooled link to itself, so it delays no other call. A link whose
 * call ends without a reply is fenced: killed on the server, so that the command cannot run late. Thread-safe.
 */
public final class BlockingLane implements CallDestination {

    private static final Backoff RETRY_BACKOFF = new Backoff(20, 500, TimeUnit.MILLISECONDS);

    /** A load balancer or NAT drops idle connections silently, which a blocking command could not distinguish from waiting. */
    private static final long PING_AFTER_IDLE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final ShardContext shard;
    /** The shard's shared connection for ordinary commands. It determines which server is the primary. */
    private final PrimaryLane primary;

    private final CallRouter router;

    /** How many attempts in a row have reached no server at all. */
    private final AtomicInteger failures = new AtomicInteger();

    /** Why the last attempt to open a link has failed; null if it has not. */
    private volatile @Nullable String connectError;

    private final IdlePool<NodeLink> idle = new IdlePool<>(NodeLink::close);

    private final Queue<NodeLink> links = new ConcurrentLinkedQueue<>();
    private volatile boolean closed;

    public BlockingLane(ShardContext shard, PrimaryLane primary, CallRouter router) {
        this.shard = shard;
        this.primary = primary;
        this.router = router;
    }

    @Override
    public String waitReason() {
        String error = connectError;
        return error == null || primary.openAddress() == null ? primary.waitReason() : error;
    }

    @Override
    public void submit(Call call) {
        if (call.isDone()) {
            return;
        }
        call.setDestination(this);
        if (router.hasSlotMoved(call)) {
            router.forwardToSlotOwner(call);
            return;
        }
        // Null while the shard has no primary that accepts calls.
        NodeAddress address = primary.openAddress();
        if (address == null) {
            retry(call);
            return;
        }
        IdlePool.Idle<NodeLink> newest = idle.poll(link -> !link.isDead()
                && !link.wasClosedLocally()
                && link.identity.serverId().equals(primary.serverId()));
        if (newest == null) {
            shard.scheduler.execute(() -> open(address, call)); // connecting takes locks of the event loops
        } else if (shard.scheduler.nowNanos() - newest.idleSinceNanos() < PING_AFTER_IDLE_NANOS) {
            send(call, newest.connection());
        } else {
            sendAfterPing(call, newest.connection());
        }
    }

    /**
     * Sends the call once the idle link has answered a PING. Without a reply, the handler closes the link. All other pooled links are then
     * closed too, since they have been idle for even longer.
     */
    private void sendAfterPing(Call call, NodeLink link) {
        Attempt.Callback ping = new Attempt.Callback() {
            @Override
            public void onReply(Attempt pong) {
                send(call, link);
            }

            @Override
            public void onConnectionLost() {
                idle.clear();
                retry(call);
            }
        };
        if (!link.send(InternalCommands.text(CommandType.PING), ping)) {
            ping.onConnectionLost();
        }
    }

    private void open(NodeAddress address, Call call) {
        LinkOpener.ServerVerifier verifier = server -> {
            failures.set(0);
            return primary.verifyServer(server);
        };
        shard.opener.open(address, verifier, new BlockingHandler()).whenComplete((newLink, failure) -> {
            connectError = failure == null
                    ? null
                    : "a dedicated connection to " + address + " could not be opened (" + Causes.rootMessage(failure)
                            + ")";
            if (newLink == null) {
                shard.requestProbe(address, "cannot open a connection for a blocking command");
                retry(call, failures.getAndIncrement());
            } else if (register(newLink)) {
                send(call, newLink);
            } else {
                retry(call);
            }
        });
    }

    private void retry(Call call) {
        retry(call, 0);
    }

    private void retry(Call call, int earlierFailures) {
        call.markUnsent();
        shard.scheduler.schedule(RETRY_BACKOFF.delayNanos(earlierFailures), () -> submit(call));
    }

    /** Registers a new link. If the lane is closed or the primary has changed meanwhile, closes the link and returns false. */
    private boolean register(NodeLink newLink) {
        links.add(newLink); // first, so that any later change finds it
        if (!closed && newLink.identity.serverId().equals(primary.serverId())) {
            return true;
        }
        links.remove(newLink);
        newLink.close();
        return false;
    }

    /** Closes the links to all processes but this primary. A call on a former primary would wait for pushes that never come. */
    public void onPrimaryConnected(String serverId) {
        links.stream()
                .filter(link -> !link.identity.serverId().equals(serverId))
                .toList()
                .forEach(NodeLink::close);
    }

    /** Closes the links whose calls have ended, so that their commands pop nothing more. */
    public void closeAbandonedLinks() {
        links.forEach(link -> link.execute(() -> closeIfAbandoned(link)));
    }

    private void closeIfAbandoned(NodeLink link) {
        if (link.hasOnlyEndedCalls()) {
            fence(link);
        }
    }

    private void fence(NodeLink link) {
        primary.fence(link.identity);
        link.close();
    }

    private void send(Call call, NodeLink link) {
        call.fenceIfUnanswered(() -> fence(link));
        if (call.isDone()) {
            release(link);
        } else if (!link.send(call)) {
            submit(call);
        }
    }

    private void release(NodeLink link) {
        idle.offer(link, shard.scheduler.nowNanos());
    }

    public void evictIdle() {
        idle.evictExpired(shard.scheduler.nowNanos());
    }

    /**
     * Closes the links. If only the shard has left the deployment, waiting calls keep theirs. Their server will reply that the slot
     * has moved or that it is a replica, and the call then goes to the new owner.
     */
    public void close(boolean shardRemoved) {
        closed = true;
        idle.close();
        if (!shardRemoved) {
            links.forEach(NodeLink::close);
        }
    }

    /** Handles a link that carries one call at a time. */
    private final class BlockingHandler implements NodeLink.Handler {

        private final DeliveryCheck delivery = new DeliveryCheck(shard);
        private final PausedWriteCheck pausedWrites = new PausedWriteCheck(shard);

        @Override
        public void beforeWrite(List<Attempt> batch, NodeLink link, long nowNanos) {
            if (batch.isEmpty()) {
                release(link); // the call has ended before it was written
            } else if (batch.getFirst().call != null) {
                batch.add(0, new Attempt(delivery.newPing(nowNanos), link, pong -> delivery.onReply(pong.error())));
            }
        }

        @Override
        public void onCallReply(Attempt attempt, Call call, NodeLink link) {
            // A null fence means that the call was aborted and its link is being killed, so the link must not return
            // to the pool.
            if (call.takeFence() != null) {
                release(link);
            }
            String error = attempt.error();
            if (shard.awaitsPrimaryAfter(error, link.address) || (error != null && error.startsWith("UNBLOCKED"))) {
                shard.requestProbe(link.address, String.valueOf(error));
                retry(call);
                return;
            }
            if (error != null && link.isProxyError(error)) {
                if (CallRetries.isAllowedAfterProxyError(call, error)) {
                    retry(call);
                } else {
                    call.fail(CallFailures.unansweredBehindProxy(call, link.address, error));
                }
                return;
            }
            Redirect redirect = shard.parseRedirect(error, link.address);
            if (redirect != null) {
                call.markUnsent();
                router.onRedirect(call, redirect);
                return;
            }
            // Without a mark, the session is notified that it may have seen data that is now lost.
            PositionMark mark = primary.currentMarkOn(link.identity.serverId());
            if (mark == null) {
                call.floor(shard.history).reportRollback(); // the node that answered is no longer the primary
            }
            attempt.mark = mark;
            if (call.isDurable()) {
                primary.trackPositionEagerly();
            }
            router.completeCall(attempt, call);
        }

        @Override
        public void onUnresponsive(NodeLink link, long durationNanos) {
            // A long wait is normal here. But after the call's timeout, the command must not pop anything.
            closeIfAbandoned(link);
            pausedWrites.onUnresponsive(link, durationNanos);
            if (delivery.hasFailed(link.address)) {
                link.close();
            }
        }

        @Override
        public boolean expectsSilence() {
            return true;
        }

        @Override
        public void onResponsive(NodeLink link) {
            pausedWrites.onResponsive();
        }

        @Override
        public void onLinkLost(NodeLink link, List<Attempt> unanswered) {
            links.remove(link);
            pausedWrites.recover(link, unanswered, recovered -> {
                if (recovered.needsFence()) {
                    primary.fence(link.identity);
                }
                recovered.outcomeUnknown().forEach(call -> call.abort("before its connection was lost", ""));
                recovered.toRetry().forEach(BlockingLane.this::retry);
            });
        }
    }
}
