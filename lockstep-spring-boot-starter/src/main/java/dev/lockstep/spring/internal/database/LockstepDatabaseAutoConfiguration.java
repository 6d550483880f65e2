package dev.lockstep.spring.internal.database;

import dev.lockstep.readthrough.ReadThroughMeters;
import dev.lockstep.spring.LockstepAutoConfiguration;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.cache.common.ExtendedManagers;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.Level;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.Named;
import dev.lockstep.spring.internal.database.aop.CacheAdvisorPostProcessor;
import dev.lockstep.spring.internal.database.aop.EarlyPostProcessor;
import dev.lockstep.spring.internal.database.aop.InterceptionCheck;
import dev.lockstep.spring.internal.database.eviction.CommitHook;
import dev.lockstep.spring.internal.database.jdbc.DataSourceWatcher;
import dev.lockstep.spring.internal.database.jdbc.ValueSources;
import dev.lockstep.spring.internal.support.ForeignVariableBindHandler;
import dev.lockstep.spring.internal.support.StartupFailures;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.cache.interceptor.CacheOperationSource;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.interceptor.TransactionAttributeSource;

/** Auto-configuration for database caches, enabled by {@code lockstep.cache.NAME.database}. */
@AutoConfiguration(after = LockstepAutoConfiguration.class)
@ConditionalOnProperty(name = "lockstep.enabled", havingValue = "true", matchIfMissing = true)
@Conditional(LockstepDatabaseAutoConfiguration.OnDatabaseCacheCondition.class)
@EnableConfigurationProperties(LockstepDatabaseProperties.class)
public class LockstepDatabaseAutoConfiguration {

    private static final String READ_THROUGH_CLASS = "dev.lockstep.readthrough.ReadThrough";

    private static Map<String, Named> cacheSettings(Environment environment) {
        return Binder.get(environment)
                .bindOrCreate(
                        "lockstep",
                        Bindable.of(LockstepDatabaseProperties.class),
                        new ForeignVariableBindHandler(BindHandler.DEFAULT))
                .cache();
    }

    /** The configured cache names and patterns whose consistency level matches. */
    static Set<String> cachePatterns(Environment environment, Predicate<Level> levels) {
        return cacheSettings(environment).entrySet().stream()
                .filter(entry -> entry.getValue().database() != null
                        && levels.test(entry.getValue().database()))
                .map(Map.Entry::getKey)
                .collect(Collectors.toUnmodifiableSet());
    }

    private static CacheNames cacheNames(Environment environment) {
        return new CacheNames(
                cachePatterns(environment, level -> level != Level.NONE),
                cachePatterns(environment, level -> level == Level.NONE));
    }

    static class OnDatabaseCacheCondition implements Condition {

        @Override
        public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
            return !cachePatterns(context.getEnvironment(), level -> level != Level.NONE)
                    .isEmpty();
        }
    }

    /** Proxies DataSources, also for beans that are created early, so that caches can verify which server answered a cached method. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = {READ_THROUGH_CLASS, "org.springframework.jdbc.core.JdbcTemplate"})
    static class Watching {

        @Bean
        static DataSourceWatcher lockstepConnectionWatch(
                ConfigurableListableBeanFactory beans, Environment environment) {
            return new DataSourceWatcher(
                    beans, cacheSettings(environment).values().stream().anyMatch(Named::followsAuto));
        }

        @Bean
        static EarlyPostProcessor.Registrar lockstepEarlyConnectionWatch() {
            return new EarlyPostProcessor.Registrar(DataSourceWatcher.class);
        }
    }

    /** The database caches and their hooks. Each "early" bean applies a post-processor to beans created before its registration. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = READ_THROUGH_CLASS)
    static class Caches {

        @Bean(ValueSources.BEAN)
        DatabaseCaches databaseCaches(
                ConfigurableListableBeanFactory beans,
                Environment environment,
                LockstepDatabaseProperties properties,
                ExtendedManagers managers) {
            return new DatabaseCaches(beans, environment, properties, managers);
        }

        @Bean
        static CommitHook lockstepCommitHook() {
            return new CommitHook();
        }

        @Bean
        static EarlyPostProcessor.Registrar lockstepEarlyCommitHook() {
            return new EarlyPostProcessor.Registrar(CommitHook.class);
        }

        @Bean
        static EarlyPostProcessor lockstepEarlyAnnotatedCalls(ConfigurableListableBeanFactory beans) {
            // By name, since a search by type could initialize FactoryBeans.
            return new EarlyPostProcessor(beans, beans.getBean("lockstepAnnotatedCalls", BeanPostProcessor.class));
        }

        @Bean
        @Lazy(false)
        static InterceptionCheck lockstepInterceptionCheck(
                ConfigurableListableBeanFactory beans, Environment environment, CacheAdvisorPostProcessor advisors) {
            return new InterceptionCheck(beans, advisors, cacheNames(environment));
        }

        @Bean
        static CacheAdvisorPostProcessor lockstepAnnotatedCalls(
                ConfigurableListableBeanFactory beans,
                Environment environment,
                ObjectProvider<CacheOperationSource> operations,
                ObjectProvider<PlatformTransactionManager> transactions,
                ObjectProvider<TransactionAttributeSource> attributes) {
            Set<String> preCommitPatterns = cachePatterns(environment, level -> level != Level.SOON_EQUAL);
            return new CacheAdvisorPostProcessor(
                    beans, operations, transactions, attributes, cacheNames(environment), preCommitPatterns);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = {READ_THROUGH_CLASS, "io.micrometer.core.instrument.binder.MeterBinder"})
    static class Metering {

        @Bean
        MeterBinder lockstepDatabaseCacheMeters(DatabaseCaches caches) {
            return registry ->
                    caches.forEach(values -> ReadThroughMeters.of(values).bindTo(registry));
        }
    }

    /** Fails the application's start if lockstep-readthrough is missing. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnMissingClass(READ_THROUGH_CLASS)
    static class Missing {

        @Bean
        SmartInitializingSingleton lockstepReadThroughIsMissing(
                LockstepDatabaseProperties properties, Environment environment) {
            return () -> {
                if (StartupFailures.isCachingOff(environment)) {
                    return;
                }
                Map.Entry<String, Named> first = properties.cache().entrySet().stream()
                        .filter(one -> one.getValue().database() != null
                                && one.getValue().database() != Level.NONE)
                        .findFirst()
                        .orElseThrow();
                throw StartupFailures.of(CacheNames.property("lockstep.cache", first.getKey())
                        + (first.getValue().follow().isEmpty() ? ".database" : ".follow")
                        + " is set, but lockstep-readthrough is missing. Add the dependency"
                        + " dev.lockstep:lockstep-readthrough, or remove the property");
            };
        }
    }
}
