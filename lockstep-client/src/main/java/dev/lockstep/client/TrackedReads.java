package dev.lockstep.client;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.call.KeepRequest;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.history.Floors;
import dev.lockstep.client.internal.history.KeyBuckets;
import dev.lockstep.client.internal.history.ReuseTerms;
import dev.lockstep.client.internal.near.Trackers;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.path.CommandPath;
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
 * Reads through a view, and returns the values again without asking a server, for as long as the view's promise holds. This is the
 * core of a near cache. Applications use {@code NearCache} of the module lockstep-nearcache instead.
 *
 * <p>The user provides the map for the values, and so decides how many are kept. The map may drop any value at any time, but must not
 * change one. Thread-safe. The user must close this object, before or after the {@link Lockstep}.
 *
 * @param <K> key type
 * @param <V> value type
 */
public final class TrackedReads<K, V> implements AutoCloseable {

    private final ClientCore core;
    private final RedisCodec<K, ?> codec;
    private final Question<K, V> question;
    private final CommandPath path;
    private final Trackers.Reader reader = new Reader();
    private final Shelf<V> shelf;
    private final Floors floors;
    private final boolean readsOwnWrites;

    private final long leaseNanos;
    private final long ageNanos;
    private final LongAdder losses = new LongAdder();
    /** The keys that are being read. */
    private final ConcurrentMap<Object, UnderWay<V>> underWay = new ConcurrentHashMap<>();

    private volatile boolean closed;

    /** A read that other callers may wait for. */
    private record UnderWay<V>(long beganAt, CompletableFuture<@Nullable V> answer) {}

    /** The command that reads a key. */
    private interface Question<K, V> {
        AsyncCommand<K, ?, V> of(K key);

        /** Turns the reply into the value that callers get. */
        default @Nullable V answer(@Nullable V told) {
            return told;
        }
    }

    /**
     * Begins to keep the values of a view's reads.
     *
     * @param kept the map for the values. Its keys are the view's keys, with a byte array wrapped in a {@link ByteBuffer}
     * @param lease how old the primary's last sign of life may be. A view with bounded staleness limits this to its bound
     * @param age how long after its read a value may be returned at most
     * @throws IllegalArgumentException if the view reads only from the primary. An invalidation may arrive after the reply to the
     *     write that caused it, so a kept value is never as fresh as the primary's
     */
    public static <K, V> TrackedReads<K, V> over(
            View<K, V> view, ConcurrentMap<Object, Tracked<V>> kept, Duration lease, Duration age) {
        RedisCodec<K, V> codec = view.codec();
        return begin(
                view,
                key -> new AsyncCommand<>(
                        new Command<>(CommandType.GET, new ValueOutput<>(codec), new CommandArgs<>(codec).addKey(key))),
                kept,
                lease,
                age);
    }

    /**
     * As {@link #over}, for hashes. Each value is a whole hash as an unmodifiable map, or null if the hash does not exist.
     *
     * @throws IllegalArgumentException if the view reads only from the primary
     */
    public static <K, V> TrackedReads<K, Map<K, V>> overHashes(
            View<K, V> view, ConcurrentMap<Object, Tracked<Map<K, V>>> kept, Duration lease, Duration age) {
        RedisCodec<K, V> codec = view.codec();
        return begin(
                view,
                new Question<K, Map<K, V>>() {
                    @Override
                    public AsyncCommand<K, ?, Map<K, V>> of(K key) {
                        return new AsyncCommand<>(new Command<>(
                                CommandType.HGETALL, new MapOutput<>(codec), new CommandArgs<>(codec).addKey(key)));
                    }

                    @Override
                    public @Nullable Map<K, V> answer(@Nullable Map<K, V> told) {
                        return told == null || told.isEmpty() ? null : Collections.unmodifiableMap(told);
                    }
                },
                kept,
                lease,
                age);
    }

