package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.internal.ProblemText;
import java.util.List;
import java.util.Map;

/**
 * <b>Internal:</b> Describes, for command-line reports, the client guarantees ({@link Promise}) that do not hold on a deployment. If a
 * permission is the cause, it adds that the application may log in as another user than the tool.
 */
public final class Promises {

    private static final Message OTHER_USER = Message.of("doctor.guarantees.other-user");

    private Promises() {}

    /**
     * Returns paragraphs of text; none if all guarantees hold.
     *
     * @param unkept the guarantees that do not hold, each with its reason
     */
    public static List<String> describe(Map<Promise, String> unkept) {
        if (unkept.isEmpty()) {
            return List.of();
        }
        // This released signature, like Report, has the reasons only as text.
        return unkept.values().stream().anyMatch(reason -> reason.startsWith(ProblemText.FORBIDDEN_CLIENT))
                ? List.of(Promise.describe(unkept), OTHER_USER.toString())
                : List.of(Promise.describe(unkept));
    }

    /** As {@link #describe}, for translation. */
    public static List<Message> describeMessages(Map<Promise, Message> unkept) {
        if (unkept.isEmpty()) {
            return List.of();
        }
        Message description = Promise.describeMessage(unkept);
        return description.contains("topology.guarantee.client-forbidden")
                ? List.of(description, OTHER_USER)
                : List.of(description);
    }
}
