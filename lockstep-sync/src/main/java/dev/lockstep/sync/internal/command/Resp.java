package dev.lockstep.sync.internal.command;

import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;

/** Writes the parts of a request in RESP. */
public final class Resp {

    private Resp() {}

    public static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    /** A type's sign and a number, such as {@code $5} or {@code *3}, with its line end. */
    public static void header(ByteBuf out, char sign, long number) {
        out.writeByte(sign);
        decimal(out, number);
        end(out);
    }

    public static void bulk(ByteBuf out, byte[] data, int from, int length) {
        header(out, '$', length);
        out.writeBytes(data, from, length);
        end(out);
    }

    public static void bulk(ByteBuf out, byte[] word) {
        bulk(out, word, 0, word.length);
    }

    /** One bulk string that holds a number. */
    public static void bulk(ByteBuf out, long number) {
        header(out, '$', digits(number));
        decimal(out, number);
        end(out);
    }

    public static void end(ByteBuf out) {
        out.writeByte('\r');
        out.writeByte('\n');
    }

    private static void decimal(ByteBuf out, long number) {
        if (number < 0) {
            out.writeCharSequence(Long.toString(number), StandardCharsets.US_ASCII);
            return;
        }
        long power = 1;
        for (long rest = number / 10; rest > 0; rest /= 10) {
            power *= 10;
        }
        for (; power > 0; power /= 10) {
            out.writeByte('0' + (int) (number / power % 10));
        }
    }

    static int digits(long number) {
        if (number < 0) {
            return Long.toString(number).length();
        }
        int digits = 1;
        for (long power = 10; digits < 19 && number >= power; power *= 10) {
            digits++;
        }
        return digits;
    }
}
