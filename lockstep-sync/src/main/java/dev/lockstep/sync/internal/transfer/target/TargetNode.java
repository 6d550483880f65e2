package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.server.Primaries;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerLink;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorCode;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One source shard's connection to one node of the target. It sends requests in order, and makes the sender wait while too many bytes are
 * unanswered. One thread writes and waits. Replies and failures come on the connection's event loop, so a failure is only recorded there,
 * and the next send or wait throws it.
 */
public final class TargetNode implements ServerLink.Listener, Primaries.Connection {

    private final NodeAddress address;
    private final RequestBudget budget;
    private final LongSupplier nanoClock;
    private final Duration timeout;
    private final Throttle throttle;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    private final LargeKeyFailures largeKeyFailures;

    /** The sizes of the large writes that have not been answered. If the node falls silent, the largest is probably to blame. */
    private final Map<DatabaseKey, Long> pendingLargeWrites = new ConcurrentHashMap<>();

    private @Nullable ServerLink link;
    private boolean hasBudgetShare;

    // Guarded by the lock.
    private long inFlightBytes;
    private long lastProgressNanos;
    private @Nullable WriteFailure firstFailure;

    /**
     * A failure of the connection, or an error reply.
     *
     * @param error null if the connection has failed
     * @param position of the refused item in the snapshot or stream; -1 if unknown
     */
    public record WriteFailure(Message reason, Reply.@Nullable Failure error, long position) {}

    /**
     * @param budget how many bytes may be unanswered before a send waits
     * @param timeout how long to wait for a reply
     */
    public TargetNode(
            NodeAddress address,
            RequestBudget budget,
            LongSupplier nanoClock,
            Duration timeout,
            Throttle throttle,
            LargeKeyFailures largeKeyFailures) {
        this.largeKeyFailures = largeKeyFailures;
        this.throttle = throttle;
        this.address = address;
        this.budget = budget;
        this.nanoClock = nanoClock;
        this.timeout = timeout;
    }

    /** To be called once, before anything is written. */
    public void setLink(ServerLink openedLink) {
        link = openedLink;
    }

    public NodeAddress address() {
        return address;
    }

    public ServerConnection connection() {
        return new ServerConnection(link(), timeout);
    }

    public ServerLink link() {
        return Objects.requireNonNull(link, "Not connected to the target node");
    }

    /** How many bytes may be unanswered. The first call registers this node for a share of the source shard's request budget. */
    public int maxInFlightBytes() {
        if (!hasBudgetShare) {
            hasBudgetShare = true;
            budget.addActiveNode();
        }
        return budget.maxInFlightBytes();
    }

    /**
     * Sends requests, once there is room for them. Their buffer is released, whatever happens.
     *
     * @param replies how many replies to expect; 0 if the last request is not complete yet
     * @param receiver of the replies, on the event loop
     */
    public void send(ByteBuf requests, int replies, Consumer<Reply> receiver)
            throws RetryLaterException, InterruptedException {
        send(requests, replies, receiver, /* throttled= */ true);
    }

    /** @param throttled whether the bytes count for the rate */
    void send(ByteBuf requests, int replies, Consumer<Reply> receiver, boolean throttled)
            throws RetryLaterException, InterruptedException {
        int bytes = requests.readableBytes();
        try {
            if (throttled) {
                throttle.bytes().acquire(bytes);
            }
            int maxBytes = maxInFlightBytes();
            await(() -> inFlightBytes < maxBytes && link().isWritable());
            lock.lock();
            try {
                if (inFlightBytes == 0) {
                    lastProgressNanos = nanoClock.getAsLong();
                }
                inFlightBytes += replies == 0 ? 0 : bytes; // only a reply takes the bytes off again
            } finally {
                lock.unlock();
            }
        } catch (Throwable e) {
            requests.release();
            throw e;
        }
        int[] repliesLeft = {replies};
        link().send(requests, replies, reply -> {
            receiver.accept(reply);
            if (--repliesLeft[0] == 0) {
                onAnswered(bytes);
            }
        });
    }

