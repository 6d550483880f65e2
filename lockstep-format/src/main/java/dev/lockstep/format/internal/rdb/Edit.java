package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.List;

/** The replacement of a range of bytes. */
record Edit(long from, long to, Replacement replacement) {

    static final Replacement NOTHING = _ -> {};

    /** Writes the new bytes. It may be called more than once. */
    interface Replacement {
        void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException;
    }

    /** Copies {@code length} bytes with these edits, which must be in order. It reads only forwards. */
    static void apply(List<Edit> edits, SnapshotBytes bytes, long length, PayloadOutput out)
            throws IOException, InterruptedException, RetryLaterException {
        long position = 0;
        for (Edit edit : edits) {
            out.copy(bytes, position, edit.from());
            edit.replacement().writeTo(out);
            position = edit.to();
        }
        out.copy(bytes, position, length);
    }
}
