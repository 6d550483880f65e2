package dev.lockstep.spring;

import dev.lockstep.spring.internal.KeyCommandListener;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.cluster.api.async.RedisClusterAsyncCommands;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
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
import org.springframework.data.redis.connection.RedisListCommands;
import org.springframework.data.redis.connection.RedisNode;
import org.springframework.data.redis.connection.RedisSentinelConnection;
import org.springframework.data.redis.connection.RedisServerCommands;
import org.springframework.data.redis.connection.RedisSetCommands;
import org.springframework.data.redis.connection.RedisStreamCommands;
import org.springframework.data.redis.connection.RedisStringCommands;
import org.springframework.data.redis.connection.RedisZSetCommands;
import org.springframework.data.redis.connection.Subscription;
import org.springframework.data.redis.connection.lettuce.LettuceConnection;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionProvider;
import org.springframework.data.redis.connection.lettuce.LettuceSentinelConnection;

/** Spring Data's connection over a view, which translates Lockstep's exceptions. */
final class LockstepConnection extends LettuceConnection {

    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final ConnectionSelector selector;
    private final long patienceNanos;
    private final LettuceConnectionProvider messages;
    private final PrimaryArrival arrival;
    private final KeyEventSetting events;
    private final BooleanSupplier sharded;
    private final @Nullable AcrossSlots across;
    private final @Nullable KeyCommandListener keyCommandListener;
    private @Nullable DeferredSubscription subscription;

    /**
     * @param messages where connections for messages come from
     * @param timeout longer than that of any call, in milliseconds, since each call ends by itself and says why
     * @param sharded whether this is known to be a Redis Cluster
     * @param cluster Spring's own connection for what Redis Cluster cannot do; null if this is known to be none
     */
    LockstepConnection(
            ConnectionSelector selector,
            LettuceConnectionProvider messages,
            long timeout,
            int database,
            PrimaryArrival arrival,
            KeyEventSetting events,
            BooleanSupplier sharded,
            @Nullable Supplier<RedisClusterConnection> cluster,
            @Nullable KeyCommandListener keyCommandListener) {
        super(selector.shared(), messages, timeout, database);
        this.selector = selector;
        this.patienceNanos = TimeUnit.MILLISECONDS.toNanos(timeout);
        this.messages = messages;
        this.arrival = arrival;
        this.events = events;
        this.sharded = sharded;
        this.keyCommandListener = keyCommandListener;
        this.across = cluster == null ? null : new AcrossSlots(this, cluster);
    }

    @Override
    protected StatefulConnection<byte[], byte[]> doGetAsyncDedicatedConnection() {
        return selector.dedicated();
    }

    @Override
    public RedisClusterAsyncCommands<byte[], byte[]> getNativeConnection() {
        selector.markExposed();
        return super.getNativeConnection();
    }

    @Override
    public void openPipeline() {
        selector.openPipeline();
        super.openPipeline();
    }

    @Override
    public List<Object> closePipeline() {
        try {
            return super.closePipeline();
        } catch (RuntimeException e) {
            selector.pipelineFailed();
            throw e;
        } finally {
            selector.closePipeline();
        }
    }

    @Override
    public void select(int database) {
        if (!selector.maySelect() || sharded.getAsBoolean()) {
            super.select(database); // refuses
        }
        if (isQueueing()) {
            throw new InvalidDataAccessApiUsageException(
                    "SELECT is refused inside a transaction: call select before multi");
        }
        try {
            selector.select(database);
        } catch (RuntimeException e) {
            throw convertLettuceAccessException(e);
        }
    }

    /** The first WATCH changes nothing, so it may wait until its shard serves the slot, as other calls do. */
    @Override
    public void watch(byte[]... keys) {
        boolean first = !selector.isInTransaction() && !isPipelined();
        long began = System.nanoTime();
        byte[] key = keys.length == 0 ? null : keys[0];
        while (true) {
            begin(key);
            try {
                super.watch(keys);
                return;
            } catch (RedisConnectionFailureException notExecuted) {
                if (!first
                        || System.nanoTime() - began > patienceNanos
                        || Thread.currentThread().isInterrupted()) {
                    throw notExecuted;
                }
                selector.endTransaction();
                LockSupport.parkNanos(PAUSE_NANOS);
                try {
                    selector.awaitSlot(key);
                } catch (RuntimeException e) {
                    notExecuted.addSuppressed(e);
                    throw notExecuted;
                }
            }
        }
    }

