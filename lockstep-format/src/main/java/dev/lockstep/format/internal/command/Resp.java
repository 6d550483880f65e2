package dev.lockstep.format.internal.command;

import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;

/** Writes the parts of a request in RESP. */
public final class Resp {

    private Resp() {}

    public static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    public static byte[] ascii(long number) {
        return ascii(Long.toString(number));
    }

    /** Writes a header line such as {@code $5} or {@code *3}. The number must not be negative. */
    public static void writeHeader(ByteBuf out, char typeByte, long number) {
        out.writeByte(typeByte);
        writeDecimal(out, number);
        writeCrlf(out);
    }

    public static void writeBulk(ByteBuf out, byte[] data, int from, int length) {
        writeHeader(out, '$', length);
        out.writeBytes(data, from, length);
        writeCrlf(out);
    }

    public static void writeBulk(ByteBuf out, byte[] value) {
        writeBulk(out, value, 0, value.length);
    }

    public static void writeCrlf(ByteBuf out) {
        out.writeByte('\r');
        out.writeByte('\n');
    }

    private static void writeDecimal(ByteBuf out, long number) {
        long power = 1;
        for (long rest = number / 10; rest > 0; rest /= 10) {
            power *= 10;
        }
        for (; power > 0; power /= 10) {
            out.writeByte('0' + (int) (number / power % 10));
        }
    }

    static int digitCount(long number) {
        int digits = 1;
        for (long power = 10; digits < 19 && number >= power; power *= 10) {
            digits++;
        }
        return digits;
    }
}
