package dev.lockstep.topology.internal;

/** Shared texts of problems. Code decides by {@code ProblemCause}. */
public final class ProblemText {

    /** How the English text of {@code topology.guarantee.client-forbidden} begins. */
    public static final String FORBIDDEN_CLIENT = "the user may not run CLIENT ";

    private ProblemText() {}
}
