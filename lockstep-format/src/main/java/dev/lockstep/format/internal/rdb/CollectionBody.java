package dev.lockstep.format.internal.rdb;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.Set;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Re-encodes a list, set, sorted set or hash whose RDB encoding the target cannot use. For example, a listpack hash becomes a count
 * followed by plain fields and values. The result is the body of a RESTORE payload. Only one element is in memory at a time.
 */
final class CollectionBody implements PayloadBody {

    /** Redis stores an element's expiry time in 48 bits. */
    private static final long MAX_REDIS_EXPIRY_MILLIS = (1L << 48) - 1;

    private static final int MAX_SCORE_LENGTH = 252;

    private final StoredValue value;
    private final RdbType targetType;
    private final LongUnaryOperator expiryMapper;
    private final long length;
    private long count;
    private long minExpiryMillis = Long.MAX_VALUE;
    private long maxExpiryMillis = ElementReader.NO_EXPIRY;

    /**
     * Makes a counting pass over the value, because the element count and the earliest expiry time must be written before the elements.
     *
     * @param expiryMapper maps an element's expiry time to the time that is written
     */
    CollectionBody(StoredValue value, RdbType targetType, LongUnaryOperator expiryMapper)
            throws IOException, InterruptedException, RetryLaterException {
        this.expiryMapper = expiryMapper;
        this.value = value;
        this.targetType = targetType;
        PayloadOutput counted = PayloadOutput.counting();
        read((name, valueOrScore, expireAtMillis) -> {
            count++;
            if (expireAtMillis != ElementReader.NO_EXPIRY) {
                minExpiryMillis = Math.min(minExpiryMillis, expireAtMillis);
                maxExpiryMillis = Math.max(maxExpiryMillis, expireAtMillis);
            }
            writeElement(counted, name, valueOrScore, expireAtMillis);
        });
        writeHeader(counted);
        this.length = counted.length();
        if (usesRedisExpiryEncoding() && maxExpiryMillis > MAX_REDIS_EXPIRY_MILLIS) {
            throw new OperatorNeededException("a field or member expires at Unix time " + maxExpiryMillis
                    + " ms, but Redis does not support expiry times after the year 10889. Set an earlier expiry time,"
                    + " or leave the key out with --exclude.");
        }
    }

    private void read(ElementReader.Receiver receiver) throws IOException, InterruptedException, RetryLaterException {
        ElementReader.forEach(value, (name, valueOrScore, expireAtMillis) -> {
            boolean expires = expireAtMillis != ElementReader.NO_EXPIRY;
            receiver.onElement(name, valueOrScore, expires ? expiryMapper.applyAsLong(expireAtMillis) : expireAtMillis);
        });
    }

    private boolean usesRedisExpiryEncoding() {
        return targetType == RdbType.HASH_METADATA || targetType == RdbType.SET_METADATA;
    }

    @Override
    public long length() {
        return length;
    }

    /** Reports the elements' expiry times as lost if there are any, and the target's encoding cannot store them. */
    @Override
    public Set<Loss> losses() {
        return maxExpiryMillis == ElementReader.NO_EXPIRY
                ? Set.of()
                : value.type().possibleLossesAs(targetType);
    }

    @Override
    public void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
        writeHeader(out);
        read((name, valueOrScore, expireAtMillis) -> writeElement(out, name, valueOrScore, expireAtMillis));
    }

    private void writeHeader(PayloadOutput out) throws InterruptedException, RetryLaterException {
        if (usesRedisExpiryEncoding()) {
            out.writeLongLE(maxExpiryMillis == ElementReader.NO_EXPIRY ? 0 : minExpiryMillis);
        }
        out.writeLength(count);
    }

    private void writeElement(
            PayloadOutput out, LazyString name, @Nullable LazyString valueOrScore, long expireAtMillis)
            throws IOException, InterruptedException, RetryLaterException {
        // Redis stores an expiry before the element, as 0 for none or 1 plus the difference to the earliest time.
        // Valkey (HASH_2, SET_2) stores it after the element, as an absolute time or -1.
        if (usesRedisExpiryEncoding() && expireAtMillis == ElementReader.NO_EXPIRY) {
            out.writeLength(0);
        } else if (usesRedisExpiryEncoding()) {
            // A fixed width gives the right length in the counting pass, which does not know the minimum yet.
            out.writeWideLength(expireAtMillis - minExpiryMillis + 1);
        }
        name.writeTo(out);
        if (valueOrScore != null && targetType == RdbType.ZSET) {
            writeScore(out, valueOrScore.bytes());
        } else if (valueOrScore != null) {
            valueOrScore.writeTo(out);
        }
        if (targetType == RdbType.HASH_2 || targetType == RdbType.SET_2) {
            out.writeLongLE(expireAtMillis == ElementReader.NO_EXPIRY ? -1 : expireAtMillis);
        }
    }

    private static void writeScore(PayloadOutput out, byte[] text) throws InterruptedException, RetryLaterException {
        if (text.length > MAX_SCORE_LENGTH) {
            throw new RdbDamageException("invalid sorted set score of length " + text.length);
        }
        switch (new String(text, US_ASCII)) {
            case "inf" -> out.writeByte(ElementReader.SCORE_INFINITY);
            case "-inf" -> out.writeByte(ElementReader.SCORE_NEGATIVE_INFINITY);
            default -> {
                out.writeByte(text.length);
                out.writeBytes(text);
            }
        }
    }
}
