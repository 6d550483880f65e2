package dev.lockstep.sync.internal.outlet;

import dev.lockstep.sync.internal.command.Words;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.trouble.Obstacle;
import dev.lockstep.sync.internal.trouble.Setback;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes the target's lease for this process, and renews it on a thread of its own. */
public final class LeaseKeeper implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(LeaseKeeper.class);
    private static final long RENEW_MILLIS = 2_000;

    private final CopyContext context;
    private final Thread thread;
    private CopyMemory memory = CopyMemory.NOTHING;
    private @Nullable Outlet outlet;
    private volatile @Nullable RuntimeException failure;

    private LeaseKeeper(CopyContext context) {
        this.context = context;
        this.thread = new Thread(this::keep, "lockstep-keeper");
        thread.setDaemon(true);
    }

    /** Takes the lease, reads the target's facts and records, and starts the renewals. */
    public static LeaseKeeper start(CopyContext context) throws InterruptedException {
        LeaseKeeper keeper = new LeaseKeeper(context);
        try {
            keeper.take();
        } catch (Setback e) {
            keeper.close();
            throw new Obstacle("The target cannot be taken: " + e.getMessage());
        } catch (RuntimeException e) {
            keeper.close();
            throw e;
        }
        keeper.thread.start();
        return keeper;
    }

    private void take() throws Setback, InterruptedException {
        Replies node = node();
        context.ownership().acquire(node);
        byte[] own = Replies.bytes(node.ask(Words.of("DUMP", OwnKeys.EPOCH)));
        if (own == null) {
            throw new Setback("what was written there is gone again");
        }
        context.learnt(TargetFacts.ask(node, context.target().isSharded(), own));
        memory = TargetStore.memory(node);
    }

    private Replies node() throws Setback, InterruptedException {
        Outlet now = outlet;
        if (now == null || now.link().isLost()) {
            now = context.connectToRecords();
            outlet = now;
        }
        return now.replies();
    }

    private void disconnect() {
        if (outlet != null) {
            outlet.close();
            outlet = null;
        }
    }

    /** The target's record of a copy at the time when the lease was taken. */
    public CopyMemory memory() {
        return memory;
    }

    private void keep() {
        while (!Thread.currentThread().isInterrupted()) {
            try {
                Thread.sleep(RENEW_MILLIS);
                context.ownership().renew(node());
            } catch (Setback e) {
                LOG.info("The lease of the target could not be prolonged: {}", e.getMessage());
                disconnect();
            } catch (InterruptedException e) {
                return;
            } catch (RuntimeException e) {
                failure = e;
                return;
            }
        }
    }

    /** @throws RuntimeException if the target is not this process's any more */
    public void throwFailure() {
        RuntimeException why = failure;
        if (why != null) {
            throw why;
        }
    }

    /** Stops renewing the lease. */
    public void rest() throws InterruptedException {
        thread.interrupt();
        thread.join();
    }

    @Override
    public void close() {
        thread.interrupt();
        try {
            thread.join(context.patience().toMillis());
            if (outlet != null) {
                context.ownership().release(node());
            }
        } catch (Setback | RuntimeException e) {
            LOG.info("The lease of the target ends by itself: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            disconnect();
        }
    }
}
