package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * What Redis writes before the type byte of a key, both in a snapshot and in a payload.
 *
 * @param blessed whether BLESS protects the key from eviction
 * @param metadata what modules have attached to the key, from behind its opcode; null if nothing
 */
record KeyMarks(boolean blessed, Piece.@Nullable Encoded metadata) {

    static final KeyMarks NONE = new KeyMarks(false, null);
    static final RdbFormat BLESSED_SINCE = RdbFormat.REDIS_8_12;
    static final RdbFormat METADATA_SINCE = RdbFormat.REDIS_8_6;

    private static final int BLESSED = 241;
    private static final int METADATA = 243;

    static boolean begins(int code, RdbFormat format) {
        return (code == BLESSED && format.mayHave(BLESSED_SINCE))
                || (code == METADATA && format.mayHave(METADATA_SINCE));
    }

    /** These marks and the one whose opcode was just read from a window over {@code source}. */
    KeyMarks and(int code, RdbWindow window, SnapshotBytes source) throws IOException, InterruptedException {
        if (code == BLESSED) {
            return new KeyMarks(true, metadata);
        }
        long from = window.position();
        for (long classes = window.count(); classes > 0; classes--) {
            window.skip(4);
            ModuleData.skipFields(window);
        }
        return new KeyMarks(blessed, new Piece.Encoded(source, from, window.position()));
    }

    boolean isEmpty() {
        return !blessed && metadata == null;
    }

    /** The version of a payload that has these marks before a value of this version. */
    int version(int ofValue) {
        return Math.max(ofValue, blessed ? BLESSED_SINCE.version() : metadata != null ? METADATA_SINCE.version() : 0);
    }

    void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
        if (blessed) {
            out.octet(BLESSED);
        }
        if (metadata != null) {
            out.octet(METADATA);
            metadata.writeTo(out);
        }
    }
}
