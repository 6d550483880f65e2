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
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.RedisSystemException;

/**
 * Routes each command of one Spring Data connection to the right Lockstep connection. Spring Data sees only two proxies, which delegate to
 * the first of these that applies:
 *
 * <ol>
 *   <li>the <em>exclusive</em> connection, which no other caller uses: during a transaction, for good after SELECT, and for a pipeline that
 *       is {@linkplain PipelineState#PINNED pinned} to it;
 *   <li>the pipeline's connection, while a pipeline is open;
 *   <li>the blocking connection, for commands such as BLPOP;
 *   <li>the connection that all callers share.
 * </ol>
 *
 * <p>The last three survive the loss of a socket, since the client reconnects beneath them. A lost exclusive connection stays lost. A
 * transaction keeps it, so that its remaining commands fail instead of running without their WATCH or MULTI. The next transaction opens a
 * new one, except after SELECT, since a new one would use another database. A pinned pipeline returns to the pipeline's connection.
 *
 * <p>One application thread uses a selector at a time, and may block in it. Another thread may only close it, after
 * {@link #awaitTransactions}.
 */
public final class ConnectionSelector {
    /* Spring Data's own choice between its shared and dedicated connection is unsafe here: it sends reads after WATCH over the shared
     * connection. There a replica might return a value from before the WATCH, and EXEC would then overwrite a newer value. */

    /** The only methods through which Spring Data sends commands. */
    private static final Set<String> COMMAND_METHODS = Set.of("async", "sync");

    /**
     * Keeps a pipeline in order if it mixes transactions, on the exclusive connection, with plain calls, on the pipeline's connection. The
     * two connections have no common order, so each switch from one to the other first waits for the calls in flight.
     *
     * <pre>
     * NONE       the pipeline is opened                  -&gt; IDLE
     * not NONE   a call on the pipeline's connection     -&gt; IN_FLIGHT
     * IN_FLIGHT  a transaction has waited for the calls  -&gt; see {@link #afterAwaitingCalls}
     * PINNED     the native API is exposed               -&gt; IDLE
     * any        the pipeline is closed                  -&gt; NONE
     * </pre>
     *
     * The native API is <em>exposed</em> once the application holds Lettuce's commands. Such calls are unseen, so IDLE counts as IN_FLIGHT.
     */
    enum PipelineState {
        NONE,
        IDLE,
        /** Calls may be in flight on the pipeline's connection. */
        IN_FLIGHT,
        /** Transactions and plain calls alternate. To save the round trip of each switch, both use the exclusive connection. */
        PINNED;

        boolean mayHaveCallsInFlight(boolean nativeApiExposed) {
            return this == IN_FLIGHT || (this != NONE && nativeApiExposed);
        }

        /**
         * @param hasKey whether the wait was for one key's primary, so that in a cluster calls to other shards may still be in flight
         * @param hadTransaction whether the pipeline still holds the exclusive connection of an earlier transaction
         */
        static PipelineState afterAwaitingCalls(
                boolean cluster, boolean hasKey, boolean hadTransaction, boolean nativeApiExposed) {
            if (cluster) {
                return hasKey ? IN_FLIGHT : IDLE;
            }
            return hadTransaction && !nativeApiExposed ? PINNED : IDLE;
        }
    }

    private final ViewConnections connections;
    private final boolean mustShare;
    private final TransactionLimit transactionLimit;
    private final BooleanSupplier isCluster;
    private final Duration noReplicasWait;
    private final StatefulRedisConnection<byte[], byte[]> sharedProxy = newRoutingProxy(/* mayBlock= */ false);
    private final StatefulRedisConnection<byte[], byte[]> dedicatedProxy = newRoutingProxy(/* mayBlock= */ true);

    /** From WATCH or MULTI until EXEC, DISCARD, an UNWATCH outside MULTI, or a failure of the first command. */
    private boolean inTransaction;

    private PipelineState pipeline = PipelineState.NONE;
    /** Whether transactions that a pipeline has ended may be in flight on the exclusive connection. */
    private boolean transactionsInFlight;

    // Each of these is set once, and never cleared.
    private boolean databaseSelected;
    private boolean nativeApiExposed;
    private volatile boolean closed;

    private @Nullable ExclusiveLease lease;
    private @Nullable StatefulRedisConnection<byte[], byte[]> pipelineConnection;
    private volatile @Nullable StatefulRedisConnection<byte[], byte[]> blockingConnection;

