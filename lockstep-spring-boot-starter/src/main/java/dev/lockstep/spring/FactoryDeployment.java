package dev.lockstep.spring;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Deployment.Mode;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Tls;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.SslOptions;
import io.lettuce.core.SslVerifyMode;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.lang.reflect.Field;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisNode;
import org.springframework.data.redis.connection.RedisPassword;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.RedisStaticMasterReplicaConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.util.ObjectUtils;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.StringUtils;

/** Builds a {@link Deployment} from the addresses and connection settings of a Spring Data Redis factory. */
final class FactoryDeployment {
    /* Read from the factory, not from properties: it has all that Spring Boot knows, from service connections and customizers
     * too, it is the same type in every release, and an application may have made it by itself. */

    private static final Logger log = LoggerFactory.getLogger(FactoryDeployment.class);

    private static final int SENTINEL_PORT = 26379;

    /** Of {@link LettuceConnectionFactory}. */
    static final String CONFIGURATION_FIELD = "configuration";

    private final LettuceConnectionFactory factory;
    private final LettuceClientConfiguration client;

    private FactoryDeployment(LettuceConnectionFactory factory) {
        this.factory = factory;
        this.client = factory.getClientConfiguration();
    }

    /** @throws IllegalArgumentException if Lockstep cannot use these settings; the message says what to do */
    static Deployment of(LettuceConnectionFactory factory, LockstepProperties own) {
        return new FactoryDeployment(factory).deployment(own);
    }

    private Deployment deployment(LockstepProperties own) {
        RedisConfiguration configuration = configuration();
        Deployment.Builder to;
        if (configuration instanceof RedisSentinelConfiguration sentinel) {
            to = sentinels(sentinel);
        } else if (configuration instanceof RedisClusterConfiguration cluster) {
            to = Deployment.builder(Mode.CLUSTER)
                    .seeds(addresses(cluster.getClusterNodes(), RedisURI.DEFAULT_REDIS_PORT));
            login(to, cluster.getUsername(), cluster.getPassword());
        } else if (configuration instanceof RedisStaticMasterReplicaConfiguration nodes) {
            to = Deployment.builder(Mode.STANDALONE)
                    .seeds(nodes.getNodes().stream()
                            .map(node -> new NodeAddress(node.getHostName(), node.getPort()))
                            .toList())
                    .database(nodes.getDatabase());
            login(to, nodes.getUsername(), nodes.getPassword());
        } else if (factory.getSocketConfiguration() != null) {
            throw new IllegalArgumentException(
                    "The server is named by a socket file, and Lockstep connects by TCP only."
                            + " Give spring.data.redis.host, or set lockstep.enabled=false");
        } else {
            RedisStandaloneConfiguration server = configuration instanceof RedisStandaloneConfiguration given
                    ? given
                    : factory.getStandaloneConfiguration();
            to = Deployment.builder(Mode.STANDALONE)
                    .seed(server.getHostName(), server.getPort())
                    .database(server.getDatabase());
            login(to, server.getUsername(), server.getPassword());
        }
        client.getRedisCredentialsProviderFactory()
                .ifPresent(provider -> to.credentials(provider.createCredentialsProvider(configuration)));
        client.getClientName().ifPresent(to::clientName);
        times(to, own);
        tls(to);
        return to.build();
    }

    /** Reads the field, since Spring Data has a getter for each kind of configuration except the static one. */
    private @Nullable RedisConfiguration configuration() {
        Field field = ReflectionUtils.findField(LettuceConnectionFactory.class, CONFIGURATION_FIELD);
        if (field == null) {
            return factory.getSentinelConfiguration() != null
                    ? factory.getSentinelConfiguration()
                    : factory.getClusterConfiguration();
        }
        ReflectionUtils.makeAccessible(field);
        return (RedisConfiguration) ReflectionUtils.getField(field, factory);
    }

