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
 * The base class of a factory that replaces a {@link LettuceConnectionFactory}. Getters delegate to the original, except for two that give
 * the superclass another answer than the application. Setters throw if they would change a setting that Lockstep has connected with, since
 * sessions and near caches are tied to those servers and that database.
 */
@SuppressWarnings("deprecation") // applications still call them
abstract class FactorySettings extends LettuceConnectionFactory {

    private final LettuceConnectionFactory original;
    private final List<?> initialSettings;

    FactorySettings(LettuceConnectionFactory original) {
        this.original = original;
        initialSettings = connectionSettings(original);
        setPhase(original.getPhase());
        setAutoStartup(original.isAutoStartup());
        setEarlyStartup(original.isEarlyStartup());
        setConvertPipelineAndTxResults(original.getConvertPipelineAndTxResults());
    }

    private static List<?> connectionSettings(LettuceConnectionFactory original) {
        return Arrays.asList(
                original.getHostName(),
                original.getPort(),
                original.getDatabase(),
                original.getPassword(),
                original.getStandaloneConfiguration().getUsername(),
                Objects.hash(original.getSentinelConfiguration(), original.getClusterConfiguration()));
    }

    /** Rejects changes made through the mutable configuration objects, which Spring would apply on a restart. */
    @Override
    public void start() {
        if (!isRunning()) {
            refuseChange(
                    "Changing the factory's configuration (for example with setDatabase)",
                    initialSettings,
                    connectionSettings(original));
        }
        super.start();
    }

    private static void refuseChange(String setter, @Nullable Object current, @Nullable Object requested) {
        if (!Objects.equals(current, requested)) {
            throw new IllegalStateException(
                    setter + " cannot take effect: Lockstep has already connected with the settings of this factory."
                            + " Configure the factory with spring.data.redis.*, or in the @Bean method. For another"
                            + " server or database, declare a second factory");
        }
    }

    /**
     * Returns the original factory's value to the application, but false when the superclass is the caller. The superclass would otherwise
     * use its own cluster client and bypass Lockstep.
     */
    @Override
    public boolean isClusterAware() {
        if (!original.isClusterAware()) {
            return false;
        }
        Optional<String> method = callingSuperclassMethod();
        if (method.equals(Optional.of("getReactiveClusterConnection"))) {
            throw new InvalidDataAccessApiUsageException(
                    "Lockstep's connection factory does not support reactive commands to individual cluster nodes."
                            + " Use LockstepConnectionFactory.plain().getReactiveClusterConnection() instead");
        }
        return method.isEmpty();
    }

    /** Always true when the superclass calls it, for reactive connections: reactive commands cannot change a connection's state. */
    @Override
    public boolean getShareNativeConnection() {
        return original.getShareNativeConnection() || callingSuperclassMethod().isPresent();
    }

    /**
     * The LettuceConnectionFactory method on the call stack, if any. Its reactive methods cannot be overridden, since their return types
     * are not public, so the getters above detect them as callers.
     */
    private static Optional<String> callingSuperclassMethod() {
        return StackWalker.getInstance()
                .walk(frames -> frames.filter(
                                frame -> frame.getClassName().equals(LettuceConnectionFactory.class.getName()))
                        .findFirst()
                        .map(StackWalker.StackFrame::getMethodName));
    }

    @Override
    public LettuceClientConfiguration getClientConfiguration() {
        return original.getClientConfiguration();
    }

    @Override
    public RedisStandaloneConfiguration getStandaloneConfiguration() {
        return original.getStandaloneConfiguration();
    }

    @Override
    public @Nullable RedisSentinelConfiguration getSentinelConfiguration() {
        return original.getSentinelConfiguration();
    }

    @Override
    public @Nullable RedisClusterConfiguration getClusterConfiguration() {
        return original.getClusterConfiguration();
    }

    @Override
    public boolean isRedisSentinelAware() {
        return original.isRedisSentinelAware();
    }

    @Override
    public String getHostName() {
        return original.getHostName();
    }

    @Override
    public int getPort() {
        return original.getPort();
    }

    @Override
    public int getDatabase() {
        return original.getDatabase();
    }

    @Override
    public @Nullable String getPassword() {
        return original.getPassword();
    }

    @Override
    public boolean isUseSsl() {
        return original.isUseSsl();
    }

    @Override
    public boolean isVerifyPeer() {
        return original.isVerifyPeer();
    }

    @Override
    public boolean isStartTls() {
        return original.isStartTls();
    }

    @Override
    public @Nullable String getClientName() {
        return original.getClientName();
    }

    @Override
    public @Nullable ClientResources getClientResources() {
        return original.getClientResources();
    }

    @Override
    public long getTimeout() {
        return original.getTimeout();
    }

    @Override
    public long getShutdownTimeout() {
        return original.getShutdownTimeout();
    }

    @Override
    public boolean getValidateConnection() {
        return original.getValidateConnection();
    }

    @Override
    public boolean getEagerInitialization() {
        return original.getEagerInitialization();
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
            original.setShutdownTimeout(millis);
        } catch (IllegalStateException immutable) {
            refuseChange("setShutdownTimeout", getShutdownTimeout(), millis);
        }
    }

    @Override
    public void setShareNativeConnection(boolean on) {
        original.setShareNativeConnection(on);
    }

    @Override
    public void setValidateConnection(boolean on) {
        original.setValidateConnection(on);
    }

    @Override
    public void setEagerInitialization(boolean on) {
        original.setEagerInitialization(on);
    }

    @Override
    public void setPipeliningFlushPolicy(PipeliningFlushPolicy policy) {
        original.setPipeliningFlushPolicy(policy);
    }

    @Override
    public void setExecutor(AsyncTaskExecutor executor) {
        original.setExecutor(executor);
    }
}
