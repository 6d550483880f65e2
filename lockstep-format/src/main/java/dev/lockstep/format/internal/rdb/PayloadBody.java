package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.List;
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

    /** Whether a value keeps its listpacks in the target's encoding. The other conversions write each element by itself. */
    static boolean keepsListpacks(RdbType type, RdbType targetType) {
        return targetType == type || targetType.isStream();
    }

    /** @param listpackEdits empty unless it {@link #keepsListpacks} */
    static PayloadBody of(StoredValue value, RdbType targetType, List<Edit> listpackEdits)
            throws IOException, InterruptedException, RetryLaterException {
        if (targetType == value.type()) {
            PayloadOutput counted = PayloadOutput.counting();
            Edit.apply(listpackEdits, value.bytes(), value.length(), counted);
            return new SameEncoding(value, listpackEdits, counted.length());
        } else if (targetType.isStream()) {
            return StreamBody.whole(value, targetType, listpackEdits);
        }
        return value.type() == RdbType.BITMAP
                ? new BitmapBody(value)
                : new CollectionBody(value, targetType, LongUnaryOperator.identity());
    }

    /** The value in its own encoding. */
    record SameEncoding(StoredValue value, List<Edit> edits, long length) implements PayloadBody {
        @Override
        public void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
            Edit.apply(edits, value.bytes(), value.length(), out);
        }
    }
}
