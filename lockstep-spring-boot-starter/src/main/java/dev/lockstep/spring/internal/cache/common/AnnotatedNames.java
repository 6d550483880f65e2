package dev.lockstep.spring.internal.cache.common;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.cache.interceptor.CacheOperation;
import org.springframework.cache.interceptor.CacheOperationSource;
import org.springframework.cache.interceptor.CacheableOperation;

/** Finds the caches that annotations name, so that a misspelt name in a property does not pass for a cache that works. */
public final class AnnotatedNames {

    private AnnotatedNames() {}

    /** The operations of the beans that exist now, by cache name. */
    public static Map<String, List<CacheOperation>> findOperations(ConfigurableListableBeanFactory beans) {
        return findOperations(beans, BeanMethod.allOf(beans));
    }

    /** As {@link #findOperations}, with the lazy beans that do not exist yet. */
    public static Map<String, List<CacheOperation>> findDeclaredOperations(ConfigurableListableBeanFactory beans) {
        return findOperations(beans, Stream.concat(BeanMethod.allOf(beans), BeanMethod.allOfLazy(beans)));
    }

    private static Map<String, List<CacheOperation>> findOperations(
            ConfigurableListableBeanFactory beans, Stream<BeanMethod> methods) {
        Map<String, List<CacheOperation>> operationsByCache = new TreeMap<>();
        CacheOperationSource annotations =
                beans.getBeanProvider(CacheOperationSource.class).getIfUnique();
        methods.flatMap(method -> method.operations(annotations))
                .forEach(operation -> operation
                        .getCacheNames()
                        .forEach(name -> operationsByCache
                                .computeIfAbsent(name, any -> new ArrayList<>())
                                .add(operation)));
        return operationsByCache;
    }

    public static List<String> cacheableNames(Map<String, List<CacheOperation>> operations) {
        return operations.entrySet().stream()
                .filter(entry -> entry.getValue().stream().anyMatch(CacheableOperation.class::isInstance))
                .map(Map.Entry::getKey)
                .toList();
    }
}
