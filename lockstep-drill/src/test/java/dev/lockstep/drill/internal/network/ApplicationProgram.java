package dev.lockstep.drill.internal.network;

import dev.lockstep.client.Lockstep;
import dev.lockstep.drill.internal.client.CheckedWorkload;
import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.PodMain;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SetArgs;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.SslOptions;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.Delay;
import io.lettuce.core.resource.EpollProvider;
import java.io.Serializable;
import java.time.Duration;
import java.time.LocalTime;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * An application with a writer, a worker in BLPOP, and a subscriber. Their calls time out only after an hour, so whatever frees them from
 * a dead connection is the client's or the proxy's doing. Times are {@link System#nanoTime}, which on Linux all processes share.
 */
final class ApplicationProgram implements PodMain.Program<ApplicationProgram.Progress> {
    static final String CHANNEL = "news";
    static final String LARGE_KEY = "large";
    static final int KEEPALIVE_TIMEOUT_SECONDS = 10;
    private static final Duration TIMEOUT = Duration.ofHours(1);
    private static final long CALL_INTERVAL_NANOS = 50_000_000;

    enum Client {
        LOCKSTEP,
        /** Lettuce without keepalive, which never repeats a command. It opens a new connection when it has lost one. */
        PLAIN,
        /** Lettuce with keepalive and TCP_USER_TIMEOUT, which reconnects by itself and soon. */
        LETTUCE
    }

    /** @param latestNanos when the last acknowledged write began, or when the last received job or message was sent */
    record Progress(String role, long latestNanos, int failures) implements Serializable {}

    private record Connections(
            Supplier<Supplier<RedisCommands<String, String>>> forThread,
            Supplier<StatefulRedisPubSubConnection<String, String>> forSubscriber) {}

    private final Map<String, Progress> progressByRole = new ConcurrentSkipListMap<>();
    private final Queue<Long> acknowledgedNanos = new ConcurrentLinkedQueue<>();
    private String name = "";
    private String uri = "";
    private Client client = Client.LOCKSTEP;
    private @Nullable Connections connections;
    private @Nullable CheckedWorkload workload;
    private volatile boolean stopped;

    static String queueOf(String application) {
        return "jobs:" + application;
    }

    void connect(String name, Client client, String uri) {
        this.name = name;
        this.client = client;
        this.uri = uri;
        connections = switch (client) {
            case LOCKSTEP -> lockstep(uri);
            case PLAIN -> plain(uri);
            case LETTUCE -> lettuce(uri);
        };
    }

    private static Connections lockstep(String uri) {
        Lockstep lockstep = Lockstep.connect(uri);
        RedisCommands<String, String> commands =
                lockstep.primary().within(TIMEOUT).sync();
        return new Connections(() -> () -> commands, lockstep::pubSub);
    }

    private static Connections plain(String uri) {
        RedisURI address = RedisURI.create(uri);
        address.setTimeout(TIMEOUT);
        RedisClient lettuce = RedisClient.create(address);
        ClientOptions.Builder options = ClientOptions.builder()
                .autoReconnect(false)
                .socketOptions(SocketOptions.builder().keepAlive(false).build());
        if (address.isSsl()) {
            options.sslOptions(SslOptions.builder()
                    .trustManager(Network.CERTIFICATE.toFile())
                    .build());
        }
        lettuce.setOptions(options.build());
        return new Connections(
                () -> {
                    Supplier<StatefulRedisConnection<String, String>> connection = reopening(lettuce::connect);
                    return () -> connection.get().sync();
                },
                lettuce::connectPubSub);
    }

    private static Connections lettuce(String uri) {
        RedisURI address = RedisURI.create(uri);
        address.setTimeout(Duration.ofSeconds(15));
        RedisClient lettuce = RedisClient.create(
                ClientResources.builder()
                        .reconnectDelay(Delay.exponential(
                                Duration.ofMillis(50), Duration.ofSeconds(1), 2, TimeUnit.MILLISECONDS))
                        .build(),
                address);
        lettuce.setOptions(ClientOptions.builder()
                .timeoutOptions(TimeoutOptions.enabled())
                .socketOptions(SocketOptions.builder()
                        .connectTimeout(Duration.ofSeconds(2))
                        .keepAlive(SocketOptions.KeepAliveOptions.builder()
                                .enable()
                                .idle(Duration.ofSeconds(4))
                                .interval(Duration.ofSeconds(2))
                                .count(3)
                                .build())
                        .tcpUserTimeout(SocketOptions.TcpUserTimeoutOptions.builder()
                                .enable()
                                .tcpUserTimeout(Duration.ofSeconds(KEEPALIVE_TIMEOUT_SECONDS))
                                .build())
                        .build())
                .build());
        RedisCommands<String, String> commands = lettuce.connect().sync();
        return new Connections(() -> () -> commands, lettuce::connectPubSub);
    }

    private static <C extends StatefulConnection<?, ?>> Supplier<C> reopening(Supplier<C> open) {
        AtomicReference<@Nullable C> last = new AtomicReference<>();
        return () -> {
            C connection = last.get();
            if (connection == null || !connection.isOpen()) {
                connection = open.get();
                last.set(connection);
            }
            return connection;
        };
    }

    private Connections connections() {
        return Objects.requireNonNull(connections);
    }

    boolean usesEpoll() {
        return EpollProvider.isAvailable();
    }

    void startWriter() {
        Supplier<RedisCommands<String, String>> redis =
                connections().forThread().get();
        repeat("writer", () -> {
            long beganNanos = System.nanoTime();
            redis.get().incr("writes:" + name);
            acknowledgedNanos.add(System.nanoTime());
            advance("writer", beganNanos, 0);
        });
    }

    /** Starts the worker, the subscriber, and the drill's workload, which has connections of its own. */
    void startOthers(long originNanos) {
        Supplier<RedisCommands<String, String>> redis =
                connections().forThread().get();
        repeat(
                "worker",
                () -> advance(
                        "worker",
                        Long.parseLong(redis.get().blpop(0, queueOf(name)).getValue()),
                        0));
        if (client == Client.PLAIN) {
            repeat("subscriber", reopening(this::subscribe)::get);
            workload = CheckedWorkload.onPlainClient(name, connections().forThread(), originNanos);
        } else {
            subscribe();
            workload = CheckedWorkload.onLockstep(name, uri, originNanos);
        }
    }

    private StatefulRedisPubSubConnection<String, String> subscribe() {
        advance("subscriber", Long.MIN_VALUE, 0);
        StatefulRedisPubSubConnection<String, String> connection =
                connections().forSubscriber().get();
        connection.addListener(new RedisPubSubAdapter<>() {
            @Override
            public void message(String channel, String message) {
                advance("subscriber", Long.parseLong(message), 0);
            }
        });
        connection.sync().subscribe(CHANNEL);
        return connection;
    }

    private void repeat(String role, Runnable call) {
        advance(role, Long.MIN_VALUE, 0);
        Daemons.start(role, () -> {
            while (!stopped) {
                try {
                    call.run();
                } catch (RuntimeException e) {
                    System.err.println(LocalTime.now() + " " + role + ": " + e);
                    advance(role, Long.MIN_VALUE, 1);
                }
                LockSupport.parkNanos(CALL_INTERVAL_NANOS);
            }
        });
    }

    private void advance(String role, long latestNanos, int failures) {
        progressByRole.merge(
                role,
                new Progress(role, latestNanos, failures),
                (old, next) -> new Progress(role, Math.max(old.latestNanos(), latestNanos), old.failures() + failures));
    }

    /** Reads the large value, and sends it back in a write that changes nothing. Returns its length. */
    int transferLargeValue() {
        RedisCommands<String, String> redis = connections().forThread().get().get();
        String value = redis.get(LARGE_KEY);
        redis.set(LARGE_KEY, value, SetArgs.Builder.nx());
        return value.length();
    }

    /** The longest time without an acknowledged write, from the given time until now. */
    long longestPauseNanos(long sinceNanos) {
        long longestNanos = 0;
        long previousNanos = sinceNanos;
        for (long atNanos : acknowledgedNanos) {
            longestNanos = Math.max(longestNanos, atNanos - previousNanos);
            previousNanos = Math.max(previousNanos, atNanos);
        }
        return Math.max(longestNanos, System.nanoTime() - previousNanos);
    }

    CheckedWorkload.History finish() throws InterruptedException {
        stopped = true;
        return Objects.requireNonNull(workload).finish();
    }

    @Override
    public List<Progress> status() {
        return List.copyOf(progressByRole.values());
    }
}
