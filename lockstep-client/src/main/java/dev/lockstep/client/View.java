package dev.lockstep.client;

import dev.lockstep.client.internal.call.CallPolicy;
import dev.lockstep.client.internal.lettuce.Batched;
import dev.lockstep.client.internal.lettuce.Facade;
import dev.lockstep.client.internal.path.Batch;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.path.ViewConnection;
import dev.lockstep.topology.internal.Durations;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.codec.RedisCodec;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A way to call a deployment: which nodes answer reads, how long a call may take, and how keys and values are encoded.
 * A view is immutable, thread-safe and cheap, and needs no closing. Every method that changes a setting returns another view.
 * {@link #sync()} and {@link #async()} give Lettuce's own API.
 *
 * <p>The calls of one thread through one view to the same keys are executed in order, even if Lockstep holds, repeats or redirects
 * them. There are two exceptions. If you do not wait for a read that a replica answers, it may see a write that you call after it. And
 * blocking commands keep their order only in a {@link #batch} or a {@linkplain #connection() pipeline}.
 *
 * <p>A command that needs a connection of its own (WAIT, SUBSCRIBE, …) fails with an {@link UnsupportedOperationException}, whose
 * message says what to use instead. It fails alone, like any other call. Only MULTI, WATCH, SELECT, AUTH, HELLO and RESET throw at once,
 * even from {@link #async()} and in a {@link #batch}, since the calls after them would mean something else without them.
 *
 * @param <K> key type
 * @param <V> value type
 */
public final class View<K, V> {

    /** The routing and timeout components that all views of the client share. */
    private final ClientCore core;

    private final CallPolicy policy;
    private final RedisCodec<K, V> codec;
    /** The Lettuce connection behind {@link #sync()} and {@link #async()}, created on first use. It has no socket of its own. */
    private volatile @Nullable Facade<K, V> facade;

    View(ClientCore core, CallPolicy policy, RedisCodec<K, V> codec) {
        this.core = core;
        this.policy = policy;
        this.codec = codec;
    }

    /**
     * Lettuce's blocking API. A call ends within this view's timeout: with a result, with the server's error, or with an exception
     * that says whether it ran.
     */
    public RedisCommands<K, V> sync() {
        return facade().sync();
    }

    /** Lettuce's asynchronous API. Its futures complete within this view's timeout. Do not block in their callbacks. */
    public RedisAsyncCommands<K, V> async() {
        return facade().async();
    }

    /**
     * Sends many calls at once, and waits for all of them. Other clients call this a pipeline.
     *
     * <pre>{@code
     * List<Object> answers = cache.primary().batch(calls -> {
     *     calls.incr("visits");
     *     calls.get("greeting");
     * });
     * }</pre>
     *
     * <p>Lockstep sends the calls in order, each with all promises of this view. A batch is no transaction: its calls run one by one.
     * If {@code calls} throws an exception, nothing is sent. Do not use the futures that you get inside {@code calls}.
     *
     * @return the replies in the order of the calls, with an exception in the place of each call that failed
     */
    public List<@Nullable Object> batch(Consumer<RedisAsyncCommands<K, V>> calls) {
        Batch batch = new Batch(core.newDispatcher(policy, codec), core.newQueue());
        calls.accept(new Batched.Commands<>(facade(), codec, batch::add));
        return batch.run();
    }

    /**
     * A new Lettuce connection over this view, for frameworks that need one and for the reactive API. Closing it or setting its
     * timeout does not affect other users of the view.
     *
     * <p>{@code setAutoFlushCommands(false)} makes it a pipeline. As in a {@link #batch}, no call then overtakes another one to the
     * same keys, not even a blocking one. Calls do not wait for {@code flushCommands()}.
     */
    public StatefulRedisConnection<K, V> connection() {
        Facade<K, V> connection = core.newFacade(
                ViewConnection.unshared(core.newDispatcher(policy, codec), core.newQueue()), codec, policy);
        connection.activated();
        return connection;
    }

    /** The same view with another consistency for its reads. */
    public View<K, V> reading(Consistency consistency) {
        return new View<>(core, policy.withFreshness(consistency.freshness), codec);
    }

    /** The same view with a fixed timeout, accurate to about 5 ms. It includes the wait for a failover, and any time that a command blocks. */
    public View<K, V> within(Duration timeout) {
        return new View<>(core, policy.withTimeout(timeout), codec);
    }

    /** The timeout that a call gets now. By default it follows the servers' configuration, so that calls wait out a failover. */
    public Duration timeout() {
        return Duration.ofNanos(policy.timeoutNanos());
    }

    /** The same view with another durability: a write returns only once enough replicas hold it. */
    public View<K, V> writing(Durability durability) {
        return new View<>(core, policy.withDurability(durability.requirement), codec);
    }

    /**
     * The same view with another policy for acknowledged writes that a failover has lost: ignore them, report them, or also delete their
     * keys.
     */
    public View<K, V> repairing(RepairPolicy choice) {
        return new View<>(core, policy.withRepair(choice), codec);
    }

    /** The same view with another reaction when a failover has rolled back data that its session had seen. */
    public View<K, V> onRollback(OnRollback choice) {
        if (choice == OnRollback.FAIL) {
            // Detecting a rollback requires the replication position of every reply.
            policy.floors().enablePositionTracking();
        }
        return new View<>(core, policy.withOnRollback(choice), codec);
    }

    /** The same view with keys and values of other types. */
    public <A, B> View<A, B> codec(RedisCodec<A, B> other) {
        return new View<>(core, policy, other);
    }

    /** The same view with keys and values as bytes. */
    public View<byte[], byte[]> bytes() {
        return codec(ByteArrayCodec.INSTANCE);
    }

    /**
     * As {@link Lockstep#exclusive()}, with this view's types, timeout, session and durability. EXEC returns once enough replicas hold
     * the transaction.
     */
    public Exclusive<K, V> exclusive() {
        if (!core.routes.actsAsOneServer()) {
            throw new UnsupportedOperationException(
                    "An exclusive connection to a Redis Cluster is limited to one hash slot. Call exclusive(key) to"
                            + " select the slot, and use a common hash tag for all keys used on the connection");
        }
        // -1: the connection is not tied to a hash slot.
        return new Exclusive<>(core, codec, policy, () -> -1);
    }

    /** As {@link #exclusive()}, to the primary that owns {@code key}. A Redis Cluster needs this form. */
    public Exclusive<K, V> exclusive(K key) {
        return new Exclusive<>(core, codec, policy, () -> core.slotOf(codec, key));
    }

    ClientCore core() {
        return core;
    }

    CallPolicy policy() {
        return policy;
    }

    RedisCodec<K, V> codec() {
        return codec;
    }

    private Facade<K, V> facade() {
        Facade<K, V> cached = facade;
        if (cached == null) {
            // Two threads may each make a facade. That is harmless, since both are alike.
            cached = core.newFacade(
                    ViewConnection.shared(core.newDispatcher(policy, codec), core.newQueue()), codec, policy);
            facade = cached;
        }
        return cached;
    }

    @Override
    public String toString() {
        return "View[reads " + policy.freshness() + (policy.waitForReplica() ? " from a replica" : "") + ", writes "
                + policy.durability() + ", within "
                + Durations.format(policy.timeoutNanos()) + "]";
    }
}
