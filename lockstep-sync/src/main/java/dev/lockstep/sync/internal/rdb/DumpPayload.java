package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Set;
import java.util.function.Consumer;

/** Converts one server's DUMP payload into the form that another server's RESTORE accepts. A pure function. */
public final class DumpPayload {
    /* A server refuses a payload with a later version than its own. Before 8.4 it also refuses one without a checksum. Only the
     * type decides how the value is read. So most payloads need just another version and a new checksum. A type that the target
     * lacks is rewritten in a form that it reads. */

    private static final int FUNCTION = RdbType.FUNCTION.code;
    /** The default of proto-max-bulk-len. A small bitmap can stand for a far longer string. */
    private static final int MOST_BYTES = 512 << 20;

    private DumpPayload() {}

    /**
     * The same value for the target; the same array if nothing has to be changed.
     *
     * @param allowed the parts that the value may lose
     * @param leftOut receives a warning for each part that it lost
     * @throws OperatorNeededException if it is damaged, or the target cannot hold it without another loss
     */
    public static byte[] forTarget(byte[] payload, RdbFormat target, Set<Loss> allowed, Consumer<String> leftOut) {
        RdbFormat written = RdbFormat.ofPayload(payload);
        long seen = ByteBuffer.wrap(payload, payload.length - Long.BYTES, Long.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .getLong();
        long sum = Crc64.update(0, payload, 0, payload.length - Long.BYTES);
        if (seen != 0 && seen != sum) {
            throw new OperatorNeededException("A payload of " + payload.length + " bytes has the checksum "
                    + Long.toHexString(seen) + ", and its bytes give " + Long.toHexString(sum)
                    + ": it was damaged on its way");
        }
        if (seen != 0 && target.knows(written)) {
            return payload;
        }
        if (payload.length <= RestorePayload.FOOTER) {
            return stamped(payload, RdbType.FUNCTION.since().version()); // no library at all
        }
        if (Byte.toUnsignedInt(payload[0]) == FUNCTION) {
            RestoreStamp stamp = RestoreStamp.of(RdbType.FUNCTION, target);
            if (!stamp.isAccepted()) {
                throw librariesRefused(stamp);
            }
            return stamped(payload, stamp.version());
        }
        Conversion conversion = conversion(payload, target, allowed);
        if (conversion.length() > Math.max(MOST_BYTES, payload.length)) {
            throw new OperatorNeededException("in the form that the target reads the value has " + conversion.length()
                    + " bytes, and sync rewrites up to " + MOST_BYTES
                    + " in memory. Leave the key out with --exclude.");
        }
        conversion.warnings().forEach(leftOut);
        return reading(payload, conversion::bytes);
    }

    /**
     * The value of a payload in a form that the target reads. It does not look at the checksum.
     *
     * @throws OperatorNeededException if it is damaged, or the target cannot hold it without a loss that is not allowed
     */
    public static Conversion conversion(byte[] payload, RdbFormat target, Set<Loss> allowed) {
        return reading(payload, () -> Conversion.of(value(payload), target, allowed));
    }

    /** The failure for a target that has no functions. */
    public static OperatorNeededException librariesRefused(RestoreStamp stamp) {
        return new OperatorNeededException("The function libraries cannot be copied: " + stamp.refusal()
                + " Remove them at the source with FUNCTION DELETE, or choose a newer target.");
    }

    private static StoredValue value(byte[] payload) throws IOException, InterruptedException {
        RdbFormat written = RdbFormat.ofPayload(payload);
        int end = payload.length - RestorePayload.FOOTER;
        SnapshotBytes bytes = SnapshotBytes.of(payload, 0, end);
        RdbWindow window = RdbWindow.over(bytes, 0);
        KeyMarks marks = KeyMarks.NONE;
        int code = window.octet();
        for (; KeyMarks.begins(code, written); code = window.octet()) {
            marks = marks.and(code, window, bytes);
        }
        RdbType type = RdbType.of(code, written);
        if (type == null) {
            throw new OperatorNeededException("A payload of the form " + written.version() + " (" + written.servers()
                    + ") begins with " + code + ", which is no type that is known. Leave the key out with --exclude, or"
                    + " use a version of Lockstep that knows this server");
        }
        int from = (int) window.position();
        return new StoredValue(type, SnapshotBytes.of(payload, from, end), end - from, marks, new Templates(bytes));
    }

    interface Reading<T> {
        T read() throws IOException, InterruptedException, RetryLaterException;
    }

    /** Bytes in memory neither wait nor fail, so only damage can go wrong. */
    static <T> T reading(byte[] payload, Reading<T> reading) {
        try {
            return reading.read();
        } catch (IOException | RetryLaterException | RdbDamageException e) {
            throw new OperatorNeededException(
                    "A payload of " + payload.length + " bytes is damaged: " + e.getMessage(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new OperatorNeededException("Interrupted while a payload was rewritten", e);
        }
    }

    /** With another version, and the checksum that goes with it. */
    private static byte[] stamped(byte[] payload, int version) {
        byte[] stamped = payload.clone();
        int at = payload.length - RestorePayload.FOOTER;
        ByteBuffer footer = ByteBuffer.wrap(stamped).order(ByteOrder.LITTLE_ENDIAN);
        footer.putShort(at, (short) version);
        footer.putLong(at + 2, Crc64.update(0, stamped, 0, at + 2));
        return stamped;
    }
}
