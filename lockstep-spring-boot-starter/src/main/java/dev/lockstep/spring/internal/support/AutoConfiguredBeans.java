package dev.lockstep.spring.internal.support;

import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/**
 * Recognizes the beans that Spring Boot's auto-configuration defines. Only these can be replaced safely, since an application may hold
 * direct references to its own beans.
 */
public final class AutoConfiguredBeans {

    private AutoConfiguredBeans() {}

    public static boolean contains(ConfigurableListableBeanFactory beans, String name) {
        String factory = beans.containsBeanDefinition(name)
                ? beans.getBeanDefinition(name).getFactoryBeanName()
                : null;
        return factory != null && factory.startsWith("org.springframework.boot.");
    }
}
