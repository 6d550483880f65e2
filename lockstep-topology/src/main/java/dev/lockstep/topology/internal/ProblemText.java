package dev.lockstep.topology.internal;

import org.jspecify.annotations.Nullable;

/**
 * Shared texts of problems. Code decides by {@code ProblemCause}, except where the released API has only a string: the constant
 * {@code Node.NOT_ASKED}, and the reasons of {@code Topology.unkeptPromises()}.
 */
public final class ProblemText {

    public static final String NOT_POLLED = "not asked yet";
    public static final String FOREIGN = "from here, its address leads to another server with other data";
    public static final String REFUSED = "nothing listens there";
    public static final String UNRESOLVED = "its host name does not resolve";
    public static final String TIMED_OUT = "it does not answer in time";
    public static final String NO_ANSWER_WITHIN = "no answer within ";
    public static final String FORBIDDEN_CLIENT = "the user may not run CLIENT ";

    private ProblemText() {}

    /** Whether the server's first poll has not completed. */
    public static boolean isNotPolled(@Nullable String problem) {
        return NOT_POLLED.equals(problem);
    }

    /** Whether a client guarantee is unavailable only because of an ACL rule, rather than a limitation of the endpoint. */
    public static boolean isMissingPermission(String reason) {
        return reason.startsWith(FORBIDDEN_CLIENT);
    }
}
