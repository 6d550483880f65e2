package dev.lockstep.topology.internal;

import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The phrases that have a meaning in the text of a problem, and the only tests for them. The released {@code Node}, {@code SentinelView}
 * and {@code Topology} have their problems only as text. Writers and tests share these constants, so other wording changes no decision.
 */
public final class ProblemText {

    public static final String NOT_ASKED = "not asked yet";
    public static final String FOREIGN = "from here, its address leads to another server with other data";
    public static final String REFUSED = "nothing listens there";
    public static final String UNRESOLVED = "its host name does not resolve";
    public static final String LATE = "it does not answer in time";
    public static final String NO_ANSWER_WITHIN = "no answer within ";
    public static final String FORBIDDEN_CLIENT = "the user may not run CLIENT ";

    private ProblemText() {}

    /** Whether the server has neither answered nor failed to. */
    public static boolean isNotAsked(@Nullable String problem) {
        return NOT_ASKED.equals(problem);
    }

    /** Whether another server answers at the node's address. */
    public static boolean isForeign(@Nullable String problem) {
        return FOREIGN.equals(problem);
    }

    /** Whether a connection or a poll has timed out. */
    public static boolean isLate(@Nullable String problem) {
        return has(problem, LATE, NO_ANSWER_WITHIN);
    }

    /** Whether the server takes no connection or has stopped answering. A server that refuses a login may still serve others. */
    public static boolean mayBeDead(@Nullable String problem) {
        return has(problem, REFUSED, LATE);
    }

    /** Whether nothing shows that the node is at its address. The last two phrases are those of the operating system. */
    public static boolean isOutOfReach(@Nullable String problem) {
        return mayBeDead(problem)
                || isForeign(problem)
                || has(problem, UNRESOLVED)
                || has(String.valueOf(problem).toLowerCase(Locale.ROOT), "no route to host", "unreachable");
    }

    /** Whether the text quotes a server's refusal of a connection beyond its {@code maxclients}. */
    public static boolean isFull(@Nullable String problem) {
        return has(problem, "max number of clients");
    }

    /** The command that ends the script, if the text quotes a server's BUSY reply; else null. */
    public static @Nullable String killCommand(@Nullable String problem) {
        if (!has(problem, "BUSY ") || !has(problem, " KILL")) {
            return null;
        }
        return has(problem, "FUNCTION KILL") ? "FUNCTION KILL" : "SCRIPT KILL";
    }

    /** Whether the reason for an unkept promise is a missing permission, which says nothing about the endpoint. */
    public static boolean isMissingPermission(String reason) {
        return reason.startsWith(FORBIDDEN_CLIENT);
    }

    private static boolean has(@Nullable String problem, String... phrases) {
        return problem != null && Stream.of(phrases).anyMatch(problem::contains);
    }
}
