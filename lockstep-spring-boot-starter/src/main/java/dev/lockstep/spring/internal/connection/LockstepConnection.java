package dev.lockstep.spring.internal.connection;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.cluster.api.async.RedisClusterAsyncCommands;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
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

/**
 * A Spring Data connection that sends its commands through Lockstep. It gives transactions an exclusive connection, defers subscriptions
 * while there is no primary, emulates cross-slot commands, and translates Lockstep's exceptions.
 */
public final class LockstepConnection extends LettuceConnection {

    /** Disables Spring Data's own timeout. The client times each call out itself, and then says whether the command ran. */
    private static final long NO_TIMEOUT_MILLIS = TimeUnit.DAYS.toMillis(36_500);

    private static final long WATCH_RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final FactoryClient client;
    private final ConnectionSelector selector;
    private final LettuceConnectionProvider pubSubProvider;
    /** Emulates commands such as RENAME when their keys are in different cluster slots; null if this is not a cluster. */
    private final @Nullable CrossSlotFallback crossSlotFallback;
    /** Observes key commands, so that caches notice when the application deletes their keys directly; may be null. */
    private final @Nullable KeyCommandListener keyCommandListener;

    private @Nullable DeferredSubscription deferredSubscription;

    LockstepConnection(
            FactoryClient client, ConnectionSelector selector, LettuceConnectionProvider pubSubProvider, int database) {
        super(selector.shared(), pubSubProvider, NO_TIMEOUT_MILLIS, database);
        this.client = client;
        this.selector = selector;
        this.pubSubProvider = pubSubProvider;
        crossSlotFallback = client.mayBeCluster() ? new CrossSlotFallback(this, client::newClusterConnection) : null;
        keyCommandListener = client.keyCommandListener();
    }

    @Override
    protected StatefulConnection<byte[], byte[]> doGetAsyncDedicatedConnection() {
        return selector.dedicated();
    }

