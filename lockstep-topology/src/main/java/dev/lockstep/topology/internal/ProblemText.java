package dev.lockstep.topology.internal;

/** The phrases in a node's problem that mean that the server may be dead. The released {@code Node} has its problem only as text. */
public final class ProblemText {

    public static final String REFUSED = "nothing listens there";
    public static final String LATE = "it does not answer in time";

    private ProblemText() {}

    public static boolean isIn(String problem) {
        return problem.contains(REFUSED) || problem.contains(LATE);
    }
}
