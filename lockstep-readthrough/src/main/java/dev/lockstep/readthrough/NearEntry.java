package dev.lockstep.readthrough;

import io.lettuce.core.codec.RedisCodec;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A Redis entry in a near cache. Its value is decoded once, on the first hit. Thread-safe.
 *
 * @param <V> type of the values
 */
final class NearEntry<V> {

    /** The text before the payload; the whole text if the entry is no value. */
    final String head;

    final long dueAt;

    private String payload;
    private @Nullable V value;
    /** The stamp of the key for which the value was made; null before that. */
    private volatile @Nullable String madeFor;

    private NearEntry(String text) {
        head = Entry.head(text);
        payload = text.substring(head.length());
        dueAt = Payload.dueAt(payload);
    }

    /** Decodes the value once, and returns whether it belongs to this key. Fails as {@link Payload#checked} does. */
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

    /** The decoded value; null if the key has none. */
    @Nullable
    V value() {
        return value;
    }

    /** Nothing is written through a near cache. */
    static <V> RedisCodec<String, NearEntry<V>> codec() {
        return new RedisCodec<>() {
            @Override
            public String decodeKey(ByteBuffer bytes) {
                return RedisEntries.CODEC.decodeKey(bytes);
            }

            @Override
            public ByteBuffer encodeKey(String key) {
                return RedisEntries.CODEC.encodeKey(key);
            }

            @Override
            public NearEntry<V> decodeValue(ByteBuffer bytes) {
                return new NearEntry<>(RedisEntries.CODEC.decodeValue(bytes));
            }

            @Override
            public ByteBuffer encodeValue(NearEntry<V> value) {
                throw new UnsupportedOperationException("Only for reading");
            }
        };
    }
}
