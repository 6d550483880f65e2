package dev.lockstep.client.internal.command;

import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.output.IntegerOutput;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** Creates the commands that the client sends for itself, such as INFO. An argument is a buffer, or is converted to ISO 8859-1 text. */
public final class InternalCommands {

    private InternalCommands() {}

    /** A command whose reply is a status or a text. */
    public static Command<byte[], byte[], String> text(CommandType type, Object... arguments) {
        return new Command<>(type, new StatusOutput<>(ByteArrayCodec.INSTANCE), toArgs(arguments));
    }

    /** A command whose reply is an integer. */
    public static Command<byte[], byte[], Long> number(CommandType type, Object... arguments) {
        return new Command<>(type, new IntegerOutput<>(ByteArrayCodec.INSTANCE), toArgs(arguments));
    }

    private static CommandArgs<byte[], byte[]> toArgs(Object[] arguments) {
        CommandArgs<byte[], byte[]> args = new CommandArgs<>(ByteArrayCodec.INSTANCE);
        for (Object argument : arguments) {
            if (argument instanceof ByteBuffer buffer) {
                byte[] bytes = new byte[buffer.remaining()];
                buffer.duplicate().get(bytes);
                args.add(bytes);
            } else {
                args.add(argument.toString().getBytes(StandardCharsets.ISO_8859_1));
            }
        }
        return args;
    }
}
