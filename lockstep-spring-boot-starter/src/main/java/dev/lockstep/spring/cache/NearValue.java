package dev.lockstep.spring.cache;

import dev.lockstep.spring.internal.ImmutableTypes;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.codec.RedisCodec;
import java.nio.ByteBuffer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A value as it is kept in this JVM: its bytes, and the object made of them if all callers may have the same.
 *
 * <p>Otherwise each caller gets its own object, as from Redis, since it may change the object. Thread-safe.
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
    private volatile @Nullable Object shared;

    NearValue(byte[] bytes) {
        this.bytes = bytes;
    }

    /** The object that {@code reader} makes of the bytes. */
    @Nullable
    Object object(Function<byte[], @Nullable Object> reader) {
        Object known = shared;
        if (known != null) {
            return known;
        }
        Object made = reader.apply(bytes);
        if (made != null && ImmutableTypes.is(made.getClass())) {
            shared = made;
        }
        return made;
    }
}
