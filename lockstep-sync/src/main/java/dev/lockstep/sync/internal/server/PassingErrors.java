package dev.lockstep.sync.internal.server;

import java.util.Set;

/** Separates the error replies that allow a retry from those that stop a copy: a pure function of their text. */
public final class PassingErrors {
    /* After a passing error the command was not executed, and may succeed later, at the same node or another one. Any other error
     * recurs on each retry. No command may be skipped, so the copy stops there. */

    private static final Set<String> PASSING = Set.of(
            "MOVED",
            "ASK",
            "TRYAGAIN",
            "CLUSTERDOWN",
            "LOADING",
            "READONLY",
            "MASTERDOWN",
            "BUSY",
            "NOREPLICAS",
            "OOM",
            "MISCONF");

    /** The prefix of an error that arose only at EXEC. */
    private static final String ABORTED = "EXECABORT Transaction discarded because of: ";

    private PassingErrors() {}

    public static boolean isPassing(Reply.Failure failure) {
        String text = failure.text().startsWith(ABORTED) ? failure.text().substring(ABORTED.length()) : failure.text();
        int space = text.indexOf(' ');
        return PASSING.contains(space < 0 ? text : text.substring(0, space));
    }
}
