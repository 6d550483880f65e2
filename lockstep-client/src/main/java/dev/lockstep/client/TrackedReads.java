package dev.lockstep.client;

import dev.lockstep.client.internal.call.CacheFillRequest;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.history.CacheValidity;
import dev.lockstep.client.internal.history.KeyBuckets;
import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.near.NearCacheRegistry;
import dev.lockstep.client.internal.path.CallDispatcher;
import dev.lockstep.client.internal.path.ClientCore;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.output.MapOutput;
import io.lettuce.core.output.ValueOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The core of a near (in-process) cache. Reads through a {@link View}, caches the values, and serves them while they meet the view's
 * consistency level. Redis invalidates them through {@code CLIENT TRACKING}. Applications use {@code NearCache} of the module
 * lockstep-nearcache instead.
 *
 * <p>The user provides the map for the entries, and so decides their number. The map may evict any entry at any time, but must not change
 * one. Thread-safe. The user must close this object, before or after the {@link Lockstep}.
 *
 * @param <K> key type
 * @param <V> value type
 */
public final class TrackedReads<K, V> implements AutoCloseable {

    private final ClientCore core;
    private final RedisCodec<K, ?> codec;
    private final ReadCommandFactory<K, V> commandFactory;
    private final CallDispatcher dispatcher;
    private final NearCacheRegistry.Listener invalidationListener = new InvalidationListener();
    private final NearCacheStore<V> store;
    /** What the view's session has seen of each shard, and its unanswered writes. */
    private final SessionFloors floors;

    private final boolean readsOwnWrites;

    /** The lease: cached values are served only if their primary has answered a heartbeat within this time. */
    private final long leaseNanos;

    private final long maxAgeNanos;
    private final LongAdder shardInvalidations = new LongAdder();
    private final ConcurrentMap<Object, InFlightRead<V>> inFlightByKey = new ConcurrentHashMap<>();

    private volatile boolean closed;

    /** A read that other callers may wait for. */
    private record InFlightRead<V>(long startedAtNanos, CompletableFuture<@Nullable V> result) {}

    /** The command that reads a key. */
    private interface ReadCommandFactory<K, V> {
        AsyncCommand<K, ?, V> create(K key);

        /** Turns the reply into the value that callers get. */
        default @Nullable V toValue(@Nullable V reply) {
            return reply;
        }
    }

    /**
     * Starts caching the values of a view's reads.
     *
     * @param entries the map for the values. Its keys are the view's keys, with a byte array wrapped in a {@link ByteBuffer}
     * @param lease the maximum age of the primary's last heartbeat reply. A view with bounded staleness limits this to its bound
     * @param maxAge how long after its read a value may be returned
     * @throws IllegalArgumentException if the view reads only from the primary. An invalidation may arrive after the reply to the write
     *     that caused it, so a cached value is never as fresh as the primary's
     */
    public static <K, V> TrackedReads<K, V> over(
            View<K, V> view, ConcurrentMap<Object, Tracked<V>> entries, Duration lease, Duration maxAge) {
        RedisCodec<K, V> codec = view.codec();
        return start(
                view,
                key -> new AsyncCommand<>(
                        new Command<>(CommandType.GET, new ValueOutput<>(codec), new CommandArgs<>(codec).addKey(key))),
                entries,
                lease,
                maxAge);
    }

    /**
     * As {@link #over}, for hashes. Each value is a whole hash as an unmodifiable map, or null if the hash does not exist.
     *
     * @throws IllegalArgumentException if the view reads only from the primary
     */
    public static <K, V> TrackedReads<K, Map<K, V>> overHashes(
            View<K, V> view, ConcurrentMap<Object, Tracked<Map<K, V>>> entries, Duration lease, Duration maxAge) {
        RedisCodec<K, V> codec = view.codec();
        return start(
                view,
                new ReadCommandFactory<K, Map<K, V>>() {
                    @Override
                    public AsyncCommand<K, ?, Map<K, V>> create(K key) {
                        return new AsyncCommand<>(new Command<>(
                                CommandType.HGETALL, new MapOutput<>(codec), new CommandArgs<>(codec).addKey(key)));
                    }

                    @Override
                    public @Nullable Map<K, V> toValue(@Nullable Map<K, V> reply) {
                        return reply == null || reply.isEmpty() ? null : Collections.unmodifiableMap(reply);
                    }
                },
                entries,
                lease,
                maxAge);
    }

    private static <K, V> TrackedReads<K, V> start(
            View<K, ?> view,
            ReadCommandFactory<K, V> commandFactory,
            ConcurrentMap<Object, Tracked<V>> entries,
            Duration lease,
            Duration maxAge) {
        if (!view.policy().readsReplicas()) {
            throw new IllegalArgumentException(
                    "A near cache cannot guarantee Consistency.primary(): it may briefly return the old value"
                            + " after a write. Create the cache on Lockstep.session(), Lockstep.replica() or"
                            + " View.reading(Consistency.boundedStaleness(…))");
        }
        TrackedReads<K, V> reads = new TrackedReads<>(view, commandFactory, entries, lease, maxAge);
        reads.core.routes.addNearCache(reads.invalidationListener);
        return reads;
    }

