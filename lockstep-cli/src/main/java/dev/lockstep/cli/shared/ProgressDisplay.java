package dev.lockstep.cli.shared;

import java.io.PrintWriter;
import org.jspecify.annotations.Nullable;

/** Keeps the lines of stderr from running into the progress that a command redraws on a terminal. */
final class ProgressDisplay {
    /** Set once this command uses a progress line. A drill passes it on to its child JVMs, which log to the same terminal. */
    static final String LINE_PROPERTY = "lockstep.progress-line";

    private static final String ERASE_LINE = "\r\033[K";
    private static final String WRAP_OFF = "\033[?7l";
    private static final String WRAP_ON = "\033[?7h";
    private static final Object LOCK = new Object();

    private static volatile Screen.@Nullable InPlace screen;

    private ProgressDisplay() {}

    /** Registers the screen that is being redrawn, or none. */
    static void setScreen(Screen.@Nullable InPlace current) {
        screen = current;
    }

    /** Replaces the progress line. A long text is cut off, because a line that has wrapped cannot be erased. */
    static void rewriteLine(PrintWriter err, String text) {
        synchronized (LOCK) {
            System.setProperty(LINE_PROPERTY, "true");
            err.print(ERASE_LINE + WRAP_OFF + text + WRAP_ON);
            err.flush();
        }
    }

    /** Erases any progress, and then runs {@code print}, which must print whole lines. */
    static void printAbove(Runnable print) {
        Screen.InPlace current = screen;
        if (current != null) {
            current.printAbove(print);
        } else if (Boolean.getBoolean(LINE_PROPERTY)) {
            synchronized (LOCK) {
                System.err.print(ERASE_LINE);
                System.err.flush();
                print.run();
            }
        } else {
            print.run();
        }
    }
}
