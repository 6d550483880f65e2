package dev.lockstep.spring.internal.support.report;

import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.LockstepProperties;
import dev.lockstep.spring.internal.connection.setup.IgnoredSettings;
import dev.lockstep.spring.internal.connection.setup.RedissonConfiguration;
import dev.lockstep.spring.internal.support.EffectiveSettings;
import dev.lockstep.spring.internal.support.reflect.PrivateField;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.core.env.Environment;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.util.StringUtils;
import org.springframework.util.function.SingletonSupplier;

/** Reports the effective configuration in the startup log and in health details: connection factories, caches, and ignored properties. */
public final class ConfigurationReport implements ApplicationListener<ContextRefreshedEvent> {

    private static final Logger log = LoggerFactory.getLogger(ConfigurationReport.class);

    private static final String WITHOUT_LOCKSTEP = "does not use Lockstep. ";
    private static final String IGNORED = "ignored ";

    private record Report(Map<String, String> entries, boolean hasWarning) {}

    private record FactoryStatus(String text, boolean warns) {
        static FactoryStatus bypassing(String reason) {
            return new FactoryStatus(WITHOUT_LOCKSTEP + reason, /* warns= */ true);
        }
    }

    private final ConfigurableApplicationContext context;
    private final ConfigurableListableBeanFactory beans;
    /** Advice for each misspelt or otherwise unbound {@code lockstep.*} property, by property name. */
    private final Supplier<Map<String, String>> unboundProperties;

    private final Map<String, String> missingFields = PrivateField.missing();

    public ConfigurationReport(ConfigurableApplicationContext context, UnboundProperties unbound) {
        this.context = context;
        this.beans = context.getBeanFactory();
        // Computed once, since it is too slow for each health check.
        this.unboundProperties = SingletonSupplier.of(unbound::report);
    }

    @Override
    public void onApplicationEvent(ContextRefreshedEvent event) {
        if (!context.equals(event.getApplicationContext())) {
            return; // of a child context
        }
        Report report = report();
        Map<String, String> entries = report.entries();
        StringBuilder block = new StringBuilder("Lockstep configuration:");
        entries.forEach((subject, text) -> block.append(String.format("%n  %s: %s", subject, text)));
        if (report.hasWarning()) {
            log.warn("{}", block);
        } else if (!entries.isEmpty()) {
            log.info("{}", block);
        }
    }

    /** The report's lines, keyed by {@code factory NAME}, {@code cache NAME} or {@code ignored PROPERTY}. Contacts no server. */
    public Map<String, String> entries() {
        return report().entries();
    }

    private Report report() {
        Map<String, String> caches = new TreeMap<>();
        Map<String, String> ignored = new TreeMap<>(unboundProperties.get());
        beans.getBeanProvider(EffectiveSettings.class).orderedStream().forEach(settings -> {
            settings.caches().forEach((name, text) -> caches.merge(name, text, ConfigurationReport::join));
            ignored.putAll(settings.ineffectiveProperties());
        });

        Map<String, String> entries = new LinkedHashMap<>();
        List<LockstepConnectionFactory> factories = new ArrayList<>();
        boolean allCreated = true;
        boolean hasWarning = false;
        for (String name : beans.getBeanNamesForType(RedisConnectionFactory.class, true, /* allowEagerInit= */ false)) {
            boolean created = beans.containsSingleton(name); // a lazy factory stays lazy
            allCreated &= created;
            // If Redisson's factory could not be replaced, the bean of its replacement is that same factory again.
            boolean mayBeDuplicate = created && name.equals(RedissonConfiguration.BEAN);
            if (created && beans.getBean(name) instanceof LockstepConnectionFactory factory) {
                factories.add(factory);
                entries.put(
                        "factory " + name, "uses Lockstep, " + factory.client().deployment());
            } else if (!mayBeDuplicate) {
                FactoryStatus status = describeNonLockstepFactory(name, created);
                entries.put("factory " + name, status.text());
                hasWarning |= status.warns();
            }
        }
        ignored.putAll(settingsIgnoredBy(factories, allCreated));
        caches.forEach((name, text) -> entries.put("cache " + name, text));
        ignored.forEach((property, reason) -> entries.put(IGNORED + property, reason));
        missingFields.forEach((field, consequence) -> entries.put(
                "unsupported library version (no field " + field + ")",
                consequence + ". Upgrade Lockstep, or downgrade that library"));
        hasWarning |= !missingFields.isEmpty();
        hasWarning |=
                ignored.keySet().stream().anyMatch(property -> StringUtils.startsWithIgnoreCase(property, "lockstep"));
        return new Report(entries, hasWarning);
    }

