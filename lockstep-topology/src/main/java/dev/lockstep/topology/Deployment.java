package dev.lockstep.topology;

import dev.lockstep.topology.internal.config.Credentials;
import dev.lockstep.topology.internal.config.DeploymentUri;
import dev.lockstep.topology.internal.config.LettuceSettings;
import dev.lockstep.topology.internal.config.Login;
import dev.lockstep.topology.internal.config.TimeoutDefaults;
import dev.lockstep.topology.internal.tls.TlsSource;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisURI;
import io.netty.handler.ssl.SslContextBuilder;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import org.jspecify.annotations.Nullable;

/**
 * The addresses of a Redis deployment (a standalone server, a Sentinel group or a Redis Cluster) and the settings for connecting to it. The
 * configured addresses are called seeds; the other servers are discovered from them. Immutable; never prints a password.
 *
 * <p>{@link #parse(String)} reads a URI such as {@code redis-sentinel://:secret@10.0.0.1,10.0.0.2?timeout=5s#mymaster};
 * {@link #builder(Mode)} and {@link #toBuilder()} also offer settings that a URI cannot express.
 */
public final class Deployment {

    /** What kind of deployment the seeds belong to. */
    public enum Mode {
        /** One data node and the replicas that follow it; one of the seeds is the primary. */
        STANDALONE,
        /** A primary and its replicas that sentinels monitor under one master name; the seeds are sentinels. */
        SENTINEL,
        /** A Redis Cluster; the seeds are any of its data nodes. */
        CLUSTER
    }

    private final Builder settings;

    private Deployment(Builder settings) {
        this.settings = settings;
    }

    /**
     * Parses a URI. If it has no passwords, the data nodes' password comes from the environment variable {@code REDISCLI_AUTH}, and the
     * sentinels' password from {@code REDIS_SENTINEL_PASSWORD}.
     *
     * @throws IllegalArgumentException if the URI is invalid. The message says what was expected, and contains no password
     */
    public static Deployment parse(String uri) {
        return parse(uri, System.getenv());
    }

    /** As {@link #parse(String)} with the given environment. */
    public static Deployment parse(String uri, Map<String, String> environment) {
        DeploymentUri.Parsed parsed = new DeploymentUri(uri).parse(environment);
        Builder builder = parsed.builder();
        builder.login = parsed.login();
        builder.sentinelLogin = parsed.sentinelLogin();
        builder.firstSeedIsWriter = parsed.hasReaderEndpoint();
        return builder.keyPassword(parsed.keyPassword()).build();
    }

    /** A builder with every default and no seed. */
    public static Builder builder(Mode mode) {
        return new Builder(mode);
    }

    /** A builder that starts from this deployment. */
    public Builder toBuilder() {
        return new Builder(settings, settings.mode);
    }

    public Mode mode() {
        return settings.mode;
    }

    /** The addresses from which discovery starts, in the order given: sentinels in mode SENTINEL, else data nodes. */
    public List<NodeAddress> seeds() {
        return settings.seeds;
    }

    /** The number of the database that data connections select; default 0. */
    public int database() {
        return settings.database;
    }

    /** The user of the data nodes; null: the default user. */
    public @Nullable String username() {
        return settings.login.username();
    }

    /**
     * The password of the data nodes; null: none is sent, or a provider gives it. A password from a file is returned as it was when this
     * deployment was made; {@link #credentials()} has the present one.
     */
    public @Nullable String password() {
        return settings.login.password();
    }

    /** The user of the sentinels; null: their default user. */
    public @Nullable String sentinelUsername() {
        return settings.sentinelLogin.username();
    }

    /** The password of the sentinels, with the same rules as {@link #password()}. The data nodes' password is never sent to sentinels. */
    public @Nullable String sentinelPassword() {
        return settings.sentinelLogin.password();
    }

    /** The provider that gives the user and password of the data nodes for each new connection. */
    @SuppressWarnings("deprecation") // Lettuce 6 has no replacement for RedisCredentialsProvider
    public RedisCredentialsProvider credentials() {
        return settings.login.credentials().withTimeout(connectTimeout());
    }

    /** Asks {@link #credentials()} for the user and password of a new connection to a data node. */
    public CompletableFuture<RedisCredentials> resolveCredentials() {
        return settings.login.credentials().resolve(connectTimeout());
    }

