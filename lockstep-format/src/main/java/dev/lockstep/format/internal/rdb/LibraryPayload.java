package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;

/** Takes apart and builds the payload of {@code FUNCTION RESTORE}, which is the code of one library after another. */
public final class LibraryPayload {

    private static final RestoreEncoding ENCODING = RestoreEncoding.of(RdbType.FUNCTION, RdbFormat.REDIS_7);
    private static final int LENGTH_OF_32_BITS = 0x80;

    private LibraryPayload() {}

    public static byte[] of(Collection<byte[]> codes) {
        // Each library has an opcode, a length marker and a 4-byte length.
        int length = codes.stream().mapToInt(code -> 6 + code.length).sum();
        ByteBuffer payload = ByteBuffer.allocate(length + RestorePayload.FOOTER_BYTES);
        for (byte[] code : codes) {
            payload.put((byte) RdbType.FUNCTION.code).put((byte) LENGTH_OF_32_BITS);
            payload.putInt(code.length).put(code);
        }
        payload.order(ByteOrder.LITTLE_ENDIAN).putShort((short) ENCODING.version());
        return payload.putLong(Crc64.update(0, payload.array(), 0, length + 2)).array();
    }

    /** @throws OperatorNeededException if the payload is damaged */
    public static List<byte[]> parse(byte[] payload) {
        return DumpPayload.readInMemory(payload, () -> {
            int end = Math.max(0, payload.length - RestorePayload.FOOTER_BYTES);
            SnapshotBytes bytes = SnapshotBytes.of(payload, 0, end);
            RdbWindow window = RdbWindow.over(bytes, end);
            List<byte[]> codes = new ArrayList<>();
            while (window.position() < end) {
                if (window.readUnsignedByte() != RdbType.FUNCTION.code) {
                    throw new RdbDamageException("it contains data other than function libraries");
                }
                codes.add(LazyString.read(window, bytes).bytes());
            }
            return codes;
        });
    }

    /** The code of a snapshot's library, whatever its size. */
    public static byte[] code(RawValue library) throws IOException, InterruptedException {
        RdbString buffered = library.decodeString(Integer.MAX_VALUE);
        if (buffered != null) {
            return buffered.copy();
        }
        ByteBuf whole = Unpooled.buffer();
        library.payload(ENCODING).writeRest(whole);
        return parse(Arrays.copyOf(whole.array(), whole.writerIndex())).getFirst();
    }
}