    private TrackedReads(
            View<K, ?> view,
            ReadCommandFactory<K, V> commandFactory,
            ConcurrentMap<Object, Tracked<V>> entries,
            Duration lease,
            Duration maxAge) {
        this.commandFactory = commandFactory;
        Freshness freshness = view.policy().freshness();
        floors = view.policy().floors();
        readsOwnWrites = freshness.level() == Freshness.Level.SESSION;
        core = view.core();
        codec = view.codec();
        dispatcher = core.newDispatcher(view.policy(), codec);
        store = new NearCacheStore<>(entries, core.routes.nearCaches.reportSequence());
        leaseNanos = freshness.level() == Freshness.Level.BOUNDED
                ? Math.min(lease.toNanos(), freshness.bound().toNanos())
                : lease.toNanos();
        maxAgeNanos = maxAge.toNanos();
    }

    /** Returns the key's cached entry if it is valid now; null otherwise. Sends nothing to a server. */
    public @Nullable Tracked<V> current(K key) {
        return find(key, null);
    }

    /** As {@link #current(Object)}, but also null if the value may be too old for a session that has seen more than the view. */
    public @Nullable Tracked<V> current(K key, Session session) {
        return find(key, session.floors());
    }

    private @Nullable Tracked<V> find(K key, @Nullable SessionFloors session) {
        // A thread must read its own unanswered write, so such a write rules out a cache hit. Check this before the
        // lookup: a write that completes in between has already advanced the session's position, which the lookup
        // checks.
        boolean writing =
                (readsOwnWrites && hasPendingWrite(floors, key)) || (session != null && hasPendingWrite(session, key));
        return closed || writing ? null : store.getIfValid(toMapKey(key), core.nowNanos(), session);
    }

    /** Whether the current thread has an unanswered write in this session that may change the key. */
    private boolean hasPendingWrite(SessionFloors session, K key) {
        Thread thread = core.environment.scheduler().currentThread();
        if (!session.pendingWrites.hasWriteTo(thread, KeyBuckets.ALL)) {
            return false; // no write is pending at all, so the key need not be encoded
        }
        // This call is never sent. It only computes the key's hash bucket, by which pending writes are tracked.
        Call read = newCall(commandFactory.create(key), 0);
        return read == null || session.pendingWrites.hasWriteTo(thread, read.buckets);
    }

    /**
     * Reads a key through the view, and keeps its value if the server will send invalidations for it. If the key is being read
     * already, the caller waits for that read, and sends its own only if the result is too old for it. The future completes within the
     * view's timeout. Do not block in its callbacks.
     */
    public CompletionStage<@Nullable V> read(K key) {
        if (hasPendingWrite(floors, key)) {
            // This read follows the write, so it neither joins another thread's nor makes one wait.
            return send(key, core.nowNanos(), false);
        }
        return read(key, toCopiedMapKey(key), core.nowNanos());
    }

    /**
     * Coalesces concurrent reads of a key. If no read is in flight, sends one. If the read in flight started after this request, its result
     * is fresh enough and is shared. Otherwise waits for that read, and then tries the cache again.
     */
    private CompletionStage<@Nullable V> read(K key, Object mapKey, long requestedAtNanos) {
        InFlightRead<V> ownRead = new InFlightRead<>(core.nowNanos(), new CompletableFuture<>());
        InFlightRead<V> otherRead = closed ? null : inFlightByKey.putIfAbsent(mapKey, ownRead);
        if (otherRead == null) {
            return send(key, requestedAtNanos, true).whenComplete((value, failure) -> {
                inFlightByKey.remove(mapKey, ownRead);
                complete(ownRead.result, value, failure);
            });
        }
        if (otherRead.startedAtNanos - requestedAtNanos > 0) {
            return join(otherRead.result, key, requestedAtNanos);
        }
        // The other read's value may be too old for this caller, or may not be kept. Then one of the waiting callers
        // reads again for all of them.
        CompletionStage<@Nullable V> afterOther = otherRead
                .result
                .handle((_, _) -> current(key))
                .thenCompose(cached -> cached == null
                        ? read(key, mapKey, requestedAtNanos)
                        : CompletableFuture.completedFuture(cached.value()));
        // If maxWaitingThreads is set, join() is needed so that this caller counts as a waiting thread.
        return core.deadlines.hasLimiter() ? join(afterOther, key, requestedAtNanos) : afterOther;
    }

    /** Waits for another read's result, but only until this caller's own deadline. A call that is never sent enforces that deadline. */
    private CompletionStage<@Nullable V> join(CompletionStage<@Nullable V> otherRead, K key, long requestedAtNanos) {
        AsyncCommand<K, ?, V> command = commandFactory.create(key);
        Call timeoutOnlyCall = newCall(command, requestedAtNanos);
        if (timeoutOnlyCall != null) {
            core.deadlines.add(timeoutOnlyCall);
        }
        otherRead.whenComplete((value, failure) -> complete(command, value, failure));
        return command;
    }

