package dev.lockstep.spring.internal.connection.setup;

import dev.lockstep.spring.LockstepProperties;
import dev.lockstep.spring.internal.support.reflect.PrivateField;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Deployment.Mode;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Tls;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.SslOptions;
import io.lettuce.core.SslVerifyMode;
import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisNode;
import org.springframework.data.redis.connection.RedisPassword;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.RedisStaticMasterReplicaConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.util.StringUtils;

/** Builds a {@link Deployment} (addresses, credentials, timeouts and TLS) from a Spring Data Redis factory. */
public final class FactoryDeployment {
    /* The settings are read from the factory rather than from properties. The factory also reflects service connections and customizers,
     * has the same type in every Spring Boot release, and may have been built by the application itself. */

    private static final int SENTINEL_PORT = 26379;
    /** The socket timeout fails no call, but triggers a check of the server. So Spring's command timeout replaces it only if shorter. */
    private static final Duration DEFAULT_SOCKET_TIMEOUT = Duration.ofMillis(250);

    private final LettuceConnectionFactory factory;
    private final LettuceClientConfiguration clientConfiguration;

    private FactoryDeployment(LettuceConnectionFactory factory) {
        this.factory = factory;
        this.clientConfiguration = factory.getClientConfiguration();
    }

    /** @throws IllegalArgumentException if Lockstep cannot use these settings; the message says what to do */
    public static Deployment of(LettuceConnectionFactory factory, LockstepProperties properties) {
        return new FactoryDeployment(factory).deployment(properties);
    }

    private Deployment deployment(LockstepProperties properties) {
        RedisConfiguration configuration =
                Objects.requireNonNullElseGet(configuration(), factory::getStandaloneConfiguration);
        Deployment.Builder builder = switch (configuration) {
            case RedisSentinelConfiguration sentinel -> sentinelBuilder(sentinel);
            case RedisClusterConfiguration cluster ->
                builder(Mode.CLUSTER, cluster).seeds(addresses(cluster.getClusterNodes(), RedisURI.DEFAULT_REDIS_PORT));
            case RedisStaticMasterReplicaConfiguration nodes ->
                builder(Mode.STANDALONE, nodes)
                        .seeds(nodes.getNodes().stream()
                                .map(node -> new NodeAddress(node.getHostName(), node.getPort()))
                                .toList())
                        .database(nodes.getDatabase());
            case RedisStandaloneConfiguration server -> standaloneBuilder(server);
            default -> standaloneBuilder(factory.getStandaloneConfiguration());
        };
        clientConfiguration
                .getRedisCredentialsProviderFactory()
                .map(provider -> provider.createCredentialsProvider(configuration))
                .ifPresent(builder::credentials);
        clientConfiguration.getClientName().ifPresent(builder::clientName);
        applyTimeouts(builder, properties);
        applyTls(builder);
        return builder.build();
    }

    /** Reads the field, since Spring Data has a getter for each kind of configuration except the static one. */
    private @Nullable RedisConfiguration configuration() {
        if (!PrivateField.FACTORY_CONFIGURATION.exists()) {
            return factory.getSentinelConfiguration() != null
                    ? factory.getSentinelConfiguration()
                    : factory.getClusterConfiguration();
        }
        return (RedisConfiguration) PrivateField.FACTORY_CONFIGURATION.get(factory);
    }

    private Deployment.Builder standaloneBuilder(RedisStandaloneConfiguration server) {
        if (factory.getSocketConfiguration() != null) {
            throw new IllegalArgumentException(
                    "Unix domain sockets are not supported: Lockstep connects over TCP only. Set"
                            + " spring.data.redis.host, or set lockstep.enabled=false");
        }
        return builder(Mode.STANDALONE, server)
                .seed(server.getHostName(), server.getPort())
                .database(server.getDatabase());
    }

    private Deployment.Builder sentinelBuilder(RedisSentinelConfiguration sentinel) {
        Deployment.Builder builder = builder(Mode.SENTINEL, sentinel)
                .seeds(addresses(sentinel.getSentinels(), SENTINEL_PORT))
                .primaryName(
                        sentinel.getMaster() == null
                                ? null
                                : sentinel.getMaster().getName())
                .database(sentinel.getDatabase());
        String password = passwordText(sentinel.getSentinelPassword());
        if (password != null) {
            builder.sentinelCredentials(blankToNull(sentinel.getSentinelUsername()), password);
        }
        clientConfiguration
                .getRedisCredentialsProviderFactory()
                .ifPresent(
                        provider -> builder.sentinelCredentials(provider.createSentinelCredentialsProvider(sentinel)));
        return builder;
    }

