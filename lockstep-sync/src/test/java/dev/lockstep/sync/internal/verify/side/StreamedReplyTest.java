package dev.lockstep.sync.internal.verify.side;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Replies are decoded however their bytes are split. */
class StreamedReplyTest {

    private static List<String> decode(String input, int piece) {
        List<String> seen = new ArrayList<>();
        StreamedReply.ReplyHandler tokens = new StreamedReply.ReplyHandler() {
            @Override
            public void onText(@Nullable ByteBuffer bytes, int depth, int index) {
                seen.add(depth + "." + index + "=" + (bytes == null ? null : ReadConnection.text(bytes)));
            }

            @Override
            public void number(long number, int depth, int index) {
                seen.add(depth + "." + index + ":" + number);
            }

            @Override
            public void onArrayEnd(int depth, int index) {
                seen.add(depth + "." + index + "]");
            }
        };
        StreamedReply reply = new StreamedReply();
        ReadCommand command = ReadCommand.of(tokens, "ANY");
        ByteBuf all = Unpooled.copiedBuffer(input, UTF_8);
        while (all.isReadable()) {
            ByteBuf in = all.readSlice(Math.min(piece, all.readableBytes()));
            while (reply.read(in, command)) {
                seen.add(command.refusal() == null ? "done" : command.refusal());
                command = ReadCommand.of(tokens, "ANY");
            }
        }
        assertThat(reply.hasInput()).isFalse();
        return seen;
    }

    @Test
    void eachKindOfReply() {
        String input = "+hash\r\n:-2\r\n-MOVED 1 a:1\r\n*0\r\n*-1\r\n"
                + "*4\r\n$0\r\n\r\n*0\r\n$-1\r\n*2\r\n$2\r\n\r\n\r\n*1\r\n:9223372036854775807\r\n";
        for (int piece = 1; piece <= input.length(); piece++) {
            assertThat(String.join(" ", decode(input, piece)))
                    .isEqualTo("0.0=hash done 0.0:-2 done MOVED 1 a:1 done 0.0=null done"
                            + " 1.0= 1.1] 1.2=null 2.0=\r\n 3.0:9223372036854775807 2.1] 1.3] done");
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {8_178, 8_189, 8_190, 8_191, 8_192, 50_000})
    void stringsAroundTheSizeOfTheWindow(int length) {
        String text = "0123456".repeat(length).substring(0, length);
        String input = "*2\r\n" + ("$" + length + "\r\n" + text + "\r\n").repeat(2) + ":1\r\n";
        for (int piece : new int[] {1, 1_000, 8_192, input.length()}) {
            assertThat(decode(input, piece)).containsExactly("1.0=" + text, "1.1=" + text, "done", "0.0:1", "done");
        }
    }

    @Test
    void otherBytesAreRefused() {
        for (String input :
                List.of("HTTP/1.1\r\n", "%1\r\n", ":\r\n", "$-2\r\n", "$1\r\nab\r\n", "+a\rb", "+".repeat(9_000))) {
            assertThatThrownBy(() -> decode(input, 100)).hasMessageContaining("RESP2");
        }
    }
}