    /**
     * <b>Internal:</b> Whether the sentinels have a password, without reading its file.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public boolean hasSentinelPassword() {
        return settings.sentinelLogin.hasPassword();
    }

    /** The name under which the sentinels know the primary; null unless the mode is SENTINEL. */
    public @Nullable String primaryName() {
        return settings.primaryName;
    }

    /** How long a whole call may take; default 15 s. The client raises the default to what a failover needs. */
    public Duration timeout() {
        return Objects.requireNonNullElse(settings.timeout, TimeoutDefaults.TIMEOUT);
    }

    /** Whether the URI or the builder has set the {@link #timeout}. */
    public boolean isTimeoutSet() {
        return settings.timeout != null;
    }

    /** How long a node may take to answer before it is suspected; default 250 ms. */
    public Duration socketTimeout() {
        return Objects.requireNonNullElse(settings.socketTimeout, TimeoutDefaults.SOCKET_TIMEOUT);
    }

    /** How long a server may take to accept a connection, and again to answer its handshake; default 1 s. */
    public Duration connectTimeout() {
        return Objects.requireNonNullElse(settings.connectTimeout, TimeoutDefaults.CONNECT_TIMEOUT);
    }

    /**
     * How long the other host may acknowledge nothing, not even TCP keepalive probes, before a connection is closed; default 15 s. A slow
     * or busy server still acknowledges them.
     */
    public Duration keepAliveTimeout() {
        return settings.keepAliveTimeout;
    }

    /**
     * How often a healthy data node is polled for its role and offset; default 250 ms. Unless this is set explicitly, an application's
     * client polls only once a second.
     */
    public Duration heartbeat() {
        return settings.heartbeat == null ? Builder.DEFAULT_HEARTBEAT : settings.heartbeat;
    }

    /** Whether {@link #socketTimeout()} was set explicitly, even if to its default value. */
    public boolean hasSocketTimeout() {
        return settings.socketTimeout != null;
    }

    /** Whether {@link #connectTimeout()} was set explicitly, even if to its default value. */
    public boolean hasConnectTimeout() {
        return settings.connectTimeout != null;
    }

    boolean hasHeartbeat() {
        return settings.heartbeat != null;
    }

    /** Whether connections send the usual handshake. False for a proxy that accepts only data commands: no HELLO, CLIENT or INFO. */
    public boolean supportsHandshake() {
        return settings.handshakeEnabled;
    }

    Deployment withoutHandshake() {
        Builder builder = toBuilder();
        builder.handshakeEnabled = false;
        return builder.build();
    }

    /** A copy that omits the user name {@code default}, because Redis 5 and proxies reject an AUTH with a user name. */
    Deployment withoutDefaultUser() {
        Builder builder = toBuilder();
        builder.login = settings.login.withoutDefaultUser();
        return builder.build();
    }

    /** Whether the first seed is the writer endpoint, and the others come from the URI option {@code readerEndpoint}. */
    boolean isFirstSeedWriter() {
        return settings.firstSeedIsWriter;
    }

    Deployment asCluster() {
        return new Builder(settings, Mode.CLUSTER).build();
    }

    /** The name that connections give themselves ({@code CLIENT LIST} shows it); null: none. */
    public @Nullable String clientName() {
        return settings.clientName;
    }

    /** How connections to data nodes are encrypted; null: they are not. */
    public @Nullable Tls tls() {
        return settings.tls;
    }

    /** How connections to sentinels are encrypted; null: they are not. By default the same as {@link #tls()}. */
    public @Nullable Tls sentinelTls() {
        return settings.sentinelTlsDiffers ? settings.sentinelTls : settings.tls;
    }

    /** Maps an address that servers announce to the one at which this process reaches that server. */
    public UnaryOperator<NodeAddress> addressTranslation() {
        return settings.addressTranslation;
    }

    /** How many sentinels must reply at startup before the primary that they name is accepted; default 1. */
    public int minimumSentinels() {
        return settings.minimumSentinels;
    }

    /**
     * Whether a client makes its calls wait while its primary is {@linkplain TopologyWatcher#isolatedPrimary isolated}, that is, may have
     * been replaced behind a network partition; default true.
     */
    public boolean holdWhenIsolated() {
        return settings.holdWhenIsolated;
    }

    /** What Lettuce needs to connect to one data node of this deployment. */
    public RedisURI dataNode(NodeAddress address) {
        return LettuceSettings.uri(this, address, settings.login, settings.tls, settings.database);
    }

