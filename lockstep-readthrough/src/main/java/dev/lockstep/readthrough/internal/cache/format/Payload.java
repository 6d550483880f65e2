package dev.lockstep.readthrough.internal.cache.format;

import dev.lockstep.readthrough.ValueCodec;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Encodes a cached value. A payload is a {@link PayloadHeader}, which may be empty, and a body: {@code =} followed by the value's bytes, or
 * {@code -} if the key has no value.
 */
public final class Payload {

    static final String ABSENT = "-";

    private Payload() {}

    /** A payload without a header. */
    public static <V> String encode(@Nullable V value, ValueCodec<V> codec) {
        return value == null ? ABSENT : "=" + new String(codec.encode(value), StandardCharsets.ISO_8859_1);
    }

    /** Throws whatever the codec throws for bytes that it did not write. */
    public static <V> @Nullable V decode(String payload, ValueCodec<V> codec) {
        int bodyStart = PayloadHeader.lengthIn(payload);
        if (payload.startsWith(ABSENT, bodyStart)) {
            return null;
        }
        if (!payload.startsWith("=", bodyStart)) {
            throw new IllegalArgumentException("Corrupt cache entry: expected a value or a null marker");
        }
        return codec.decode(payload.substring(bodyStart + 1).getBytes(StandardCharsets.ISO_8859_1));
    }

    /**
     * Decodes a payload from Redis.
     *
     * @throws RuntimeException if it was written for another fingerprint, from other classes or by another codec
     */
    public static <V> @Nullable V decodeVerified(String payload, String fingerprint, ValueCodec<V> codec) {
        V value = decode(payload, codec);
        if (!PayloadHeader.parse(payload).matches(fingerprint, value)) {
            throw new IllegalArgumentException(
                    "Cannot use the cached value: it was stored for a different key or for different Java classes");
        }
        return value;
    }

    public static boolean isAbsent(String payload) {
        return payload.startsWith(ABSENT, PayloadHeader.lengthIn(payload));
    }

    /** Adds the header to a payload that was just loaded. */
    public static String withFingerprint(String payload, String fingerprint, @Nullable Object decoded) {
        return PayloadHeader.of(fingerprint, decoded).format() + payload;
    }

    public static String withRefreshTime(String payload, long refreshAtMillis) {
        return withRefreshId(payload, refreshAtMillis, "");
    }

    /**
     * Marks a value as being refreshed by one reader. If that reader does not finish, other readers may refresh it from
     * {@code refreshAtMillis} on.
     */
    public static String withRefreshId(String payload, long refreshAtMillis, String refreshId) {
        PayloadHeader old = PayloadHeader.parse(payload);
        return new PayloadHeader(refreshAtMillis, refreshId, old.fingerprint(), old.shape()).format()
                + payload.substring(PayloadHeader.lengthIn(payload));
    }
}
