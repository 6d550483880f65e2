package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.spring.internal.cache.common.ImmutableTypes;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.codec.RedisCodec;
import java.nio.ByteBuffer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A value in the in-process near cache: its bytes, and the deserialized object if that is immutable. Otherwise each caller gets its own
 * object, as from Redis. Thread-safe.
 */
final class NearValue {

    static final RedisCodec<byte[], NearValue> CODEC = new RedisCodec<>() {
        @Override
        public byte[] decodeKey(ByteBuffer bytes) {
            return ByteArrayCodec.INSTANCE.decodeKey(bytes);
        }

        @Override
        public NearValue decodeValue(ByteBuffer bytes) {
            return new NearValue(ByteArrayCodec.INSTANCE.decodeValue(bytes));
        }

        @Override
        public ByteBuffer encodeKey(byte[] key) {
            return ByteArrayCodec.INSTANCE.encodeKey(key);
        }

        @Override
        public ByteBuffer encodeValue(NearValue value) {
            return ByteArrayCodec.INSTANCE.encodeValue(value.bytes);
        }
    };

    private final byte[] bytes;
    private volatile @Nullable Object sharedObject;

    NearValue(byte[] bytes) {
        this.bytes = bytes;
    }

    @Nullable
    Object deserialize(Function<byte[], @Nullable Object> deserializer) {
        Object cached = sharedObject;
        if (cached != null) {
            return cached;
        }
        Object decoded = deserializer.apply(bytes);
        if (decoded != null && ImmutableTypes.isImmutable(decoded.getClass())) {
            sharedObject = decoded;
        }
        return decoded;
    }
}
