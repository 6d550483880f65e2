package dev.lockstep.spring;

import dev.lockstep.client.Lockstep;
import dev.lockstep.spring.internal.connection.setup.FactoryReplacer;
import dev.lockstep.spring.internal.connection.setup.RedissonConfiguration;
import dev.lockstep.spring.internal.connection.setup.VersionCheck;
import dev.lockstep.spring.internal.support.ForeignVariableBindHandler;
import dev.lockstep.spring.internal.support.report.ConfigurationReport;
import dev.lockstep.spring.internal.support.report.LockstepMeters;
import dev.lockstep.spring.internal.support.report.UnboundProperties;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindHandlerAdvisor;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Role;
import org.springframework.core.env.Environment;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/** Auto-configuration that runs Spring Data Redis over Lockstep, configured by {@code spring.data.redis.*} and {@code lockstep.*}. */
@AutoConfiguration(
        afterName = {
            "org.springframework.boot.autoconfigure.data.redis.RedisAutoConfiguration", // Spring Boot 3
            "org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration" // Spring Boot 4
        })
@ConditionalOnProperty(name = "lockstep.enabled", havingValue = "true", matchIfMissing = true)
@Conditional(VersionCheck.class)
@Import(RedissonConfiguration.class)
@EnableConfigurationProperties(LockstepProperties.class)
public class LockstepAutoConfiguration {

    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static ConfigurationPropertiesBindHandlerAdvisor lockstepForeignVariables() {
        return ForeignVariableBindHandler::new;
    }

    @Bean
    static FactoryReplacer lockstepFactoryExchange(ConfigurableListableBeanFactory beans, Environment environment) {
        return new FactoryReplacer(beans, environment);
    }

    @Bean
    static UnboundProperties lockstepUnreadProperties(ListableBeanFactory beans, Environment environment) {
        return new UnboundProperties(beans, environment);
    }

    @Bean
    static ConfigurationReport lockstepConfigurationReport(
            ConfigurableApplicationContext context, UnboundProperties unread) {
        return new ConfigurationReport(context, unread);
    }

    /** The client behind the application's connections. Lazy, since tests may have no real factory. */
    @Bean(destroyMethod = "")
    @Lazy
    @ConditionalOnMissingBean
    @ConditionalOnSingleCandidate(RedisConnectionFactory.class)
    Lockstep lockstep(RedisConnectionFactory factory) {
        if (factory instanceof LockstepConnectionFactory lockstepFactory) {
            return lockstepFactory.lockstep();
        }
        throw new IllegalStateException(
                "No Lockstep instance is available: the application's RedisConnectionFactory is a "
                        + factory.getClass().getName() + ", but Lockstep requires a LettuceConnectionFactory");
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(name = "io.micrometer.core.instrument.binder.MeterBinder")
    static class Metering {

        @Bean
        LockstepMeters lockstepMeters(ObjectProvider<RedisConnectionFactory> factories) {
            return new LockstepMeters(factories);
        }
    }
}
