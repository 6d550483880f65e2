package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * The optional attributes that Redis writes before the type byte of a key, both in an RDB snapshot and in a DUMP payload.
 *
 * @param blessed whether BLESS protects the key from eviction
 * @param metadata what modules have attached to the key, without its opcode; null if nothing
 */
record KeyAttributes(boolean blessed, LazyString.@Nullable Encoded metadata) {

    static final KeyAttributes NONE = new KeyAttributes(false, null);
    static final RdbFormat BLESSED_SINCE = RdbFormat.REDIS_8_12;
    static final RdbFormat METADATA_SINCE = RdbFormat.REDIS_8_6;

    private static final int BLESSED_OPCODE = 241;
    private static final int METADATA_OPCODE = 243;

    static boolean isAttributeOpcode(int code, RdbFormat format) {
        return (code == BLESSED_OPCODE && format.mayContain(BLESSED_SINCE))
                || (code == METADATA_OPCODE && format.mayContain(METADATA_SINCE));
    }

    /** Returns these attributes plus the one whose opcode was just read from a window over {@code source}. */
    KeyAttributes readNext(int code, RdbWindow window, SnapshotBytes source) throws IOException, InterruptedException {
        if (code == BLESSED_OPCODE) {
            return new KeyAttributes(true, metadata);
        }
        long from = window.position();
        for (long classes = window.readCount(); classes > 0; classes--) {
            window.skip(4); // identifies the class of metadata
            ModuleData.skipFields(window);
        }
        return new KeyAttributes(blessed, new LazyString.Encoded(source, from, window.position()));
    }

    boolean isEmpty() {
        return !blessed && metadata == null;
    }

    /** The RDB version of a payload that has these attributes before a value of the given version. */
    int version(int valueVersion) {
        if (isEmpty()) {
            return valueVersion;
        }
        return Math.max(valueVersion, (blessed ? BLESSED_SINCE : METADATA_SINCE).version());
    }

    void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
        if (blessed) {
            out.writeByte(BLESSED_OPCODE);
        }
        if (metadata != null) {
            out.writeByte(METADATA_OPCODE);
            metadata.writeTo(out);
        }
    }
}
