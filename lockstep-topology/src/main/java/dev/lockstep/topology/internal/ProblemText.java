package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;

/** Shared texts of problems. Code decides by {@code ProblemCause}. */
public final class ProblemText {

    /** How the English text of {@code topology.guarantee.client-forbidden} begins. */
    public static final String FORBIDDEN_CLIENT =
            Message.of("topology.guarantee.client-forbidden", "").toString();

    private ProblemText() {}
}
