package dev.lockstep.spring;

import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.InvalidDataAccessApiUsageException;
import org.springframework.data.redis.RedisConnectionFailureException;
import org.springframework.data.redis.connection.MessageListener;
import org.springframework.data.redis.connection.RedisClusterConnection;
import org.springframework.data.redis.connection.RedisHyperLogLogCommands;
import org.springframework.data.redis.connection.RedisKeyCommands;
import org.springframework.data.redis.connection.RedisServerCommands;
import org.springframework.data.redis.connection.RedisSetCommands;
import org.springframework.data.redis.connection.RedisStreamCommands;
import org.springframework.data.redis.connection.RedisStringCommands;
import org.springframework.data.redis.connection.RedisZSetCommands;
import org.springframework.data.redis.connection.Subscription;
import org.springframework.data.redis.connection.lettuce.LettuceConnection;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionProvider;

/** Spring Data's connection over a view, which translates Lockstep's exceptions. */
final class LockstepConnection extends LettuceConnection {

    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final Switchboard board;
    private final long patienceNanos;
    private final LettuceConnectionProvider messages;
    private final AtStart atStart;
    private final @Nullable AcrossSlots across;
    private @Nullable LaterSubscription subscription;

    /** What is done with the servers while an application starts, whether or not they are there. */
    record AtStart(Arrival arrival, KeyEventSetting events) {}

    /**
     * @param messages where connections for messages come from
     * @param timeout longer than that of any call, in milliseconds, since each call ends by itself and says why
     * @param atStart who waits for a primary
     * @param cluster Spring's own connection for what Redis Cluster cannot do; null if this is none
     */
    LockstepConnection(
            Switchboard board,
            LettuceConnectionProvider messages,
            long timeout,
            int database,
            AtStart atStart,
            @Nullable Supplier<RedisClusterConnection> cluster) {
        super(board.shared(), messages, timeout, database);
        this.board = board;
        this.patienceNanos = TimeUnit.MILLISECONDS.toNanos(timeout);
        this.messages = messages;
        this.atStart = atStart;
        this.across = cluster == null ? null : new AcrossSlots(this, cluster);
    }

    @Override
    protected StatefulConnection<byte[], byte[]> doGetAsyncDedicatedConnection() {
        return board.dedicated();
    }

    @Override
    public void openPipeline() {
        board.openPipeline();
        super.openPipeline();
    }

    @Override
    public List<Object> closePipeline() {
        try {
            return super.closePipeline();
        } finally {
            board.closePipeline();
        }
    }

    @Override
    public void select(int database) {
        if (!board.maySelect() || across != null) {
            super.select(database); // refuses
        }
        if (isQueueing()) {
            throw new InvalidDataAccessApiUsageException(
                    "SELECT is refused inside a transaction: call select before multi");
        }
        try {
            board.select(database);
        } catch (RuntimeException e) {
            throw convertLettuceAccessException(e);
        }
    }

    /** The first one changes nothing, so it may wait until its shard serves the slot, as other calls do. */
    @Override
    public void watch(byte[]... keys) {
        boolean first = !board.isInTransaction() && !isPipelined();
        long began = System.nanoTime();
        while (true) {
            begin(keys.length == 0 ? null : keys[0]);
            try {
                super.watch(keys);
                return;
            } catch (RedisConnectionFailureException notExecuted) {
                if (!first
                        || System.nanoTime() - began > patienceNanos
                        || Thread.currentThread().isInterrupted()) {
                    throw notExecuted;
                }
                board.endTransaction();
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        }
    }

    @Override
    public void multi() {
        begin(null);
        super.multi();
    }

    /** Before Spring Data notes that there is a transaction: it would go on believing so if none can be begun. */
    private void begin(byte @Nullable [] key) {
        try {
            board.beginTransaction(key);
        } catch (RuntimeException e) {
            throw convertLettuceAccessException(e);
        }
    }

    @Override
    public @Nullable List<Object> exec() {
        try {
            return super.exec();
        } finally {
            board.endTransaction();
        }
    }

    @Override
    public void discard() {
        try {
            super.discard();
        } finally {
            board.endTransaction();
        }
    }

    @Override
    public void unwatch() {
        if (board.isInTransaction()) {
            super.unwatch();
            if (!isQueueing()) {
                board.endTransaction();
            }
        }
    }

    @Override
    public void subscribe(MessageListener listener, byte[]... channels) {
        listen(listener, () -> super.subscribe(listener, channels), later -> later.subscribe(channels));
    }

    @Override
    public void pSubscribe(MessageListener listener, byte[]... patterns) {
        listen(listener, () -> super.pSubscribe(listener, patterns), later -> later.pSubscribe(patterns));
    }

    /** Listens now, if there is a primary, or if it is refused; else later. */
    private void listen(MessageListener listener, Runnable now, Consumer<Subscription> later) {
        if (isSubscribed() || isQueueing() || isPipelined() || atStart.arrival().isSoon()) {
            try {
                now.run();
                return;
            } catch (RedisConnectionFailureException gone) {
                if (isSubscribed()) {
                    throw gone;
                }
            }
        }
        LaterSubscription made = new LaterSubscription(listener, atStart.arrival(), () -> open(listener));
        subscription = made;
        made.beginWhenPossible();
        later.accept(made);
    }

    @SuppressWarnings("unchecked") // a connection has the types of its provider's codec
    private Subscription open(MessageListener listener) {
        return doCreateSubscription(listener, messages.getConnection(StatefulRedisPubSubConnection.class), messages);
    }

    @Override
    public @Nullable Subscription getSubscription() {
        return subscription != null ? subscription : super.getSubscription();
    }

    @Override
    public void close() {
        super.close();
        board.close();
        if (subscription != null) {
            subscription.close();
        }
    }

    @Override
    public RedisServerCommands serverCommands() {
        return atStart.events().notedOf(super.serverCommands(), atStart.arrival());
    }

    @Override
    public RedisStreamCommands streamCommands() {
        return StreamNews.of(super.streamCommands());
    }

    @Override
    public RedisKeyCommands keyCommands() {
        return everywhere(RedisKeyCommands.class, super.keyCommands(), RedisClusterConnection::keyCommands);
    }

    @Override
    public RedisStringCommands stringCommands() {
        return everywhere(RedisStringCommands.class, super.stringCommands(), RedisClusterConnection::stringCommands);
    }

    @Override
    public RedisSetCommands setCommands() {
        return everywhere(RedisSetCommands.class, super.setCommands(), RedisClusterConnection::setCommands);
    }

    @Override
    public RedisZSetCommands zSetCommands() {
        return everywhere(RedisZSetCommands.class, super.zSetCommands(), RedisClusterConnection::zSetCommands);
    }

    @Override
    public RedisHyperLogLogCommands hyperLogLogCommands() {
        return everywhere(
                RedisHyperLogLogCommands.class,
                super.hyperLogLogCommands(),
                RedisClusterConnection::hyperLogLogCommands);
    }

    private <T> T everywhere(Class<T> type, T commands, AcrossSlots.Kind<T> kind) {
        return across == null ? commands : across.also(type, commands, kind);
    }

    @Override
    protected DataAccessException convertLettuceAccessException(Exception failure) {
        DataAccessException known = Failures.translate(failure);
        return known != null ? known : super.convertLettuceAccessException(failure);
    }
}
