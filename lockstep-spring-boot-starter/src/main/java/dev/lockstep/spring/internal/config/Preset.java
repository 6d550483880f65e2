package dev.lockstep.spring.internal.config;

import java.util.LinkedHashMap;
import java.util.Map;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;

/**
 * Applies {@code lockstep.defaults}: adds the properties of that set to the environment, unless the application has set them. A set never
 * changes once it is released, and selects nothing that has no property of its own.
 */
public final class Preset implements BeanFactoryPostProcessor {

    private static final String PROPERTY = "lockstep.defaults";
    private static final String SOURCE = "lockstepDefaults";

    private final ConfigurableEnvironment environment;

    public Preset(ConfigurableEnvironment environment) {
        this.environment = environment;
    }

    /** @throws IllegalArgumentException if the property names an unknown set */
    static boolean isSelected(Environment environment) {
        String number =
                Binder.get(environment).bind(PROPERTY, String.class).orElse("1").strip();
        if (!number.equals("1") && !number.equals("2")) {
            throw new IllegalArgumentException(PROPERTY + " is '" + number
                    + "'; expected 1 (the original defaults) or 2 (the recommended defaults). A higher number"
                    + " needs a newer version of Lockstep");
        }
        return number.equals("2");
    }

    /** The properties that the preset has set, with their values. */
    public static Map<String, Object> applied(Environment environment) {
        return environment instanceof ConfigurableEnvironment configurable
                        && configurable.getPropertySources().get(SOURCE) instanceof MapPropertySource source
                ? source.getSource()
                : Map.of();
    }

    @Override
    public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
        environment.getPropertySources().remove(SOURCE); // inherited from a parent context
        if (!isSelected(environment)) {
            return;
        }
        Map<String, Object> values = new LinkedHashMap<>();
        if (!isSet("lockstep.timeout")) { // which it would override
            values.put("lockstep.wait-for-failover", true);
        }
        values.put("lockstep.max-waiting-threads", Math.max(1, WebServerPool.maxThreads(beans, environment) * 3L / 4));
        values.put("lockstep.share-waiting-limit", true);
        values.put("lockstep.caching.all-managers", true);
        values.put("lockstep.caching.defer-evictions", true);
        if (beans.containsBeanDefinition(RedissonConfiguration.BEAN)) {
            values.put(RedissonConfiguration.PROPERTY, true);
        }
        values.keySet().removeIf(this::isSet);
        environment.getPropertySources().addLast(new MapPropertySource(SOURCE, values));
    }

    private boolean isSet(String property) {
        return Binder.get(environment).bind(property, String.class).isBound();
    }
}