    private static <K, V> TrackedReads<K, V> begin(
            View<K, ?> view,
            Question<K, V> question,
            ConcurrentMap<Object, Tracked<V>> kept,
            Duration lease,
            Duration age) {
        if (!view.policy().readsReplicas()) {
            throw new IllegalArgumentException(
                    "A near cache cannot be as fresh as Consistency.primary() promises: the invalidation"
                            + " may arrive after the reply to a write. Use session(), replica(), or"
                            + " reading(Consistency.boundedStaleness(…))");
        }
        TrackedReads<K, V> reads = new TrackedReads<>(view, question, kept, lease, age);
        reads.core.routes.track(reads.reader);
        return reads;
    }

    private TrackedReads(
            View<K, ?> view,
            Question<K, V> question,
            ConcurrentMap<Object, Tracked<V>> kept,
            Duration lease,
            Duration age) {
        this.question = question;
        Freshness freshness = view.policy().freshness();
        floors = view.policy().floors();
        readsOwnWrites = freshness.level() == Freshness.Level.SESSION;
        core = view.core();
        codec = view.codec();
        path = core.path(view.policy(), codec);
        shelf = new Shelf<>(kept, core.routes.trackers.reports());
        leaseNanos = freshness.level() == Freshness.Level.BOUNDED
                ? Math.min(lease.toNanos(), freshness.bound().toNanos())
                : lease.toNanos();
        ageNanos = age.toNanos();
    }

    /** The kept value of a key, if it may be returned now; null otherwise. Sends nothing to a server. */
    public @Nullable Tracked<V> current(K key) {
        return find(key, null);
    }

    /** As {@link #current(Object)}, but also null if the value may be too old for a session that has seen more than the view. */
    public @Nullable Tracked<V> current(K key, Session session) {
        return find(key, session.floors());
    }

    private @Nullable Tracked<V> find(K key, @Nullable Floors session) {
        // Before the look-up, since a write raises the floor before it stops being pending.
        boolean writing =
                (readsOwnWrites && hasPendingWrite(floors, key)) || (session != null && hasPendingWrite(session, key));
        return closed || writing ? null : shelf.current(name(key), core.now(), session);
    }

    private boolean hasPendingWrite(Floors session, K key) {
        Thread thread = core.environment.scheduler().currentThread();
        if (!session.pendingWrites.overlap(thread, KeyBuckets.ALL)) {
            return false; // saves nearly all hits the encoding of their key
        }
        Call read = call(question.of(key), 0);
        return read == null || session.pendingWrites.overlap(thread, read.buckets);
    }

    /**
     * Reads a key through the view, and keeps its value if the server will send invalidations for it. If the key is being read
     * already, the caller waits for that read, and sends its own only if the result is too old for it. The future completes within the
     * view's timeout. Do not block in its callbacks.
     */
    public CompletionStage<@Nullable V> read(K key) {
        if (hasPendingWrite(floors, key)) {
            // This read follows the write, so it neither joins another thread's nor makes one wait.
            return send(key, core.now(), false);
        }
        return read(key, ownName(key), core.now());
    }

    private CompletionStage<@Nullable V> read(K key, Object name, long askedAt) {
        UnderWay<V> mine = new UnderWay<>(core.now(), new CompletableFuture<>());
        UnderWay<V> other = closed ? null : underWay.putIfAbsent(name, mine);
        if (other == null) {
            return send(key, askedAt, true).whenComplete((value, failure) -> {
                underWay.remove(name, mine);
                end(mine.answer, value, failure);
            });
        }
        if (other.beganAt - askedAt > 0) {
            return join(other.answer, key, askedAt);
        }
        // The other read's value may be too old for this caller, or may not be kept. Then one of the waiting callers
        // reads again for all of them.
        CompletionStage<@Nullable V> afterOther = other.answer
                .handle((value, failure) -> current(key))
                .thenCompose(brought -> brought == null
                        ? read(key, name, askedAt)
                        : CompletableFuture.completedFuture(brought.value()));
        return core.deadlines.hasLimiter() ? join(afterOther, key, askedAt) : afterOther;
    }

    /** Takes the reply of a read that began after this call, and so is fresh enough. That read may have more time left, though. */
    private CompletionStage<@Nullable V> join(CompletionStage<@Nullable V> other, K key, long askedAt) {
        AsyncCommand<K, ?, V> command = question.of(key);
        Call neverSent = call(command, askedAt);
        if (neverSent != null) {
            core.deadlines.add(neverSent);
        }
        other.whenComplete((value, failure) -> end(command, value, failure));
        return command;
    }