    /** A WATCH by name needs a connection of its own, too. */
    @Override
    public @Nullable Object execute(String command, byte[]... arguments) {
        if (command.strip().equalsIgnoreCase("WATCH") && arguments.length > 0) {
            begin(arguments[0]);
        }
        return super.execute(command, arguments);
    }

    @Override
    public void multi() {
        begin(null);
        try {
            super.multi();
        } catch (RuntimeException e) {
            forgetTransaction();
            throw e;
        }
    }

    /** Spring Data has recorded the failed MULTI, and would refuse the WATCH of the next attempt. */
    private void forgetTransaction() {
        selector.endTransaction();
        try {
            super.discard();
        } catch (DataAccessException expected) {
            // There is no transaction, but Spring Data has reset its state.
        }
    }

    /** Runs before Spring Data records the transaction, which would stay recorded if it cannot begin. */
    private void begin(byte @Nullable [] key) {
        try {
            selector.beginTransaction(key);
        } catch (RuntimeException e) {
            throw convertLettuceAccessException(e);
        }
    }

    @Override
    public @Nullable List<Object> exec() {
        try {
            return super.exec();
        } finally {
            selector.endTransaction();
        }
    }

    @Override
    public void discard() {
        try {
            super.discard();
        } finally {
            selector.endTransaction();
        }
    }

    @Override
    public void unwatch() {
        if (selector.isInTransaction()) {
            super.unwatch();
            if (!isQueueing()) {
                selector.endTransaction();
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

    /** Subscribes now if there is a primary, or if Spring Data will refuse the call; else later. */
    private void listen(MessageListener listener, Runnable now, Consumer<Subscription> later) {
        if (isSubscribed() || isQueueing() || isPipelined() || arrival.isSoon()) {
            try {
                now.run();
                return;
            } catch (RedisConnectionFailureException gone) {
                if (isSubscribed()) {
                    throw gone;
                }
            }
        }
        DeferredSubscription made = new DeferredSubscription(listener, arrival, () -> open(listener));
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
        selector.awaitTransactions();
        super.close();
        selector.close();
        if (subscription != null) {
            subscription.close();
        }
    }

    @Override
    public RedisServerCommands serverCommands() {
        return events.notedOf(super.serverCommands(), arrival);
    }

    @Override
    public RedisStreamCommands streamCommands() {
        return BlockingStreamReads.of(super.streamCommands());
    }

    @Override
    public RedisKeyCommands keyCommands() {
        return observed(RedisKeyCommands.class, super.keyCommands(), RedisClusterConnection::keyCommands);
    }

    @Override
    public RedisStringCommands stringCommands() {
        return observed(RedisStringCommands.class, super.stringCommands(), RedisClusterConnection::stringCommands);
    }

    private <T> T observed(Class<T> type, T commands, AcrossSlots.Kind<T> kind) {
        T target = everywhere(type, commands, kind);
        return keyCommandListener == null
                ? target
                : InterfaceProxy.of(type, new ObservedCommands(target, keyCommandListener));
    }

    @Override
    public RedisListCommands listCommands() {
        return everywhere(RedisListCommands.class, super.listCommands(), RedisClusterConnection::listCommands);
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

    /** For {@code setSentinelConfiguration}. Spring Data would ask the connection provider, which reaches no sentinels. */
    @Override
    protected boolean isActive(RedisNode sentinel) {
        try (RedisClient client = RedisClient.create("redis://" + sentinel.asString())) {
            return client.connectSentinel().sync().ping().equals("PONG");
        } catch (RedisException unreachable) {
            return false;
        }
    }

    @Override
    protected RedisSentinelConnection getSentinelConnection(RedisNode sentinel) {
        return new LettuceSentinelConnection(sentinel);
    }

    @Override
    protected DataAccessException convertLettuceAccessException(Exception failure) {
        DataAccessException known = ExceptionTranslation.translate(failure);
        return known != null ? known : super.convertLettuceAccessException(failure);
    }
}
