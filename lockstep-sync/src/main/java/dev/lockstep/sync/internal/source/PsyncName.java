package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.command.CommandWords;
import java.util.regex.Pattern;

/** The name under which a source offers PSYNC. A service that has renamed the command treats that name as a secret. Immutable. */
public final class PsyncName {

    public static final PsyncName USUAL = new PsyncName("PSYNC");

    /** A server repeats a name that it does not know, and may cut it short. */
    private static final Pattern ECHOED_NAME = Pattern.compile("(?is)(unknown command).*");

    private final String name;

    public PsyncName(String name) {
        this.name = name;
    }

    public boolean isRenamed() {
        return !name.equalsIgnoreCase("PSYNC");
    }

    CommandWords command(String history, String offset) {
        return CommandWords.of(name, history, offset);
    }

    /** A server's answer without the secret. */
    String hiddenIn(String answer) {
        return isRenamed()
                ? Pattern.compile(name, Pattern.LITERAL | Pattern.CASE_INSENSITIVE)
                        .matcher(ECHOED_NAME.matcher(answer).replaceFirst("$1"))
                        .replaceAll("***")
                : answer;
    }

    @Override
    public String toString() {
        return isRenamed() ? "the command that --psync-command names" : "PSYNC";
    }
}
