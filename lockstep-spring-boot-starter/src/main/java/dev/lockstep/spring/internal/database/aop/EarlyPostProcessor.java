package dev.lockstep.spring.internal.database.aop;

import java.util.Objects;
import java.util.function.BooleanSupplier;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.SmartInstantiationAwareBeanPostProcessor;
import org.springframework.beans.factory.support.AbstractBeanFactory;
import org.springframework.core.Ordered;
import org.springframework.core.PriorityOrdered;

/**
 * Stands in for an unordered post-processor until Spring registers that. Spring first creates all other post-processors, and any beans
 * that they need. The delegate itself stays unordered, since it must see what the others have made of a bean.
 *
 * <p>As a bean, this takes effect together with Spring's own proxies. {@link Registrar} puts it into effect before any bean exists.
 */
public final class EarlyPostProcessor implements SmartInstantiationAwareBeanPostProcessor, Ordered {

    private final BeanPostProcessor delegate;
    private final BooleanSupplier isEarly;

    public EarlyPostProcessor(ConfigurableListableBeanFactory beans, BeanPostProcessor delegate) {
        this.delegate = delegate;
        isEarly = () -> !beans.isConfigurationFrozen()
                && !(beans instanceof AbstractBeanFactory factory
                        && factory.getBeanPostProcessors().contains(delegate));
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        return isEarly.getAsBoolean()
                ? Objects.requireNonNullElse(delegate.postProcessBeforeInitialization(bean, name), bean)
                : bean;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        return isEarly.getAsBoolean()
                ? Objects.requireNonNullElse(delegate.postProcessAfterInitialization(bean, name), bean)
                : bean;
    }

    @Override
    public Object getEarlyBeanReference(Object bean, String name) {
        return isEarly.getAsBoolean() && delegate instanceof SmartInstantiationAwareBeanPostProcessor aware
                ? aware.getEarlyBeanReference(bean, name)
                : bean;
    }

    @Override
    public int getOrder() {
        return Ordered.LOWEST_PRECEDENCE;
    }

    /** Registers the stand-in for the post-processor bean of this type. */
    public record Registrar(Class<? extends BeanPostProcessor> type)
            implements BeanFactoryPostProcessor, PriorityOrdered {

        @Override
        public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
            for (String name : beans.getBeanNamesForType(type, false, false)) {
                beans.addBeanPostProcessor(new EarlyPostProcessor(beans, beans.getBean(name, type)));
            }
        }

        @Override
        public int getOrder() {
            return Ordered.LOWEST_PRECEDENCE;
        }
    }
}
