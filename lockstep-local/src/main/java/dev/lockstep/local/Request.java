package dev.lockstep.local;

import java.net.ProtocolException;
import java.util.List;
import java.util.Locale;

/**
 * A Redis command that passes through a simulated proxy.
 *
 * @param frame its RESP encoding
 * @param args its name, followed by its arguments
 */
record Request(Frame frame, List<String> args) {
    static Request of(Frame frame) throws ProtocolException {
        return new Request(frame, frame.args());
    }

    static Request of(String... args) {
        return new Request(Frame.command(args), List.of(args));
    }

    /** The command's name in capitals. */
    String name() {
        return keyword(0);
    }

    /** The name with what may be a subcommand, such as "CLIENT ID". */
    String nameWithSubcommand() {
        return name() + " " + keyword(1);
    }

    /** An argument in upper case; empty if there is none, or if it is too long for a keyword. */
    String keyword(int index) {
        return index < args.size() && args.get(index).length() <= 64
                ? args.get(index).toUpperCase(Locale.ROOT)
                : "";
    }
}
