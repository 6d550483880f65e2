package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.Exclusive;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisException;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.codec.ByteArrayCodec;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.RedisSystemException;

/**
 * Routes each command of one Spring Data connection to the right Lockstep connection:
 *
 * <ul>
 *   <li>the <em>exclusive</em> connection, which no other caller uses, from WATCH or MULTI until EXEC, and after SELECT;
 *   <li>otherwise the pipeline's connection, while a pipeline is open;
 *   <li>otherwise the blocking connection, for commands such as BLPOP;
 *   <li>otherwise the connection that all callers share.
 * </ul>
 *
 * <p>Spring Data sees only two proxies, which delegate to the current choice. A pipeline may mix transactions with other ("shared") calls.
 * Different connections do not keep a common order, so each switch first waits for the calls on the previous connection.
 */
public final class ConnectionSelector {
    /* Spring Data's own choice between its shared and dedicated connection is unsafe here: it sends reads after WATCH over the shared
     * connection. There a replica might return a value from before the WATCH, and EXEC would then overwrite a newer value. */

    private static final Set<String> COMMAND_METHODS = Set.of("async", "sync", "reactive", "dispatch");

    private final ViewConnections connections;
    private final boolean mustShare;
    /** A soft limit on concurrent transactions. If {@code acquire()} returns false, the transaction proceeds without a permit. */
    private final TransactionLimit transactionLimit;

    private final BooleanSupplier isCluster;
    private final Duration noReplicasWait;
    private final AtomicBoolean holdsPermit = new AtomicBoolean();
    private final StatefulRedisConnection<byte[], byte[]> sharedProxy = newRoutingProxy(/* mayBlock= */ false);
    private final StatefulRedisConnection<byte[], byte[]> dedicatedProxy = newRoutingProxy(/* mayBlock= */ true);
    private @Nullable Exclusive<byte[], byte[]> exclusive;
    private boolean inTransaction;
    private boolean databaseSelected;

    /** Whether Spring Data uses its dedicated connection only for blocking commands, as it does between WATCH and MULTI. */
    private boolean watching;

    private boolean hasBlockingTimeout;

    /** Whether the pipeline may have calls in flight on the shared connection, which a transaction must not overtake. */
    private boolean sharedHasCalls;

    /** Whether the pipeline may have transactions in flight on the exclusive connection, which a shared call must not overtake. */
    private boolean exclusiveHasCalls;

    private boolean nativeApiExposed;

    /**
     * Set when a pipeline alternates between transactions and other calls. Each switch costs a round trip, so it then stays on the
     * exclusive connection.
     */
    private boolean pinnedToExclusive;

    private @Nullable Thread exclusiveOwner;
    private volatile boolean closed;
    private volatile @Nullable StatefulRedisConnection<byte[], byte[]> blockingConnection;
    private @Nullable StatefulRedisConnection<byte[], byte[]> pipeline;

    /**
     * Creates a selector for one Spring Data connection.
     *
     * @param connections opens the underlying Lockstep connections
     * @param mustShare the factory's {@code shareNativeConnection}; if it is set, Spring Data refuses SELECT
     */
    public ConnectionSelector(
            ViewConnections connections,
            boolean mustShare,
            TransactionLimit transactionLimit,
            BooleanSupplier isCluster,
            Duration noReplicasWait) {
        this.noReplicasWait = noReplicasWait;
        this.transactionLimit = transactionLimit;
        this.isCluster = isCluster;
        this.mustShare = mustShare;
        this.connections = connections;
    }

    StatefulRedisConnection<byte[], byte[]> shared() {
        return sharedProxy;
    }

    StatefulRedisConnection<byte[], byte[]> dedicated() {
        return dedicatedProxy;
    }

    void openPipeline() {
        if (pipeline == null) {
            pipeline = connections.openPipeline();
        }
    }

    void closePipeline() {
        pipeline = null;
        sharedHasCalls = false;
        pinnedToExclusive = false;
        if (!needsExclusive()) {
            releaseExclusive();
        }
    }

