package dev.lockstep.spring;

import dev.lockstep.spring.internal.KeyCommandListener;
import java.lang.reflect.Method;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.core.ScanOptions;

/** Reports calls of Spring Data's key and string commands to a listener. */
record ObservedCommands(Object target, KeyCommandListener listener) implements InterfaceProxy {

    private static final Set<String> DELETING = Set.of("del", "delex", "unlink", "getDel");
    private static final Set<String> ACCESSING =
            Set.of("exists", "getEx", "expire", "pExpire", "expireAt", "pExpireAt", "applyExpiration");

    @Override
    public @Nullable Object call(Method method, @Nullable Object @Nullable [] arguments) throws Throwable {
        String name = method.getName();
        Object first = arguments == null ? null : arguments[0];
        try {
            Object result = InterfaceProxy.pass(target, method, arguments);
            Object operand = first instanceof ScanOptions options ? options.getBytePattern() : first;
            if ((name.equals("keys") || name.equals("scan")) && operand instanceof byte[] pattern) {
                listener.onSearch(pattern);
            }
            return result;
        } finally {
            if (DELETING.contains(name)) {
                listener.onDelete(keys(first));
            } else if (ACCESSING.contains(name)) {
                listener.onAccess(keys(first));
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
