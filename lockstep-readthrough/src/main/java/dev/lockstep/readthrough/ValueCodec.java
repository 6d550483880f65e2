package dev.lockstep.readthrough;

import dev.lockstep.readthrough.internal.cache.format.JsonCodec;
import java.nio.charset.StandardCharsets;

/**
 * How the values of a cache are written in Redis. Must be the same in every process that shares the cache.
 *
 * @param <V> value type
 */
public interface ValueCodec<V> {

    /** The bytes of a value. */
    byte[] encode(V value);

    /**
     * The value of these bytes. If that fails, they are not what this codec has written, and the value is reloaded. So a new
     * release of an application may change its types.
     */
    V decode(byte[] bytes);

    /** Whether a near cache may give this decoded object to all callers. If not, it decodes the value for each of them. */
    default boolean isShareable(V value) {
        return true;
    }

    /** Text in UTF-8. */
    static ValueCodec<String> text() {
        return new ValueCodec<>() {
            @Override
            public byte[] encode(String value) {
                return value.getBytes(StandardCharsets.UTF_8);
            }

            @Override
            public String decode(byte[] bytes) {
                return new String(bytes, StandardCharsets.UTF_8);
            }
        };
    }

    /** JSON, as Jackson 3 writes this type ({@code tools.jackson.core:jackson-databind}, which your application brings). */
    static <V> ValueCodec<V> json(Class<V> type) {
        return JsonCodec.of(type);
    }
}
