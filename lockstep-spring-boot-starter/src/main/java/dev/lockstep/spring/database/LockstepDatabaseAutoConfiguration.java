package dev.lockstep.spring.database;

import dev.lockstep.readthrough.ReadThroughMeters;
import dev.lockstep.spring.LockstepAutoConfiguration;
import dev.lockstep.spring.database.LockstepDatabaseProperties.Level;
import dev.lockstep.spring.database.LockstepDatabaseProperties.Named;
import dev.lockstep.spring.internal.CacheNames;
import dev.lockstep.spring.internal.ExtendedManagers;
import dev.lockstep.spring.internal.ForeignVariables;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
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
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.interceptor.TransactionAttributeSource;

/** Spring's caches beside a database, where {@code lockstep.cache.NAME.database} wants them. */
@AutoConfiguration(after = LockstepAutoConfiguration.class)
@ConditionalOnProperty(name = "lockstep.enabled", havingValue = "true", matchIfMissing = true)
@Conditional(LockstepDatabaseAutoConfiguration.Wanted.class)
@EnableConfigurationProperties(LockstepDatabaseProperties.class)
public class LockstepDatabaseAutoConfiguration {

    private static final String LIBRARY = "dev.lockstep.readthrough.ReadThrough";

    static Set<String> caches(Environment environment, Predicate<Level> levels) {
        return Binder.get(environment)
                .bindOrCreate(
                        "lockstep",
                        Bindable.of(LockstepDatabaseProperties.class),
                        new ForeignVariables(BindHandler.DEFAULT))
                .cache()
                .entrySet()
                .stream()
                .filter(one -> one.getValue().database() != null
                        && levels.test(one.getValue().database()))
                .map(Map.Entry::getKey)
                .collect(Collectors.toUnmodifiableSet());
    }

    static class Wanted implements Condition {

        @Override
        public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
            return !caches(context.getEnvironment(), any -> true).isEmpty();
        }
    }

    /** Lets the caches see which server answers each load. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = {LIBRARY, "org.springframework.jdbc.core.JdbcTemplate"})
    static class Watching {

        @Bean
        static ConnectionWatch lockstepConnectionWatch(ConfigurableListableBeanFactory beans) {
            return new ConnectionWatch(beans);
        }
    }

    /** The database caches, and the hooks that they need. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = LIBRARY)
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
        static AnnotatedCalls lockstepAnnotatedCalls(
                BeanFactory beans,
                Environment environment,
                ObjectProvider<CacheOperationSource> operations,
                ObjectProvider<PlatformTransactionManager> transactions,
                ObjectProvider<TransactionAttributeSource> attributes) {
            return new AnnotatedCalls(
                    beans,
                    operations,
                    transactions,
                    attributes,
                    new CacheNames(caches(environment, any -> true)),
                    caches(environment, level -> level != Level.SOON_EQUAL));
        }
    }

    /** Counters for monitoring, as those of any cache that is read through. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = {LIBRARY, "io.micrometer.core.instrument.binder.MeterBinder"})
    static class Metering {

        @Bean
        MeterBinder lockstepDatabaseCacheMeters(DatabaseCaches caches) {
            return registry ->
                    caches.forEach(values -> ReadThroughMeters.of(values).bindTo(registry));
        }
    }

    /** Fails the application's start if lockstep-readthrough is missing. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnMissingClass(LIBRARY)
    static class Missing {

        @Bean
        SmartInitializingSingleton lockstepReadThroughIsMissing(LockstepDatabaseProperties properties) {
            return () -> {
                Map.Entry<String, Named> first = properties.cache().entrySet().stream()
                        .filter(one -> one.getValue().database() != null)
                        .findFirst()
                        .orElseThrow();
                throw new IllegalStateException("lockstep.cache." + first.getKey()
                        + (first.getValue().follow().isEmpty() ? ".database" : ".follow")
                        + " is set, but lockstep-readthrough is missing. Add the dependency"
                        + " dev.lockstep:lockstep-readthrough, or remove the property");
            };
        }
    }
}
