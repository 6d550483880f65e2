package dev.lockstep.spring.internal.support.reflect;

import java.lang.reflect.Method;
import java.util.Optional;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.util.ReflectionUtils;

/** Reads Redisson's configuration, whose getters differ between releases, and are not all public. */
public final class RedissonAccessor {

    private RedissonAccessor() {}

    /** The client behind a {@code RedissonConnectionFactory}. */
    public static Optional<Object> clientOf(Object factory) {
        DirectFieldAccessor fields = new DirectFieldAccessor(factory);
        return fields.isReadableProperty("redisson")
                ? Optional.ofNullable(fields.getPropertyValue("redisson"))
                : Optional.empty();
    }

    /** Empty if this release has no such getter. */
    public static Optional<Object> invokeGetter(Object target, String getter) {
        Method method = ReflectionUtils.findMethod(target.getClass(), getter);
        if (method == null) {
            return Optional.empty();
        }
        ReflectionUtils.makeAccessible(method);
        return Optional.ofNullable(ReflectionUtils.invokeMethod(method, target));
    }
}
