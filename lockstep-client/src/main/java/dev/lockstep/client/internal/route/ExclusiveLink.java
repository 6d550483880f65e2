package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.link.Landing;
import dev.lockstep.client.internal.link.LinkIdentity;
import dev.lockstep.client.internal.link.LinkOpener;
import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.topology.NodeAddress;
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
    public final Landing landing;
    public final LinkIdentity identity;

    /** Identifies the credentials with which it has logged in. */
    public final String loginId;

    private final AtomicBoolean timerRunning = new AtomicBoolean();
    private volatile @Nullable Borrower borrower;
    private volatile boolean closed;

    public ExclusiveLink(ShardRoute shard, LinkOpener.Greeted greeted, String process, String loginId) {
        this.shard = shard;
        this.connection = greeted.connection();
        this.landing = greeted.landing();
        this.identity = greeted.as(process);
        this.loginId = loginId;
        shard.exclusives.add(this);
        execute(() -> connection.onLoss(this::lost));
    }

    public NodeAddress address() {
        return landing.address();
    }

    public boolean hasHistory() {
        return landing.standing().info() != null;
    }

    public boolean isOpen() {
        return !closed;
    }

    public void lendTo(Borrower next) {
        borrower = next;
    }

    /** Returns the link to the pool. It must be in the state of a new connection. */
    public void release(long lastUsedAt) {
        borrower = null;
        shard.idleExclusives.offer(this, lastUsedAt);
    }

    public void execute(Runnable task) {
        try {
            connection.execute(task);
        } catch (RejectedExecutionException | IllegalStateException closedOrLost) {
            closed = true;
            lost();
        }
    }

    /** Does nothing while an earlier timer runs, so that a busy link needs no timer for each borrower. */
    public void startTimer() {
        if (timerRunning.compareAndSet(false, true)) {
            shard.context.scheduler.later(
                    TIMER_NANOS,
                    () -> execute(() -> {
                        timerRunning.set(false);
                        notifyBorrower(Borrower::onTimer);
                    }));
        }
    }

    void keepAlive() {
        execute(() -> notifyBorrower(Borrower::keepAlive));
    }

    /** Closes the link if another process has become the primary, since its writes would be lost. */
    void movedTo(String process) {
        if (!identity.process().equals(process)) {
            close();
        }
    }

    private void lost() {
        boolean unexpected = !closed && borrower != null;
        closed = true;
        shard.exclusives.remove(this);
        notifyBorrower(Borrower::onLoss);
        if (unexpected) {
            shard.context.suspect(address(), "exclusive connection lost");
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
