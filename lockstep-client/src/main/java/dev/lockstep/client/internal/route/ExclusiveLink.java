package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.link.DeliveryCheck;
import dev.lockstep.client.internal.link.LinkIdentity;
import dev.lockstep.client.internal.link.LinkOpener;
import dev.lockstep.client.internal.link.ReachedServer;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.RedisCommand;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** A connection to a primary that one caller at a time has to itself. Between callers it waits in its shard's pool. Thread-safe. */
public final class ExclusiveLink {

    /** The present user of the link. */
    public interface Borrower {

        /** Runs on the event loop, unless that has ended. May be called more than once. */
        void onLoss(ExclusiveLink link);

        /** Runs on the event loop, after {@link #startTimer}. */
        void onTimer(ExclusiveLink link);

        /** Runs on the event loop, every few seconds. */
        void keepAlive(ExclusiveLink link);
    }

    private static final long TIMER_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    public final ShardRoute shard;
    public final Connection connection;
    public final ReachedServer reachedServer;
    public final LinkIdentity identity;

    /** Identifies the credentials with which it has logged in. */
    public final String loginId;

    private final DeliveryCheck delivery;
    private final AtomicBoolean timerRunning = new AtomicBoolean();
    private volatile @Nullable Borrower borrower;
    private volatile boolean closed;

    public ExclusiveLink(ShardRoute shard, LinkOpener.Handshake handshake, String serverId, String loginId) {
        this.shard = shard;
        this.connection = handshake.connection();
        this.reachedServer = handshake.reachedServer();
        this.identity = handshake.toIdentity(serverId);
        this.loginId = loginId;
        this.delivery = new DeliveryCheck(shard.context);
        shard.exclusives.add(this);
        execute(() -> connection.onLoss(this::onDisconnected));
    }

    public NodeAddress address() {
        return reachedServer.address();
    }

    /** Whether the server reported a replication ID and offset in the handshake. A proxy usually does not. */
    public boolean hasReplicationInfo() {
        return reachedServer.standing().info() != null;
    }

    public boolean isOpen() {
        return !closed;
    }

    public void lendTo(Borrower next) {
        borrower = next;
    }

    /** Returns the link to the pool. It must be in the state of a new connection. */
    public void release(long lastUsedAtNanos) {
        borrower = null;
        shard.idleExclusives.offer(this, lastUsedAtNanos);
    }

    public void execute(Runnable task) {
        try {
            connection.execute(task);
        } catch (RejectedExecutionException | IllegalStateException closedOrLost) {
            closed = true;
            onDisconnected();
        }
    }

    /** Does nothing while an earlier timer runs, so that a busy link needs no timer for each borrower. */
    public void startTimer() {
        if (timerRunning.compareAndSet(false, true)) {
            shard.context.scheduler.schedule(
                    TIMER_NANOS,
                    () -> execute(() -> {
                        timerRunning.set(false);
                        notifyBorrower(Borrower::onTimer);
                    }));
        }
    }

    /** The PING to write before a blocking command; see {@link DeliveryCheck}. Runs on the event loop. */
    public RedisCommand<?, ?, ?> newDeliveryPing() {
        var ping = new AsyncCommand<>(delivery.newPing(shard.context.scheduler.nowNanos()));
        ping.whenComplete((_, _) -> delivery.onReply(ping.getError()));
        return ping;
    }

    void checkDelivery() {
        if (borrower != null) {
            execute(() -> {
                if (delivery.hasFailed(address())) {
                    close();
                }
            });
        }
    }

    void keepAlive() {
        execute(() -> notifyBorrower(Borrower::keepAlive));
    }

    /** Closes the link if another process has become the primary, since its writes would be lost. */
    void onPrimaryConnected(String serverId) {
        if (!identity.serverId().equals(serverId)) {
            close();
        }
    }

    private void onDisconnected() {
        boolean unexpected = !closed && borrower != null;
        closed = true;
        shard.exclusives.remove(this);
        notifyBorrower(Borrower::onLoss);
        if (unexpected) {
            shard.context.requestProbe(address(), "exclusive connection lost");
        }
    }

    private void notifyBorrower(BiConsumer<Borrower, ExclusiveLink> event) {
        Borrower current = borrower;
        if (current != null) {
            event.accept(current, this);
        }
    }

    public void close() {
        closed = true;
        connection.drop();
    }
}