    /** What Lettuce needs to connect to one sentinel of this deployment. */
    public RedisURI sentinelNode(NodeAddress address) {
        return LettuceSettings.uri(this, address, settings.sentinelLogin, sentinelTls(), 0);
    }

    /** A standalone deployment that addresses one sentinel, with the sentinel credentials and TLS settings of this one. */
    public Deployment sentinelAsServer(NodeAddress sentinel) {
        Builder server = new Builder(settings, Mode.STANDALONE);
        server.seeds = List.of(sentinel);
        server.database = 0;
        server.login = settings.sentinelLogin;
        server.sentinelLogin = Login.NONE;
        server.tls = sentinelTls();
        server.sslCustomizer = settings.sentinelSslCustomizer;
        server.sentinelTlsDiffers = false;
        server.primaryName = null;
        return server.build();
    }

    /**
     * The options of every Lettuce client that speaks to the data nodes of this deployment.
     *
     * <p>Lettuce neither reconnects nor repeats a command by itself: what it would repeat after a reconnect may have
     * been executed. It sets no time limits of its own either, since a call's limit spans several attempts.
     */
    public ClientOptions clientOptions() {
        return options(settings.sslCustomizer);
    }

    /** As {@link #clientOptions()}, for sentinels. */
    ClientOptions sentinelOptions() {
        return options(settings.sentinelSslCustomizer);
    }

    private ClientOptions options(@Nullable Consumer<SslContextBuilder> sslCustomizer) {
        return LettuceSettings.options(
                this,
                settings.login.streamsCredentials() || settings.sentinelLogin.streamsCredentials(),
                sslCustomizer);
    }

    /** The URI of this deployment, passwords masked; settings that only a builder has are left out. */
    @Override
    public String toString() {
        return DeploymentUri.format(this, settings.login, settings.sentinelLogin);
    }

    /** Collects the settings of a {@link Deployment}. Not thread-safe. */
    public static final class Builder {

        private static final Duration DEFAULT_HEARTBEAT = Duration.ofMillis(250);

        private final Mode mode;
        private List<NodeAddress> seeds = List.of();
        private int database;
        private Login login = Login.NONE;
        private Login sentinelLogin = Login.NONE;
        private @Nullable String primaryName;
        private @Nullable Duration timeout;
        private @Nullable Duration socketTimeout;
        private @Nullable Duration connectTimeout;
        private Duration keepAliveTimeout = TimeoutDefaults.KEEP_ALIVE_TIMEOUT;
        private @Nullable Duration heartbeat;
        private boolean handshakeEnabled = true;
        private boolean firstSeedIsWriter;
        private @Nullable String clientName;
        private @Nullable Tls tls;
        private @Nullable Tls sentinelTls;
        private boolean sentinelTlsDiffers;
        private TlsSource tlsSource = new TlsSource(null, null, () -> null);
        /** Installs the certificates and key of {@code tls}; null until they are loaded. */
        private @Nullable Consumer<SslContextBuilder> sslCustomizer;

        private @Nullable Consumer<SslContextBuilder> sentinelSslCustomizer;
        private UnaryOperator<NodeAddress> addressTranslation = UnaryOperator.identity();
        private int minimumSentinels = 1;
        private boolean holdWhenIsolated = true;

        private Builder(Mode mode) {
            this.mode = mode;
        }

        private Builder(Builder other, Mode mode) {
            this.mode = mode;
            seeds = other.seeds;
            database = other.database;
            login = other.login;
            sentinelLogin = other.sentinelLogin;
            primaryName = other.primaryName;
            timeout = other.timeout;
            socketTimeout = other.socketTimeout;
            connectTimeout = other.connectTimeout;
            keepAliveTimeout = other.keepAliveTimeout;
            heartbeat = other.heartbeat;
            handshakeEnabled = other.handshakeEnabled;
            firstSeedIsWriter = other.firstSeedIsWriter;
            clientName = other.clientName;
            tls = other.tls;
            sentinelTls = other.sentinelTls;
            sentinelTlsDiffers = other.sentinelTlsDiffers;
            tlsSource = other.tlsSource;
            sslCustomizer = other.sslCustomizer;
            sentinelSslCustomizer = other.sentinelSslCustomizer;
            addressTranslation = other.addressTranslation;
            minimumSentinels = other.minimumSentinels;
            holdWhenIsolated = other.holdWhenIsolated;
        }

