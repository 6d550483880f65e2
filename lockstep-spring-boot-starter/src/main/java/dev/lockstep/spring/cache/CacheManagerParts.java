package dev.lockstep.spring.cache;

import java.lang.reflect.Method;
import java.util.Map;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.util.ReflectionUtils;

/** Reads the settings of a {@link RedisCacheManager} that only its protected methods return. */
final class CacheManagerParts {

    private CacheManagerParts() {}

    static RedisCacheWriter writer(RedisCacheManager of) {
        return (RedisCacheWriter) ask(of, "getCacheWriter");
    }

    static RedisCacheConfiguration defaults(RedisCacheManager of) {
        return (RedisCacheConfiguration) ask(of, "getDefaultCacheConfiguration");
    }

    @SuppressWarnings("unchecked")
    static Map<String, RedisCacheConfiguration> configurations(RedisCacheManager of) {
        return (Map<String, RedisCacheConfiguration>) ask(of, "getInitialCacheConfiguration");
    }

    private static Object ask(RedisCacheManager of, String question) {
        Method method = ReflectionUtils.findMethod(RedisCacheManager.class, question);
        Object answer = null;
        if (method != null) {
            ReflectionUtils.makeAccessible(method);
            answer = ReflectionUtils.invokeMethod(method, of);
        }
        if (answer == null) {
            throw new IllegalStateException(
                    "this release of Spring Data Redis has no RedisCacheManager." + question + "()");
        }
        return answer;
    }
}
