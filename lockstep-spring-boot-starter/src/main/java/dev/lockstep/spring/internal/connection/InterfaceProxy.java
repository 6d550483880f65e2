package dev.lockstep.spring.internal.connection;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import org.jspecify.annotations.Nullable;

/** A dynamic proxy for an interface whose methods differ between releases of Spring Data and Lettuce. */
public interface InterfaceProxy {

    @Nullable
    Object call(Method method, @Nullable Object @Nullable [] arguments) throws Throwable;

    static <T> T of(Class<T> type, InterfaceProxy handler) {
        return type.cast(Proxy.newProxyInstance(
                InterfaceProxy.class.getClassLoader(),
                new Class<?>[] {type},
                (proxy, method, arguments) -> handler.call(method, arguments)));
    }

    /** Calls the method on the target, and throws its exceptions unwrapped. */
    static Object invokeOn(Object target, Method method, @Nullable Object @Nullable [] arguments) throws Throwable {
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException e) {
            throw e.getTargetException();
        }
    }
}