        /** Where discovery starts: the sentinels, some nodes of a cluster, or else a list that includes the primary. */
        public Builder seeds(List<NodeAddress> seeds) {
            this.seeds = List.copyOf(seeds);
            this.firstSeedIsWriter = false;
            return this;
        }

        /** As {@link #seeds(List)}, with one address. */
        public Builder seed(String host, int port) {
            return seeds(List.of(new NodeAddress(host, port)));
        }

        /** The database that connections select. Default: 0. */
        public Builder database(int database) {
            if (database < 0) {
                throw new IllegalArgumentException("database must not be negative, but was " + database);
            }
            this.database = database;
            return this;
        }

        /** User and password of the data nodes; a null user is the default user, a null password sends none. */
        public Builder credentials(@Nullable String username, @Nullable String password) {
            this.login = new Login(username, password, null);
            return this;
        }

        /**
         * Sets the provider of the data nodes' user and password, for passwords that change and tokens that expire. Each new connection
         * asks it, within the connect timeout. If it supports streaming, open connections authenticate again with the new credentials.
         */
        @SuppressWarnings("deprecation") // Lettuce 6 has no replacement for RedisCredentialsProvider
        public Builder credentials(RedisCredentialsProvider provider) {
            this.login = new Login(null, null, Credentials.fromApplication(provider));
            return this;
        }

        /** User and password of the sentinels; as {@link #credentials(String, String)}. */
        public Builder sentinelCredentials(@Nullable String username, @Nullable String password) {
            this.sentinelLogin = new Login(username, password, null);
            return this;
        }

        /** Sets the provider of the sentinels' user and password; as {@link #credentials(RedisCredentialsProvider)}. */
        @SuppressWarnings("deprecation") // Lettuce 6 has no replacement for RedisCredentialsProvider
        public Builder sentinelCredentials(RedisCredentialsProvider provider) {
            this.sentinelLogin = new Login(null, null, Credentials.fromApplication(provider));
            return this;
        }

        /** The name under which the sentinels know the primary. */
        public Builder primaryName(@Nullable String primaryName) {
            this.primaryName = primaryName;
            return this;
        }

        /**
         * How long a whole call may take, including a failover. A blocking command gets its own time on top. Default: 15 s, which the client
         * raises to what a failover needs.
         */
        public Builder timeout(Duration timeout) {
            this.timeout = requirePositive("timeout", timeout);
            return this;
        }

        /** How long a node may stay silent before Lockstep checks whether it is down. This never fails a call. Default: 250 ms. */
        public Builder socketTimeout(Duration socketTimeout) {
            this.socketTimeout = requirePositive("socketTimeout", socketTimeout);
            return this;
        }

        /** How long a server may take to accept a connection, and again for the handshake. Default: 1 s. */
        public Builder connectTimeout(Duration connectTimeout) {
            this.connectTimeout = requirePositive("connectTimeout", connectTimeout);
            return this;
        }

        /** How long the other host may acknowledge no packet before a connection is closed. Default: 15 s. */
        public Builder keepAliveTimeout(Duration keepAliveTimeout) {
            this.keepAliveTimeout = requirePositive("keepAliveTimeout", keepAliveTimeout);
            return this;
        }

        /** How often each healthy node is polled. Default: 1 s for a client (10 s while it is idle), and 250 ms for the command. */
        public Builder heartbeat(Duration heartbeat) {
            this.heartbeat = requirePositive("heartbeat", heartbeat);
            return this;
        }

        /** The name of the connections in {@code CLIENT LIST}. */
        public Builder clientName(@Nullable String clientName) {
            if (clientName != null && !clientName.chars().allMatch(c -> c > ' ' && c < 127)) {
                throw new IllegalArgumentException(
                        "clientName contains a character that Redis does not allow; use printable ASCII without spaces");
            }
            this.clientName = clientName;
            return this;
        }

        /** TLS for data nodes, such as {@link Tls#verified()}. It also applies to sentinels, unless {@link #sentinelTls} is called. */
        public Builder tls(@Nullable Tls tls) {
            this.tls = tls;
            return resetSslCustomizers();
        }

        /** Separate TLS settings for sentinels; null disables TLS for them. */
        public Builder sentinelTls(@Nullable Tls tls) {
            this.sentinelTls = tls;
            this.sentinelTlsDiffers = true;
            return resetSslCustomizers();
        }

