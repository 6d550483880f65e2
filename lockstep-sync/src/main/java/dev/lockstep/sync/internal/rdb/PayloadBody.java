package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.Set;
import java.util.function.LongUnaryOperator;

/** The bytes of a RESTORE payload between its type byte and its version, for one value in one RDB encoding. */
interface PayloadBody {

    long length();

    /** The parts of the value that this encoding cannot represent. */
    default Set<Loss> losses() {
        return Set.of();
    }

    void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException;

    static PayloadBody of(StoredValue value, RdbType targetType)
            throws IOException, InterruptedException, RetryLaterException {
        if (targetType == value.type()) {
            return new Unchanged(value);
        } else if (targetType.isStream()) {
            return StreamBody.whole(value, targetType);
        }
        return value.type() == RdbType.BITMAP
                ? new BitmapBody(value)
                : new CollectionBody(value, targetType, LongUnaryOperator.identity());
    }

    /** The value as it is. */
    record Unchanged(StoredValue value) implements PayloadBody {
        @Override
        public long length() {
            return value.length();
        }

        @Override
        public void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
            out.copy(value.bytes(), 0, value.length());
        }
    }
}
