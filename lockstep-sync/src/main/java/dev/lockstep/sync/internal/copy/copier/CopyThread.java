package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.SyncException;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.OutOfMemory;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A thread that copies one or all shards of the source, until it is stopped or a failure needs the operator. Thread-safe.
 *
 * <p>It runs a series of sessions. Each connects to the target, reads its progress there, and resumes from that. Any failure ends the
 * session. So there is one way to resume, whether a connection was lost, a primary replaced, or this process killed.
 */
public abstract class CopyThread {

    private static final Logger LOG = LoggerFactory.getLogger(CopyThread.class);
    private static final long INITIAL_BACKOFF_MILLIS = 100;
    private static final long MAX_BACKOFF_MILLIS = 3_000;

    private final String subject;
    private final Thread thread;
    private final AtomicLong transientFailureCount = new AtomicLong();
    private volatile boolean stopped;
    private volatile @Nullable RuntimeException failure;

    /** Guarded by this. */
    private boolean interruptible;

    /** @param subject what it copies, such as "Source shard 1"; messages begin with it */
    @SuppressWarnings("this-escape") // the thread starts only after construction
    protected CopyThread(String threadName, String subject) {
        this.subject = subject;
        this.thread = Thread.ofPlatform().daemon().name(threadName).unstarted(this::run);
    }

    /** Runs from connecting to the first failure, or until {@link #isStopped}. */
    protected abstract void runSession() throws RetryLaterException, InterruptedException;

    /** A number that grows when a session makes progress, which resets the backoff. */
    protected abstract long progressCounter();

    protected abstract List<ShardProgress> shardProgress();

    public final void start() {
        thread.start();
    }

    private void run() {
        try {
            long backoffMillis = INITIAL_BACKOFF_MILLIS;
            while (!stopped) {
                LOG.debug("{}: connecting", this);
                long progressBefore = progressCounter();
                try {
                    runSession();
                } catch (RetryLaterException e) {
                    if (!stopped) { // the stop itself may have caused the failure
                        LOG.info("{}: retrying shortly. Cause: {}", this, e.getMessage());
                        reportTransientFailure(Message.from(e));
                    }
                }
                if (progressCounter() > progressBefore) {
                    backoffMillis = INITIAL_BACKOFF_MILLIS;
                }
                Thread.sleep(stopped ? 0 : backoffMillis);
                backoffMillis = Math.min(MAX_BACKOFF_MILLIS, 2 * backoffMillis);
            }
            onExit(null);
        } catch (InterruptedException e) {
            onExit(null);
        } catch (RuntimeException e) {
            LOG.debug("{} has failed", this, e);
            onExit(e);
        } catch (Error e) { // such as OutOfMemoryError: a waiting caller must learn of it
            String reason = e instanceof OutOfMemoryError outOfMemory
                    ? OutOfMemory.describe(outOfMemory) + "; sync resumes where it stopped"
                    : "an internal error occurred (" + e + ")";
            onExit(new OperatorNeededException(subject + " can no longer be copied, because " + reason, e));
            throw e;
        } finally {
            LOG.debug("{} has ended, {}", this, stopped ? "on request" : "after a failure");
        }
    }

    /**
     * Called on the thread just before it ends.
     *
     * @param cause null if it was stopped
     */
    protected void onExit(@Nullable RuntimeException cause) {
        if (cause != null) {
            RuntimeException forUser = SyncException.translate(cause);
            failure = forUser;
            shardProgress().forEach(shard -> shard.onFatalFailure(forUser));
        }
    }

    /** Reports a failure after which the copy tries again. */
    public final void reportTransientFailure(Message reason) {
        transientFailureCount.incrementAndGet();
        shardProgress().forEach(shard -> shard.onTransientFailure(reason));
    }

    public final long transientFailureCount() {
        return transientFailureCount.get();
    }

    /** @throws SyncException if a failure has ended the thread */
    public final void throwIfFailed() {
        RuntimeException cause = failure;
        if (cause != null) {
            throw new SyncException(String.valueOf(cause.getMessage()), cause);
        }
    }

    protected final boolean isStopped() {
        return stopped;
    }

    /** From now on, a stop request interrupts the thread. For phases in which the next session can resume from any point. */
    protected final synchronized void allowInterrupt() throws InterruptedException {
        interruptible = true;
        if (stopped) {
            throw new InterruptedException();
        }
    }

    /** From now on a stop waits until the session has committed the transactions in flight. */
    protected final synchronized void forbidInterrupt() {
        interruptible = false;
    }

    private synchronized void requestStop() {
        stopped = true;
        if (interruptible) {
            thread.interrupt();
        }
    }

    /** Interrupts the thread in any case, and waits for its end. */
    public final void stopNow() throws InterruptedException {
        requestStop();
        thread.interrupt();
        thread.join();
    }

    /** Stops threads together. One that has not ended within the timeout is interrupted. */
    public static void stopAll(List<? extends CopyThread> copies, Duration timeout) {
        copies.forEach(CopyThread::requestStop);
        boolean interrupted = false;
        for (CopyThread copy : copies) {
            try {
                copy.thread.join(timeout.toMillis());
                if (copy.thread.isAlive()) {
                    copy.thread.interrupt();
                    copy.thread.join(1_000);
                }
            } catch (InterruptedException e) {
                interrupted = true;
                copy.thread.interrupt();
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public String toString() {
        return subject;
    }
}
