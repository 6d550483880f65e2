package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.internal.ShellText;
import java.util.List;

/** Creates the exceptions of a switchover. */
final class SwitchoverErrors {

    private SwitchoverErrors() {}

    /** A failure that leaves the deployment changed. */
    static SwitchoverException leftChanged(String message) {
        return new SwitchoverException(/* changed= */ true, message);
    }

    static SwitchoverException leftUnchanged(String message) {
        return new SwitchoverException(/* changed= */ false, message);
    }

    /** The exception for a switchover that was not begun, since it would not have been safe. */
    static SwitchoverException refused(String reason) {
        return leftUnchanged("The switchover was refused: " + reason + ". Nothing was changed");
    }

    /**
     * As {@link #refused(String)}, with shell commands that fix the cause. Some may be commented out, for the operator to decide.
     *
     * @param reason ends with what the commands do
     */
    static SwitchoverException refused(String reason, List<String> fixCommands) {
        String commentedOutHint = fixCommands.stream().anyMatch(ShellText::isDecision)
                ? "\nReview any command that starts with #, and remove the # to run it"
                : "";
        return leftUnchanged("The switchover was refused: " + reason + ":\n  " + String.join("\n  ", fixCommands)
                + commentedOutHint + "\nNothing was changed");
    }

    /** Wraps a failure of the switchover's thread, so that it also has the caller's stack trace. */
    static SwitchoverException withCallerStack(SwitchoverException failure) {
        SwitchoverException copy = new SwitchoverException(failure.changed(), String.valueOf(failure.getMessage()));
        copy.initCause(failure);
        return copy;
    }

    /** The failure's message without its opening and closing phrases, for use inside another message. */
    static String reasonOf(SwitchoverException failure) {
        return String.valueOf(failure.getMessage())
                .replaceFirst("^The switchover (was refused|failed|did not complete): ", "")
                .replaceFirst("(\\. )?Nothing was changed$", "");
    }
}
