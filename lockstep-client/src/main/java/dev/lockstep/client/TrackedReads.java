package dev.lockstep.client;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.call.KeepRequest;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.Request;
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
import org.jspecify.annotations.Nullable;

/**
 * Reads of a view whose values may be returned again, without asking anybody, for as long as the view's promise about them
 * holds. What a near cache is made of; applications use {@code NearCache} of the module lockstep-nearcache.
 *
 * <p>Values are kept in a map that its user provides, who decides how many there is room for: it may drop any of them at any
 * time, and must not change them. Thread-safe. To be closed by its user, before or after the {@link Lockstep}.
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

    private final long leaseNanos;
    private final long ageNanos;
    private final LongAdder losses = new LongAdder();
    /** The keys that are being read. */
    private final ConcurrentMap<Object, UnderWay<V>> underWay = new ConcurrentHashMap<>();

    private volatile boolean closed;

    /** A read that others may wait for. */
    private record UnderWay<V>(long beganAt, CompletableFuture<@Nullable V> answer) {}

    /** What is asked of a key. */
    private interface Question<K, V> {
        AsyncCommand<K, ?, V> of(K key);

        /** The answer as it is given to callers. */
        default @Nullable V answer(@Nullable V told) {
            return told;
        }
    }

    /**
     * Begins to keep the values of a view's reads.
     *
     * @param kept where the values are: by their keys, or by the bytes of a key that is an array of bytes
     * @param lease how old a primary's last sign of life may be; a view of bounded staleness makes it no longer than its bound
     * @param age how long a value may be returned at most after it was asked for
     * @throws IllegalArgumentException if the view reads from the primary only: the news of a change may come later than the
     *     answer to the write that made it, so no kept value is ever as fresh as the primary's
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
     * As {@link #over}, for hashes: each value is a whole hash, which cannot be changed, and null if there is none.
     *
     * @throws IllegalArgumentException if the view reads from the primary only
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
        core = view.core();
        codec = view.codec();
        path = core.path(view.policy(), codec);
        shelf = new Shelf<>(kept, core.routes.trackers.reports());
        leaseNanos = freshness.level() == Freshness.Level.BOUNDED
                ? Math.min(lease.toNanos(), freshness.bound().toNanos())
                : lease.toNanos();
        ageNanos = age.toNanos();
    }

    /** What is kept for a key, if it may be returned now; else null. Asks nobody. */
    public @Nullable Tracked<V> current(K key) {
        return closed ? null : shelf.current(name(key), core.now(), null);
    }

    /** As {@link #current(Object)}, for a session that may have seen more than the view: null if the value may be too old for it. */
    public @Nullable Tracked<V> current(K key, Session session) {
        return closed ? null : shelf.current(name(key), core.now(), session.floors());
    }

    /**
     * Reads a key as a GET of the view would, and keeps its value if changes of it will be told. Whoever asks for a key that is
     * being read waits for that, and asks himself only if what it brings is too old for him. The future ends within the view's
     * timeout; do not block in its callbacks.
     */
    public CompletionStage<@Nullable V> read(K key) {
        return read(key, ownName(key), core.now());
    }

    private CompletionStage<@Nullable V> read(K key, Object name, long askedAt) {
        UnderWay<V> mine = new UnderWay<>(core.now(), new CompletableFuture<>());
        UnderWay<V> other = closed ? null : underWay.putIfAbsent(name, mine);
        if (other == null) {
            return read(key, askedAt).whenComplete((value, failure) -> {
                underWay.remove(name, mine);
                if (failure == null) {
                    mine.answer.complete(value);
                } else {
                    mine.answer.completeExceptionally(failure);
                }
            });
        }
        if (other.beganAt - askedAt > 0) {
            return other.answer.thenApply(value -> value); // as new as this caller wants it, kept or not
        }
        // What it is about to bring may be too old for this caller, or cannot be kept: then one of those who wait asks
        // for all.
        return other.answer
                .handle((value, failure) -> current(key))
                .thenCompose(brought -> brought == null
                        ? read(key, name, askedAt)
                        : CompletableFuture.completedFuture(brought.value()));
    }

    private CompletionStage<@Nullable V> read(K key, long askedAt) {
        AsyncCommand<K, ?, V> command = question.of(key);
        Request request;
        try {
            request = Request.of(command);
        } catch (NotSentException e) {
            command.completeExceptionally(e);
            return command;
        }
        Call call = path.call(
                command, request, CommandTraits.of(command), core.routes.sharded() ? request.firstSlot() : -1);
        call.deadline = askedAt + call.policy.timeoutNanos();
        if (closed || !survivesCodec(key, request)) {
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

    /** Whether the key will be recognised when the server tells of its bytes. */
    private boolean survivesCodec(K key, Request request) {
        return name(key).equals(readName(request.arguments().get(0)));
    }

    /** Null if the codec cannot read it: the key is another reader's. */
    private @Nullable Object readName(ByteBuffer key) {
        try {
            return name(codec.decodeKey(key));
        } catch (RuntimeException e) {
            return null;
        }
    }

    /** Drops what is kept for a key, and what is on its way for it. */
    public void forget(K key) {
        shelf.forget(name(key));
    }

    /** Arrays do not compare by what they hold. */
    private Object name(K key) {
        return key instanceof byte[] bytes ? ByteBuffer.wrap(bytes) : key;
    }

    private Object ownName(K key) {
        return key instanceof byte[] bytes ? ByteBuffer.wrap(bytes.clone()) : key;
    }

    /** Values that were dropped because a server told that they had changed, had expired, or were evicted. */
    public long changes() {
        return shelf.changed.sum();
    }

    /** How many times all values of a shard were dropped: a connection was lost, a primary replaced, a server emptied. */
    public long losses() {
        return losses.sum();
    }

    /** Values that were not returned because their primary had given no sign of life within the lease. */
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

    /** Keeps nothing any more. Reads go on as those of the view. */
    @Override
    public void close() {
        closed = true;
        core.routes.untrack(reader);
    }
}
