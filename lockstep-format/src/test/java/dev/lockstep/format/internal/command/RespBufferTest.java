package dev.lockstep.format.internal.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RespBufferTest {

    private final RespBuffer collected = new RespBuffer();
    private final ByteBuf out = Unpooled.buffer();

    @ParameterizedTest
    @ValueSource(
            longs = {0, 9, 10, Integer.MAX_VALUE, 1L << 31, 10_000_000_000L, 999_999_999_999_999_999L, Long.MAX_VALUE})
    void aNumberIsWrittenAsText(long number) {
        collected.writeBulk(Resp.ascii("id:"), number);
        collected.drainTo(out);
        String text = "id:" + number;
        assertThat(out.toString(StandardCharsets.US_ASCII)).isEqualTo("$" + text.length() + "\r\n" + text + "\r\n");
    }

    @Test
    void smallAndLargeCommandsKeepTheirOrder() {
        ByteBuf direct = Unpooled.buffer();
        for (int length : new int[] {0, 300, RespBuffer.DIRECT_WRITE_BYTES, 7, RespBuffer.DIRECT_WRITE_BYTES - 20, 1}) {
            RespCommand command = RespCommand.of("SET", "key", "v".repeat(length));
            command.writeTo(collected, out);
            command.writeTo(direct);
        }
        collected.drainTo(out);
        assertThat(out).isEqualTo(direct);
    }
}
