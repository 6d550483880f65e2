package dev.lockstep.spring.internal.connection;

import java.lang.reflect.Method;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.core.ScanOptions;

/** Reports calls of Spring Data's key and string commands to a listener. */
record ObservedCommands(Object target, KeyCommandListener listener) implements InterfaceProxy {

    private static final Set<String> DELETE_METHODS = Set.of("del", "delex", "unlink", "getDel");
    private static final Set<String> ACCESS_METHODS =
            Set.of("exists", "getEx", "expire", "pExpire", "expireAt", "pExpireAt", "applyExpiration");

    @Override
    public @Nullable Object call(Method method, @Nullable Object @Nullable [] arguments) throws Throwable {
        String name = method.getName();
        Object firstArgument = arguments == null ? null : arguments[0];
        try {
            Object result = InterfaceProxy.invokeOn(target, method, arguments);
            Object operand = firstArgument instanceof ScanOptions options ? options.getBytePattern() : firstArgument;
            if ((name.equals("keys") || name.equals("scan")) && operand instanceof byte[] pattern) {
                listener.onSearch(pattern);
            }
            return result;
        } finally {
            if (DELETE_METHODS.contains(name)) {
                listener.onDelete(keys(firstArgument));
            } else if (ACCESS_METHODS.contains(name)) {
                listener.onAccess(keys(firstArgument));
            }
        }
    }

    private static byte[][] keys(@Nullable Object argument) {
        if (argument instanceof byte[] key) {
            return new byte[][] {key};
        }
        return argument instanceof byte[][] keys ? keys : new byte[0][];
    }
}
