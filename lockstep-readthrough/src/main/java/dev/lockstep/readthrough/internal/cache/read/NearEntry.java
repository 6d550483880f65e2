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

/** A Redis entry in the near cache. If the codec lets callers share one object, only the first hit decodes the value. Thread-safe. */
final class NearEntry<V> {

    /** The epoch ID and generation token that precede a value's payload. For a claim or a token, it is the whole text. */
    final String header;

    final long refreshAtMillis;

    final @Nullable String label;

    /** The encoded value; null once {@link #sharedValue} has replaced it. */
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

    /** Returns the value if it was stored with this fingerprint. Otherwise throws, or returns null once the value is shared. */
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
