package dev.lockstep.spring.internal.connection.setup;

import dev.lockstep.spring.internal.support.StartupFailures;
import io.lettuce.core.resource.ClientResources;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.util.ClassUtils;

/**
 * Moves an application that uses Redisson's connection factory to Lockstep, by adding a {@code @Primary} Lettuce factory for the same
 * servers. Redisson's beans stay as they are, so the order of auto-configurations does not matter, and its factory can still be injected by
 * its class. The static methods tell {@code FactoryReplacer} and the startup report whether the replacement applies.
 */
@Configuration(proxyBeanMethods = false)
public class RedissonConfiguration {

    public static final String PROPERTY = "lockstep.replace-redisson-factory";
    public static final String BEAN = "lockstepPrimaryConnectionFactory";

    /** Spring does not offer a bean to itself, so the parameter is Redisson's factory. {@code FactoryReplacer} replaces the result. */
    @Bean(BEAN)
    @Primary
    @Conditional(ReplacementEnabled.class)
    LettuceConnectionFactory primaryConnectionFactory(
            RedisConnectionFactory redisson, ObjectProvider<ClientResources> resources) {
        try {
            return new RedissonSettings(redisson).toLettuce(resources.getIfUnique());
        } catch (IllegalStateException e) {
            throw StartupFailures.of(PROPERTY + " is set, but " + e.getMessage() + ", and remove " + PROPERTY, e);
        }
    }

    /** About as long as Redisson retries a call. */
    public static Duration retryTime(ListableBeanFactory beans) {
        return findRedisson(beans)
                .map(factory -> new RedissonSettings(factory).retryTime())
                .orElse(Duration.ZERO);
    }

    /**
     * Returns Redisson's factory as a stand-in for {@link #BEAN} if its settings cannot be copied; else null. That is not known in time for
     * the bean's condition, since it needs Redisson's client. If the application has set the property, this is null, so the start fails.
     */
    public static @Nullable RedisConnectionFactory fallback(ListableBeanFactory beans, Environment environment) {
        return findRedisson(beans)
                .filter(factory -> !isRequested(environment) && whyNotReplaceable(factory) != null)
                .orElse(null);
    }

    /** Whether the application has asked for the replacement itself. */
    public static boolean isRequested(Environment environment) {
        return Binder.get(environment).bind(PROPERTY, Boolean.class).orElse(false);
    }

    /** Null if the settings of Redisson's factory can be copied. */
    public static @Nullable String whyNotReplaceable(RedisConnectionFactory redisson) {
        try {
            new RedissonSettings(redisson).toLettuce(/* resources= */ null);
            return null;
        } catch (RuntimeException e) {
            return String.valueOf(e.getMessage());
        }
    }

    private static Optional<RedisConnectionFactory> findRedisson(ListableBeanFactory beans) {
        return Stream.of(beans.getBeanNamesForType(RedisConnectionFactory.class, true, false))
                .filter(name -> !name.equals(BEAN) && isRedisson(beans.getType(name, false)))
                .findFirst()
                .map(name -> beans.getBean(name, RedisConnectionFactory.class));
    }

    static boolean isRedisson(@Nullable Class<?> factory) {
        return factory != null
                && ClassUtils.getUserClass(factory)
                        .getName()
                        .equals("org.redisson.spring.data.connection.RedissonConnectionFactory");
    }

    public static boolean isReplaced(Class<?> factory, ListableBeanFactory beans) {
        return isRedisson(factory) && beans.containsBeanDefinition(BEAN);
    }

    /**
     * Whether Redisson's factory is the only one, and is not {@code @Primary}. With several factories, adding a primary one could move a
     * template to other servers.
     */
    public static boolean isApplicable(ConfigurableListableBeanFactory beans) {
        String[] names = beans.getBeanNamesForType(RedisConnectionFactory.class, true, false);
        return names.length == 1
                && isRedisson(beans.getType(names[0], false))
                && !(beans.containsBeanDefinition(names[0])
                        && beans.getBeanDefinition(names[0]).isPrimary());
    }

    static final class ReplacementEnabled implements Condition {

        @Override
        public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
            return Binder.get(context.getEnvironment())
                            .bind(PROPERTY, Boolean.class)
                            .orElse(true)
                    && isApplicable(Objects.requireNonNull(context.getBeanFactory()));
        }
    }
}
