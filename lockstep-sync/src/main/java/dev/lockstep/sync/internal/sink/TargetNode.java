package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerLink;
import dev.lockstep.sync.internal.failure.RetryLaterException;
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
 * One source shard's connection to one node of the target. It sends requests in order, and bounds the unanswered bytes.
 *
 * <p>One thread writes and waits; replies come on the connection's event loop.
 */
public final class TargetNode implements ServerLink.Listener, AutoCloseable {

    private final NodeAddress node;
    private final RequestRoom room;
    private final LongSupplier clock;
    private final Duration timeout;
    private final Throttle throttle;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    private final StuckKeys stuck;

    /** The sizes of the large writes that have not been answered. */
    private final Map<DatabaseKey, Long> carried = new ConcurrentHashMap<>();

    private @Nullable ServerLink link;
    private boolean getsData;

    // Guarded by the lock.
    private long unanswered;
    private long answeredAt;
    private @Nullable Trouble trouble;

    /**
     * A failure of the connection, or an error reply.
     *
     * @param error null if the connection has failed
     * @param place of the refused item in the snapshot or stream; -1 if unknown
     */
    public record Trouble(String why, Reply.@Nullable Failure error, long place) {}

    /**
     * @param room how many bytes may be unanswered before a send waits
     * @param clock monotonic nanoseconds
     * @param timeout how long to wait for a reply
     */
    public TargetNode(
            NodeAddress node,
            RequestRoom room,
            LongSupplier clock,
            Duration timeout,
            Throttle throttle,
            StuckKeys stuck) {
        this.stuck = stuck;
        this.throttle = throttle;
        this.node = node;
        this.room = room;
        this.clock = clock;
        this.timeout = timeout;
    }

    /** To be called once, before anything is written. */
    public void use(ServerLink made) {
        link = made;
    }

    public NodeAddress node() {
        return node;
    }

    public ServerConnection connection() {
        return new ServerConnection(link(), timeout);
    }

    public ServerLink link() {
        return Objects.requireNonNull(link, "No connection was made");
    }

    /** How many bytes may be unanswered. From the first call on, this node has a part of its shard's memory. */
    public int room() {
        if (!getsData) {
            getsData = true;
            room.enter();
        }
        return room.bytes();
    }

    /**
     * Sends requests, once there is room for them. Their buffer is released, whatever happens.
     *
     * @param replies how many replies to expect; 0 if the last request is not complete yet
     * @param receiver of the replies, on the event loop
     */
    public void send(ByteBuf requests, int replies, Consumer<Reply> receiver)
            throws RetryLaterException, InterruptedException {
        send(requests, replies, receiver, true);
    }

    /** @param throttled whether the bytes count for the rate */
    void send(ByteBuf requests, int replies, Consumer<Reply> receiver, boolean throttled)
            throws RetryLaterException, InterruptedException {
        int bytes = requests.readableBytes();
        boolean sent = false;
        try {
            if (throttled) {
                throttle.bytes().take(bytes);
            }
            int mostBytes = room();
            await(() -> unanswered < mostBytes && link().isWritable());
            lock.lock();
            try {
                answeredAt = unanswered == 0 ? clock.getAsLong() : answeredAt;
                unanswered += replies == 0 ? 0 : bytes;
            } finally {
                lock.unlock();
            }
            sent = true;
        } finally {
            if (!sent) {
                requests.release();
            }
        }
        int[] left = {replies};
        link().send(requests, replies, reply -> {
            receiver.accept(reply);
            if (--left[0] == 0) {
                answered(bytes);
            }
        });
    }

    /**
     * Notes a write of at least {@link StuckKeys#LARGE_BYTES} before it is sent.
     *
     * @return to be run, on any thread, when the node has answered it
     */
    public Runnable carry(DatabaseKey key, long bytes) {
        carried.put(key, bytes);
        return () -> {
            carried.remove(key);
            stuck.arrived(key);
        };
    }

    /** As {@link StuckKeys#failed}, for the largest write that this node has left unanswered; {@code why} itself if there is none. */
    RetryLaterException blameLargeWrite(RetryLaterException why) {
        if (!link().isLost() && !why.isUnanswered()) {
            return why;
        }
        return carried.entrySet().stream()
                .max(Map.Entry.comparingByValue())
                .map(largest -> stuck.failed(
                        largest.getKey(),
                        largest.getValue(),
                        RetryLaterException.unanswered(String.valueOf(why.getMessage()))))
                .orElse(why);
    }

    /** Waits until the rate limit allows this many more keys or commands. */
    public void take(int keys) throws InterruptedException {
        throttle.keys().take(keys);
    }

    private void answered(int bytes) {
        lock.lock();
        try {
            unanswered -= bytes;
            answeredAt = clock.getAsLong();
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** Waits until all that was sent has been answered. */
    public void drain() throws RetryLaterException, InterruptedException {
        await(() -> unanswered == 0);
    }

    /** Throws the recorded failure, or the timeout of a node that does not answer. */
    public void check() throws RetryLaterException {
        lock.lock();
        try {
            throwTrouble();
            if (unanswered > 0) {
                throwIfSilent(answeredAt);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Records a failure, which the next write or wait throws. Only the first one counts. */
    public void fail(Trouble failure) {
        lock.lock();
        try {
            if (trouble == null) {
                trouble = failure;
            }
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void writable() {
        lock.lock();
        try {
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void lost(String why) {
        fail(new Trouble("the connection to " + node + " was lost: " + why, null, -1));
    }

    private void await(BooleanSupplier condition) throws RetryLaterException, InterruptedException {
        lock.lockInterruptibly();
        try {
            throwTrouble();
            long since = clock.getAsLong();
            while (!condition.getAsBoolean()) {
                changed.await(1, TimeUnit.SECONDS);
                throwTrouble();
                throwIfSilent(Math.max(since, answeredAt));
            }
        } finally {
            lock.unlock();
        }
    }

    /** A frozen server or a broken network does not close the connection. */
    private void throwIfSilent(long since) throws RetryLaterException {
        if (link != null && link.hasMoved()) { // a large batch may need longer than any timeout
            answeredAt = clock.getAsLong();
        } else if (clock.getAsLong() - since > timeout.toNanos()) {
            throw RetryLaterException.unanswered(node + " has not answered for " + timeout.toMillis() + " ms");
        }
    }

    private void throwTrouble() throws RetryLaterException {
        if (trouble == null) {
            return;
        }
        Reply.Failure error = trouble.error();
        if (error != null && !error.isPassing()) {
            throw new TargetRefusedException(trouble);
        }
        throw new RetryLaterException(trouble.why(), error == null ? ErrorCode.OTHER : error.code());
    }

    @Override
    public void close() {
        if (link != null) {
            link.close();
        }
    }
}
