package dev.lockstep.readthrough;

import io.lettuce.core.codec.RedisCodec;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A text of Redis as a near cache has it: the value is made of it once, when it is first shown. Thread-safe.
 *
 * @param <V> type of the values
 */
final class NearText<V> {

    /** What it says before the payload; all of it if it is no value. */
    final String head;

    final long dueAt;

    private String payload;
    private @Nullable V value;
    /** The stamp of the key for which the value was made; null before that. */
    private volatile @Nullable String madeFor;

    private NearText(String text) {
        head = Entry.head(text);
        payload = text.substring(head.length());
        dueAt = Payload.dueAt(payload);
    }

    /** Makes the value, once, and says whether it is that of this key. Fails as {@link Payload#checked} does. */
    boolean make(String key, ValueCodec<V> codec) {
        if (madeFor == null) {
            synchronized (this) {
                if (madeFor == null) {
                    value = Payload.checked(payload, key, codec);
                    payload = "";
                    madeFor = key;
                }
            }
        }
        return key.equals(madeFor);
    }

    /** The value that was made; null if the key has none. */
    @Nullable
    V value() {
        return value;
    }

    /** Nothing is written through a near cache. */
    static <V> RedisCodec<String, NearText<V>> codec() {
        return new RedisCodec<>() {
            @Override
            public String decodeKey(ByteBuffer bytes) {
                return Texts.CODEC.decodeKey(bytes);
            }

            @Override
            public ByteBuffer encodeKey(String key) {
                return Texts.CODEC.encodeKey(key);
            }

            @Override
            public NearText<V> decodeValue(ByteBuffer bytes) {
                return new NearText<>(Texts.CODEC.decodeValue(bytes));
            }

            @Override
            public ByteBuffer encodeValue(NearText<V> value) {
                throw new UnsupportedOperationException("Only for reading");
            }
        };
    }
}
