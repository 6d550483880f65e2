package dev.lockstep.spring.internal.connection.setup;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.LockstepListener;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.LockstepCustomizer;
import dev.lockstep.spring.LockstepProperties;
import dev.lockstep.spring.internal.connection.FactoryClient;
import dev.lockstep.spring.internal.connection.KeyEventSetting;
import dev.lockstep.spring.internal.connection.ViewFactory;
import dev.lockstep.spring.internal.support.StartupFailures;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Promise;
import io.lettuce.core.ClientOptions;
import java.time.Duration;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.DestructionAwareBeanPostProcessor;
import org.springframework.beans.factory.config.InstantiationAwareBeanPostProcessor;
import org.springframework.core.env.Environment;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.util.unit.DataSize;

/** Replaces each {@link LettuceConnectionFactory} bean with a {@link LockstepConnectionFactory} before it starts. */
public final class FactoryReplacer
        implements BeanFactoryPostProcessor, DestructionAwareBeanPostProcessor, SmartInitializingSingleton {

    private final ConfigurableListableBeanFactory beans;
    private final Environment environment;
    private final Map<Object, LockstepConnectionFactory> replacementByOriginal =
            Collections.synchronizedMap(new IdentityHashMap<>());
    private final List<Lockstep> clients = new CopyOnWriteArrayList<>();

    public FactoryReplacer(ConfigurableListableBeanFactory beans, Environment environment) {
        this.beans = beans;
        this.environment = environment;
    }

    /**
     * Registers a post-processor early. Spring registers this one only after it has created the other post-processors, including any
     * connection factories that they depend on.
     */
    @Override
    public void postProcessBeanFactory(ConfigurableListableBeanFactory beanFactory) {
        beans.addBeanPostProcessor(new EarlyPostProcessor());
    }

    /** Fails startup if durable writes are configured for an endpoint that cannot provide them. */
    @Override
    public void afterSingletonsInstantiated() {
        List.copyOf(replacementByOriginal.values()).forEach(this::checkDurability);
    }

    /**
     * Checks that the endpoint supports writes that wait for replicas. If Redis is down, the check passes; the client later rejects
     * unsupported writes before sending them.
     */
    private void checkDurability(LockstepConnectionFactory factory) {
        LockstepProperties.Durability durability =
                beans.getBean(LockstepProperties.class).durability();
        if (!durability.isEnabled()) {
            return;
        }
        factory.client().initialConnection().await();
        // unkeptPromises() maps each guarantee that the endpoint cannot support to the reason.
        String reason = factory.lockstep().topology().unkeptPromises().get(Promise.DURABLE_WRITES);
        if (reason != null && !factory.lockstep().topology().isReplicaEndpoint()) {
            throw StartupFailures.of("lockstep.durability.replicas is " + durability.replicas() + ", but "
                    + factory.client().deployment() + " would reject every write, because " + reason + " (see"
                    + " docs/reference/conditions.md). Remove the property, or use an endpoint that reports its replication"
                    + " state");
        }
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean.getClass() != LettuceConnectionFactory.class) {
            return bean;
        }
        LettuceConnectionFactory original = (LettuceConnectionFactory) bean;
        LockstepConnectionFactory replacement;
        try {
            replacement = createReplacement(original, name, deploymentOf(original));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    StartupFailures.withAdvice(String.valueOf(e.getMessage())), e.getCause());
        }
        replacementByOriginal.put(bean, replacement);
        clients.add(replacement.lockstep());
        return replacement;
    }

    private Deployment deploymentOf(LettuceConnectionFactory original) {
        LockstepProperties properties = beans.getBean(LockstepProperties.class);
        Deployment ofFactory = FactoryDeployment.of(original, properties);
        Deployment.Builder deploymentBuilder = MasterReplicaNodesProperty.addTo(ofFactory, environment)
                .keepAliveTimeout(properties.keepAliveTimeout())
                .holdWhenIsolated(properties.holdWhenIsolated());
        // Only on request: Spring Boot ignores the property for a cluster, so existing data is in database 0.
        if (properties.selectClusterDatabase() && original.isClusterAware()) {
            deploymentBuilder.database(environment.getProperty("spring.data.redis.database", Integer.class, 0));
        }
        customizers().forEach(customizer -> customizer.customize(deploymentBuilder));
        return deploymentBuilder.build();
    }

    private Stream<LockstepCustomizer> customizers() {
        return beans.getBeanProvider(LockstepCustomizer.class).orderedStream();
    }

    private LockstepConnectionFactory createReplacement(
            LettuceConnectionFactory original, String name, Deployment deployment) {
        LockstepProperties properties = beans.getBean(LockstepProperties.class);
        LettuceClientConfiguration lettuce = original.getClientConfiguration();
        IgnoredSettings.warnOfOptions(lettuce);
        ViewFactory views = ViewFactory.of(properties, lettuce.getReadFrom());
        Lockstep.Builder builder = Lockstep.builder(deployment)
                .onRollback(properties.onRollback())
                .timeoutWithoutFailover(FactoryClient.commandTimeout(original))
                .shareWaitingLimit(properties.shareWaitingLimit());
        Optional.ofNullable(properties.waitForFailover()).ifPresent(builder::waitForFailover);
        Optional.ofNullable(properties.held().calls()).ifPresent(builder::heldCalls);
        Optional.ofNullable(properties.held().size()).map(DataSize::toBytes).ifPresent(builder::heldBytes);
        WebServerPool.maxWaitingThreads(beans, environment)
                .ifPresent(total -> builder.maxWaitingThreads(() -> shareOf(total)));
        Optional.ofNullable(properties.maxWaitingThreads()).ifPresent(builder::maxWaitingThreads);
        lettuce.getClientResources().ifPresent(builder::clientResources);
        lettuce.getClientOptions()
                .map(ClientOptions::getConfiguredProtocolVersion)
                .ifPresent(builder::protocolVersion);
        properties.keyTimeout().forEach(builder::keyTimeout);
        String preferReplicas = properties.preferReplicas();
        if (preferReplicas != null && !preferReplicas.isBlank()) {
            builder.preferReplicas(preferReplicas);
        } else {
            lettuce.getReadFrom().ifPresent(builder::preferReplicas);
        }
        KeyEventSetting keyEventSetting = new KeyEventSetting();
        builder.listener(keyEventSetting);
        beans.getBeanProvider(LockstepListener.class).orderedStream().forEach(builder::listener);
        customizers().forEach(customizer -> customizer.customize(builder));
        // Redisson repeats a write that is refused with NOREPLICAS, so the factory that replaces it does too.
        Duration noReplicasWait =
                name.equals(RedissonConfiguration.BEAN) ? RedissonConfiguration.retryTime(beans) : Duration.ZERO;
        return new LockstepConnectionFactory(
                new FactoryClient(builder, deployment, views, keyEventSetting, original, noReplicasWait));
    }

    /** How many of the web server's threads one factory may keep waiting. They are divided among the factories that lack a primary now. */
    private int shareOf(int threads) {
        long waiting =
                clients.stream().filter(client -> client.problem() != null).count();
        return (int) Math.max(1, threads / Math.max(1, waiting));
    }

    /** Spring closes only the original bean, so this closes its replacement. */
    @Override
    public void postProcessBeforeDestruction(Object bean, String name) {
        LockstepConnectionFactory replacement = replacementByOriginal.remove(bean);
        if (replacement != null) {
            clients.remove(replacement.lockstep());
            replacement.destroy();
        }
    }

    @Override
    public boolean requiresDestruction(Object bean) {
        return replacementByOriginal.containsKey(bean);
    }

    /**
     * Replaces factories until Spring has registered all post-processors. It is a separate object, since Spring would count the same one
     * twice and then log a warning for every bean.
     */
    private final class EarlyPostProcessor
            implements InstantiationAwareBeanPostProcessor, DestructionAwareBeanPostProcessor {

        /** If Redisson's factory cannot be replaced, it stands in for the replacement. Spring does not initialize or destroy it twice. */
        @Override
        public @Nullable Object postProcessBeforeInstantiation(Class<?> type, String name) {
            return name.equals(RedissonConfiguration.BEAN) ? RedissonConfiguration.fallback(beans, environment) : null;
        }

        /** Re-registers this processor to move it to the end, since other processors may still change the factory's settings. */
        @Override
        public boolean postProcessAfterInstantiation(Object bean, String name) {
            if (bean instanceof LettuceConnectionFactory && !beans.isConfigurationFrozen()) {
                beans.addBeanPostProcessor(this);
            }
            return true;
        }

        @Override
        public Object postProcessBeforeInitialization(Object bean, String name) {
            return beans.isConfigurationFrozen()
                    ? bean
                    : FactoryReplacer.this.postProcessBeforeInitialization(bean, name);
        }

        @Override
        public void postProcessBeforeDestruction(Object bean, String name) {
            FactoryReplacer.this.postProcessBeforeDestruction(bean, name);
        }

        @Override
        public boolean requiresDestruction(Object bean) {
            return FactoryReplacer.this.requiresDestruction(bean);
        }
    }
}
