package dev.lockstep.spring.internal.cache;

import dev.lockstep.spring.LockstepAutoConfiguration;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.Environment;

/**
 * Auto-configuration that adds near caches and tolerance of Redis outages to Spring Cache, configured by {@code spring.cache.*} and
 * {@code lockstep.*}.
 */
@AutoConfiguration(after = LockstepAutoConfiguration.class)
@ConditionalOnProperty(name = "lockstep.enabled", havingValue = "true", matchIfMissing = true)
@EnableConfigurationProperties(LockstepCacheProperties.class)
public class LockstepCacheAutoConfiguration {

    @Bean
    static CacheManagerPostProcessor lockstepCacheExchange(ConfigurableListableBeanFactory beans) {
        return new CacheManagerPostProcessor(beans);
    }

    @Bean
    @Lazy(false)
    static CacheReport lockstepCacheReport(Environment environment, CacheManagerPostProcessor managers) {
        return new CacheReport(environment, managers);
    }

    /** Counters for monitoring, beside those of Spring Boot. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "io.micrometer.core.instrument.binder.MeterBinder")
    static class Metering {

        @Bean
        CacheMeters lockstepCacheMeters(CacheManagerPostProcessor managers) {
            return new CacheMeters(managers.features());
        }
    }
}