    /** Records that the application holds the native commands, whose calls bypass this class. */
    void markNativeApiExposed() {
        nativeApiExposed = true;
    }

    /**
     * Waits for the pipeline's remaining transactions. Spring Data stops waiting at the first failure, and closing the connection would
     * abort them.
     */
    void onPipelineFailed() {
        if (!needsExclusive()) {
            awaitTransactions();
        }
    }

    boolean maySelect() {
        return !mustShare;
    }

    /** All later calls use the exclusive connection, until this selector is closed. */
    void select(int database) {
        acquireExclusive(null).sync().select(database);
        databaseSelected = true;
    }

    /**
     * Switches to the exclusive connection.
     *
     * @param key one of the transaction's keys, which selects the shard; null if none is known yet
     */
    void beginTransaction(byte @Nullable [] key) {
        watching = false;
        acquireExclusive(key);
        inTransaction = true;
    }

    void setWatching(boolean watching) {
        this.watching = watching;
    }

    private Exclusive<byte[], byte[]> acquireExclusive(byte @Nullable [] key) {
        // A pipeline that switches to the exclusive connection first waits for its shared calls. If it has switched
        // before, it now stays there, unless this is a cluster or native calls may bypass this class.
        if (pipeline != null && !needsExclusive() && (sharedHasCalls || nativeApiExposed)) {
            awaitEarlierCalls(pipeline, key);
            pinnedToExclusive = exclusive != null && !nativeApiExposed && !isCluster.getAsBoolean();
            sharedHasCalls = key != null && isCluster.getAsBoolean(); // only the key's shard was awaited
        }
        if (exclusive != null && !needsExclusive() && !exclusive.connection().isOpen()) {
            releaseExclusive();
        }
        if (exclusive == null) {
            holdsPermit.set(transactionLimit.acquire());
            try {
                exclusive = connections.openExclusive(key);
            } catch (RuntimeException e) {
                releaseExclusive();
                throw e;
            }
            exclusiveOwner = Thread.currentThread();
        }
        return exclusive;
    }

    /**
     * Waits until the key's slot is available. This sends an ordinary call, so the wait counts against
     * {@code lockstep.max-waiting-threads}.
     */
    void awaitSlot(byte @Nullable [] key) {
        awaitEarlierCalls(connections.shared(ByteArrayCodec.INSTANCE), key);
    }

    /** Waits for earlier calls by sending a command behind them: TOUCH, which goes to the key's primary, or PING if there is no key. */
    private static void awaitEarlierCalls(StatefulRedisConnection<byte[], byte[]> connection, byte @Nullable [] key) {
        try {
            if (key == null) {
                connection.sync().ping();
            } else {
                connection.sync().touch(key);
            }
        } catch (RedisCommandExecutionException refused) {
            // An error reply also shows that the earlier calls have run.
        }
    }

    /**
     * Releases the exclusive connection, unless SELECT or a pipeline still needs it. A pipeline keeps it for its next transaction, and for
     * replies that await replica confirmation.
     */
    void endTransaction() {
        watching = false;
        inTransaction = false;
        if (exclusive == null || databaseSelected) {
            return;
        }
        if (pipeline == null) {
            releaseExclusive();
        } else {
            exclusiveHasCalls = true;
            if (nativeApiExposed) {
                beforeSharedCall();
            }
        }
    }

    private void beforeSharedCall() {
        sharedHasCalls = pipeline != null;
        awaitTransactions();
    }

    /** Waits for the transactions that the pipeline has ended, and discards one that is still open. */
    void awaitTransactions() {
        if (!exclusiveHasCalls || exclusive == null) {
            return;
        }
        exclusiveHasCalls = false;
        try {
            if (exclusive.connection().isMulti()) {
                exclusive.sync().discard();
            } else {
                awaitEarlierCalls(exclusive.connection(), null);
            }
        } catch (RedisException lost) {
            releaseExclusive(); // each call reports its outcome when the pipeline is closed
        }
    }

    private boolean isPipelinePinned() {
        return pinnedToExclusive
                && !nativeApiExposed
                && exclusive != null
                && exclusive.connection().isOpen();
    }

