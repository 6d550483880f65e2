package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Compares the values in two DUMP payloads, whatever their encodings, by a hash of their decoded elements. A pure function. */
public final class PayloadContent {

    private long hash;

    private PayloadContent() {}

    /**
     * Whether the values are known to differ. Streams are compared by their length and last ID. Values that cannot be taken apart, such as
     * those of modules, count as equal.
     */
    public static boolean differs(byte[] payload, byte[] other) {
        try {
            return !Arrays.equals(payload, other) && hashOf(payload) != hashOf(other);
        } catch (OperatorNeededException opaque) {
            return false;
        }
    }

    private static long hashOf(byte[] payload) {
        return DumpPayload.readInMemory(
                payload, () -> new PayloadContent().read(DumpPayload.parseValue(ByteBuffer.wrap(payload))));
    }

    private long read(StoredValue value) throws IOException, InterruptedException, RetryLaterException {
        switch (value.type()) {
            case STRING ->
                hash = checksum(0, LazyString.read(value.open(), value.bytes()).bytes());
            case STREAM, STREAM_2, STREAM_3, STREAM_4, STREAM_5 -> readStream(value.open());
            default ->
                ElementReader.forEach(value, (name, content, expireAtMillis) -> add(value.type(), name, content));
        }
        return hash;
    }

    private void readStream(RdbWindow window) throws IOException, InterruptedException {
        for (long strings = 2 * window.readCount(); strings > 0; strings--) { // each node has an ID and a listpack
            window.skipString();
        }
        // The length, and the two parts of the last ID.
        for (int i = 0; i < 3; i++) {
            hash = 31 * hash + window.readLength();
        }
    }

    private void add(RdbType type, LazyString name, @Nullable LazyString content)
            throws IOException, InterruptedException {
        long element = checksum(0, name.bytes());
        if (content != null) {
            boolean isScore = type.family == RdbType.Family.SORTED_SET;
            element = checksum(element, isScore ? normalizeScore(content.bytes()) : content.bytes());
        }
        // A CRC is linear, so it is scrambled first. The sum ignores the order, which counts only in a list.
        element *= 0x9E3779B97F4A7C15L;
        hash = (type.family == RdbType.Family.LIST ? 31 * hash : hash) + (element ^ (element >>> 29));
    }

    private static byte[] normalizeScore(byte[] text) {
        double score = Double.parseDouble(new String(text, StandardCharsets.US_ASCII).replace("inf", "Infinity"));
        return ByteBuffer.allocate(Double.BYTES).putDouble(score + 0.0).array(); // a listpack stores -0 as 0
    }

    private static long checksum(long seed, byte[] bytes) {
        return Crc64.update(seed + bytes.length, bytes, 0, bytes.length);
    }
}
