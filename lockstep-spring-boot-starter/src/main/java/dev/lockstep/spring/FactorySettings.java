package dev.lockstep.spring;

import io.lettuce.core.resource.ClientResources;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.core.task.AsyncTaskExecutor;
import org.springframework.dao.InvalidDataAccessApiUsageException;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnection.PipeliningFlushPolicy;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * The getters and setters of a replaced factory. The original factory keeps the settings. Those that Lockstep has connected with
 * cannot change, since sessions and near caches belong to these servers and this database.
 */
@SuppressWarnings("deprecation") // applications still call them
abstract class FactorySettings extends LettuceConnectionFactory {

    private final LettuceConnectionFactory plain;
    private final List<?> connectedTo;

    FactorySettings(LettuceConnectionFactory plain) {
        this.plain = plain;
        connectedTo = target(plain);
        setPhase(plain.getPhase());
        setAutoStartup(plain.isAutoStartup());
        setEarlyStartup(plain.isEarlyStartup());
        setConvertPipelineAndTxResults(plain.getConvertPipelineAndTxResults());
    }

    private static List<?> target(LettuceConnectionFactory plain) {
        return Arrays.asList(
                plain.getHostName(),
                plain.getPort(),
                plain.getDatabase(),
                plain.getPassword(),
                plain.getStandaloneConfiguration().getUsername(),
                Objects.hash(plain.getSentinelConfiguration(), plain.getClusterConfiguration()));
    }

    /** The objects that the getters return have setters, too, which Spring reads at each start. */
    @Override
    public void start() {
        if (!isRunning()) {
            refuseChange("setDatabase, or another setter of the factory's configuration", connectedTo, target(plain));
        }
        super.start();
    }

    private static void refuseChange(String setter, @Nullable Object present, @Nullable Object wanted) {
        if (!Objects.equals(present, wanted)) {
            throw new IllegalStateException(
                    setter + " cannot take effect: Lockstep has already connected with the settings of this"
                            + " factory. Set it by spring.data.redis.*, or in the @Bean method. For another server or database,"
                            + " declare a second factory");
        }
    }

    /** To Spring's own factory a cluster has to look like one server, or it would bypass Lockstep. */
    @Override
    public boolean isClusterAware() {
        if (!plain.isClusterAware()) {
            return false;
        }
        Optional<String> method = callingMethodOfSpring();
        if (method.equals(Optional.of("getReactiveClusterConnection"))) {
            throw new InvalidDataAccessApiUsageException("Commands to single nodes do not go over Lockstep: use"
                    + " getReactiveClusterConnection() of LockstepConnectionFactory.plain()");
        }
        return method.isEmpty();
    }

    /** Reactive calls always share: none of them can change a connection. */
    @Override
    public boolean getShareNativeConnection() {
        return plain.getShareNativeConnection() || callingMethodOfSpring().isPresent();
    }

    /** The reactive methods cannot be overridden instead, since the classes that they return are not public. */
    private static Optional<String> callingMethodOfSpring() {
        return StackWalker.getInstance()
                .walk(frames -> frames.filter(
                                frame -> frame.getClassName().equals(LettuceConnectionFactory.class.getName()))
                        .findFirst()
                        .map(StackWalker.StackFrame::getMethodName));
    }

    @Override
    public LettuceClientConfiguration getClientConfiguration() {
        return plain.getClientConfiguration();
    }

    @Override
    public RedisStandaloneConfiguration getStandaloneConfiguration() {
        return plain.getStandaloneConfiguration();
    }

    @Override
    public @Nullable RedisSentinelConfiguration getSentinelConfiguration() {
        return plain.getSentinelConfiguration();
    }

    @Override
    public @Nullable RedisClusterConfiguration getClusterConfiguration() {
        return plain.getClusterConfiguration();
    }

    @Override
    public boolean isRedisSentinelAware() {
        return plain.isRedisSentinelAware();
    }

    @Override
    public String getHostName() {
        return plain.getHostName();
    }

    @Override
    public int getPort() {
        return plain.getPort();
    }

    @Override
    public int getDatabase() {
        return plain.getDatabase();
    }

    @Override
    public @Nullable String getPassword() {
        return plain.getPassword();
    }

    @Override
    public boolean isUseSsl() {
        return plain.isUseSsl();
    }

    @Override
    public boolean isVerifyPeer() {
        return plain.isVerifyPeer();
    }

    @Override
    public boolean isStartTls() {
        return plain.isStartTls();
    }

    @Override
    public @Nullable String getClientName() {
        return plain.getClientName();
    }

    @Override
    public @Nullable ClientResources getClientResources() {
        return plain.getClientResources();
    }

    @Override
    public long getTimeout() {
        return plain.getTimeout();
    }

    @Override
    public long getShutdownTimeout() {
        return plain.getShutdownTimeout();
    }

    @Override
    public boolean getValidateConnection() {
        return plain.getValidateConnection();
    }

    @Override
    public boolean getEagerInitialization() {
        return plain.getEagerInitialization();
    }

    @Override
    public void setHostName(String host) {
        refuseChange("setHostName", getHostName(), host);
    }

    @Override
    public void setPort(int port) {
        refuseChange("setPort", getPort(), port);
    }

    @Override
    public void setDatabase(int index) {
        refuseChange("setDatabase", getDatabase(), index);
    }

    @Override
    public void setPassword(String password) {
        refuseChange("setPassword", getPassword(), password);
    }

    @Override
    public void setUseSsl(boolean on) {
        refuseChange("setUseSsl", isUseSsl(), on);
    }

    @Override
    public void setVerifyPeer(boolean on) {
        refuseChange("setVerifyPeer", isVerifyPeer(), on);
    }

    @Override
    public void setStartTls(boolean on) {
        refuseChange("setStartTls", isStartTls(), on);
    }

    @Override
    public void setClientName(@Nullable String name) {
        refuseChange("setClientName", getClientName(), name);
    }

    @Override
    public void setClientResources(ClientResources resources) {
        refuseChange("setClientResources", getClientResources(), resources);
    }

    @Override
    public void setTimeout(long millis) {
        refuseChange("setTimeout", getTimeout(), millis);
    }

    @Override
    public void setShutdownTimeout(long millis) {
        try {
            plain.setShutdownTimeout(millis);
        } catch (IllegalStateException immutable) {
            refuseChange("setShutdownTimeout", getShutdownTimeout(), millis);
        }
    }

    @Override
    public void setShareNativeConnection(boolean on) {
        plain.setShareNativeConnection(on);
    }

    @Override
    public void setValidateConnection(boolean on) {
        plain.setValidateConnection(on);
    }

    @Override
    public void setEagerInitialization(boolean on) {
        plain.setEagerInitialization(on);
    }

    @Override
    public void setPipeliningFlushPolicy(PipeliningFlushPolicy policy) {
        plain.setPipeliningFlushPolicy(policy);
    }

    @Override
    public void setExecutor(AsyncTaskExecutor executor) {
        plain.setExecutor(executor);
    }
}
