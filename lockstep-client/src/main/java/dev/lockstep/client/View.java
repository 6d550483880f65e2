package dev.lockstep.client;

import dev.lockstep.client.internal.call.Policy;
import dev.lockstep.client.internal.path.Batch;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.path.ViewConnection;
import dev.lockstep.client.internal.runtime.Durations;
import dev.lockstep.client.lettuce.Batched;
import dev.lockstep.client.lettuce.Facade;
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
 * A policy over a deployment: from which copies to read, how long a call may take, how keys and values are encoded.
 *
 * <p>Immutable, thread-safe and cheap; every method that changes something returns another view. {@link #sync()} and {@link
 * #async()} give Lettuce's own API. Views need not be closed.
 *
 * <p>Calls that one thread makes through one view to the same keys are executed in the order they were made, also when they
 * are held, sent again or sent elsewhere; only a read that a replica answers may, if it is not awaited, see a write that was
 * called after it, and blocking commands keep their order only in a {@link #batch} or a {@linkplain #connection() pipeline}.
 * Commands that change the state of a connection (MULTI, SELECT, SUBSCRIBE, …) throw an {@link UnsupportedOperationException},
 * also from {@link #async()}. It names what to use instead.
 *
 * @param <K> key type
 * @param <V> value type
 */
public final class View<K, V> {

    private final ClientCore core;
    private final Policy policy;
    private final RedisCodec<K, V> codec;
    private volatile @Nullable Facade<K, V> facade;

    View(ClientCore core, Policy policy, RedisCodec<K, V> codec) {
        this.core = core;
        this.policy = policy;
        this.codec = codec;
    }

    /**
     * Lettuce's blocking API. A call ends within this view's timeout: with a result, with the server's error, or with the
     * exception that says what became of it.
     */
    public RedisCommands<K, V> sync() {
        return facade().sync();
    }

    /** Lettuce's asynchronous API. Its futures end within this view's timeout; do not block in their callbacks. */
    public RedisAsyncCommands<K, V> async() {
        return facade().async();
    }

    /**
     * Makes many calls at once, and waits for all of them: what other clients call a pipeline.
     *
     * <pre>{@code
     * List<Object> answers = cache.primary().batch(calls -> {
     *     calls.incr("visits");
     *     calls.get("greeting");
     * });
     * }</pre>
     *
     * <p>They are sent in order, each with all that this view promises, and executed one by one: it is no transaction. If
     * {@code calls} throws an exception, none of them is sent. The futures of {@code calls} cannot be used.
     *
     * @return the answers in the order of the calls; for one that failed, its exception
     */
    public List<@Nullable Object> batch(Consumer<RedisAsyncCommands<K, V>> calls) {
        Batch batch = new Batch(core.path(policy, codec), core.newQueue());
        calls.accept(new Batched.Commands<>(facade(), codec, batch::add));
        return batch.run();
    }

    /**
     * Lettuce's connection over this view, for frameworks that build on one; it also has the reactive API. Each call gives
     * another one. Closing it, or setting its timeout, changes nothing that others use.
     *
     * <p>{@code setAutoFlushCommands(false)} makes it a pipeline: as in a {@link #batch}, no call then overtakes another one to the same
     * keys, not even a blocking one. Calls do not wait for {@code flushCommands()}.
     */
    public StatefulRedisConnection<K, V> connection() {
        Facade<K, V> own = make(false);
        own.activated();
        return own;
    }

    /** The same view with another freshness of reads. */
    public View<K, V> reading(Consistency consistency) {
        return new View<>(core, policy.reading(consistency.freshness), codec);
    }

    /** The same view with another timeout for its calls, waiting out a failover included; kept to within some 5 ms. */
    public View<K, V> within(Duration timeout) {
        return new View<>(core, policy.within(timeout), codec);
    }

    /** The same view with another durability of writes: a write returns only once so many replicas hold it. */
    public View<K, V> writing(Durability durability) {
        return new View<>(core, policy.writing(durability.confirmation), codec);
    }

    /** The same view with another way to deal with acknowledged writes that a failover took back. */
    public View<K, V> repairing(RepairPolicy choice) {
        return new View<>(core, policy.repairing(choice), codec);
    }

    /** The same view, which fails its next read, or only reports, when a failover took back what its session had seen. */
    public View<K, V> onRollback(OnRollback choice) {
        return new View<>(core, policy.onRollback(choice), codec);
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
     * A connection to the primary for one caller, as {@link Lockstep#exclusive()}, with this view's types, timeout, session
     * and durability: a transaction returns from its EXEC once so many replicas hold it.
     */
    public Exclusive<K, V> exclusive() {
        if (core.routes.sharded()) {
            throw new UnsupportedOperationException(
                    "An exclusive connection to a Redis Cluster serves the keys of one slot:"
                            + " use exclusive(key) with one of the keys, and give all of them a common hash tag");
        }
        return new Exclusive<>(core, codec, policy, -1);
    }

    /** As {@link #exclusive()}, to the primary that owns {@code key}: what a Redis Cluster needs. */
    public Exclusive<K, V> exclusive(K key) {
        return new Exclusive<>(core, codec, policy, core.slotOf(codec, key));
    }

    ClientCore core() {
        return core;
    }

    Policy policy() {
        return policy;
    }

    RedisCodec<K, V> codec() {
        return codec;
    }

    private Facade<K, V> facade() {
        Facade<K, V> known = facade;
        if (known == null) {
            // Two threads may both make one; they are alike, and one of them is kept.
            known = make(true);
            facade = known;
        }
        return known;
    }

    private Facade<K, V> make(boolean shared) {
        return core.facade(new ViewConnection(core.path(policy, codec), core.newQueue(), shared), codec, policy);
    }

    @Override
    public String toString() {
        return "View[reads " + policy.freshness() + (policy.waitForReplica() ? " from a replica" : "") + ", writes "
                + policy.confirmation() + ", within "
                + Durations.text(policy.timeoutNanos()) + "]";
    }
}
