package dev.lockstep.cli.shared;

/** The exit codes of the {@code lockstep} command. */
public enum ExitCode {
    /** The command succeeded. Also for a command that runs until it is stopped. */
    OK(0),
    /** The command failed, or a drill was inconclusive. */
    FAILURE(1),
    /** The arguments are wrong. */
    USAGE(2),
    /** The command completed, and found a violated guarantee, a difference, or a finding at the {@code --fail-on} level. */
    FINDINGS(3),
    /** No verified primary: nothing listens, no server answers, or the credentials are refused. Or a server is not ready. */
    CANNOT_CONNECT(4),
    /** The command was stopped before it had a result. */
    INTERRUPTED(130);

    private final int code;

    ExitCode(int code) {
        this.code = code;
    }

    public int code() {
        return code;
    }
}
