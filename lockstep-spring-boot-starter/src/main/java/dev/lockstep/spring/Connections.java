package dev.lockstep.spring;

import dev.lockstep.client.Exclusive;
import dev.lockstep.client.View;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.RedisCodec;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** The connections over one view, in the form in which Spring Data takes them; each is made when it is first needed. */
final class Connections {

    private final View<String, String> view;
    private final View<String, String> waiting;
    private final Map<RedisCodec<?, ?>, StatefulRedisConnection<?, ?>> shared = new ConcurrentHashMap<>();
    private final Map<RedisCodec<?, ?>, StatefulRedisConnection<?, ?>> patient = new ConcurrentHashMap<>();

    private final Map<Duration, Connections> hurried = new ConcurrentHashMap<>();

    /** @param blockingTimeout the timeout of a call that waits in the server, such as BLPOP, unless the view's is longer */
    Connections(View<String, String> view, Duration blockingTimeout) {
        this.view = view;
        this.waiting = view.within(blockingTimeout);
    }

    /** Asked for each call, since the view's timeout may follow the servers' configuration. */
    private boolean isViewTimeoutLonger() {
        return view.timeout().compareTo(waiting.timeout()) > 0;
    }

    /** The longest timeout of any call. */
    Duration maxTimeout() {
        return (isViewTimeoutLonger() ? view : waiting).timeout();
    }

    /** The same connections, for calls that must end within this time. */
    Connections within(Duration time) {
        Connections made = hurried.get(time);
        return made != null ? made : hurried.computeIfAbsent(time, any -> new Connections(view.within(any), any));
    }

    /** For all calls that do not wait in the server. */
    <K, V> StatefulRedisConnection<K, V> shared(RedisCodec<K, V> codec) {
        return in(shared, view, codec);
    }

    /** For calls that may wait in the server. */
    <K, V> StatefulRedisConnection<K, V> patient(RedisCodec<K, V> codec) {
        return isViewTimeoutLonger() ? shared(codec) : in(patient, waiting, codec);
    }

    /** As {@link #patient}, but for one caller, which may close it. */
    StatefulRedisConnection<byte[], byte[]> ownPatient() {
        return (isViewTimeoutLonger() ? view : waiting).bytes().connection();
    }

    /** For one pipeline, whose calls keep their order also around those that wait in the server. */
    StatefulRedisConnection<byte[], byte[]> pipeline() {
        StatefulRedisConnection<byte[], byte[]> own = view.bytes().connection();
        own.setAutoFlushCommands(false);
        return own;
    }

    /** Replaces a connection that the application has closed by way of getNativeConnection(). */
    @SuppressWarnings("unchecked")
    private static <K, V> StatefulRedisConnection<K, V> in(
            Map<RedisCodec<?, ?>, StatefulRedisConnection<?, ?>> made,
            View<String, String> view,
            RedisCodec<K, V> codec) {
        var connection = (StatefulRedisConnection<K, V>) made.get(codec);
        if (connection == null || !connection.isOpen()) {
            connection = view.codec(codec).connection();
            made.put(codec, connection);
        }
        return connection;
    }

    /**
     * For a transaction.
     *
     * @param key one of its keys; null if none is known yet
     */
    Exclusive<byte[], byte[]> exclusive(byte @Nullable [] key) {
        if (key != null) {
            return view.bytes().exclusive(key);
        }
        try {
            return view.bytes().exclusive();
        } catch (UnsupportedOperationException e) {
            throw new UnsupportedOperationException(
                    "A Redis Cluster executes a transaction only on keys of one slot, and Lockstep does"
                            + " not know which slot: call watch(key) with one of them before multi(), and give all"
                            + " of them a common hash tag such as {user1}",
                    e);
        }
    }
}
