package dev.lockstep.spring.internal.connection.setup;

import static dev.lockstep.spring.internal.support.reflect.RedissonAccessor.invokeGetter;

import dev.lockstep.spring.internal.connection.LazyClusterFactory;
import dev.lockstep.spring.internal.support.reflect.RedissonAccessor;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.ReadFrom;
import io.lettuce.core.SslOptions;
import io.lettuce.core.resource.ClientResources;
import java.net.URL;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.RedisStaticMasterReplicaConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * Copies addresses, database, credentials and TLS from the client behind Redisson's connection factory. Only that client knows them: they
 * may come from Spring's properties, Redisson's YAML, a customizer or the application's code. It uses reflection, since some getters are
 * protected, and others have moved between Redisson 3 and 4.
 */
final class RedissonSettings {

    /** {@code redis[s]://[[USER:]PASSWORD@]HOST:PORT}, or the same with {@code valkey}. An IPv6 host may be in brackets. */
    private static final Pattern ADDRESS = Pattern.compile(
            "(?:redis|valkey)(?<tls>s)?://(?:(?:(?<user>[^:]*):)?(?<password>.*)@)?\\[?(?<host>[^/\\]]+)]?:(?<port>\\d+)(?:[/?].*)?");

    /** The fallback for newer Redisson releases, which use a random retry delay with this mean instead of a fixed interval. */
    private static final int RETRY_INTERVAL_MILLIS = 1500;

    private final Object config;
    private final Object serversConfig;

    RedissonSettings(RedisConnectionFactory factory) {
        Object target = Objects.requireNonNullElse(AopProxyUtils.getSingletonTarget(factory), factory);
        config = RedissonAccessor.clientOf(target)
                .flatMap(client -> invokeGetter(client, "getConfig"))
                .orElseThrow(() -> unsupported("settings, because the client does not expose its configuration"));
        // In Redisson's order of precedence.
        serversConfig = Stream.of(
                        "MasterSlaveServers", "SingleServer", "SentinelServers", "ClusterServers", "ReplicatedServers")
                .flatMap(mode -> invokeGetter(config, "get" + mode + "Config").stream())
                .findFirst()
                .orElseThrow(() -> unsupported("connection mode"));
    }

    /** @throws IllegalStateException if Redisson has a setting without which Lockstep would connect differently */
    LettuceConnectionFactory toLettuce(@Nullable ClientResources resources) {
        for (String hook : List.of("NatMapper", "CommandMapper", "CredentialsResolver")) {
            String redissonsDefault = "org\\.redisson\\..*\\.Default" + hook;
            if (values("get" + hook)
                    .anyMatch(value -> !value.getClass().getName().matches(redissonsDefault))) {
                throw unsupported(hook);
            }
        }
        List<Matcher> addresses = addresses();
        Matcher first = addresses.get(0);
        RedisConfiguration redis = topology(addresses.stream()
                .map(address -> new NodeAddress(address.group("host"), Integer.parseInt(address.group("port"))))
                .toList());
        if (redis instanceof RedisConfiguration.WithDatabaseIndex indexed) {
            indexed.setDatabase(get("getDatabase", Integer.class).orElseThrow(() -> unsupported("database")));
        }
        authenticate((RedisConfiguration.WithAuthentication) redis, first);

        var client = LettuceClientConfiguration.builder();
        client.commandTimeout(retryTime());
        // Redisson reads from replicas by default, and these reads must not move to the primary.
        values("getReadMode")
                .findFirst()
                .map(Object::toString)
                .filter(mode -> !mode.equals("MASTER"))
                .ifPresent(mode -> client.readFrom(ReadFrom.ANY));
        Optional.ofNullable(resources).ifPresent(client::clientResources);
        text("getClientName").ifPresent(client::clientName);
        ClientOptions.Builder options = ClientOptions.builder();
        if (first.group("tls") != null) {
            client.useSsl();
            options.sslOptions(sslOptions());
        }
        client.clientOptions(
                redis instanceof RedisClusterConfiguration
                        ? LazyClusterFactory.forCluster(options.build())
                        : options.build());
        return new LettuceConnectionFactory(redis, client.build());
    }

    /** The addresses of whichever mode is configured, as matches of {@link #ADDRESS}. Never empty. */
    private List<Matcher> addresses() {
        List<Matcher> addresses = Stream.of(
                        "getAddress",
                        "getMasterAddress",
                        "getSlaveAddresses",
                        "getSentinelAddresses",
                        "getNodeAddresses")
                .flatMap(this::values)
                .<Object>flatMap(value -> value instanceof Collection<?> several ? several.stream() : Stream.of(value))
                .map(address -> ADDRESS.matcher(address.toString()))
                .toList();
        if (addresses.isEmpty() || !addresses.stream().allMatch(Matcher::matches)) {
            throw unsupported("address, which does not have the form redis://HOST:PORT");
        }
        return addresses;
    }