        /** The password of the private key or the key store in {@link Tls#keyFile()}; null: it has none. */
        public Builder keyPassword(@Nullable String password) {
            return keyPassword(() -> password);
        }

        /** A password that is read again whenever the key has changed. */
        Builder keyPassword(Supplier<@Nullable String> password) {
            this.tlsSource = new TlsSource(tlsSource.sslContext(), tlsSource.parameters(), password);
            return resetSslCustomizers();
        }

        /**
         * TLS with a context that is set up already, such as that of an {@code SslBundle} of Spring Boot. The context has the trusted
         * certificates and the client's own. A {@link Tls} then only sets whether the host name is checked, and names no files. Without a
         * {@link Tls} the host name is checked.
         */
        public Builder sslContext(@Nullable SSLContext context) {
            return sslContext(context, null);
        }

        /** As {@link #sslContext(SSLContext)}, with only the protocols and cipher suites that the parameters name. */
        public Builder sslContext(@Nullable SSLContext context, @Nullable SSLParameters parameters) {
            this.tlsSource = new TlsSource(context, parameters, tlsSource.keyPassword());
            if (context != null && tls == null) {
                tls = Tls.verified();
            }
            return resetSslCustomizers();
        }

        private Builder resetSslCustomizers() {
            sslCustomizer = null;
            sentinelSslCustomizer = null;
            return this;
        }

        /** For servers behind NAT: maps what they announce to what this process reaches. Must be pure and quick. */
        public Builder addressTranslation(UnaryOperator<NodeAddress> addressTranslation) {
            this.addressTranslation = addressTranslation;
            return this;
        }

        /** Whether calls wait while sentinels that this process cannot reach may have replaced its primary. Default: true. */
        public Builder holdWhenIsolated(boolean hold) {
            this.holdWhenIsolated = hold;
            return this;
        }

        /** How many sentinels must answer at the start. Default: 1. */
        public Builder minimumSentinels(int minimumSentinels) {
            if (minimumSentinels < 1) {
                throw new IllegalArgumentException("minimumSentinels must be at least 1, but was " + minimumSentinels);
            }
            this.minimumSentinels = minimumSentinels;
            return this;
        }

        /**
         * The deployment of these settings.
         *
         * @throws IllegalArgumentException if settings are missing or do not go together
         */
        public Deployment build() {
            if (seeds.isEmpty()) {
                throw new IllegalArgumentException("A deployment requires at least one server address");
            }
            boolean sentinel = mode == Mode.SENTINEL;
            if (sentinel && (primaryName == null || primaryName.isBlank())) {
                throw new IllegalArgumentException(
                        "The name of the primary is missing; append the name that the sentinels monitor to the URI,"
                                + " as in redis-sentinel://host:26379#mymaster");
            }
            if (!sentinel && (primaryName != null || sentinelLogin.isConfigured() || sentinelTlsDiffers)) {
                throw new IllegalArgumentException(
                        "A primary name, sentinel credentials or sentinel TLS settings are specified, but the mode is "
                                + mode + "; use redis-sentinel:// for sentinels");
            }
            if (login.username() != null && !login.hasPassword()) {
                throw new IllegalArgumentException("No password is specified for user " + login.username());
            }
            if (sentinelLogin.username() != null && !sentinelLogin.hasPassword()) {
                throw new IllegalArgumentException(
                        "No password is specified for sentinel user " + sentinelLogin.username());
            }
            Builder settings = new Builder(this, mode);
            settings.loadSslCustomizers();
            return new Deployment(settings);
        }

        private void loadSslCustomizers() {
            if (sslCustomizer == null && tls != null) {
                sslCustomizer = tlsSource.sslCustomizer(tls);
            }
            if (sentinelSslCustomizer == null) {
                Tls effectiveSentinelTls = sentinelTlsDiffers ? sentinelTls : tls;
                sentinelSslCustomizer = effectiveSentinelTls == null || effectiveSentinelTls.equals(tls)
                        ? sslCustomizer
                        : tlsSource.sslCustomizer(effectiveSentinelTls);
            }
        }

        private static Duration requirePositive(String name, Duration duration) {
            if (!duration.isPositive()) {
                throw new IllegalArgumentException(name + " must be positive, but was " + duration.toMillis() + " ms");
            }
            return duration;
        }
    }
}
