package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.Set;
import java.util.function.LongUnaryOperator;

/** The bytes of a payload between its type and its version, for one value in one form. */
interface Body {

    long length();

    /** What the value has and this form lacks. */
    default Set<Loss> losses() {
        return Set.of();
    }

    void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException;

    static Body of(StoredValue value, RdbType as) throws IOException, InterruptedException, RetryLaterException {
        if (as == value.type()) {
            return new Unchanged(value);
        } else if (as.isStream()) {
            return StreamBody.whole(value, as);
        }
        return value.type() == RdbType.BITMAP
                ? new BitmapBody(value)
                : new CollectionBody(value, as, LongUnaryOperator.identity());
    }

    /** The value as it is. */
    record Unchanged(StoredValue value) implements Body {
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
