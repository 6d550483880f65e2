package dev.lockstep.spring.internal.support.report;

import dev.lockstep.spring.LockstepAutoConfiguration;
import dev.lockstep.spring.internal.connection.setup.FactoryReplacer;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingClass;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/**
 * Answers {@code /actuator/health} for Redis, in the place of Spring Boot's own indicator, which sends a command and so waits out
 * a failover.
 */
@AutoConfiguration(
        after = LockstepAutoConfiguration.class,
        beforeName = {
            "org.springframework.boot.actuate.autoconfigure.data.redis.RedisHealthContributorAutoConfiguration",
            "org.springframework.boot.actuate.autoconfigure.data.redis.RedisReactiveHealthContributorAutoConfiguration",
            "org.springframework.boot.data.redis.autoconfigure.health.DataRedisHealthContributorAutoConfiguration",
            "org.springframework.boot.data.redis.autoconfigure.health.DataRedisReactiveHealthContributorAutoConfiguration"
        })
@ConditionalOnBean({FactoryReplacer.class, RedisConnectionFactory.class})
@ConditionalOnExpression("${management.health.redis.enabled:${management.health.defaults.enabled:true}}")
public class LockstepHealthAutoConfiguration {

    /** Names of beans by which an application brings its own indicator, as with Spring Boot alone. */
    private static final String INDICATOR_BEAN = "redisHealthIndicator";

    private static final String CONTRIBUTOR_BEAN = "redisHealthContributor";

    private static final String BOOT_4_INDICATOR_CLASS = "org.springframework.boot.health.contributor.HealthIndicator";

    /** The indicator with the types of Spring Boot 4. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = BOOT_4_INDICATOR_CLASS)
    static class Boot4 {

        @Bean
        @ConditionalOnMissingBean(name = {INDICATOR_BEAN, CONTRIBUTOR_BEAN})
        org.springframework.boot.health.contributor.HealthIndicator redisHealthIndicator(ListableBeanFactory beans) {
            return () -> {
                LockstepHealth health = LockstepHealth.of(beans);
                return org.springframework.boot.health.contributor.Health.status(health.isUp() ? "UP" : "DOWN")
                        .withDetails(health.details())
                        .build();
            };
        }
    }

    /** The indicator with the types of Spring Boot 3. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "org.springframework.boot.actuate.health.HealthIndicator")
    @ConditionalOnMissingClass(BOOT_4_INDICATOR_CLASS)
    static class Boot3 {

        @Bean
        @ConditionalOnMissingBean(name = {INDICATOR_BEAN, CONTRIBUTOR_BEAN})
        org.springframework.boot.actuate.health.HealthIndicator redisHealthIndicator(ListableBeanFactory beans) {
            return () -> {
                LockstepHealth health = LockstepHealth.of(beans);
                return org.springframework.boot.actuate.health.Health.status(health.isUp() ? "UP" : "DOWN")
                        .withDetails(health.details())
                        .build();
            };
        }
    }
}
