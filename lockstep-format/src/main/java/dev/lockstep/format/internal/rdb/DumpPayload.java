package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Set;
import java.util.function.Consumer;

/** Converts one server's DUMP payload into the form that another server's RESTORE accepts. A pure function. */
public final class DumpPayload {
    /* A payload is a type byte, the value, and a footer with a 2-byte RDB version and an 8-byte checksum. A server refuses a later version
     * than its own, and before 8.4 a checksum of 0. Only the type decides how the value is read, so most payloads need just a new footer.
     * A value is rewritten if the target lacks its type, or would misread its backlens (the length fields that end listpack entries). */

    /** A first byte of at least this value is no type, but announces an attribute of the key, such as a module's metadata. */
    private static final int MIN_OPCODE = 240;
    /** The default of proto-max-bulk-len. A small bitmap can stand for a far longer string. */
    private static final int MAX_CONVERTED_BYTES = 512 << 20;

    private DumpPayload() {}

    /**
     * Converts a payload of DUMP or FUNCTION DUMP for the target. Returns the same array if no change is needed.
     *
     * @param allowedLosses the parts that the user allows to be dropped for an older target, such as the TTLs of hash fields
     * @param warnings receives a warning for each part that was dropped
     * @throws OperatorNeededException if the payload is damaged, or the target cannot hold it without another loss
     */
    public static byte[] forTarget(
            byte[] payload, RdbFormat target, Set<Loss> allowedLosses, Consumer<String> warnings) {
        RdbFormat sourceFormat = RdbFormat.ofPayload(payload);
        long storedChecksum = ByteBuffer.wrap(payload, payload.length - Long.BYTES, Long.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .getLong();
        long computedChecksum = Crc64.update(0, payload, 0, payload.length - Long.BYTES);
        if (storedChecksum != 0 && storedChecksum != computedChecksum) {
            throw new OperatorNeededException("checksum mismatch in a DUMP payload of " + payload.length
                    + " bytes (stored " + Long.toHexString(storedChecksum) + ", computed "
                    + Long.toHexString(computedChecksum) + "). The payload was corrupted in transit");
        }
        if (storedChecksum != 0 && target.supports(sourceFormat) && !needsOtherBacklens(payload, target)) {
            return payload;
        }
        if (payload.length <= RestorePayload.FOOTER_BYTES) {
            return withVersion(payload, RdbType.FUNCTION.since().version()); // a FUNCTION DUMP without libraries
        }
        if (Byte.toUnsignedInt(payload[0]) == RdbType.FUNCTION.code) {
            RestoreEncoding encoding = RestoreEncoding.of(RdbType.FUNCTION, target);
            if (!encoding.isAccepted()) {
                throw librariesRefused(encoding);
            }
            return withVersion(payload, encoding.version());
        }
        ConvertedValue conversion = convert(payload, target, allowedLosses);
        if (conversion.length() > Math.max(MAX_CONVERTED_BYTES, payload.length)) {
            throw new OperatorNeededException("the value is " + conversion.length()
                    + " bytes in the target's RDB format, but Lockstep can convert at most " + MAX_CONVERTED_BYTES
                    + " bytes in memory. Leave the key out with --exclude.");
        }
        conversion.warnings().forEach(warnings);
        return readInMemory(payload, conversion::bytes);
    }

    private static boolean needsOtherBacklens(byte[] payload, RdbFormat target) {
        try {
            BacklenEdits edits = readInMemory(
                    payload, () -> BacklenEdits.of(parseValue(ByteBuffer.wrap(payload)), target.backlenForm()));
            return !edits.isEmpty();
        } catch (OperatorNeededException e) {
            return false; // the target may know a type that Lockstep cannot take apart
        }
    }

    /**
     * The value of a payload in a form that the target reads. It does not look at the checksum.
     *
     * @throws OperatorNeededException if it is damaged, or the target cannot hold it without a loss that is not allowed
     */
    public static ConvertedValue convert(byte[] payload, RdbFormat target, Set<Loss> allowedLosses) {
        return readInMemory(payload, () -> {
            StoredValue value = parseValue(ByteBuffer.wrap(payload));
            return ConvertedValue.of(value, target, allowedLosses, /* checksBacklens= */ true);
        });
    }

    /** The value of a payload that the target reads as it is. The payload is not copied. */
    public static ConvertedValue view(ByteBuffer payload, RdbFormat target)
            throws IOException, InterruptedException, RetryLaterException {
        return ConvertedValue.of(parseValue(payload.slice()), target, Set.of(), /* checksBacklens= */ false);
    }

    /** False if a payload is too short for its RESTORE to block a server for long. */
    public static boolean mayBeSlowToRestore(long payloadBytes) {
        return payloadBytes >= RestoreCost.MIN_SLOW_PAYLOAD_BYTES;
    }

    /** The failure for a target that has no functions. */
    public static OperatorNeededException librariesRefused(RestoreEncoding encoding) {
        return new OperatorNeededException("The function libraries cannot be copied: " + encoding.refusal()
                + " Delete the libraries on the source with FUNCTION DELETE, or choose a newer target.");
    }

    /** Whether the target may refuse the payload for lack of a module. The caller must then not unlink the old value before the RESTORE. */
    public static boolean mayNeedModule(ByteBuffer payload) {
        int code = payload.hasRemaining() ? Byte.toUnsignedInt(payload.get(payload.position())) : 0;
        return code == RdbType.MODULE_2.code || code >= MIN_OPCODE;
    }

    static StoredValue parseValue(ByteBuffer payload) throws IOException, InterruptedException {
        byte[] footer = new byte[Math.min(payload.limit(), RestorePayload.FOOTER_BYTES)];
        int end = payload.limit() - footer.length;
        payload.get(end, footer);
        RdbFormat sourceFormat = RdbFormat.ofPayload(footer);
        SnapshotBytes bytes = SnapshotBytes.of(payload.slice(0, end));
        RdbWindow window = RdbWindow.over(bytes, 0);
        // Optional attributes, such as module metadata, precede the type byte.
        KeyAttributes attributes = KeyAttributes.NONE;
        int code = window.readUnsignedByte();
        for (; KeyAttributes.isAttributeOpcode(code, sourceFormat); code = window.readUnsignedByte()) {
            attributes = attributes.readNext(code, window, bytes);
        }
        RdbType type = RdbType.of(code, sourceFormat);
        if (type == null) {
            throw new OperatorNeededException("unknown value type " + code + " in a DUMP payload of RDB version "
                    + sourceFormat.version() + " (" + sourceFormat.releases()
                    + "). Leave the key out with --exclude, or use a version of Lockstep that supports this"
                    + " server");
        }
        int from = (int) window.position();
        return new StoredValue(type, bytes.slice(from, end), end - from, attributes, new HashTemplates(bytes));
    }

    interface PayloadRead<T> {
        T read() throws IOException, InterruptedException, RetryLaterException;
    }

    /** Runs a read of an in-memory payload. No I/O can fail, so a read error is reported as a damaged payload. */
    static <T> T readInMemory(byte[] payload, PayloadRead<T> action) {
        try {
            return action.read();
        } catch (IOException | RetryLaterException | RdbDamageException e) {
            throw new OperatorNeededException(
                    "its " + payload.length + "-byte DUMP payload is corrupt (" + e.getMessage() + ")", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new OperatorNeededException("Interrupted while converting a DUMP payload", e);
        }
    }

    private static byte[] withVersion(byte[] payload, int version) {
        byte[] result = payload.clone();
        int footerOffset = payload.length - RestorePayload.FOOTER_BYTES;
        ByteBuffer footer = ByteBuffer.wrap(result).order(ByteOrder.LITTLE_ENDIAN);
        footer.putShort(footerOffset, (short) version);
        footer.putLong(footerOffset + 2, Crc64.update(0, result, 0, footerOffset + 2));
        return result;
    }
}
