package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.readthrough.internal.format.Entry;
import dev.lockstep.readthrough.internal.format.Payload;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import io.lettuce.core.codec.RedisCodec;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A Redis entry in a near cache. A shareable value is decoded once, on the first hit. Thread-safe.
 *
 * @param <V> type of the values
 */
final class NearEntry<V> {

    /** The text before the payload; the whole text if the entry is no value. */
    final String head;

    final long dueAt;

    /** Null once the value is shared. */
    private volatile @Nullable String payload;

    // Published by the write that clears the payload.
    private @Nullable V shared;
    private String sharedStamp = "";

    private NearEntry(String text) {
        head = Entry.head(text);
        String encoded = text.substring(head.length());
        payload = encoded;
        dueAt = Payload.dueAt(encoded);
    }

    /** The value for a key with this stamp. For any other key it returns null, or fails as {@link Payload#checked} does. */
    @Nullable
    LookupResult<V> valueFor(String stamp, ValueCodec<V> codec) {
        String encoded = payload;
        if (encoded != null) {
            V value = Payload.checked(encoded, stamp, codec);
            if (value != null && !codec.isShareable(value)) {
                return LookupResult.found(value);
            }
            share(stamp, value);
        }
        return stamp.equals(sharedStamp) ? LookupResult.found(shared) : null;
    }

    private synchronized void share(String stamp, @Nullable V value) {
        if (payload != null) {
            shared = value;
            sharedStamp = stamp;
            payload = null;
        }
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
