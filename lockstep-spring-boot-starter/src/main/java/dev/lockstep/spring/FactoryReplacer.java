package dev.lockstep.spring;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.LockstepListener;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Promise;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.DestructionAwareBeanPostProcessor;
import org.springframework.beans.factory.config.InstantiationAwareBeanPostProcessor;
import org.springframework.core.env.Environment;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Replaces each {@link LettuceConnectionFactory} bean with a {@link LockstepConnectionFactory} before it starts. */
final class FactoryReplacer
        implements BeanFactoryPostProcessor, DestructionAwareBeanPostProcessor, SmartInitializingSingleton {

    private final ConfigurableListableBeanFactory beans;
    private final Environment environment;
    private final IdentityHashMap<Object, LockstepConnectionFactory> exchanged = new IdentityHashMap<>();

    FactoryReplacer(ConfigurableListableBeanFactory beans, Environment environment) {
        this.beans = beans;
        this.environment = environment;
    }

    /** Spring would add this only after it has made the other processors, and the factories that they need. */
    @Override
    public void postProcessBeanFactory(ConfigurableListableBeanFactory same) {
        beans.addBeanPostProcessor(new Early());
    }

    /** Refuses what an endpoint cannot do. */
    @Override
    public void afterSingletonsInstantiated() {
        List<LockstepConnectionFactory> made;
        synchronized (exchanged) {
            made = List.copyOf(exchanged.values());
        }
        made.forEach(this::checkDurability);
    }

    /** If Redis is down the application starts all the same, and the client refuses each such write before it is sent. */
    private void checkDurability(LockstepConnectionFactory factory) {
        LockstepProperties.Durability wanted =
                beans.getBean(LockstepProperties.class).durability();
        if (!wanted.isAsked()) {
            return;
        }
        factory.contact().await();
        String reason = factory.lockstep().topology().unkeptPromises().get(Promise.DURABLE_WRITES);
        if (reason != null) {
            throw new IllegalStateException("lockstep.durability.replicas is " + wanted.replicas() + ", but "
                    + factory.deployment() + " would refuse each write. "
                    + Promise.describe(Map.of(Promise.DURABLE_WRITES, reason))
                    + " Remove the property, or use an endpoint that shows its replication");
        }
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean.getClass() != LettuceConnectionFactory.class) {
            return bean;
        }
        LockstepConnectionFactory made = over((LettuceConnectionFactory) bean, name);
        synchronized (exchanged) {
            exchanged.put(bean, made);
        }
        return made;
    }

    private LockstepConnectionFactory over(LettuceConnectionFactory plain, String name) {
        LockstepProperties own = beans.getBean(LockstepProperties.class);
        ClientProperties client = beans.getBean(ClientProperties.class);
        ObjectProvider<LockstepCustomizer> customizers = beans.getBeanProvider(LockstepCustomizer.class);
        IgnoredSettings.warnOfOptions(environment, plain.getClientConfiguration(), own, client);
        Views views = Views.of(own, plain.getClientConfiguration().getReadFrom(), client.preferReplicas());
        Deployment.Builder where = ListedNodes.addTo(FactoryDeployment.of(plain, own), environment)
                .holdWhenIsolated(client.holdWhenIsolated());
        if (name.equals(RedissonConfiguration.BEAN) && !environment.containsProperty("lockstep.timeout")) {
            where.timeout(RedissonConfiguration.callTimeout(beans, own.timeout()));
        }
        customizers.orderedStream().forEach(customizer -> customizer.customize(where));
        Deployment deployment = where.build();
        Lockstep.Builder builder = Lockstep.builder(deployment)
                .onRollback(own.onRollback())
                .waitForFailover(client.waitForFailover())
                .heldCalls(own.held().calls())
                .heldBytes(own.held().size().toBytes());
        Optional.ofNullable(client.maxWaitingThreads()).ifPresent(builder::maxWaitingThreads);
        plain.getClientConfiguration().getClientResources().ifPresent(builder::clientResources);
        client.keyTimeout().forEach(builder::keyTimeout);
        views.preference().accept(builder);
        KeyEventSetting events = new KeyEventSetting();
        builder.listener(events);
        beans.getBeanProvider(LockstepListener.class).orderedStream().forEach(builder::listener);
        customizers.orderedStream().forEach(customizer -> customizer.customize(builder));
        // An application starts whether or not its servers do.
        return new LockstepConnectionFactory(builder.connectLater(), deployment, views, events, plain);
    }

    /** Spring closes only the original bean, so this closes its replacement. */
    @Override
    public void postProcessBeforeDestruction(Object bean, String name) {
        LockstepConnectionFactory made;
        synchronized (exchanged) {
            made = exchanged.remove(bean);
        }
        if (made != null) {
            made.destroy();
        }
    }

    @Override
    public boolean requiresDestruction(Object bean) {
        synchronized (exchanged) {
            return exchanged.containsKey(bean);
        }
    }

    /** Stands in until Spring has added all processors. Spring would count the same object twice, and warn of every bean. */
    private final class Early implements InstantiationAwareBeanPostProcessor, DestructionAwareBeanPostProcessor {

        /** Moves behind the processors that were added since, which may change the factory's settings. */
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