    /** About as long as Redisson retries a call. */
    Duration retryTime() {
        long retryMillis = get("getRetryAttempts", Integer.class).orElse(0).longValue()
                * get("getRetryInterval", Integer.class).orElse(RETRY_INTERVAL_MILLIS);
        return Duration.ofMillis(Math.max(get("getTimeout", Integer.class).orElse(0), retryMillis));
    }

    private RedisConfiguration topology(List<NodeAddress> nodes) {
        Optional<String> primaryName = text("getMasterName");
        if (primaryName.isPresent()) {
            RedisSentinelConfiguration sentinel = new RedisSentinelConfiguration().master(primaryName.get());
            nodes.forEach(node -> sentinel.sentinel(node.host(), node.port()));
            return sentinel;
        }
        if (invokeGetter(config, "getClusterServersConfig").equals(Optional.of(serversConfig))) {
            RedisClusterConfiguration cluster = new RedisClusterConfiguration();
            nodes.forEach(node -> cluster.clusterNode(node.host(), node.port()));
            return cluster;
        }
        NodeAddress first = nodes.get(0);
        if (nodes.size() == 1) {
            return new RedisStandaloneConfiguration(first.host(), first.port());
        }
        var listed = new RedisStaticMasterReplicaConfiguration(first.host(), first.port());
        nodes.stream().skip(1).forEach(node -> listed.addNode(node.host(), node.port()));
        return listed;
    }

    private void authenticate(RedisConfiguration.WithAuthentication redis, Matcher address) {
        Optional<String> user = userInfo(address, "user");
        Optional<String> password = userInfo(address, "password");
        if (redis instanceof RedisSentinelConfiguration sentinel) {
            text("getUsername").ifPresent(redis::setUsername);
            text("getPassword").ifPresent(redis::setPassword);
            user.or(() -> text("getSentinelUsername")).ifPresent(sentinel::setSentinelUsername);
            // Redisson falls back to the data nodes' password. A sentinel without a password accepts any in HELLO.
            password.or(() -> text("getSentinelPassword"))
                    .or(() -> text("getPassword"))
                    .ifPresent(sentinel::setSentinelPassword);
        } else {
            user.or(() -> text("getUsername")).ifPresent(redis::setUsername);
            password.or(() -> text("getPassword")).ifPresent(redis::setPassword);
        }
    }

    private static Optional<String> userInfo(Matcher address, String group) {
        return Optional.ofNullable(address.group(group))
                .filter(text -> !text.isEmpty())
                .map(text -> URLDecoder.decode(text, StandardCharsets.UTF_8));
    }

    private SslOptions sslOptions() {
        if (values("getSslVerificationMode").anyMatch(mode -> !mode.toString().equals("STRICT"))
                || !get("isSslEnableEndpointIdentification", Boolean.class).orElse(true)) {
            throw unsupported("TLS settings, because they disable host name verification");
        }
        SslOptions.Builder ssl = SslOptions.builder();
        text("getSslKeystoreType").ifPresent(ssl::keyStoreType);
        get("getSslTruststore", URL.class)
                .ifPresent(store ->
                        ssl.truststore(store, text("getSslTruststorePassword").orElse("")));
        get("getSslKeystore", URL.class)
                .ifPresent(store -> ssl.keystore(
                        store, text("getSslKeystorePassword").orElse("").toCharArray()));
        get("getSslTrustManagerFactory", TrustManagerFactory.class).ifPresent(ssl::trustManager);
        get("getSslKeyManagerFactory", KeyManagerFactory.class).ifPresent(ssl::keyManager);
        get("getSslProtocols", String[].class).ifPresent(ssl::protocols);
        get("getSslCiphers", String[].class).ifPresent(ssl::cipherSuites);
        return ssl.build();
    }

    private Optional<String> text(String getter) {
        return get(getter, String.class).filter(text -> !text.isBlank());
    }

    private <T> Optional<T> get(String getter, Class<T> type) {
        return values(getter).findFirst().map(type::cast);
    }

    /** The getter's results on the top-level config and on that of the servers. Redisson 4 has many at both, and prefers the first. */
    private Stream<Object> values(String getter) {
        return Stream.of(config, serversConfig).flatMap(level -> invokeGetter(level, getter).stream());
    }

    private static IllegalStateException unsupported(String setting) {
        return new IllegalStateException("Lockstep cannot copy Redisson's " + setting
                + ". To use Lockstep, declare a LettuceConnectionFactory bean for the same servers");
    }
}
