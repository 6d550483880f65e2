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
 * Applies a post-processor to beans that are created before Spring has registered it. Spring registers an unordered post-processor only
 * after creating all other post-processors and the beans that they need, so it would miss those beans. The delegate cannot be ordered
 * itself, since it must run last, to see what the other post-processors have made of a bean.
 *
 * <p>Declared as a bean, this takes effect together with Spring's own proxies. With a {@link Registrar}, it does before any bean exists.
 */
public final class EarlyPostProcessor implements SmartInstantiationAwareBeanPostProcessor, Ordered {

    private final BeanPostProcessor delegate;
    /** True during the startup until Spring has registered the delegate. From then on, this class does nothing. */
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
            for (String name : beans.getBeanNamesForType(type, false, /* allowEagerInit= */ false)) {
                beans.addBeanPostProcessor(new EarlyPostProcessor(beans, beans.getBean(name, type)));
            }
        }

        @Override
        public int getOrder() {
            return Ordered.LOWEST_PRECEDENCE;
        }
    }
}