    @Override
    public RedisClusterAsyncCommands<byte[], byte[]> getNativeConnection() {
        selector.markNativeApiExposed();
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
            selector.onPipelineFailed();
            throw e;
        } finally {
            selector.closePipeline();
        }
    }

    @Override
    public void select(int database) {
        if (!selector.maySelect() || client.lockstep().isCluster()) {
            super.select(database); // always throws here
        }
        if (isQueueing()) {
            throw new InvalidDataAccessApiUsageException(
                    "SELECT is not allowed inside a transaction: call select before multi");
        }
        try {
            selector.select(database);
        } catch (RuntimeException e) {
            throw convertLettuceAccessException(e);
        }
    }

    /** Retries the first WATCH of a transaction until its shard is available. That is safe, since the transaction has no state yet. */
    @Override
    public void watch(byte[]... keys) {
        boolean isFirstWatch = !selector.isInTransaction() && !isPipelined();
        long startNanos = System.nanoTime();
        byte[] key = keys.length == 0 ? null : keys[0];
        while (true) {
            beginTransaction(key);
            try {
                super.watch(keys);
                return;
            } catch (RedisConnectionFailureException notExecuted) {
                if (!isFirstWatch
                        || System.nanoTime() - startNanos > selector.timeout().toNanos()
                        || Thread.currentThread().isInterrupted()) {
                    throw notExecuted;
                }
                selector.endTransaction();
                LockSupport.parkNanos(WATCH_RETRY_DELAY_NANOS);
                try {
                    selector.awaitSlot(key);
                } catch (RuntimeException e) {
                    notExecuted.addSuppressed(e);
                    throw notExecuted;
                }
            }
        }
    }

    /** A WATCH sent as a raw command needs the exclusive connection too. */
    @Override
    public @Nullable Object execute(String command, byte[]... arguments) {
        if (command.strip().equalsIgnoreCase("WATCH") && arguments.length > 0) {
            beginTransaction(arguments[0]);
        }
        return super.execute(command, arguments);
    }

    @Override
    public void multi() {
        beginTransaction(/* key= */ null);
        try {
            super.multi();
        } catch (RuntimeException e) {
            resetTransaction();
            throw e;
        }
    }

    /** Spring Data has recorded the failed MULTI, and would refuse the WATCH of the next attempt. */
    private void resetTransaction() {
        selector.endTransaction();
        try {
            super.discard();
        } catch (DataAccessException expected) {
            // There is no transaction, but Spring Data has reset its state.
        }
    }

    /** Acquires the exclusive connection. Call it before the superclass marks the transaction as open, or a failure leaves the mark set. */
    private void beginTransaction(byte @Nullable [] key) {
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
        subscribeOrDefer(
                listener, () -> super.subscribe(listener, channels), subscription -> subscription.subscribe(channels));
    }

    @Override
    public void pSubscribe(MessageListener listener, byte[]... patterns) {
        subscribeOrDefer(
                listener,
                () -> super.pSubscribe(listener, patterns),
                subscription -> subscription.pSubscribe(patterns));
    }

    /**
     * Subscribes now, or in the background once there is a primary if Redis is down. In a state that forbids subscribing, the
     * call goes to Spring Data, which throws.
     */
    private void subscribeOrDefer(
            MessageListener listener, Runnable subscribeNow, Consumer<Subscription> subscribeLater) {
        if (isSubscribed() || isQueueing() || isPipelined()) {
            subscribeNow.run();
            return;
        }
        boolean subscribed = client.primaryAwaiter().tryUnlessDown(() -> {
            try {
                subscribeNow.run();
                return true;
            } catch (RedisConnectionFailureException unavailable) {
                if (isSubscribed()) {
                    throw unavailable;
                }
                return false;
            }
        });
        if (subscribed) {
            return;
        }
        DeferredSubscription deferred =
                new DeferredSubscription(listener, client.primaryAwaiter(), () -> openSubscription(listener));
        deferredSubscription = deferred;
        deferred.subscribeWhenAvailable();
        subscribeLater.accept(deferred);
    }

    @SuppressWarnings("unchecked") // a connection has the types of its provider's codec
    private Subscription openSubscription(MessageListener listener) {
        return doCreateSubscription(
                listener, pubSubProvider.getConnection(StatefulRedisPubSubConnection.class), pubSubProvider);
    }

    @Override
    public @Nullable Subscription getSubscription() {
        return deferredSubscription != null ? deferredSubscription : super.getSubscription();
    }

    @Override
    public void close() {
        selector.awaitTransactions();
        super.close();
        selector.close();
        if (deferredSubscription != null) {
            deferredSubscription.close();
        }
    }

    @Override
    public RedisServerCommands serverCommands() {
        return client.keyEventSetting().wrap(super.serverCommands(), client.primaryAwaiter());
    }

    @Override
    public RedisStreamCommands streamCommands() {
        // During a failover, blocking reads return no entries, since an error would stop a stream listener for good.
        return BlockingStreamReads.wrap(super.streamCommands());
    }

    @Override
    public RedisKeyCommands keyCommands() {
        return withListener(RedisKeyCommands.class, super.keyCommands(), RedisClusterConnection::keyCommands);
    }

    @Override
    public RedisStringCommands stringCommands() {
        return withListener(RedisStringCommands.class, super.stringCommands(), RedisClusterConnection::stringCommands);
    }

    private <T> T withListener(Class<T> type, T commands, CrossSlotFallback.CommandGroup<T> group) {
        T target = withCrossSlotFallback(type, commands, group);
        return keyCommandListener == null
                ? target
                : InterfaceProxy.of(type, new ObservedCommands(target, keyCommandListener));
    }

    @Override
    public RedisListCommands listCommands() {
        return withCrossSlotFallback(
                RedisListCommands.class, super.listCommands(), RedisClusterConnection::listCommands);
    }

    @Override
    public RedisSetCommands setCommands() {
        return withCrossSlotFallback(RedisSetCommands.class, super.setCommands(), RedisClusterConnection::setCommands);
    }

    @Override
    public RedisZSetCommands zSetCommands() {
        return withCrossSlotFallback(
                RedisZSetCommands.class, super.zSetCommands(), RedisClusterConnection::zSetCommands);
    }

    @Override
    public RedisHyperLogLogCommands hyperLogLogCommands() {
        return withCrossSlotFallback(
                RedisHyperLogLogCommands.class,
                super.hyperLogLogCommands(),
                RedisClusterConnection::hyperLogLogCommands);
    }

    private <T> T withCrossSlotFallback(Class<T> type, T commands, CrossSlotFallback.CommandGroup<T> group) {
        return crossSlotFallback == null ? commands : crossSlotFallback.wrap(type, commands, group);
    }

    /**
     * Pings a sentinel over a plain Lettuce connection, for users of {@code setSentinelConfiguration}. The superclass would use the
     * connection provider, which cannot reach sentinels.
     */
    @Override
    protected boolean isActive(RedisNode sentinel) {
        try (RedisClient plain = RedisClient.create("redis://" + sentinel.asString())) {
            return plain.connectSentinel().sync().ping().equals("PONG");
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
        DataAccessException translated = ExceptionTranslation.translate(failure);
        return translated != null ? translated : super.convertLettuceAccessException(failure);
    }
}
