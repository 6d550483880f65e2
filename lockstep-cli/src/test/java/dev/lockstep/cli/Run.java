package dev.lockstep.cli;

import java.io.PrintWriter;
import java.io.StringWriter;
import picocli.CommandLine;

/** One command run inside this JVM: how it ended and what it printed. */
public record Run(int code, String out, String err) {

    /** The output with the wrapped lines of a report joined. */
    public String unwrapped() {
        return out.replace("\n|     ", " ");
    }

    public static Run of(String... args) {
        return of(Main.commandLineFor(args), args);
    }

    static Run of(CommandLine commandLine, String... args) {
        StringWriter out = new StringWriter();
        StringWriter err = new StringWriter();
        int code = commandLine
                .setOut(new PrintWriter(out, true))
                .setErr(new PrintWriter(err, true))
                .execute(args);
        return new Run(code, out.toString(), err.toString());
    }
}
