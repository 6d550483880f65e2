package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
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

    private static final RestoreStamp STAMP = RestoreStamp.of(RdbType.FUNCTION, RdbFormat.REDIS_7);
    private static final int CHUNK = 64 << 10;
    private static final int LENGTH_OF_32_BITS = 0x80;

    private LibraryPayload() {}

    public static byte[] of(Collection<byte[]> codes) {
        int length = codes.stream().mapToInt(code -> 6 + code.length).sum();
        ByteBuffer payload = ByteBuffer.allocate(length + RestorePayload.FOOTER);
        for (byte[] code : codes) {
            payload.put((byte) RdbType.FUNCTION.code).put((byte) LENGTH_OF_32_BITS);
            payload.putInt(code.length).put(code);
        }
        payload.order(ByteOrder.LITTLE_ENDIAN).putShort((short) STAMP.version());
        return payload.putLong(Crc64.update(0, payload.array(), 0, length + 2)).array();
    }

    /** @throws OperatorNeededException if the payload is damaged */
    public static List<byte[]> codes(byte[] payload) {
        return DumpPayload.reading(payload, () -> {
            int end = Math.max(0, payload.length - RestorePayload.FOOTER);
            SnapshotBytes bytes = SnapshotBytes.of(payload, 0, end);
            RdbWindow window = RdbWindow.over(bytes, end);
            List<byte[]> codes = new ArrayList<>();
            while (window.position() < end) {
                if (window.octet() != RdbType.FUNCTION.code) {
                    throw new RdbDamageException("it has something else than a function library");
                }
                codes.add(Piece.read(window, bytes).bytes());
            }
            return codes;
        });
    }

    /** The code of a snapshot's library, whatever its size. */
    public static byte[] code(CutValue library) throws IOException, InterruptedException {
        RestorePayload payload = library.payload(STAMP);
        ByteBuf whole = Unpooled.buffer();
        while (payload.writeChunk(whole, CHUNK)) {
            // each call appends a part
        }
        return codes(Arrays.copyOf(whole.array(), whole.writerIndex())).get(0);
    }
}