    private boolean needsExclusive() {
        return inTransaction || databaseSelected;
    }

    boolean isInTransaction() {
        return inTransaction;
    }

    /** Another thread may call this, to abort a blocking command. */
    synchronized void close() {
        if (!closed && blockingConnection != null) {
            blockingConnection.close();
        }
        closed = true;
        releaseExclusive();
    }

    private void releaseExclusive() {
        Exclusive<byte[], byte[]> toClose = exclusive;
        exclusive = null;
        hasBlockingTimeout = false;
        exclusiveHasCalls = false;
        boolean heldPermit = holdsPermit.getAndSet(false);
        Runnable release = () -> {
            if (toClose != null) {
                toClose.close();
            }
            if (heldPermit) {
                transactionLimit.release();
            }
        };
        // DISCARD keeps the connection reusable. It is safe only if no other thread can still send a command, which
        // would then run outside the transaction.
        if (toClose != null
                && toClose.connection().isMulti()
                && Thread.currentThread().equals(exclusiveOwner)
                && !nativeApiExposed) {
            toClose.async().discard().whenComplete((reply, failure) -> release.run());
        } else {
            release.run();
        }
    }

    @SuppressWarnings("unchecked")
    private StatefulRedisConnection<byte[], byte[]> newRoutingProxy(boolean mayBlock) {
        return (StatefulRedisConnection<byte[], byte[]>) Proxy.newProxyInstance(
                ConnectionSelector.class.getClassLoader(),
                new Class<?>[] {StatefulRedisConnection.class},
                (proxy, method, arguments) -> route(proxy, method, arguments, mayBlock));
    }

    private @Nullable Object route(Object proxy, Method method, Object @Nullable [] arguments, boolean mayBlock)
            throws Throwable {
        Exclusive<byte[], byte[]> target = needsExclusive() || isPipelinePinned() ? exclusive : null;
        if (target == null && COMMAND_METHODS.contains(method.getName())) {
            beforeSharedCall();
        }
        boolean needsBlockingTimeout = mayBlock && watching && pipeline == null;
        if (target != null && needsBlockingTimeout != hasBlockingTimeout) {
            hasBlockingTimeout = needsBlockingTimeout;
            target.connection().setTimeout(needsBlockingTimeout ? connections.maxTimeout() : connections.timeout());
        }
        switch (method.getName()) {
            case "async" -> {
                return target != null
                        ? target.async()
                        : withRetries(nonExclusiveConnection(mayBlock).async(), mayBlock);
            }
            case "sync" -> {
                return target != null
                        ? target.sync()
                        : nonExclusiveConnection(mayBlock).sync();
            }
            case "close", "closeAsync" -> {
                close();
                return method.getReturnType() == void.class ? null : CompletableFuture.completedFuture(null);
            }
            case "equals" -> {
                return arguments != null && proxy == arguments[0];
            }
            case "hashCode" -> {
                return System.identityHashCode(proxy);
            }
            default -> {
                return InterfaceProxy.invokeOn(nonExclusiveConnection(mayBlock), method, arguments);
            }
        }
    }

    private StatefulRedisConnection<byte[], byte[]> nonExclusiveConnection(boolean mayBlock) {
        if (closed && !mustShare) { // as Spring Data; a call after SELECT would reach another database
            throw new RedisSystemException("Connection is closed", null);
        }
        if (pipeline != null) {
            return pipeline;
        }
        if (!mayBlock) {
            return connections.shared(ByteArrayCodec.INSTANCE);
        }
        if (blockingConnection == null) {
            blockingConnection = connections.openBlockingConnection();
        }
        return blockingConnection;
    }

    private Object withRetries(RedisAsyncCommands<byte[], byte[]> commands, boolean mayBlock) {
        if (noReplicasWait.isZero() || mayBlock || pipeline != null || nativeApiExposed) {
            return commands;
        }
        Duration maxWait = Collections.min(List.of(noReplicasWait, connections.timeout()));
        return InterfaceProxy.of(RedisAsyncCommands.class, new NoReplicasRetry(commands, maxWait));
    }
}