    private static Deployment.Builder builder(Mode mode, RedisConfiguration.WithAuthentication login) {
        Deployment.Builder builder = Deployment.builder(mode);
        String password = passwordText(login.getPassword());
        return password == null ? builder : builder.credentials(blankToNull(login.getUsername()), password);
    }

    private static @Nullable String passwordText(RedisPassword password) {
        return password.toOptional().map(String::new).orElse(null);
    }

    private static @Nullable String blankToNull(@Nullable String text) {
        return StringUtils.hasText(text) ? text : null;
    }

    private static List<NodeAddress> addresses(Iterable<? extends RedisNode> nodes, int defaultPort) {
        List<NodeAddress> addresses = new ArrayList<>();
        for (RedisNode node : nodes) {
            addresses.add(new NodeAddress(
                    String.valueOf(node.getHost()), node.getPort() == null ? defaultPort : node.getPort()));
        }
        return addresses;
    }

    private void applyTimeouts(Deployment.Builder builder, LockstepProperties properties) {
        Optional.ofNullable(properties.timeout()).ifPresent(builder::timeout);
        Duration commandTimeout = clientConfiguration.getCommandTimeout();
        if (properties.socketTimeout() != null) {
            builder.socketTimeout(properties.socketTimeout());
        } else if (commandTimeout.compareTo(DEFAULT_SOCKET_TIMEOUT) < 0 && !commandTimeout.isZero()) {
            builder.socketTimeout(commandTimeout);
        }
        Duration connectTimeout = clientConfiguration
                .getClientOptions()
                .map(ClientOptions::getSocketOptions)
                .map(SocketOptions::getConnectTimeout)
                .orElse(SocketOptions.DEFAULT_CONNECT_TIMEOUT_DURATION);
        if (isSetExplicitly(connectTimeout)) {
            builder.connectTimeout(connectTimeout);
        }
    }

    @SuppressWarnings("ReferenceEquality") // the user's 10 s equal Lettuce's default, but are another object
    private static boolean isSetExplicitly(Duration connectTimeout) {
        return connectTimeout != SocketOptions.DEFAULT_CONNECT_TIMEOUT_DURATION;
    }

    private void applyTls(Deployment.Builder builder) {
        if (!clientConfiguration.isUseSsl()) {
            return;
        }
        if (clientConfiguration.isStartTls()) {
            throw new IllegalArgumentException(
                    "STARTTLS is not supported: Lockstep uses TLS from the start of a connection. Remove"
                            + " startTls(), or set lockstep.enabled=false");
        }
        SslVerifyMode verify = clientConfiguration.getVerifyMode();
        SslOptions options = clientConfiguration
                .getClientOptions()
                .map(ClientOptions::getSslOptions)
                .orElse(ClientOptions.DEFAULT_SSL_OPTIONS);
        // The Tls names no files, and only decides whether host names are checked. The SSLContext does all the rest.
        builder.tls(new Tls(verify == SslVerifyMode.FULL ? SslVerifyMode.FULL : SslVerifyMode.CA, null, null, null));
        JdkSslContext context = sslContext(options, verify);
        builder.sslContext(context.context(), effectiveParameters(context, options));
    }

    /** The protocols and cipher suites of a connection that Lettuce would open with these options. */
    private static SSLParameters effectiveParameters(JdkSslContext context, SslOptions options) {
        SSLEngine engine = context.newEngine(ByteBufAllocator.DEFAULT);
        engine.setSSLParameters(options.createSSLParameters());
        return new SSLParameters(engine.getEnabledCipherSuites(), engine.getEnabledProtocols());
    }

    /** The TLS context from the options that Spring made of an {@code SslBundle}. */
    private static JdkSslContext sslContext(SslOptions options, SslVerifyMode verify) {
        try {
            SslContextBuilder builder = options.createSslContextBuilder();
            if (verify == SslVerifyMode.NONE) {
                builder.sslProvider(SslProvider.JDK).trustManager(InsecureTrustManagerFactory.INSTANCE);
            }
            if (builder.build() instanceof JdkSslContext jdk) {
                return jdk;
            }
        } catch (IOException | GeneralSecurityException e) {
            throw new IllegalArgumentException("Invalid TLS settings: " + e.getMessage(), e);
        }
        throw new IllegalArgumentException(
                "Lockstep needs the JDK TLS provider; remove openSslProvider() from the SslOptions");
    }
}
