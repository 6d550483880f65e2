package dev.lockstep.spring.internal.cache.common;

import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Collection;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.cache.interceptor.CacheOperation;
import org.springframework.cache.interceptor.CacheOperationSource;
import org.springframework.core.BridgeMethodResolver;
import org.springframework.core.DecoratingProxy;
import org.springframework.util.ReflectionUtils;

/** A method of a bean, which may have cache annotations. */
public record BeanMethod(Method method, Class<?> beanClass) {

    /** The methods of the singletons that exist now, and may have a cache advisor. Creates no bean. */
    public static Stream<BeanMethod> allOf(ConfigurableListableBeanFactory beans) {
        return Stream.of(beans.getSingletonNames()).flatMap(name -> {
            Object singleton = beans.getSingleton(name);
            if (singleton instanceof FactoryBean<?>) { // of a repository or a mapper
                Class<?> product = beans.getType(name, false);
                return product != null && product.isInterface() ? allOf(product) : Stream.empty();
            }
            return singleton instanceof Advised proxy
                    ? allOf(AopUtils.getTargetClass(proxy), proxy.getProxiedInterfaces())
                    : Stream.empty();
        });
    }

    /** The methods of the lazy beans that do not exist yet, as far as their definitions tell the class. Creates no bean. */
    public static Stream<BeanMethod> allOfLazy(ConfigurableListableBeanFactory beans) {
        // Unlike the list of all definitions, this skips abstract beans and those whose class cannot be loaded.
        return Stream.of(beans.getBeanNamesForType(Object.class, true, false))
                .filter(name -> !beans.containsSingleton(name)
                        && beans.containsBeanDefinition(name)
                        && beans.getBeanDefinition(name).isLazyInit())
                .flatMap(name -> Stream.ofNullable(beans.getType(name, false)))
                .filter(type -> !type.getName().startsWith("org.springframework."))
                .flatMap(BeanMethod::allOf);
    }

    public static Stream<BeanMethod> allOf(Class<?> beanClass) {
        try {
            return allOf(beanClass, beanClass.getInterfaces()).toList().stream();
        } catch (IllegalStateException | LinkageError e) {
            return Stream.empty(); // a method's signature names a missing class, so Spring finds no annotations either
        }
    }

    private static Stream<BeanMethod> allOf(Class<?> beanClass, Class<?>[] interfaces) {
        return Stream.concat(Stream.of(interfaces), Stream.of(beanClass))
                .filter(type -> !Proxy.isProxyClass(type) && type != Advised.class && type != DecoratingProxy.class)
                .flatMap(type -> Stream.of(ReflectionUtils.getAllDeclaredMethods(type)))
                .map(method -> new BeanMethod(method, beanClass));
    }

    /** The method whose parameter names a key expression uses. */
    public Method implementation() {
        return Proxy.isProxyClass(beanClass)
                ? BridgeMethodResolver.findBridgedMethod(method)
                : AopUtils.getMostSpecificMethod(method, beanClass);
    }

    public Stream<CacheOperation> operations(@Nullable CacheOperationSource source) {
        Collection<CacheOperation> operations = source == null ? null : source.getCacheOperations(method, beanClass);
        return operations == null ? Stream.empty() : operations.stream();
    }
}
