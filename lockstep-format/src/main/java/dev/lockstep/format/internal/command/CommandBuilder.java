package dev.lockstep.format.internal.command;

import static dev.lockstep.format.internal.command.Resp.ascii;

import java.util.ArrayList;
import java.util.List;

/** Builds a {@link RespCommand} argument by argument. */
final class CommandBuilder {
    private final List<byte[]> args = new ArrayList<>();

    CommandBuilder(String name) {
        add(name);
    }

    CommandBuilder add(String arg) {
        args.add(ascii(arg));
        return this;
    }

    CommandBuilder add(long number) {
        return add(Long.toString(number));
    }

    CommandBuilder add(RespCommand source, int index) {
        args.add(source.bytes(index));
        return this;
    }

    CommandBuilder addRemaining(RespCommand source, int index) {
        return addRange(source, index, source.argCount());
    }

    /** Copies the arguments from {@code index} (inclusive) to {@code end} (exclusive). */
    CommandBuilder addRange(RespCommand source, int index, int end) {
        for (int i = index; i < end; i++) {
            add(source, i);
        }
        return this;
    }

    RespCommand build() {
        return RespCommand.of(args.toArray(byte[][]::new));
    }
}
