package dev.lockstep.client.simulation;

import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Takes the place of Lettuce's encoder and decoder. */
final class Resp {

    private static final ThreadLocal<ByteBuf> BUFFER = ThreadLocal.withInitial(Unpooled::buffer);

    private Resp() {}

    /** The words that the command puts on the wire. None of them may contain a line break. */
    static List<String> words(RedisCommand<?, ?, ?> command) {
        ByteBuf buffer = BUFFER.get().clear();
        command.encode(buffer);
        String wire = buffer.toString(StandardCharsets.ISO_8859_1);
        List<String> words = new ArrayList<>(4);
        for (int length = wire.indexOf('\n') + 1; length < wire.length(); ) {
            int word = wire.indexOf('\n', length) + 1;
            length = wire.indexOf('\n', word) + 1;
            words.add(wire.substring(word, length - 2));
        }
        return words;
    }

    static void complete(RedisCommand<?, ?, ?> command, Object reply) {
        CommandOutput<?, ?, ?> output = command.getOutput();
        if (reply instanceof Commands.Error error) {
            output.setError(bytes(error.text()));
        } else if (reply instanceof Long number) {
            output.set(number);
        } else if (reply instanceof List<?> texts) {
            output.multiArray(texts.size());
            for (Object text : texts) {
                output.set(bytes((String) text));
                output.complete(1);
            }
        } else {
            output.set(bytes((String) reply));
        }
        output.complete(0);
        command.complete();
    }

    static ByteBuffer bytes(String text) {
        return text == null ? null : ByteBuffer.wrap(text.getBytes(StandardCharsets.ISO_8859_1));
    }
}