    private void complete(CompletableFuture<@Nullable V> read, @Nullable V value, @Nullable Throwable failure) {
        if (failure == null) {
            read.complete(value);
        } else {
            read.completeExceptionally(failure);
        }
    }

    /** Null if the codec cannot encode the key. The command has failed then. */
    private @Nullable Call newCall(AsyncCommand<K, ?, V> command, long requestedAtNanos) {
        try {
            EncodedRequest request = EncodedRequest.of(command);
            Call call = dispatcher.newCall(
                    command,
                    request,
                    CommandTraits.of(command),
                    core.routes.isCluster() ? request.firstSlot() : Call.NO_CLUSTER);
            call.setDeadline(requestedAtNanos + call.policy.timeoutNanos());
            return call;
        } catch (NotSentException e) {
            command.completeExceptionally(e);
            return null;
        }
    }

    /**
     * Sends the read, and caches its result if it ran on a connection that receives invalidations.
     *
     * @param coalesced whether other threads may wait for this read's result
     */
    private CompletionStage<@Nullable V> send(K key, long requestedAtNanos, boolean coalesced) {
        AsyncCommand<K, ?, V> command = commandFactory.create(key);
        Call call = newCall(command, requestedAtNanos);
        if (call == null) {
            return command;
        }
        call.replicaRead().setCoalesced(coalesced);
        if (closed || !roundTripsThroughCodec(key, call.request)) {
            // A plain read, which is not cached. A null shard routes the call by its slot.
            dispatcher.submit(call, null);
            return command.thenApply(commandFactory::toValue);
        }
        Object mapKey = toCopiedMapKey(key);
        // An invalidation that arrives during the read removes the placeholder, and the result is then not cached.
        Tracked<V> placeholder = store.putPlaceholder(mapKey);
        // The connection fills in this request's validity only if it will receive invalidations for the key.
        CacheFillRequest fill = new CacheFillRequest(leaseNanos, maxAgeNanos);
        call.replicaRead().setCacheFill(fill);
        CompletionStage<@Nullable V> read = command.thenApply(commandFactory::toValue)
                .whenComplete((value, failure) -> {
                    CacheValidity validity = failure == null ? fill.validity() : null;
                    store.completeLoad(mapKey, placeholder, validity == null ? null : new Tracked<>(value, validity));
                });
        dispatcher.submit(call, null);
        return read;
    }

    /** Whether the codec decodes the key's bytes to the same key. Otherwise its invalidations would not be recognised. */
    private boolean roundTripsThroughCodec(K key, EncodedRequest request) {
        return toMapKey(key).equals(decodeMapKey(request.arguments().getFirst()));
    }

    /** Null if the codec cannot decode the key, which then belongs to another near cache. */
    private @Nullable Object decodeMapKey(ByteBuffer key) {
        try {
            return toMapKey(codec.decodeKey(key));
        } catch (RuntimeException _) {
            return null;
        }
    }

    /** Removes the key's cached value, and prevents a read in flight from caching its result. */
    public void forget(K key) {
        store.remove(toMapKey(key));
    }

    /** As {@link #forget}, for each key whose encoded form matches. */
    @SuppressWarnings("unchecked") // see toMapKey()
    public void forgetIf(Predicate<ByteBuffer> encodedKeys) {
        store.removeIf(mapKey -> encodedKeys.test(
                mapKey instanceof ByteBuffer bytes ? bytes.asReadOnlyBuffer() : codec.encodeKey((K) mapKey)));
    }

    /** Wraps an array, since arrays do not compare by content. */
    private Object toMapKey(K key) {
        return key instanceof byte[] bytes ? ByteBuffer.wrap(bytes) : key;
    }

    private Object toCopiedMapKey(K key) {
        return key instanceof byte[] bytes ? ByteBuffer.wrap(bytes.clone()) : key;
    }

    /** How many values were dropped because a server reported their keys as changed, expired or evicted. */
    public long changes() {
        return store.invalidations.sum();
    }

    /** How often all values of a shard were dropped, because a connection was lost, a primary replaced or a server flushed. */
    public long losses() {
        return shardInvalidations.sum();
    }

    /** How many cached values were not returned because their primary had not answered a heartbeat within the lease. */
    public long lapses() {
        return store.leaseExpirations.sum();
    }

    /** A separate class, so that these callbacks stay out of the public API. */
    private final class InvalidationListener implements NearCacheRegistry.Listener {
        @Override
        public long leaseNanos() {
            return leaseNanos;
        }

        @Override
        public void onKeyInvalidated(ByteBuffer key) {
            Object mapKey = decodeMapKey(key);
            if (mapKey != null) {
                store.invalidate(mapKey);
            }
        }

        @Override
        public void onShardInvalidated() {
            shardInvalidations.increment();
        }
    }

    /** Stops caching. Later reads are plain reads of the view. */
    @Override
    public void close() {
        closed = true;
        core.routes.removeNearCache(invalidationListener);
    }
}
