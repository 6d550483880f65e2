package dev.lockstep.cli.shared;

import java.io.PrintWriter;

/** An {@link Output} of text without colours, for tests in other packages. */
public final class PlainOutput {

    private PlainOutput() {}

    public static Output to(PrintWriter out, PrintWriter err) {
        return new Output(out, err, Color.NEVER, false, false);
    }
}
