package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.readthrough.internal.cache.format.EntryFormat;
import dev.lockstep.readthrough.internal.cache.format.Payload;
import dev.lockstep.readthrough.internal.cache.format.PayloadHeader;
import dev.lockstep.readthrough.internal.cache.read.LookupResult.Hit;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import io.lettuce.core.codec.RedisCodec;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A Redis entry held in the in-process near cache. If the codec allows callers to share one object, the value is decoded only once, on the
 * first hit. Thread-safe.
 *
 * @param <V> type of the values
 */
final class NearEntry<V> {

    /**
     * The entry's validity metadata, which precedes the encoded value. For an entry that holds no cached value, such as a loader's
     * placeholder, it is the whole text.
     */
    final String header;

    final long refreshAtMillis;

    final @Nullable String label;

    /** Null once the value is shared. */
    private volatile @Nullable String payload;

    // Published by the write that clears the payload.
    private @Nullable V sharedValue;
    private String sharedFingerprint = "";

    private NearEntry(String text) {
        header = EntryFormat.header(text);
        String encoded = text.substring(header.length());
        payload = encoded;
        PayloadHeader metadata = PayloadHeader.parse(encoded);
        refreshAtMillis = metadata.refreshAtMillis();
        label = metadata.label();
    }

    /**
     * Returns the value if it was stored with this fingerprint, a hash that distinguishes keys with the same Redis name. On a mismatch,
     * returns null if the value is already decoded; otherwise decoding throws.
     */
    @Nullable
    Hit<V> valueFor(String keyFingerprint, ValueCodec<V> codec) {
        String encoded = payload;
        if (encoded != null) {
            V value = Payload.decodeVerified(encoded, keyFingerprint, codec);
            if (value != null && !codec.isShareable(value)) {
                return new Hit<>(value);
            }
            share(keyFingerprint, value);
        }
        return keyFingerprint.equals(sharedFingerprint) ? new Hit<>(sharedValue) : null;
    }

    private synchronized void share(String keyFingerprint, @Nullable V value) {
        if (payload != null) {
            sharedValue = value;
            sharedFingerprint = keyFingerprint;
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
                throw new UnsupportedOperationException("Internal error: near cache entries cannot be encoded");
            }
        };
    }
}
