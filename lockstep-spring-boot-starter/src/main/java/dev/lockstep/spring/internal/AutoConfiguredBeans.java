package dev.lockstep.spring.internal;

import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/** Tells Spring Boot's beans from the application's. Only the former can be replaced: the application may still refer to its own. */
public final class AutoConfiguredBeans {

    private AutoConfiguredBeans() {}

    public static boolean contains(ConfigurableListableBeanFactory beans, String name) {
        String factory = beans.containsBeanDefinition(name)
                ? beans.getBeanDefinition(name).getFactoryBeanName()
                : null;
        return factory != null && factory.startsWith("org.springframework.boot.");
    }
}
