package dev.lockstep.topology.internal;

/** Shared texts of problems. Code decides by {@code ProblemCause}. */
public final class ProblemText {

    public static final String FOREIGN = "from here, its address leads to another server with other data";
    public static final String REFUSED = "nothing listens there";
    public static final String UNRESOLVED = "its host name does not resolve";
    public static final String TIMED_OUT = "it does not answer in time";
    public static final String NO_ANSWER_WITHIN = "no answer within ";
    public static final String FORBIDDEN_CLIENT = "the user may not run CLIENT ";

    private ProblemText() {}
}
