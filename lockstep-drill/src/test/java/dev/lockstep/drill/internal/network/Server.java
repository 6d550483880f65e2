package dev.lockstep.drill.internal.network;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.sync.RedisCommands;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A Redis server on a host, perhaps beside a sentinel, and this process's connection to it. Thread-safe. */
final class Server {
    private static final RedisClient CLIENT = RedisClient.create();

    static {
        CLIENT.setOptions(ClientOptions.builder().autoReconnect(false).build());
    }

    final Host host;
    private final boolean tls;
    private volatile @Nullable StatefulRedisConnection<String, String> connection;

    Server(Host host, boolean tls) {
        this.host = host;
        this.tls = tls;
    }

    /** Starts Redis without data. */
    Server start(@Nullable Server primary) throws InterruptedException {
        return startWith(primary == null ? "" : "replicaof " + primary.host.dnsName() + " 6379\n");
    }

    /** @param settings further lines of redis.conf */
    Server startWith(String settings) throws InterruptedException {
        host.write(
                "redis.conf",
                ports(6379) + """
                save ""
                dbfilename %d.rdb
                repl-diskless-sync-delay 0
                requirepass %2$s
                masterauth %2$s
                replica-announce-ip %3$s
                """.formatted(System.nanoTime(), Network.PASSWORD, host.dnsName()) + settings);
        return startRedis();
    }

    /** Boots the host after a power loss, with the files that it had. */
    void reboot() throws InterruptedException {
        host.powerOn();
        startRedis();
        if (Files.exists(host.folder.resolve("sentinel.conf"))) {
            host.start(List.of("redis-server", "sentinel.conf", "--sentinel"));
        }
    }

    private Server startRedis() throws InterruptedException {
        host.start(List.of("redis-server", "redis.conf"));
        Network.WAITER.await(() -> connect().isOpen(), Network.START_TIMEOUT, "Redis starts on " + host);
        return this;
    }

    /** After a power loss, the sentinel goes on with the file that it had. */
    void startSentinel(String group, Server primary) {
        if (!Files.exists(host.folder.resolve("sentinel.conf"))) {
            host.write(
                    "sentinel.conf",
                    ports(26379) + """
                    sentinel resolve-hostnames yes
                    sentinel announce-hostnames yes
                    sentinel announce-ip %2$s
                    sentinel monitor %1$s %3$s 6379 2
                    sentinel auth-pass %1$s %4$s
                    sentinel down-after-milliseconds %1$s 5000
                    sentinel failover-timeout %1$s 6000
                    """.formatted(group, host.dnsName(), primary.host.dnsName(), Network.PASSWORD));
        }
        host.start(List.of("redis-server", "sentinel.conf", "--sentinel"));
    }

    /** With TLS, the next port is for this process, which uses none. */
    private String ports(int port) {
        return "protected-mode no\nport " + plainPort(port) + "\n"
                + (!tls ? "" : """
                tls-port %d
                tls-cert-file %2$s
                tls-ca-cert-file %2$s
                tls-key-file %3$s
                tls-auth-clients no
                tls-replication yes
                """.formatted(port, Network.CERTIFICATE, Network.KEY));
    }

    private int plainPort(int port) {
        return tls ? port + 1 : port;
    }

    /** Reconnects, because a sentinel closes a server's clients when it changes that server's role. */
    private synchronized StatefulRedisConnection<String, String> connect() {
        StatefulRedisConnection<String, String> current = connection;
        if (current == null || !current.isOpen()) {
            current = CLIENT.connect(RedisURI.builder()
                    .withHost(host.ip)
                    .withPort(plainPort(6379))
                    .withPassword(Network.PASSWORD.toCharArray())
                    .withTimeout(Duration.ofSeconds(10))
                    .build());
            connection = current;
        }
        return current;
    }

    synchronized StatefulRedisConnection<String, String> connection() {
        if (!isOn()) {
            throw new IllegalStateException(host + " is off");
        }
        return connect();
    }

    RedisCommands<String, String> redis() {
        return connection().sync();
    }

    boolean isOn() {
        return connection != null;
    }

    void powerOff() {
        synchronized (this) {
            connection().close();
            connection = null;
        }
        host.powerOff();
    }

    /** The reply of the host's sentinel, one element a line. */
    String askSentinel(String command) {
        return Network.run("redis-cli -h " + host.ip + " -p " + plainPort(26379) + " " + command);
    }

    /** A field of a reply to INFO; empty if there is none. */
    static String field(String info, String name) {
        Matcher line = Pattern.compile("(?m)^" + name + ":(\\S*)").matcher(info);
        return line.find() ? line.group(1) : "";
    }
}
