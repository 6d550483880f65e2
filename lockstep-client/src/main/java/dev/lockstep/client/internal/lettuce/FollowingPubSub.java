package dev.lockstep.client.internal.lettuce;

import io.lettuce.core.RedisChannelWriter;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.DefaultEndpoint;
import io.lettuce.core.protocol.RedisCommand;
import io.lettuce.core.pubsub.PubSubEndpoint;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.RedisPubSubListener;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnectionImpl;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A Pub/Sub connection that restores its shard channel subscriptions after a slot migration, and can merge keyspace
 * notifications from other shards. A node ends the subscriptions of a slot that it gives away, which Lettuce would treat as if the
 * application had unsubscribed.
 */
public final class FollowingPubSub<K, V> extends StatefulRedisPubSubConnectionImpl<K, V>
        implements StatefulRedisPubSubConnection<K, V> {
    /* The "implements" is needed, since Lettuce's pools see only the interfaces that the class itself names. */

    /** The prefix of the channels of keyspace notifications. */
    private static final byte[] KEYSPACE_PREFIX = "__key".getBytes(StandardCharsets.US_ASCII);

    private final Set<ByteBuffer> shardChannels = ConcurrentHashMap.newKeySet();
    private final Set<ByteBuffer> eventChannels = ConcurrentHashMap.newKeySet();
    private final Set<ByteBuffer> eventPatterns = ConcurrentHashMap.newKeySet();
    /** Passes the messages of this connection, and of the connections to other shards, to the application's listeners one at a time. */
    private final PubSubMultiplexer<K, V> multiplexer = new PubSubMultiplexer<>();

    private volatile Runnable onKeyEvents = () -> {};
    private volatile Runnable onReconnect = () -> {};
    private volatile Supplier<@Nullable Spans> spans = () -> null;

    FollowingPubSub(
            PubSubEndpoint<K, V> endpoint, RedisChannelWriter writer, RedisCodec<K, V> codec, Duration timeout) {
        super(endpoint, writer, codec, timeout);
        super.addListener(multiplexer);
    }

    @Override
    public void addListener(RedisPubSubListener<K, V> listener) {
        multiplexer.add(listener);
    }

    @Override
    public void removeListener(RedisPubSubListener<K, V> listener) {
        multiplexer.remove(listener);
    }

    /** Has a time limit, since the event loop's owner may have shut it down. */
    @Override
    public CompletableFuture<Void> closeAsync() {
        return super.closeAsync().copy().completeOnTimeout(null, 2, TimeUnit.SECONDS);
    }

    /** Enables tracing. The supplier is called for each command, so that its span names the current node. */
    void trace(Supplier<@Nullable Spans> spans) {
        this.spans = spans;
    }

    /** Tells the action, on the event loop, for how many calls of this method in a row the current socket has received nothing. */
    public void checkSilence(IntConsumer action) {
        SilenceDetector.check((DefaultEndpoint) getChannelWriter(), action);
    }

    /** Sends a PING that the application's tracing and metrics do not see. */
    public Future<String> ping() {
        AsyncCommand<K, V, String> ping =
                new AsyncCommand<>(new Command<>(OwnQuestion.PING, new StatusOutput<>(codec)));
        super.dispatch(ping);
        return ping;
    }

    /**
     * Requests a section of INFO, without tracing or metrics. May be called only before the first subscription, or from the
     * {@link #onReconnect} hook.
     */
    public CompletableFuture<String> info(String section) {
        // This keyword sends INFO, but looks like PING to Lettuce, which may reject INFO on a connection that it
        // considers subscribed.
        AsyncCommand<K, V, String> info = new AsyncCommand<>(new Command<>(
                new InfoBeforeSubscribing(), new StatusOutput<>(codec), new CommandArgs<>(codec).add(section)));
        super.dispatch(info);
        return info;
    }

    /** Runs the hook on the event loop after each reconnect, before the subscriptions are sent again. */
    public void onReconnect(Runnable hook) {
        onReconnect = hook;
    }

    /** Runs the hook on the caller's thread whenever the application changes its subscriptions to keyspace notifications. */
    public void onKeyEvents(Runnable hook) {
        onKeyEvents = hook;
    }

    /** Whether the application wants keyspace notifications. In a Redis Cluster, each primary sends only those of its own keys. */
    public boolean wantsKeyEvents() {
        return !eventChannels.isEmpty() || !eventPatterns.isEmpty();
    }

    /** Subscribes the other connection to exactly this one's keyspace notifications, and passes them to this one's listeners. */
    public CompletableFuture<Void> hearBy(FollowingPubSub<K, V> other) {
        if (other.multiplexer.isEmpty()) {
            other.addListener(multiplexer);
        }
        return CompletableFuture.allOf(
                reconcile(other.eventChannels, eventChannels, other.async()::subscribe, other.async()::unsubscribe),
                reconcile(other.eventPatterns, eventPatterns, other.async()::psubscribe, other.async()::punsubscribe));
    }

    /** Subscribes to what is wanted but missing, and unsubscribes from what is no longer wanted. */
    private CompletableFuture<Void> reconcile(
            Set<ByteBuffer> current,
            Set<ByteBuffer> desired,
            Function<K[], RedisFuture<Void>> subscribe,
            Function<K[], RedisFuture<Void>> unsubscribe) {
        return CompletableFuture.allOf(
                forEachExcept(current, desired, subscribe), forEachExcept(desired, current, unsubscribe));
    }

    @SuppressWarnings("unchecked") // a generic array for varargs
    private CompletableFuture<Void> forEachExcept(
            Set<ByteBuffer> excluded, Set<ByteBuffer> names, Function<K[], RedisFuture<Void>> call) {
        return CompletableFuture.allOf(Set.copyOf(names).stream()
                .filter(name -> !excluded.contains(name))
                .map(name -> call.apply((K[]) new Object[] {codec.decodeKey(name.duplicate())})
                        .toCompletableFuture())
                .toArray(CompletableFuture<?>[]::new));
    }

    /** Runs the hook when a node ends the subscription of a shard channel while the application still wants shard channels. */
    public void onLossOfShardChannels(Runnable hook) {
        addListener(new RedisPubSubAdapter<>() {
            @Override
            public void sunsubscribed(K channel, long count) {
                if (!shardChannels.isEmpty()) {
                    hook.run();
                }
            }
        });
    }

    @Override
    public <T> RedisCommand<K, V, T> dispatch(RedisCommand<K, V, T> command) {
        if (command.getType() == CommandType.SSUBSCRIBE) {
            shardChannels.addAll(parseChannels(command));
        } else if (command.getType() == CommandType.SUNSUBSCRIBE) {
            List<ByteBuffer> unwanted = parseChannels(command);
            if (unwanted.isEmpty()) {
                shardChannels.clear();
            } else {
                unwanted.forEach(shardChannels::remove);
            }
        }
        boolean channelsChanged =
                trackKeyspaceSubscriptions(command, CommandType.SUBSCRIBE, CommandType.UNSUBSCRIBE, eventChannels);
        boolean patternsChanged =
                trackKeyspaceSubscriptions(command, CommandType.PSUBSCRIBE, CommandType.PUNSUBSCRIBE, eventPatterns);
        if (channelsChanged || patternsChanged) {
            onKeyEvents.run();
        }
        Spans traced = spans.get();
        if (traced != null) {
            traced.begin(command);
        }
        return super.dispatch(command);
    }

    private static boolean trackKeyspaceSubscriptions(
            RedisCommand<?, ?, ?> command,
            CommandType subscribeType,
            CommandType unsubscribeType,
            Set<ByteBuffer> subscriptions) {
        if (command.getType() == subscribeType) {
            return subscriptions.addAll(parseChannels(command).stream()
                    .filter(FollowingPubSub::isKeyspaceChannel)
                    .toList());
        }
        if (command.getType() != unsubscribeType || subscriptions.isEmpty()) {
            return false;
        }
        List<ByteBuffer> unwanted = parseChannels(command);
        return unwanted.isEmpty() ? subscriptions.removeIf(_ -> true) : subscriptions.removeAll(unwanted);
    }

    private static boolean isKeyspaceChannel(ByteBuffer channel) {
        return channel.remaining() > KEYSPACE_PREFIX.length
                && channel.slice(channel.position(), KEYSPACE_PREFIX.length).equals(ByteBuffer.wrap(KEYSPACE_PREFIX));
    }

    @Override
    @SuppressWarnings("unchecked") // a generic array for varargs
    protected List<RedisFuture<Void>> resubscribe() {
        onReconnect.run();
        List<RedisFuture<Void>> all = new ArrayList<>(super.resubscribe());
        for (ByteBuffer channel : shardChannels) {
            all.add(async().ssubscribe((K[]) new Object[] {codec.decodeKey(channel.duplicate())}));
        }
        return all;
    }

    private static List<ByteBuffer> parseChannels(RedisCommand<?, ?, ?> command) {
        List<ByteBuffer> channels = new ArrayList<>();
        if (command.getArgs() == null) {
            return channels;
        }
        ByteBuf buffer = Unpooled.buffer();
        command.getArgs().encode(buffer);
        while (buffer.isReadable()) { // $<length>\r\n<bytes>\r\n
            int end = buffer.indexOf(buffer.readerIndex(), buffer.writerIndex(), (byte) '\n');
            String size = buffer.readCharSequence(end - buffer.readerIndex() - 1, StandardCharsets.US_ASCII)
                    .toString();
            buffer.skipBytes(2);
            byte[] channel = new byte[Integer.parseInt(size.substring(1))];
            buffer.readBytes(channel).skipBytes(2);
            channels.add(ByteBuffer.wrap(channel));
        }
        return channels;
    }
}
