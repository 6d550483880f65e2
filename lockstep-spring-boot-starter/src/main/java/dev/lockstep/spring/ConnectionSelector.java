package dev.lockstep.spring;

import dev.lockstep.client.Exclusive;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisException;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.ByteArrayCodec;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.RedisSystemException;

/**
 * Chooses the connection for each call of one {@link LockstepConnection}: the one that all share, one for calls that wait in
 * the server, one for a pipeline, or one of its own from WATCH or MULTI to EXEC.
 */
final class ConnectionSelector {
    /* Spring Data decides between two connections by itself, a shared and a dedicated one, and takes the shared one for reads
     * after WATCH. There a replica might answer with a value from before the WATCH, and EXEC would overwrite a later one. */

    private static final Set<String> COMMAND_METHODS = Set.of("async", "sync", "reactive", "dispatch");

    private final Connections connections;
    private final boolean mustShare;
    private final TransactionLimit limit;
    private final BooleanSupplier sharded;
    private final AtomicBoolean holdsPermit = new AtomicBoolean();
    private final StatefulRedisConnection<byte[], byte[]> shared = facing(false);
    private final StatefulRedisConnection<byte[], byte[]> dedicated = facing(true);
    private @Nullable Exclusive<byte[], byte[]> own;
    private boolean transaction;
    private boolean selected;

    /** Whether the pipeline has calls on the shared or on its own connection, which a call on the other must not overtake. */
    private boolean sharedHasCalls;

    private boolean ownHasCalls;
    private boolean nativeApiExposed;

    /** Whether the pipeline keeps switching between transactions and other calls. Since each switch costs a round trip, it then stays on its own connection. */
    private boolean alternates;

    private @Nullable Thread owner;
    private volatile boolean closed;
    private volatile @Nullable StatefulRedisConnection<byte[], byte[]> waiting;
    private @Nullable StatefulRedisConnection<byte[], byte[]> pipeline;

    /** @param mustShare the factory's shareNativeConnection, with which Spring Data refuses SELECT */
    ConnectionSelector(Connections connections, boolean mustShare, TransactionLimit limit, BooleanSupplier sharded) {
        this.limit = limit;
        this.sharded = sharded;
        this.mustShare = mustShare;
        this.connections = connections;
    }

    StatefulRedisConnection<byte[], byte[]> shared() {
        return shared;
    }

    StatefulRedisConnection<byte[], byte[]> dedicated() {
        return dedicated;
    }

    void openPipeline() {
        if (pipeline == null) {
            pipeline = connections.pipeline();
        }
    }

    void closePipeline() {
        pipeline = null;
        sharedHasCalls = false;
        alternates = false;
        if (!usesOwn()) {
            closeOwn();
        }
    }

    /** The application holds the native commands, and may call them unseen. */
    void markExposed() {
        nativeApiExposed = true;
    }

    /** Spring Data stops waiting for a pipeline at its first failure, and closing the connection would abort later transactions. */
    void pipelineFailed() {
        if (!usesOwn()) {
            awaitTransactions();
        }
    }

    boolean maySelect() {
        return !mustShare;
    }

    /** From here on all calls take a connection of their own, until this one is closed. */
    void select(int database) {
        own(null).sync().select(database);
        selected = true;
    }

    /**
     * From here on all calls take a connection of their own.
     *
     * @param key as in {@link Connections#exclusive}
     */
    void beginTransaction(byte @Nullable [] key) {
        own(key);
        transaction = true;
    }

    private Exclusive<byte[], byte[]> own(byte @Nullable [] key) {
        if (pipeline != null && !usesOwn() && (sharedHasCalls || nativeApiExposed)) {
            awaitEarlierCalls(pipeline, key);
            alternates = own != null && !nativeApiExposed && !sharded.getAsBoolean();
            sharedHasCalls = key != null && sharded.getAsBoolean(); // other shards may still have some
        }
        if (own != null && !usesOwn() && !own.connection().isOpen()) {
            closeOwn();
        }
        if (own == null) {
            holdsPermit.set(limit.acquire());
            try {
                own = connections.exclusive(key);
            } catch (RuntimeException e) {
                closeOwn();
                throw e;
            }
            owner = Thread.currentThread();
        }
        return own;
    }