    private void end(CompletableFuture<@Nullable V> read, @Nullable V value, @Nullable Throwable failure) {
        if (failure == null) {
            read.complete(value);
        } else {
            read.completeExceptionally(failure);
        }
    }

    /** Null if the codec cannot encode the key. The command has failed then. */
    private @Nullable Call call(AsyncCommand<K, ?, V> command, long askedAt) {
        try {
            Request request = Request.of(command);
            Call call = path.call(
                    command,
                    request,
                    CommandTraits.of(command),
                    core.routes.sharded() ? request.firstSlot() : Call.NO_CLUSTER);
            call.deadline = askedAt + call.policy.timeoutNanos();
            return call;
        } catch (NotSentException e) {
            command.completeExceptionally(e);
            return null;
        }
    }

    private CompletionStage<@Nullable V> send(K key, long askedAt, boolean coalesced) {
        AsyncCommand<K, ?, V> command = question.of(key);
        Call call = call(command, askedAt);
        if (call == null) {
            return command;
        }
        call.coalesced = coalesced;
        if (closed || !survivesCodec(key, call.request)) {
            path.submit(call, null);
            return command.thenApply(question::answer);
        }
        Object name = ownName(key);
        Tracked<V> place = shelf.reserve(name);
        KeepRequest keep = new KeepRequest(leaseNanos, ageNanos);
        call.keep = keep;
        CompletionStage<@Nullable V> read = command.thenApply(question::answer).whenComplete((value, failure) -> {
            ReuseTerms terms = failure == null ? keep.terms() : null;
            shelf.arrived(name, place, terms == null ? null : new Tracked<>(value, terms));
        });
        path.submit(call, null);
        return read;
    }

    /** Whether the codec decodes the key's bytes to the same key. Otherwise its invalidations would not be recognised. */
    private boolean survivesCodec(K key, Request request) {
        return name(key).equals(readName(request.arguments().get(0)));
    }

    /** Null if the codec cannot decode the key, which then belongs to another near cache. */
    private @Nullable Object readName(ByteBuffer key) {
        try {
            return name(codec.decodeKey(key));
        } catch (RuntimeException e) {
            return null;
        }
    }

    /** Drops the key's kept value, and does not keep the value of a read that is in flight. */
    public void forget(K key) {
        shelf.forget(name(key));
    }

    /** As {@link #forget}, for each key whose encoded form matches. */
    @SuppressWarnings("unchecked") // see name()
    public void forgetIf(Predicate<ByteBuffer> encodedKeys) {
        shelf.forgetIf(name -> encodedKeys.test(
                name instanceof ByteBuffer bytes ? bytes.asReadOnlyBuffer() : codec.encodeKey((K) name)));
    }

    /** Wraps an array, since arrays do not compare by content. */
    private Object name(K key) {
        return key instanceof byte[] bytes ? ByteBuffer.wrap(bytes) : key;
    }

    private Object ownName(K key) {
        return key instanceof byte[] bytes ? ByteBuffer.wrap(bytes.clone()) : key;
    }

    /** How many values were dropped because a server reported their keys as changed, expired or evicted. */
    public long changes() {
        return shelf.changed.sum();
    }

    /** How often all values of a shard were dropped, because a connection was lost, a primary replaced or a server flushed. */
    public long losses() {
        return losses.sum();
    }

    /** How many values were not returned because their primary had given no sign of life within the lease. */
    public long lapses() {
        return shelf.lapsed.sum();
    }

    /** Keeps the methods that the lanes call out of the public API. */
    private final class Reader implements Trackers.Reader {
        @Override
        public long leaseNanos() {
            return leaseNanos;
        }

        @Override
        public void changed(ByteBuffer key) {
            Object name = readName(key);
            if (name != null) {
                shelf.changed(name);
            }
        }

        @Override
        public void lost() {
            losses.increment();
        }
    }

    /** Stops keeping values. Later reads are plain reads of the view. */
    @Override
    public void close() {
        closed = true;
        core.routes.untrack(reader);
    }
}
