package dev.lockstep.doctor;

import dev.lockstep.topology.Promise;
import dev.lockstep.topology.internal.ProblemText;
import java.util.List;
import java.util.Map;

/** The client's promises that do not hold, in the words of a tool that may log in as another user than the application does. */
public final class Promises {

    private Promises() {}

    /** Paragraphs for people; none if all promises hold. */
    public static List<String> describe(Map<Promise, String> unkept) {
        if (unkept.isEmpty()) {
            return List.of();
        }
        return unkept.values().stream().anyMatch(ProblemText::isMissingPermission)
                ? List.of(
                        Promise.describe(unkept),
                        "The user is that of this URI. An application's user may have the permission.")
                : List.of(Promise.describe(unkept));
    }
}