    /**
     * Notes a write of at least {@link LargeKeyFailures#LARGE_BYTES} before it is sent.
     *
     * @return to be run, on any thread, when the node has answered it
     */
    public Runnable trackLargeWrite(DatabaseKey key, long bytes) {
        pendingLargeWrites.put(key, bytes);
        return () -> {
            pendingLargeWrites.remove(key);
            largeKeyFailures.recordSuccess(key);
        };
    }

    /**
     * If the connection was lost or timed out, blames the largest unanswered write and counts a failure for its key. Returns an exception
     * that names the key, or {@code cause} if no large write is to blame.
     */
    RetryLaterException attributeToLargeWrite(RetryLaterException cause) {
        if (!link().isLost() && !cause.isUnanswered()) {
            return cause;
        }
        return pendingLargeWrites.entrySet().stream()
                .max(Map.Entry.comparingByValue())
                .map(largest -> largeKeyFailures.recordFailure(
                        largest.getKey(), largest.getValue(), RetryLaterException.unanswered(Message.from(cause))))
                .orElse(cause);
    }

    public Throttle throttle() {
        return throttle;
    }

    /** Whether a batch of this size should be sent, so that a rate limit does not cause long pauses and large bursts. */
    public boolean reachesRateLimit(int keys, int bytes) {
        return keys >= throttle.keys().maxBatchSize()
                || bytes >= throttle.bytes().maxBatchSize();
    }

    /** Waits until the rate limit allows this many more keys or commands. */
    public void throttleKeys(int keys) throws InterruptedException {
        throttle.keys().acquire(keys);
    }

    private void onAnswered(int bytes) {
        lock.lock();
        try {
            inFlightBytes -= bytes;
            lastProgressNanos = nanoClock.getAsLong();
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** Waits until all that was sent has been answered. */
    public void drain() throws RetryLaterException, InterruptedException {
        await(() -> inFlightBytes == 0);
    }

    /** Throws the recorded failure, or the timeout of a node that does not answer. */
    public void throwIfFailed() throws RetryLaterException {
        lock.lock();
        try {
            throwRecordedFailure();
            if (inFlightBytes > 0) {
                throwIfTimedOut(lastProgressNanos);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Records a failure. Only the first one counts. */
    public void fail(WriteFailure failure) {
        lock.lock();
        try {
            if (firstFailure == null) {
                firstFailure = failure;
            }
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void onWritable() {
        lock.lock();
        try {
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void onClosed(Message reason) {
        Message lost = Message.of("sync.target.connection-lost", address, reason);
        fail(new WriteFailure(lost, /* error= */ null, /* position= */ -1));
    }

    private void await(BooleanSupplier condition) throws RetryLaterException, InterruptedException {
        lock.lockInterruptibly();
        try {
            throwRecordedFailure();
            long sinceNanos = nanoClock.getAsLong();
            while (!condition.getAsBoolean()) {
                changed.await(1, TimeUnit.SECONDS);
                throwRecordedFailure();
                throwIfTimedOut(Math.max(sinceNanos, lastProgressNanos));
            }
        } finally {
            lock.unlock();
        }
    }

    /** Throws if the node has been silent for longer than the timeout. A frozen server or a broken network closes no connection. */
    private void throwIfTimedOut(long sinceNanos) throws RetryLaterException {
        if (link != null && link.pollProgress()) { // a large batch may need longer than any timeout
            lastProgressNanos = nanoClock.getAsLong();
        } else if (nanoClock.getAsLong() - sinceNanos > timeout.toNanos()) {
            throw RetryLaterException.unanswered(Message.of("sync.server.silent", address, timeout.toMillis()));
        }
    }

    private void throwRecordedFailure() throws RetryLaterException {
        if (firstFailure == null) {
            return;
        }
        Reply.Failure error = firstFailure.error();
        if (error != null && !error.isTransient()) {
            throw new TargetRefusedException(firstFailure);
        }
        throw new RetryLaterException(firstFailure.reason(), error == null ? ErrorCode.OTHER : error.code());
    }

    @Override
    public RoundTripTime roundTripTime() {
        return link().roundTripTime();
    }

    @Override
    public void close() {
        if (link != null) {
            link.close();
        }
    }
}
