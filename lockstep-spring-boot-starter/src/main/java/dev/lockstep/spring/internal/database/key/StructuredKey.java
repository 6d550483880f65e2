package dev.lockstep.spring.internal.database.key;

import dev.lockstep.spring.internal.support.reflect.PrivateField;
import java.math.BigDecimal;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.interceptor.SimpleKey;

/**
 * Pairs a key's text with its structure, so that the cache can distinguish keys with equal text, such as {@code ("a,b", "c")} and
 * {@code ("a", "b,c")}.
 *
 * @param text Spring's conversion of the key, its name in Redis. A supplier, since the cache would hash a String as part of the structure
 * @param original the object whose structure the cache hashes
 */
public record StructuredKey(Supplier<String> text, @Nullable Object original) {

    /** The key to pass to the cache: just the text, if that is unambiguous. */
    public static Object of(Object key, String text) {
        return isPlain(key) ? text : new StructuredKey(() -> text, unwrapSimpleKey(key));
    }

    public static boolean isPlain(Object key) {
        return key instanceof String
                || (key instanceof Number && !(key instanceof BigDecimal))
                || key instanceof UUID
                || key instanceof Enum;
    }

    /** Whether equal keys may have different texts, because Spring prints sets and maps in iteration order. */
    public static boolean hasUnstableText(Object key) {
        return (key instanceof Set<?> set && set.size() > 1) || (key instanceof Map<?, ?> map && map.size() > 1);
    }

    static @Nullable Object unwrapSimpleKey(@Nullable Object key) {
        return key instanceof SimpleKey && PrivateField.SIMPLE_KEY_PARAMS.get(key) instanceof Object[] params
                ? Arrays.stream(params).map(StructuredKey::unwrapSimpleKey).toList()
                : key;
    }

    @Override
    public String toString() {
        return text.get();
    }
}
