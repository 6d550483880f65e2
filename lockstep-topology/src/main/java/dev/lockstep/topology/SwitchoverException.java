package dev.lockstep.topology;

import io.lettuce.core.RedisException;
import java.util.List;

/**
 * A planned switchover did not take place, or not as it should have. Its text says what was seen, what was expected and what
 * to do next.
 */
public final class SwitchoverException extends RedisException {

    private static final long serialVersionUID = 1L;

    private final boolean changed;

    SwitchoverException(boolean changed, String message) {
        super(message);
        this.changed = changed;
    }

    /** A copy with the stack of the caller's thread. */
    SwitchoverException(SwitchoverException elsewhere) {
        super(elsewhere.getMessage(), elsewhere);
        this.changed = elsewhere.changed;
    }

    /** The exception for a switchover that was not begun, since it would not have been safe. */
    static SwitchoverException refused(String reason) {
        return new SwitchoverException(false, "The switchover was refused: " + reason + ". Nothing was changed");
    }

    /**
     * As {@link #refused(String)}, with lines for a shell.
     *
     * @param reason ends with what the lines do
     */
    static SwitchoverException refused(String reason, List<String> lines) {
        String choice = lines.stream().anyMatch(ShellText::isDecision)
                ? ". A line with # is for you to decide, and runs without the #"
                : "";
        return new SwitchoverException(
                false,
                "The switchover was refused: " + reason + choice + ":\n  " + String.join("\n  ", lines)
                        + "\nNothing was changed");
    }

    /**
     * Whether anything is different from before: a new primary, or something that could not be put back. If not, the
     * deployment is as it was, and it is safe to try again.
     */
    public boolean changed() {
        return changed;
    }
}