    /** Waits as any other call does until the key's slot is served, and so counts against the limit of waiting threads. */
    void awaitSlot(byte @Nullable [] key) {
        awaitEarlierCalls(connections.shared(ByteArrayCodec.INSTANCE), key);
    }

    /** TOUCH goes to the primary of the key, behind what the pipeline has sent there. */
    private static void awaitEarlierCalls(StatefulRedisConnection<byte[], byte[]> connection, byte @Nullable [] key) {
        try {
            if (key == null) {
                connection.sync().ping();
            } else {
                connection.sync().touch(key);
            }
        } catch (RedisCommandExecutionException refused) {
            // An error is an answer, too.
        }
    }

    /** A pipeline keeps the connection: for its next transaction, and for answers that wait for replicas. */
    void endTransaction() {
        transaction = false;
        if (own == null || selected) {
            return;
        }
        if (pipeline == null) {
            closeOwn();
        } else {
            ownHasCalls = true;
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
        if (!ownHasCalls || own == null) {
            return;
        }
        ownHasCalls = false;
        try {
            if (own.connection().isMulti()) {
                own.sync().discard();
            } else {
                awaitEarlierCalls(own.connection(), null);
            }
        } catch (RedisException lost) {
            closeOwn(); // each call reports its outcome when the pipeline is closed
        }
    }

    private boolean isPipelinePinned() {
        return alternates
                && !nativeApiExposed
                && own != null
                && own.connection().isOpen();
    }

    private boolean usesOwn() {
        return transaction || selected;
    }

    boolean isInTransaction() {
        return transaction;
    }

    /** Another thread may call this, to stop a call that waits in the server. */
    synchronized void close() {
        if (!closed && waiting != null) {
            waiting.close();
        }
        closed = true;
        closeOwn();
    }

    private void closeOwn() {
        Exclusive<byte[], byte[]> used = own;
        own = null;
        ownHasCalls = false;
        boolean permit = holdsPermit.getAndSet(false);
        Runnable release = () -> {
            if (used != null) {
                used.close();
            }
            if (permit) {
                limit.release();
            }
        };
        // An abandoned MULTI would cost the connection. But after a DISCARD, the call of another thread would run by
        // itself.
        if (used != null
                && used.connection().isMulti()
                && Thread.currentThread().equals(owner)
                && !nativeApiExposed) {
            used.async().discard().whenComplete((reply, failure) -> release.run());
        } else {
            release.run();
        }
    }

    @SuppressWarnings("unchecked")
    private StatefulRedisConnection<byte[], byte[]> facing(boolean mayWait) {
        return (StatefulRedisConnection<byte[], byte[]>) Proxy.newProxyInstance(
                ConnectionSelector.class.getClassLoader(),
                new Class<?>[] {StatefulRedisConnection.class},
                (proxy, method, arguments) -> call(proxy, method, arguments, mayWait));
    }

    private @Nullable Object call(Object proxy, Method method, Object @Nullable [] arguments, boolean mayWait)
            throws Throwable {
        Exclusive<byte[], byte[]> mine = usesOwn() || isPipelinePinned() ? own : null;
        if (mine == null && COMMAND_METHODS.contains(method.getName())) {
            beforeSharedCall();
        }
        switch (method.getName()) {
            case "async" -> {
                return mine != null ? mine.async() : chosen(mayWait).async();
            }
            case "sync" -> {
                return mine != null ? mine.sync() : chosen(mayWait).sync();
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
                return InterfaceProxy.pass(chosen(mayWait), method, arguments);
            }
        }
    }

    private StatefulRedisConnection<byte[], byte[]> chosen(boolean mayWait) {
        if (closed && !mustShare) { // as Spring Data; a call after SELECT would reach another database
            throw new RedisSystemException("Connection is closed", null);
        }
        if (pipeline != null) {
            return pipeline;
        }
        if (!mayWait) {
            return connections.shared(ByteArrayCodec.INSTANCE);
        }
        if (waiting == null) {
            waiting = connections.ownPatient();
        }
        return waiting;
    }
}
