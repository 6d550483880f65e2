package dev.lockstep.proxy;

import io.netty.buffer.ByteBuf;
import java.util.List;

/** Spots the errors of a demoted primary without parsing replies. A match is only a hint, since a value can have the same bytes. */
final class DemotionErrors {
    /** Enough to see past the first replies of a transaction. */
    private static final int SCANNED_BYTES = 64;

    private static final List<String> ERRORS = List.of(
            "-READONLY You",
            "-UNBLOCKED force",
            "-MASTERDOWN Link",
            "-EXECABORT Transaction discarded because of: READONLY");

    private DemotionErrors() {}

    static boolean mayBeIn(ByteBuf replies) {
        int end = replies.readerIndex() + Math.min(SCANNED_BYTES, replies.readableBytes());
        for (int at = replies.readerIndex(); at < end; at++) {
            at = replies.indexOf(at, end, (byte) '-');
            if (at < 0) {
                return false;
            }
            for (String error : ERRORS) {
                if (matches(replies, at, error)) {
                    return true;
                }
            }
        }
        return false;
    }

    private static boolean matches(ByteBuf bytes, int at, String text) {
        for (int i = 0; i < text.length(); i++) {
            if (at + i == bytes.writerIndex() || bytes.getByte(at + i) != text.charAt(i)) {
                return false;
            }
        }
        return true;
    }
}