    private Deployment.Builder sentinels(RedisSentinelConfiguration sentinel) {
        Deployment.Builder to = Deployment.builder(Mode.SENTINEL)
                .seeds(addresses(sentinel.getSentinels(), SENTINEL_PORT))
                .primaryName(
                        sentinel.getMaster() == null
                                ? null
                                : sentinel.getMaster().getName())
                .database(sentinel.getDatabase());
        login(to, sentinel.getUsername(), sentinel.getPassword());
        String password = text(sentinel.getSentinelPassword());
        if (password != null) {
            to.sentinelCredentials(orNull(sentinel.getSentinelUsername()), password);
        }
        client.getRedisCredentialsProviderFactory()
                .ifPresent(provider -> to.sentinelCredentials(provider.createSentinelCredentialsProvider(sentinel)));
        return to;
    }

    private static void login(Deployment.Builder to, @Nullable String user, RedisPassword password) {
        String secret = text(password);
        if (secret != null) {
            to.credentials(orNull(user), secret);
        }
    }

    private static @Nullable String text(RedisPassword password) {
        return password.toOptional().map(String::new).orElse(null);
    }

    private static @Nullable String orNull(@Nullable String text) {
        return StringUtils.hasText(text) ? text : null;
    }

    private static List<NodeAddress> addresses(Iterable<? extends RedisNode> nodes, int port) {
        List<NodeAddress> addresses = new ArrayList<>();
        for (RedisNode node : nodes) {
            addresses.add(
                    new NodeAddress(String.valueOf(node.getHost()), node.getPort() == null ? port : node.getPort()));
        }
        return addresses;
    }

    private void times(Deployment.Builder to, LockstepProperties own) {
        to.timeout(own.timeout());
        Duration command = client.getCommandTimeout();
        if (own.socketTimeout() != null) {
            to.socketTimeout(own.socketTimeout());
        } else if (command.compareTo(Duration.ofMillis(250)) < 0 && !command.isZero()) {
            to.socketTimeout(command);
        }
        Duration connect = client.getClientOptions()
                .map(ClientOptions::getSocketOptions)
                .map(SocketOptions::getConnectTimeout)
                .orElse(SocketOptions.DEFAULT_CONNECT_TIMEOUT_DURATION);
        if (isTyped(connect)) {
            to.connectTimeout(connect);
        }
    }

    @SuppressWarnings("ReferenceEquality") // the user's 10 s equal Lettuce's default, but are another object
    private static boolean isTyped(Duration connectTimeout) {
        return connectTimeout != SocketOptions.DEFAULT_CONNECT_TIMEOUT_DURATION;
    }

    private void tls(Deployment.Builder to) {
        if (!client.isUseSsl()) {
            return;
        }
        if (client.isStartTls()) {
            throw new IllegalArgumentException(
                    "STARTTLS is asked for, and Lockstep encrypts a connection from its first byte."
                            + " Remove startTls(), or set lockstep.enabled=false");
        }
        SslVerifyMode verify = verifyMode();
        to.tls(new Tls(verify, null, null, null));
        if (verify != SslVerifyMode.NONE) {
            to.sslContext(context(client.getClientOptions()
                    .map(ClientOptions::getSslOptions)
                    .orElse(ClientOptions.DEFAULT_SSL_OPTIONS)));
        }
    }

    @SuppressWarnings("deprecation") // Spring Data Redis 3.3 has only isVerifyPeer()
    private SslVerifyMode verifyMode() {
        try {
            return client.getVerifyMode();
        } catch (NoSuchMethodError e) {
            return client.isVerifyPeer() ? SslVerifyMode.FULL : SslVerifyMode.NONE;
        }
    }

    /** The TLS context from the options that Spring made of an {@code SslBundle}. */
    private static SSLContext context(SslOptions options) {
        if (!ObjectUtils.isEmpty(options.getProtocols()) || !ObjectUtils.isEmpty(options.getCipherSuites())) {
            log.warn("Lockstep ignores the ciphers and protocols of the SSL bundle, and uses those that"
                    + " the JVM allows");
        }
        try {
            SslContext made = options.createSslContextBuilder().build();
            if (made instanceof JdkSslContext jdk) {
                return jdk.context();
            }
        } catch (IOException | GeneralSecurityException e) {
            throw new IllegalArgumentException("The settings for TLS cannot be used: " + e.getMessage(), e);
        }
        throw new IllegalArgumentException(
                "Lockstep needs the JDK's provider for TLS; remove openSslProvider() from the SslOptions");
    }
}