    /** @param allCreated false if a lazy factory may still turn out to use Lockstep */
    private Map<String, String> settingsIgnoredBy(List<LockstepConnectionFactory> factories, boolean allCreated) {
        Environment environment = context.getEnvironment();
        Map<String, String> ignored = new TreeMap<>();
        if (!factories.isEmpty()) {
            LockstepProperties properties = beans.getBean(LockstepProperties.class);
            ignored.putAll(IgnoredSettings.withFactories(factories, environment, properties));
        } else if (allCreated) {
            ignored.putAll(IgnoredSettings.withoutFactory(environment));
        }
        if (RedissonConfiguration.isRequested(environment)
                && !beans.containsBeanDefinition(RedissonConfiguration.BEAN)) {
            ignored.put(
                    RedissonConfiguration.PROPERTY,
                    "It applies only if the application's single connection factory is declared as a"
                            + " RedissonConnectionFactory, without @Primary");
        }
        return ignored;
    }

    static String join(String first, String second) {
        return first + "; " + second;
    }

    /**
     * Explains why a factory bean was not replaced by Lockstep's. Redisson's factory is a special case: its bean always stays, and
     * {@code RedissonConfiguration} can add a {@code @Primary} factory for the same servers beside it.
     */
    private FactoryStatus describeNonLockstepFactory(String name, boolean created) {
        Class<?> type = beans.getType(name, false);
        if (type == null || (!created && type.isAssignableFrom(LettuceConnectionFactory.class))) {
            return new FactoryStatus("not created yet", /* warns= */ false);
        }
        if (RedissonConfiguration.isReplaced(type, beans)) {
            String obstacle = created
                    ? RedissonConfiguration.whyNotReplaceable(beans.getBean(name, RedisConnectionFactory.class))
                    : null;
            if (obstacle != null) {
                return FactoryStatus.bypassing(obstacle);
            }
            // Find the beans that depend on Redisson's factory, but not on its replacement.
            List<String> dependents = Stream.of(beans.getDependentBeans(name))
                    .filter(dependent -> !dependent.equals(RedissonConfiguration.BEAN)
                            && !List.of(beans.getDependenciesForBean(dependent)).contains(RedissonConfiguration.BEAN))
                    .toList();
            return dependents.isEmpty()
                    ? new FactoryStatus("replaced by " + RedissonConfiguration.BEAN, /* warns= */ false)
                    : FactoryStatus.bypassing("It is still injected into " + String.join(", ", dependents)
                            + ". To use Lockstep there, inject the interface RedisConnectionFactory, without a"
                            + " qualifier");
        }
        if (RedissonConfiguration.isApplicable(beans)
                && !beans.getBean(LockstepProperties.class).replaceRedissonFactory()) {
            String choice = RedissonConfiguration.PROPERTY + " is false";
            return new FactoryStatus(WITHOUT_LOCKSTEP + choice, /* warns= */ false);
        }
        if (type == LettuceConnectionFactory.class) {
            return FactoryStatus.bypassing(
                    "Spring did not post-process this bean: it was registered manually, comes from a FactoryBean, or"
                            + " was created too early. Declare it with a @Bean method, and inject it into any"
                            + " BeanFactoryPostProcessor through an ObjectProvider");
        }
        boolean jedis = "jedis".equalsIgnoreCase(context.getEnvironment().getProperty("spring.data.redis.client-type"));
        return FactoryStatus.bypassing("Its class is " + type.getName()
                + ", but Lockstep requires a plain LettuceConnectionFactory"
                + (jedis ? ". Remove spring.data.redis.client-type" : ""));
    }
}
