package dev.lockstep.drill.internal.database;

import java.lang.invoke.MethodType;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.MalformedURLException;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/** Calls classes that a drill loads only at run time. */
final class Reflection {

    private Reflection() {}

    static URL[] jarUrls(Path file) {
        if (!Files.isRegularFile(file)) {
            throw new IllegalArgumentException(file + " is not a file; expected a jar");
        }
        try {
            return new URL[] {file.toUri().toURL()};
        } catch (MalformedURLException e) {
            throw new IllegalArgumentException(e);
        }
    }

    static <T> T proxy(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(Reflection.class.getClassLoader(), new Class<?>[] {type}, handler));
    }

    /** Throws what the method throws. */
    static Object invoke(Method method, Object target, Object... arguments) throws Exception {
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException e) {
            throw e.getCause() instanceof Exception cause ? cause : e;
        }
    }

    /** Calls the public method that takes these arguments; a static one if the target is a class. */
    static Object call(Object target, String name, Object... arguments) throws Exception {
        Class<?> type = target instanceof Class<?> targetClass ? targetClass : target.getClass();
        Method method = Arrays.stream(type.getMethods())
                .filter(candidate ->
                        candidate.getName().equals(name) && candidate.getParameterCount() == arguments.length)
                .filter(candidate -> IntStream.range(0, arguments.length)
                        .allMatch(i -> boxed(candidate.getParameterTypes()[i]).isInstance(arguments[i])))
                // Prefer an overload without an Object parameter: a list of keys would also match the overload for a
                // single key.
                .min(Comparator.comparing(
                        candidate -> List.of(candidate.getParameterTypes()).contains(Object.class)))
                .orElseThrow(() -> new NoSuchMethodException(type.getName() + "." + name));
        return invoke(method, target, arguments);
    }

    private static Class<?> boxed(Class<?> type) {
        return MethodType.methodType(type).wrap().returnType();
    }
}