    /** @param mustShare the factory's {@code shareNativeConnection}; if it is set, Spring Data refuses SELECT */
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
        if (pipeline == PipelineState.NONE) {
            pipelineConnection = connections.openPipeline();
            pipeline = PipelineState.IDLE;
        }
    }

    void closePipeline() {
        pipelineConnection = null;
        pipeline = PipelineState.NONE;
        if (!needsExclusive()) {
            releaseExclusive();
        }
    }

    /** Records that the application holds the native commands, whose calls bypass this class. */
    void markNativeApiExposed() {
        nativeApiExposed = true;
        if (pipeline == PipelineState.PINNED) {
            pipeline = PipelineState.IDLE;
        }
    }

    /** Waits for the remaining transactions. Spring Data stops waiting at the first failure, and closing the connection aborts them. */
    void onPipelineFailed() {
        if (!needsExclusive()) {
            awaitTransactions();
        }
    }

    Duration timeout() {
        return connections.timeout();
    }

    boolean maySelect() {
        return !mustShare;
    }

    /** All later calls use the exclusive connection, until this selector is closed. */
    void select(int database) {
        acquireExclusive(/* key= */ null).sync().select(database);
        databaseSelected = true;
    }

    /** Switches to the exclusive connection. The key is one of the transaction's, and selects the shard; null if none is known yet. */
    void beginTransaction(byte @Nullable [] key) {
        acquireExclusive(key);
        inTransaction = true;
    }

    private Exclusive<byte[], byte[]> acquireExclusive(byte @Nullable [] key) {
        if (!needsExclusive()) {
            if (pipelineConnection != null && pipeline.mayHaveCallsInFlight(nativeApiExposed)) {
                awaitEarlierCalls(pipelineConnection, key);
                boolean hadTransaction = lease != null;
                pipeline = PipelineState.afterAwaitingCalls(
                        isCluster.getAsBoolean(), /* hasKey= */ key != null, hadTransaction, nativeApiExposed);
            }
            if (lease != null && !lease.isOpen()) {
                releaseExclusive();
            }
        }
        ExclusiveLease held = lease;
        if (held == null) {
            held = new ExclusiveLease(connections, transactionLimit, key);
            lease = held;
        }
        return held.exclusive();
    }

    /** Waits until the key's slot is available, by an ordinary call, which counts against {@code lockstep.max-waiting-threads}. */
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
        inTransaction = false;
        if (lease == null || databaseSelected) {
            return;
        }
        if (pipeline == PipelineState.NONE) {
            releaseExclusive();
        } else {
            transactionsInFlight = true;
            if (nativeApiExposed) { // the next call may bypass this class, so switch now
                switchToPlainCalls();
            }
        }
    }

    private void switchToPlainCalls() {
        if (pipeline != PipelineState.NONE) {
            pipeline = PipelineState.IN_FLIGHT;
        }
        awaitTransactions();
    }

    /** Waits for the transactions that the pipeline has ended, and discards one that is still open. */
    void awaitTransactions() {
        if (!transactionsInFlight || lease == null) {
            return;
        }
        transactionsInFlight = false;
        Exclusive<byte[], byte[]> exclusive = lease.exclusive();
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

    private boolean needsExclusive() {
        return isInTransaction() || databaseSelected;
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
        ExclusiveLease released = lease;
        lease = null;
        transactionsInFlight = false;
        if (released != null) {
            released.release(nativeApiExposed);
        }
    }

    @SuppressWarnings("unchecked")
    private StatefulRedisConnection<byte[], byte[]> newRoutingProxy(boolean mayBlock) {
        return (StatefulRedisConnection<byte[], byte[]>) Proxy.newProxyInstance(
                ConnectionSelector.class.getClassLoader(),
                new Class<?>[] {StatefulRedisConnection.class},
                (proxy, method, arguments) -> route(proxy, method, arguments, mayBlock));
    }

    @SuppressWarnings("ReferenceEquality")
    private @Nullable Object route(Object proxy, Method method, Object @Nullable [] arguments, boolean mayBlock)
            throws Throwable {
        ExclusiveLease held = lease;
        Exclusive<byte[], byte[]> target = null;
        if (held != null && usesExclusive(inTransaction, pipeline, databaseSelected, held.isOpen())) {
            target = held.exclusive();
        } else if (COMMAND_METHODS.contains(method.getName())) {
            switchToPlainCalls();
        }
        return switch (method.getName()) {
            case "async" -> target != null ? target.async() : withRetries(nonExclusiveCommands(mayBlock), mayBlock);
            case "sync" ->
                target != null
                        ? target.sync()
                        : nonExclusiveConnection(mayBlock).sync();
            case "close", "closeAsync" -> {
                close();
                yield method.getReturnType() == void.class ? null : CompletableFuture.completedFuture(null);
            }
            case "equals" -> arguments != null && proxy == arguments[0];
            case "hashCode" -> System.identityHashCode(proxy);
            default -> InterfaceProxy.invokeOn(nonExclusiveConnection(mayBlock), method, arguments);
        };
    }

    /** Whether a command goes to the exclusive connection, provided that the selector holds one. */
    static boolean usesExclusive(
            boolean inTransaction, PipelineState pipeline, boolean databaseSelected, boolean open) {
        return inTransaction || databaseSelected || (pipeline == PipelineState.PINNED && open);
    }

    private StatefulRedisConnection<byte[], byte[]> nonExclusiveConnection(boolean mayBlock) {
        if (closed && !mustShare) { // as Spring Data; a call after SELECT would reach another database
            throw new RedisSystemException("Connection is closed", null);
        }
        if (pipelineConnection != null) {
            return pipelineConnection;
        }
        if (!mayBlock) {
            return connections.shared(ByteArrayCodec.INSTANCE);
        }
        if (blockingConnection == null) {
            blockingConnection = connections.openBlockingConnection();
        }
        return blockingConnection;
    }

    private RedisAsyncCommands<byte[], byte[]> nonExclusiveCommands(boolean mayBlock) {
        RedisAsyncCommands<byte[], byte[]> commands =
                nonExclusiveConnection(mayBlock).async();
        return mayBlock || pipelineConnection != null ? commands : CacheWrite.route(commands, connections);
    }

    /** Repeats commands that are refused with NOREPLICAS. That blocks until each reply, so it applies only to plain synchronous calls. */
    private Object withRetries(RedisAsyncCommands<byte[], byte[]> commands, boolean mayBlock) {
        if (noReplicasWait.isZero() || mayBlock || pipeline != PipelineState.NONE || nativeApiExposed) {
            return commands;
        }
        Duration maxWait = Collections.min(List.of(noReplicasWait, connections.timeout()));
        return InterfaceProxy.of(RedisAsyncCommands.class, new NoReplicasRetry(commands, maxWait));
    }
}
