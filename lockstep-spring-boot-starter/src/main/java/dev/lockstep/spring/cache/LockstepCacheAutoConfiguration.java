package dev.lockstep.spring.cache;

import dev.lockstep.spring.LockstepAutoConfiguration;
import dev.lockstep.spring.LockstepProperties;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.Environment;

/** Spring Cache in Redis, with near caches and without failures, as {@code spring.cache.*} and {@code lockstep.*} say. */
@AutoConfiguration(after = LockstepAutoConfiguration.class)
@ConditionalOnProperty(name = "lockstep.enabled", havingValue = "true", matchIfMissing = true)
@EnableConfigurationProperties(LockstepCacheProperties.class)
public class LockstepCacheAutoConfiguration {

    @Bean
    static CacheManagerReplacer lockstepCacheExchange(
            ConfigurableListableBeanFactory beans,
            ObjectProvider<LockstepProperties> client,
            ObjectProvider<LockstepCacheProperties> properties) {
        return new CacheManagerReplacer(beans, client, properties);
    }

    @Bean
    @Lazy(false)
    static IneffectiveSettings lockstepIdleCacheSettings(
            ConfigurableListableBeanFactory beans,
            Environment environment,
            CacheManagerReplacer replacer,
            LockstepCacheProperties properties) {
        return new IneffectiveSettings(beans, environment, replacer, properties);
    }

    /** Counters for monitoring, beside those of Spring Boot. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "io.micrometer.core.instrument.binder.MeterBinder")
    static class Metering {

        @Bean
        CacheMeters lockstepCacheMeters(CacheManagerReplacer replacer, LockstepCacheProperties properties) {
            return new CacheMeters(replacer, properties.nearCache().keySet());
        }
    }
}
