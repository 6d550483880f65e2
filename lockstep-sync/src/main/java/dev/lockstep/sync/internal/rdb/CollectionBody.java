package dev.lockstep.sync.internal.rdb;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.Set;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/** Rewrites a list, set, sorted set or hash as a count and its elements. It holds one element in memory at a time. */
final class CollectionBody implements Body {

    /** Redis keeps the time of an element in 48 bits. */
    private static final long LATEST_OF_REDIS = (1L << 48) - 1;

    private static final int LONGEST_SCORE = 252;

    private final StoredValue value;
    private final RdbType as;
    private final LongUnaryOperator times;
    private final long length;
    private long count;
    private long earliest = Long.MAX_VALUE;
    private long latest = Elements.NEVER;

    /**
     * Reads the value once, since the count and the earliest time stand before the elements.
     *
     * @param times gives the expiry time that is written for an element
     */
    CollectionBody(StoredValue value, RdbType as, LongUnaryOperator times)
            throws IOException, InterruptedException, RetryLaterException {
        this.times = times;
        this.value = value;
        this.as = as;
        PayloadOutput counted = PayloadOutput.counting();
        read((name, valueOrScore, expireAt) -> {
            count++;
            if (expireAt != Elements.NEVER) {
                earliest = Math.min(earliest, expireAt);
                latest = Math.max(latest, expireAt);
            }
            element(counted, name, valueOrScore, expireAt);
        });
        head(counted);
        this.length = counted.length();
        if (hasTimesOfRedis() && latest > LATEST_OF_REDIS) {
            throw new OperatorNeededException(value.type() + " has an element that expires at " + latest
                    + " ms, and Redis takes times up to " + LATEST_OF_REDIS
                    + ". Give it a time that is sooner, or leave the key out with --exclude.");
        }
    }

    private void read(Elements.Receiver receiver) throws IOException, InterruptedException, RetryLaterException {
        Elements.of(
                value,
                (name, valueOrScore, expireAt) -> receiver.element(
                        name, valueOrScore, expireAt == Elements.NEVER ? expireAt : times.applyAsLong(expireAt)));
    }

    private boolean hasTimesOfRedis() {
        return as == RdbType.HASH_METADATA || as == RdbType.SET_METADATA;
    }

    @Override
    public long length() {
        return length;
    }

    @Override
    public Set<Loss> losses() {
        return latest == Elements.NEVER ? Set.of() : value.type().mayLoseAs(as);
    }

    @Override
    public void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
        head(out);
        read((name, valueOrScore, expireAt) -> element(out, name, valueOrScore, expireAt));
    }

    private void head(PayloadOutput out) throws InterruptedException, RetryLaterException {
        if (hasTimesOfRedis()) {
            out.int64(latest == Elements.NEVER ? 0 : earliest);
        }
        out.number(count);
    }

    private void element(PayloadOutput out, Piece name, @Nullable Piece valueOrScore, long expireAt)
            throws IOException, InterruptedException, RetryLaterException {
        if (hasTimesOfRedis() && expireAt == Elements.NEVER) {
            out.number(0);
        } else if (hasTimesOfRedis()) {
            out.wideNumber(expireAt - earliest + 1); // so that its length does not depend on the earliest time
        }
        name.writeTo(out);
        if (valueOrScore != null && as == RdbType.ZSET) {
            score(out, valueOrScore.bytes());
        } else if (valueOrScore != null) {
            valueOrScore.writeTo(out);
        }
        if (as == RdbType.HASH_2 || as == RdbType.SET_2) {
            out.int64(expireAt == Elements.NEVER ? -1 : expireAt);
        }
    }

    private static void score(PayloadOutput out, byte[] text) throws InterruptedException, RetryLaterException {
        if (text.length > LONGEST_SCORE) {
            throw new RdbDamageException("a score has " + text.length + " characters");
        }
        switch (new String(text, US_ASCII)) {
            case "inf" -> out.octet(254);
            case "-inf" -> out.octet(255);
            default -> {
                out.octet(text.length);
                out.bytes(text);
            }
        }
    }
}
